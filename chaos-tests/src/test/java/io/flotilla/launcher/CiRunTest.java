package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs a copy of {@code .ci/run} with three shares, and stubs in place of tests and linters. */
@Tag("slow")
final class CiRunTest {
  private static final String COMMIT =
      "git add -A && git -c user.name=test -c user.email=test commit -q --allow-empty -m change";

  private final StubCheckout checkout;
  private final Path state;

  CiRunTest(@TempDir Path root, @TempDir Path state) {
    this.checkout = new StubCheckout(root);
    this.state = state;
  }

  @BeforeEach
  void createRepository() throws Exception {
    checkout.copy("bin/lib", ".ci/run", ".ci/results.sh");
    checkout.write(".gitignore", "target\nscript*\nclone\n");
    checkout.write(".ci/share", "2\n");
    checkout.write(".ci/durations", "1 1 unit m A\n2 1 unit m B\n3 1 step . redis-8.8\n");
    checkout.stub(
        "bin/test",
        """
        [ "$1" != --integration ] || exit 0
        echo "ran ${2:-test}"
        [ "$KILL" != "${2:-test}" ] || kill -9 $PPID
        [ "$FAIL" != "${2:-test}" ]
        """);
    for (String script :
        List.of(
            "bin/lint",
            "bin/fuzz",
            ".ci/plan",
            ".ci/shellcheck",
            ".ci/lint-console",
            ".ci/lint-deploy")) {
      checkout.stub(script, "[ \"$FAIL\" != " + script + " ]");
    }
    for (String tool :
        List.of(
            "redis-server",
            "redis-cli",
            "redis-benchmark",
            "shellcheck",
            "npm",
            "chromium",
            "chromedriver",
            "micromamba")) {
      checkout.stub("path/" + tool, "exit 0");
    }
    run(0, "git init -q && " + COMMIT);
  }

  /** Verifies the exit code, and returns the parts that called bin/test. */
  private List<String> run(int exitCode, String commandLine) throws Exception {
    Script run =
        checkout.run(
            Map.of("XDG_STATE_HOME", state.toString(), "GIT_CONFIG_GLOBAL", "/dev/null"),
            commandLine);
    assertThat(run.exitCode()).as("%s%s", run.out(), run.err()).isEqualTo(exitCode);
    return run.out()
        .lines()
        .filter(line -> line.startsWith("ran "))
        .map(line -> line.substring("ran ".length()))
        .toList();
  }

  @Test
  void sharesRotateOnlyAfterPassing() throws Exception {
    for (String share : List.of("2", "3", "1", "2")) {
      run(1, ".ci/run --advance");
      assertThat(run(0, ".ci/run")).containsExactly("test", "core", share);
      run(0, ".ci/run --advance");
      run(1, ".ci/run --advance");
      run(0, COMMIT);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"FAIL", "KILL"})
  void failedShareRunsAgainInFreshCloneOfNextCommit(String fault) throws Exception {
    run(0, ".ci/run");
    run(1, fault + "=1 .ci/run --share 1 || exit 1");
    run(1, ".ci/run --advance");

    assertThat(run(0, COMMIT + " && git clone -q . clone && clone/.ci/run"))
        .containsExactly("test", "core", "1");
    assertThat(run(0, ".ci/run")).endsWith("2");
  }

  @Test
  void passOnAnotherCommitDoesNotClearFailure() throws Exception {
    run(1, COMMIT + " && FAIL=2 .ci/run");
    run(0, "git checkout -q HEAD~ && .ci/run && git checkout -q -");

    run(1, ".ci/run --advance");
  }

  @Test
  void allContinuesUntilEveryPartHasPassedOnThisCommit() throws Exception {
    run(0, ".ci/run --share 1");
    assertThat(run(1, "FAIL=2 .ci/run --all")).containsExactly("test", "core", "2", "3");
    run(1, ".ci/run --status");

    assertThat(run(0, ".ci/run --all")).containsExactly("2");
    run(0, ".ci/run --status");
    assertThat(run(0, ".ci/run --all")).isEmpty();
    assertThat(run(0, COMMIT + " && .ci/run --all")).hasSize(5);
  }

  @Test
  void uncommittedChangesPassForNoCommit() throws Exception {
    run(0, "touch edit && .ci/run --all");

    run(1, ".ci/run --status");
    run(1, "rm edit && .ci/run --status");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "test",
        "core",
        "3",
        "bin/lint",
        "bin/fuzz",
        ".ci/plan",
        ".ci/shellcheck",
        ".ci/lint-console",
        ".ci/lint-deploy"
      })
  void anyFailureFailsRun(String failing) throws Exception {
    checkout.write(".ci/share", "3\r\n");

    run(1, "FAIL=" + failing + " .ci/run");
    run(1, "FAIL=" + failing + " .ci/run --all");
  }

  @ParameterizedTest
  @ValueSource(strings = {"--share", "--share 4", "--share 1 x", "--all 1", "all"})
  void badUsageRunsNothing(String arguments) throws Exception {
    assertThat(run(64, ".ci/run " + arguments)).isEmpty();
  }
}
