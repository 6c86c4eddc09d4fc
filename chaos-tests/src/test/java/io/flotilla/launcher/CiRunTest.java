package io.flotilla.launcher;

import static io.flotilla.launcher.StubCi.CHANGE;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs a copy of {@code .ci/run} with three shares, and stubs in place of tests and linters. */
@Tag("slow")
final class CiRunTest {
  private final StubCi ci;

  CiRunTest(@TempDir Path root, @TempDir Path state) {
    this.ci = new StubCi(new StubCheckout(root), state);
  }

  @BeforeEach
  void createRepository() throws Exception {
    ci.create();
  }

  @Test
  void changedPlanRepeatsOnlyPartsWithOtherTests() throws Exception {
    ci.run(0, ".ci/run --all");

    ci.checkout().write(".ci/share", "3\n");
    ci.checkout().write(".ci/durations", "1 9 unit m A\n2 9 unit m B\n3 9 step . redis-8.8\n");
    assertThat(ci.run(0, ".ci/run --all")).isEmpty();
    ci.checkout().write(".ci/durations", "1 9 unit m B\n3 9 step . redis-8.8\n");
    assertThat(ci.run(0, ".ci/run --all")).containsExactly("test", "1");
    assertThat(ci.run(0, ".ci/run"))
        .as("an ordinary run skips nothing")
        .containsExactly("test", "core", "3");
  }

  @Test
  void sharesRotateOnlyAfterPassing() throws Exception {
    for (String share : List.of("2", "3", "1", "2")) {
      ci.run(1, ".ci/run --advance");
      assertThat(ci.run(0, ".ci/run")).containsExactly("test", "core", share);
      ci.run(0, ".ci/run --advance");
      ci.run(1, ".ci/run --advance");
      ci.run(0, CHANGE);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"FAIL", "KILL"})
  void failedShareRunsAgainInFreshCloneOfNextCommit(String fault) throws Exception {
    ci.run(0, ".ci/run");
    ci.run(1, fault + "=1 .ci/run --share 1 || exit 1");
    ci.run(1, ".ci/run --advance");

    assertThat(ci.run(0, CHANGE + " && git clone -q . clone && clone/.ci/run"))
        .containsExactly("test", "core", "1");
    assertThat(ci.run(0, ".ci/run")).endsWith("2");
  }

  @Test
  void passOnAnotherCommitDoesNotClearFailure() throws Exception {
    ci.run(1, CHANGE + " && FAIL=2 .ci/run");
    ci.run(0, "git checkout -q HEAD~ && .ci/run && git checkout -q -");

    ci.run(1, ".ci/run --advance");
  }

  @Test
  void allContinuesUntilEveryPartHasPassedOnThisCode() throws Exception {
    ci.run(0, ".ci/run --share 1");
    assertThat(ci.run(1, "FAIL=2 .ci/run --all")).containsExactly("test", "core", "2", "3");
    ci.run(1, ".ci/run --status");

    assertThat(ci.run(0, ".ci/run --all")).containsExactly("2");
    ci.run(0, ".ci/run --status");
    assertThat(ci.run(0, ".ci/run --all")).isEmpty();
    assertThat(ci.run(0, CHANGE + " && .ci/run --all")).hasSize(5);
  }

  @Test
  void uncommittedChangesPassForNoCommit() throws Exception {
    ci.run(0, "touch edit && .ci/run --all");

    ci.run(1, ".ci/run --status");
    ci.run(1, "rm edit && .ci/run --status");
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
    ci.checkout().write(".ci/share", "3\r\n");

    ci.run(1, "FAIL=" + failing + " .ci/run");
    ci.run(1, "FAIL=" + failing + " .ci/run --all");
  }

  @ParameterizedTest
  @ValueSource(strings = {"--share", "--share 4", "--share 1 x", "--all 1", "all"})
  void badUsageRunsNothing(String arguments) throws Exception {
    assertThat(ci.run(64, ".ci/run " + arguments)).isEmpty();
  }
}
