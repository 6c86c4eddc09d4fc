package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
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

  private final Path root;
  private final StubCheckout checkout;

  TestTiersTest(@TempDir Path root) {
    this.root = root;
    this.checkout = new StubCheckout(root);
  }

  @BeforeEach
  void copyScripts() throws IOException {
    checkout.copy("bin/lib", "bin/test");
    checkout.write(
        ".ci/durations",
        """
        fixed 1 unit m a.FixedTest
        quick 1 unit m a.QuickTest
        core  1 unit m a.SafetyTest
        1     1 unit m a.SlowTest
        none  1 unit m a.ScaledTest
        2     1 full m a.ScaledTest
        core  1 integration m a.LedgerTest
        1     1 integration m a.ClusterTest
        core  1 step . conformance
        """);
    for (String scaled : List.of("ScaledTest", "NewScaledTest")) {
      // In two parts, because the scripts also search this file.
      checkout.write("m/src/test/java/a/" + scaled + ".java", "@" + "Property\n");
    }
    checkout.stub("bin/flotilla", "echo \"launcher aot=$FLOTILLA_AOT\"");
    checkout.stub("path/micromamba", "exit 1");
    maven(0, 0);
    checkout.stub("bin/conformance", "echo \"conformance $* install=$FLOTILLA_INSTALL\"");
    checkout.stub("deploy/helm/soak", "echo \"kubernetes install=$FLOTILLA_INSTALL\"");
    checkout.stub("path/docker", "exit 0");
    checkout.stub("path/id", "echo 0");
    checkout.stub("path/apt-get", "exit 1");
  }

  /** Creates a Maven stub that prints its arguments and reports two tests. */
  private void maven(int failures, int exitCode) throws IOException {
    checkout.stub(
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

  private Script run(String ci, String arguments) throws Exception {
    Map<String, String> environment =
        Map.of(
            "CI",
            ci,
            "FLOTILLA_AOT",
            "",
            "FLOTILLA_PART",
            "a-part",
            "FLOTILLA_POD_IMAGE",
            "a-base",
            "FLOTILLA_PORCUPINE_DATA",
            "given");
    return checkout.run(environment, "bin/test " + arguments);
  }

  /** Returns the lines of a run's output and of its log, which has Maven's arguments. */
  private List<String> logged(String ci, String arguments) throws Exception {
    return (run(ci, arguments).out() + Files.readString(root.resolve("target/test.log")))
        .lines()
        .toList();
  }

  @Test
  void plannedClassRunsInOnePartAndNewClassInEveryRun() throws Exception {
    assertThat(logged("", ""))
        .contains("-Dsurefire.excludes=**/*$*,a/SafetyTest.java,a/SlowTest.java,a/ScaledTest.java");
    assertThat(logged("", "--share core"))
        .contains(
            "-Dtests.scale=1",
            "-Dtest=a/SafetyTest.java,a/NewScaledTest.java",
            "-Dfailsafe.excludes=**/*$*,a/ClusterTest.java",
            "conformance --fast install=no",
            "- The shares 1 2: .ci/run --all");
    assertThat(logged("", "--share 1"))
        .contains("-Dtest=a/SlowTest.java", "-Dit.test=a/ClusterTest.java")
        .noneMatch(line -> line.startsWith("conformance"));
    assertThat(logged("", "--share 2")).contains("-Dtest=a/ScaledTest.java", "-Dit.test=None");
  }

  @ParameterizedTest
  @ValueSource(strings = {"--unit", "--integration", "--all", "--quick -Dtest=SlowTest"})
  void completeTiersAndNamedClassesIgnoreThePlan(String arguments) throws Exception {
    assertThat(logged("", arguments))
        .noneMatch(line -> line.contains("a/SlowTest") || line.contains("a/ClusterTest"));
  }

  @Test
  void onlyLongTiersTrainStartupCaches() throws Exception {
    assertThat(logged("", "")).noneMatch(line -> line.startsWith("launcher"));
    assertThat(logged("", "--share 1")).contains("launcher aot=wait");
  }

  @Test
  void mavenOutputIsShownOnlyForFailure() throws Exception {
    assertThat(run("", "").out()).containsPattern("ok +node +2 passed").doesNotContain("-Dtests");
    checkout.stub("mvnw", "echo '[ERROR] cannot find symbol'; exit 1");
    assertThat(run("", "").out()).contains("cannot find symbol", "target/test.log");
  }

  @Test
  void onlyWholePassedClassesAreMeasured() throws Exception {
    run("", "");
    run("", "-Dtest=A#method");
    maven(1, 1);
    run("", "");

    assertThat(root.resolve("target/durations")).content().containsOnlyOnce("1.5 unit node a.A");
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
    return logged("", tier).stream()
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
    assertThat(logged("true", tier)).contains("install=no");
  }

  @Test
  void otherTiersInstallOnlyInCiOrOnRequest() throws Exception {
    assertThat(run("", "--integration").out()).contains("conformance --fast install=no");
    assertThat(run("true", "--integration").out()).contains("conformance --fast install=yes");
    assertThat(run("", "--soak --install").out())
        .contains("conformance --timing install=yes", "kubernetes install=yes");
  }

  @Test
  void unavailableSuiteAndSkippedSoakTestMarkPartAsIncomplete() throws Exception {
    checkout.stub("deploy/helm/soak", "exit 69");
    Files.move(root.resolve("mvnw"), root.resolve("passing"));
    checkout.stub(
        "mvnw",
        "./passing; echo '<skipped message=\"no npm\"/>' >>node/target/surefire-reports/TEST-a.A.xml");

    assertThat(run("", "--soak").exitCode()).isZero();

    assertThat(root.resolve("target/skipped-a-part")).content().contains("Kubernetes", "no npm");
  }

  @Test
  void onlyShortTiersAreScaledDown() throws Exception {
    assertThat(logged("", ""))
        .contains("-Dtests.scale=0.1")
        .anyMatch(line -> line.endsWith("at full size: bin/test --unit"));
    assertThat(logged("", "--quick --scale 1")).contains("-Dtests.scale=1");
    assertThat(logged("", "--unit")).contains("-Dtests.scale=1");
    assertThat(logged("", "--all")).contains("-Dtests.scale=1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"package", "test", "verify"})
  void failureOfOnePhaseFailsRun(String phase) throws Exception {
    Files.move(root.resolve("mvnw"), root.resolve("passing"));
    checkout.stub("mvnw", "./passing; case \" $* \" in *' " + phase + " '*) exit 1 ;; esac");

    assertThat(run("", "").exitCode()).isOne();
  }

  @Test
  void anyFailureFailsRun() throws Exception {
    checkout.stub("bin/conformance", "exit 1");
    assertThat(run("", "--integration").exitCode()).as("conformance").isOne();
    maven(1, 0);
    assertThat(run("", "").exitCode()).as("a test").isOne();
    maven(0, 1);
    assertThat(run("", "").exitCode()).as("the build").isOne();
    checkout.stub("mvnw", "exit 0");
    assertThat(run("", "").exitCode()).as("no test").isOne();
  }

  @ParameterizedTest
  @ValueSource(strings = {"--seed 7", "--seed=7", "-Dtests.seed=7"})
  void seedReachesMaven(String option) throws Exception {
    assertThat(logged("", option)).contains("Seed: 7", "-Dtests.seed=7");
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
        "--share",
        "--share 3",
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
