package io.flotilla.chaos.harness;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.NodeProcesses.Extra;
import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.chaos.workload.Workloads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * The seeded faults still fit the product's sources, so that {@code bin/chaos --self-test} can make
 * them: a fault that has quietly gone out of use would prove nothing.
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

  @Test
  void eachSeededFaultFindsItsPlaceInTheSourcesOnce() throws IOException {
    assertThat(SeededFault.all()).hasSize(17);
    List<SeededFault.Edit> edits = new ArrayList<>(Editions.edits(EnumSet.allOf(Extra.class)));
    SeededFault.all().forEach(fault -> edits.addAll(fault.edits()));
    List<String> lost = new ArrayList<>();
    for (SeededFault.Edit edit : edits) {
      Path file = root().resolve(edit.file());
      String source = Files.exists(file) ? Files.readString(file) : "";
      if (source.split(Pattern.quote(edit.find()), -1).length != 2) {
        lost.add(edit.file() + ": " + edit.find());
      }
    }
    assertThat(lost).as("edits that no longer fit").isEmpty();
    for (SeededFault fault : SeededFault.all()) {
      assertThat(Faults.all()).containsKeys(fault.faults().toArray(String[]::new));
      assertThat(Workloads.all()).containsKeys(fault.workloads().toArray(String[]::new));
    }
  }
}
