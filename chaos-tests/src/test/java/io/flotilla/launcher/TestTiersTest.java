package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.engine.TestTag;
import org.junit.platform.engine.UniqueId;
import org.junit.platform.engine.support.descriptor.EngineDescriptor;
import org.junit.platform.launcher.TagFilter;

/** Runs a copy of {@code bin/test} with stub scripts in place of Maven and the host's programs. */
@Tag("slow")
final class TestTiersTest {
  private static final List<String> TAGS = List.of("smoke", "slow", "cluster", "soak", "docker");

  @TempDir Path root;

  @BeforeEach
  void copyScripts() throws IOException {
    Files.createDirectories(root.resolve("bin/lib"));
    try (Stream<Path> libraries = Files.list(Script.ROOT.resolve("bin/lib"))) {
      for (Path file :
          Stream.concat(libraries, Stream.of(Script.ROOT.resolve("bin/test"))).toList()) {
        Files.copy(
            file, root.resolve(Script.ROOT.relativize(file)), StandardCopyOption.COPY_ATTRIBUTES);
      }
    }
    maven(0, 0);
    stub("bin/conformance", "echo \"conformance $* install=$FLOTILLA_INSTALL\"");
    stub("path/docker", "exit 0");
    stub("path/id", "echo 0");
    stub("path/apt-get", "exit 1");
  }

  /** Creates a Maven stub that prints its arguments and reports two tests. */
  private void maven(int failures, int exitCode) throws IOException {
    stub(
        "mvnw",
        """
        printf '%%s\\n' "$@" "install=$FLOTILLA_INSTALL"
        mkdir -p node/target/surefire-reports
        echo '<testsuite name="a.A" time="1.5" tests="2" errors="0" skipped="0" failures="%d">' \\
          >node/target/surefire-reports/TEST-a.A.xml
        exit %d
        """
            .formatted(failures, exitCode));
  }

  private void stub(String name, String script) throws IOException {
    Path file = root.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, "#!/bin/sh\n" + script + "\n");
    assertThat(file.toFile().setExecutable(true)).isTrue();
  }

  private Script run(String ci, String arguments) throws Exception {
    Map<String, String> environment =
        Map.of(
            "CI",
            ci,
            "PATH",
            root.resolve("path") + ":" + System.getenv("PATH"),
            "FLOTILLA_POD_IMAGE",
            "a-base",
            "FLOTILLA_PORCUPINE_DATA",
            "given");
    return Script.run(root, environment, "sh", "-c", "bin/test " + arguments);
  }

  @Test
  void everyCombinationOfTagsIsInExactlyOneTier() throws Exception {
    List<String> tiers =
        List.of(expressionOf(""), expressionOf("--integration"), expressionOf("--soak"));
    String all = expressionOf("--all");
    for (int bits = 1; bits < 1 << TAGS.size(); bits++) {
      List<TestTag> tags = new ArrayList<>();
      for (int i = 0; i < TAGS.size(); i++) {
        if ((bits & 1 << i) != 0) {
          tags.add(TestTag.create(TAGS.get(i)));
        }
      }
      assertThat(tiers).as("%s", tags).filteredOn(tier -> selects(tier, tags)).hasSize(1);
      assertThat(selects(all, tags)).as("%s in --all", tags).isTrue();
    }
  }

  private String expressionOf(String tier) throws Exception {
    String option = "-Dtests.tier=";
    return run("", tier)
        .out()
        .lines()
        .filter(line -> line.startsWith(option))
        .findFirst()
        .orElseThrow()
        .substring(option.length());
  }

  private static boolean selects(String expression, List<TestTag> tags) {
    EngineDescriptor test =
        new EngineDescriptor(UniqueId.forEngine("tiers"), "a test") {
          @Override
          public Set<TestTag> getTags() {
            return Set.copyOf(tags);
          }
        };
    return TagFilter.includeTags(expression).apply(test).included();
  }

  @Test
  void summaryNamesSlowClassesAndOtherTiers() throws Exception {
    Script run = run("", "");

    assertThat(run.exitCode()).as(run.err()).isZero();
    assertThat(run.out())
        .contains("1.5 s  a.A", "bin/test --integration", "bin/test --soak")
        .doesNotContain("conformance --")
        .endsWith("2 passed, 0 failed, 0 skipped\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "--quick"})
  void readmeCommandInstallsNothingEvenInCi(String tier) throws Exception {
    assertThat(run("true", tier).out().lines()).contains("install=no");
  }

  @Test
  void otherTiersInstallOnlyInCiOrOnRequest() throws Exception {
    assertThat(run("", "--integration").out()).contains("conformance --fast install=no");
    assertThat(run("true", "--integration").out()).contains("conformance --fast install=yes");
    assertThat(run("", "--soak --install").out()).contains("conformance --timing install=yes");
  }

  @Test
  void onlyShortTiersAreScaledDown() throws Exception {
    assertThat(run("", "").out()).contains("-Dtests.scale=0.1\n", "bin/test --quick --scale 1");
    assertThat(run("", "--quick --scale 1").out()).contains("-Dtests.scale=1\n");
    assertThat(run("", "--all").out()).contains("-Dtests.scale=1\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"test-compile", "test", "verify"})
  void failureOfOnePhaseFailsRun(String phase) throws Exception {
    Files.move(root.resolve("mvnw"), root.resolve("passing"));
    stub("mvnw", "./passing; case \" $* \" in *' " + phase + " '*) exit 1 ;; esac");

    assertThat(run("", "").exitCode()).isOne();
  }

  @Test
  void anyFailureFailsRun() throws Exception {
    stub("bin/conformance", "exit 1");
    assertThat(run("", "--integration").exitCode()).as("conformance").isOne();
    maven(1, 0);
    assertThat(run("", "").exitCode()).as("a test").isOne();
    maven(0, 1);
    assertThat(run("", "").exitCode()).as("the build").isOne();
    stub("mvnw", "exit 0");
    assertThat(run("", "").exitCode()).as("no test").isOne();
  }

  @ParameterizedTest
  @ValueSource(strings = {"--seed 7", "--seed=7", "-Dtests.seed=7"})
  void seedReachesMaven(String option) throws Exception {
    assertThat(run("", option).out().lines()).contains("Seed: 7", "-Dtests.seed=7");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "--seed",
        "--seed x",
        "--scale",
        "--scale 0.0",
        "--scale x",
        "--quick --soak",
        "--install",
        "--no-compile"
      })
  void badUsageIsRejectedBeforeMavenStarts(String arguments) throws Exception {
    Script run = run("", arguments);

    assertThat(run.exitCode()).isEqualTo(64);
    assertThat(run.err()).contains("bin/test --help");
    assertThat(root.resolve("node")).doesNotExist();
  }
}
