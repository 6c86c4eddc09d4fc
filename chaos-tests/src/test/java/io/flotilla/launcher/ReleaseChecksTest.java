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
    checkout.copy(".ci/release", ".ci/release-parts.sh", ".ci/release-rule.sh");
    checkout.write("pom.xml", "  <version>1.0.0</version>\n");
    stub("bin/chaos", "");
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
            [ "$4" != --report ] || mkdir -p "$5/release-${BUILD:-0123}"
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
    assertThat(calls).filteredOn(call -> call.contains("--local-reads off")).hasSize(9);
    assertThat(calls).filteredOn(call -> call.contains("--local-reads replicas")).hasSize(9);
    assertThat(run(0, ".ci/release")).containsExactly("conformance --timing");
  }

  /** Verifies the exit code, and returns the names of the parts in the order in which they ran. */
  private List<String> started(int exitCode, String commandLine) throws Exception {
    return ci.run(
        exitCode,
        "out=$(%s); code=$?; echo \"$out\" | sed -n 's/^[0-9:]* \\(.*\\): about .*/ran \\1/p'; exit $code"
            .formatted(commandLine));
  }

  private static String add(String file) {
    return "mkdir -p \"$(dirname %1$s)\" && echo line >>%1$s && %2$s && ".formatted(file, COMMIT);
  }

  @Test
  void fixRepeatsFailedPartFirstAndThenTheGate() throws Exception {
    assertThat(started(1, "FAIL=--timing .ci/release")).startsWith("soak-large-requests");

    assertThat(started(0, CHANGE + " && .ci/release"))
        .containsExactly(
            "soak-timing",
            "chaos-transactions",
            "chaos-three-nodes",
            "upgrade",
            "packages",
            "test",
            "lint",
            "core");
    assertThat(started(0, add("docs/page.md") + ".ci/release upgrade 1")).isEmpty();
    assertThat(started(0, add("node/src/test/A.java") + ".ci/release upgrade 'chaos-t*'"))
        .containsExactly("upgrade");
  }

  @Test
  void newVersionPatchOrFormatRepeatsEveryPart() throws Exception {
    String check = ".ci/release chaos-archive";
    run(0, check);

    for (String change :
        List.of(
            add("node/ratis/a.patch"),
            add("statemachine/src/test/resources/golden/snapshot/a.bin"),
            "sed -i s/1.0.0/1.0.1/ pom.xml && " + COMMIT + " && ")) {
      run(1, change + ".ci/release --status chaos-archive");
      run(1, ".ci/release --publish");
      assertThat(started(0, check)).containsExactly("chaos-archive");
    }
    assertThat(started(0, add("pom.xml") + check)).isEmpty();
  }

  @Test
  void onlyResultsOfCommittedAncestorsCount() throws Exception {
    run(0, CHANGE + " && .ci/release soak-timing 1");

    run(1, "touch new && .ci/release --status soak-timing");
    assertThat(run(1, ".ci/release soak-timing")).isEmpty();
    run(0, "rm new && .ci/release --status soak-timing");
    run(1, CHANGE + " && ! FAIL=1 .ci/run --share 1 && .ci/release --status 1");
    run(0, "git reset -q --hard HEAD~ && .ci/release --status 1");
    run(1, "git reset -q --hard HEAD~ && .ci/release --status soak-timing");
  }

  @Test
  void eachChaosRunIsPublishedFromItsLastBuild() throws Exception {
    String checks = ".ci/release chaos-archive chaos-overload";
    run(1, "BUILD=b FAIL=--release=archive " + checks);
    ci.run(0, "touch -t 200001010000 \"$XDG_STATE_HOME\"/flotilla/chaos/*/*/*");
    run(0, CHANGE + " && BUILD=a " + checks);

    assertThat(ci.run(0, "git clone -q . clone && clone/.ci/release --publish"))
        .singleElement()
        .asString()
        .matches("chaos --publish \\S+/chaos-archive/release-a \\S+/chaos-overload/release-b");
  }

  @Test
  void savedPassesCountOnAnotherHost() throws Exception {
    String checks = ".ci/release 1 chaos-archive upgrade soak-timing";
    String save = ".ci/release --save && " + COMMIT;
    String newHost = "export XDG_STATE_HOME=\"$(mktemp -d \"$XDG_STATE_HOME/XXXX\")\" && ";
    run(1, "FAIL=--timing " + checks);
    ci.run(0, save);

    assertThat(started(0, newHost + checks))
        .as("the run whose report is not published, and the failed part")
        .containsExactly("chaos-archive", "soak-timing");

    ci.run(0, "mkdir chaos-tests && echo '\"1.0.0 (abc)\"' >chaos-tests/release.json && " + save);
    assertThat(run(0, newHost + checks + " && " + save)).containsExactly("conformance --timing");
    assertThat(run(0, newHost + checks)).isEmpty();

    run(1, newHost + "! FAIL=1 .ci/run --share 1 && .ci/release --status 1");
    assertThat(started(0, newHost + CHANGE + " && " + checks)).containsExactly("upgrade");
  }

  @Test
  void skippedOrFailedWorkDoesNotPass() throws Exception {
    assertThat(run(1, "FAIL=docker .ci/release chaos-containers")).isEmpty();
    run(0, ".ci/release chaos-containers");
    run(1, "FAIL=micromamba .ci/release 3");
    run(1, "FAIL=c .ci/release kubernetes-2");
    run(1, "FAIL=package .ci/release packages");
    run(1, "FAIL=package--check .ci/release packages");
    stub("deploy/helm/soak", "");
    assertThat(run(1, COMMIT + " && .ci/release kubernetes-1")).isEmpty();
  }

  @Test
  void onlyPartsThatFitAreStarted() throws Exception {
    assertThat(run(1, ".ci/release --within 10 kubernetes-2 soak-timing"))
        .containsExactly("conformance --timing");

    assertThat(run(0, add("node/ratis/a.patch") + ".ci/release --within 2 soak-timing"))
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
