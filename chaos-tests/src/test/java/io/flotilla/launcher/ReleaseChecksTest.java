package io.flotilla.launcher;

import static io.flotilla.launcher.StubCi.CHANGE;
import static io.flotilla.launcher.StubCi.COMMIT;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs a copy of {@code .ci/release} with stubs in place of the checks. */
@Tag("slow")
final class ReleaseChecksTest {
  private final StubCi ci;

  ReleaseChecksTest(@TempDir Path root, @TempDir Path state) {
    this.ci = new StubCi(new StubCheckout(root), state);
  }

  @BeforeEach
  void createRepository() throws Exception {
    StubCheckout checkout = ci.checkout();
    checkout.copy(".ci/release", ".ci/release-parts.sh");
    stub(
        "bin/chaos",
        "Faults:\\n  kill x\\n\\nBugs, --self-test:\\n  a x\\n  b x\\n  c x\\n  d x\\n  e x\\n\\nRuns:\\n  f x\\n");
    stub("deploy/helm/soak", "a\\nb\\nc\\n");
    stub("bin/conformance", "");
    checkout.stub(
        "bin/package",
        "echo ran package $1; [ ! -e target/release ] && [ \"$FAIL\" != package$1 ] && mkdir -p target/packages");
    checkout.stub("path/docker", "[ \"$FAIL\" != docker ]");
    checkout.stub("deploy/base", "echo base");
    for (String name : List.of("ImageTest", "NewImageTest", "ChaosRunTest")) {
      checkout.write("m/src/test/java/a/" + name + ".java", "@Tag(\"soak\")\n");
    }
    ci.create();
  }

  private void stub(String script, String list) throws Exception {
    ci.checkout()
        .stub(
            script,
            """
            [ "$1" != --list ] || exec printf '%s'
            echo "ran ${0##*/} $*"
            [ "$4" != --report ] || mkdir -p "$5/release-0123"
            [ "$FAIL" != "$1" ] || exit 69
            """
                .formatted(list));
  }

  /** Verifies the exit code, and returns the stubs' calls from the logs of the parts. */
  private List<String> run(int exitCode, String commandLine) throws Exception {
    return ci.run(
        exitCode,
        "rm -rf target/release; "
            + commandLine
            + " >/dev/null; code=$?; cat target/release/*.log; exit $code");
  }

  @Test
  void everyCheckRunsOnceAndFailedPartIsRepeated() throws Exception {
    ci.run(0, ".ci/run");

    List<String> calls = run(1, "FAIL=--timing .ci/release");

    assertThat(calls)
        .doesNotHaveDuplicates()
        .doesNotContain("test", "core", "2")
        .contains(
            "1",
            "3",
            "package",
            "package --check",
            "soak a b",
            "soak c",
            "-Dit.test=a/NewImageTest.java");
    assertThat(calls)
        .filteredOn(call -> call.contains("--self-test="))
        .map(call -> call.replaceFirst(".*=", ""))
        .containsExactly("a,b", "c", "d", "e");
    assertThat(calls).filteredOn(call -> call.contains("--local-reads off")).hasSize(9);
    assertThat(calls).filteredOn(call -> call.contains("--local-reads replicas")).hasSize(9);
    assertThat(run(0, ".ci/release")).containsExactly("conformance --timing");
  }

  @Test
  void onlyChangedCodeRepeatsPartAndDiscardsItsReports() throws Exception {
    assertThat(run(0, ".ci/release '*-archive' chaos-archive")).hasSize(2);
    ci.run(
        0,
        "mkdir docs bench chaos-tests && touch README.md docs/a.svg bench/a.json chaos-tests/release.json && "
            + COMMIT);

    assertThat(run(0, "echo edit >README.md && .ci/release '*-archive'")).isEmpty();
    run(0, ".ci/release --status '*-archive'");
    assertThat(ci.run(0, "git clone -q . clone && clone/.ci/release --publish"))
        .singleElement()
        .asString()
        .matches("chaos --publish /.*/release-0123");

    assertThat(run(1, "mkdir node && touch node/a.json && .ci/release chaos-archive")).isEmpty();
    run(1, COMMIT + " && .ci/release --status chaos-archive");
    run(1, ".ci/release --publish");
    assertThat(run(0, ".ci/release chaos-archive")).hasSize(1);
  }

  @Test
  void testsAndBenchmarksRepeatOnlyThePartsThatBuildThem() throws Exception {
    String checks = ".ci/release chaos-archive kubernetes-2 soak-timing";
    String add = "mkdir -p %1$s && touch %1$s/package.json && " + COMMIT + " && " + checks;
    run(0, checks);

    for (String directory : List.of("node/src/test", "bench/a")) {
      assertThat(run(0, add.formatted(directory))).containsExactly("conformance --timing");
    }
    assertThat(run(0, add.formatted("deploy/helm"))).hasSize(2).noneMatch(c -> c.contains("chaos"));
    assertThat(run(0, add.formatted("node/src/main"))).hasSize(3);
  }

  @Test
  void savedPassesCountOnAnotherHostUntilTheCodeChanges() throws Exception {
    String checks = ".ci/release 1 chaos-archive kubernetes-2 soak-timing";
    String save = ".ci/release --save && " + COMMIT;
    String newHost = "export XDG_STATE_HOME=\"$(mktemp -d \"$XDG_STATE_HOME/XXXX\")\" && ";
    run(1, "FAIL=--timing " + checks);
    ci.run(0, save);

    assertThat(run(0, newHost + checks))
        .as("the failed part, and the run whose report is not published")
        .satisfiesExactly(
            call -> assertThat(call).startsWith("chaos --release=archive"),
            call -> assertThat(call).isEqualTo("conformance --timing"));

    ci.run(0, "mkdir chaos-tests && echo '\"0123\"' >chaos-tests/release.json && " + save);
    assertThat(run(0, newHost + checks + " && " + save)).containsExactly("conformance --timing");
    assertThat(run(0, newHost + checks)).isEmpty();

    run(1, newHost + "! FAIL=1 .ci/run --share 1 && .ci/release --status 1");
    assertThat(run(0, newHost + CHANGE + " && " + checks)).hasSize(4);
  }

  @Test
  void skippedOrFailedWorkDoesNotPass() throws Exception {
    assertThat(run(1, "FAIL=docker .ci/release chaos-containers")).isEmpty();
    run(0, ".ci/release chaos-containers");
    run(1, "FAIL=micromamba .ci/release 3");
    run(1, "FAIL=c .ci/release kubernetes-2");
    run(1, "FAIL=package .ci/release packages");
    run(1, "FAIL=package--check .ci/release packages");
    stub("bin/chaos", "");
    assertThat(run(1, COMMIT + " && .ci/release self-test-1")).isEmpty();
  }

  @Test
  void onlyPartsThatFitAreStarted() throws Exception {
    assertThat(run(1, ".ci/release --within 10 kubernetes-2 soak-timing"))
        .containsExactly("conformance --timing");

    assertThat(run(0, CHANGE + " && .ci/release --within 2 soak-timing"))
        .as("a measured duration replaces the estimate")
        .hasSize(1);
    assertThat(ci.run(0, ".ci/release --list | sed 's/.* /ran /'"))
        .isNotEmpty()
        .allMatch(minutes -> Integer.parseInt(minutes) <= 40);
  }

  @Test
  void badUsageRunsNothing() throws Exception {
    for (String arguments :
        List.of("--within", "--within 0", "1 x", "--list --status", "--all", "--save 1")) {
      assertThat(run(64, ".ci/release " + arguments)).isEmpty();
    }
  }
}
