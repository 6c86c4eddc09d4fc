package io.flotilla.chaos.harness;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.NodeProcesses.Extra;
import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.chaos.workload.Workloads;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the seeded faults still match the product's sources, so that {@code bin/chaos
 * --self-test} can build them. A silently outdated fault would prove nothing.
 */
final class SeededFaultTest {
  private static Path root() {
    Path directory = Path.of("").toAbsolutePath();
    while (!Files.exists(directory.resolve("mvnw"))) {
      directory = directory.getParent();
      if (directory == null) {
        throw new AssertionError("no mvnw above the working directory");
      }
    }
    return directory;
  }

  /** Ratis's sources exist only after a build, so its faults must edit a line of a patch. */
  private static String sourceOf(String file) throws IOException {
    if (!file.startsWith(SeededFault.RATIS)) {
      Path source = root().resolve(file);
      return Files.exists(source) ? Files.readString(source) : "";
    }
    StringBuilder added = new StringBuilder();
    try (Stream<Path> patches = Files.list(root().resolve("node/ratis/src/main/patches"))) {
      for (Path patch : patches.toList()) {
        boolean inFile = false;
        for (String line : Files.readAllLines(patch)) {
          inFile = line.startsWith("+++ ") ? line.endsWith(file) : inFile;
          if (inFile && line.startsWith("+")) {
            added.append(line.substring(1)).append('\n');
          }
        }
      }
    }
    return added.toString();
  }

  /** An edit can match although its replacement uses a name that no longer exists. */
  @Test
  @Tag("slow")
  void everyEditCompiles(@TempDir Path directory) throws IOException {
    Map<String, List<SeededFault.Edit>> builds = new TreeMap<>();
    builds.put("instrumented", InstrumentedBuilds.edits(EnumSet.allOf(Extra.class)));
    SeededFault.all().forEach(fault -> builds.put(fault.name(), fault.edits()));
    Path distribution = Launcher.distribution();
    List<String> errors = new ArrayList<>();
    builds.forEach((name, edits) -> {
      try {
        InstrumentedBuilds.build(name, edits, root(), distribution, directory.resolve(name));
      } catch (IOException e) {
        errors.add(e.toString());
      }
    });
    assertThat(errors).isEmpty();
  }

  @Test
  void everyEditMatchesSourceExactlyOnce() throws IOException {
    assertThat(SeededFault.all()).hasSize(34);
    List<SeededFault.Edit> edits =
        new ArrayList<>(InstrumentedBuilds.edits(EnumSet.allOf(Extra.class)));
    SeededFault.all().forEach(fault -> edits.addAll(fault.edits()));
    List<String> unmatched = new ArrayList<>();
    for (SeededFault.Edit edit : edits) {
      String source = sourceOf(edit.file());
      if (source.split(Pattern.quote(edit.find()), -1).length != 2) {
        unmatched.add(edit.file() + ": " + edit.find());
      }
    }
    assertThat(unmatched).as("edits that no longer match").isEmpty();
    for (SeededFault fault : SeededFault.all()) {
      assertThat(fault.faults()).isSubsetOf(Faults.all().keySet());
      assertThat(Workloads.all()).containsKeys(fault.workloads().toArray(String[]::new));
    }
  }
}
