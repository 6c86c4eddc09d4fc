package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * A Git repository with a copy of {@code .ci/run}, three shares, and stubs in place of tests and
 * linters. The variable FAIL names the stub that fails.
 *
 * @param state the directory of the results
 */
record StubCi(StubCheckout checkout, Path state) {
  static final String COMMIT =
      "git add -A && git -c user.name=test -c user.email=test commit -q -m change";
  static final String CHANGE = "echo line >>code && " + COMMIT;

  void create() throws Exception {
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
      checkout.stub("path/" + tool, "[ \"$FAIL\" != " + tool + " ]");
    }
    run(0, "git init -q && " + COMMIT);
  }

  /** Verifies the exit code, and returns the calls that the stubs have printed. */
  List<String> run(int exitCode, String commandLine) throws Exception {
    Script run =
        checkout.run(
            Map.of(
                "XDG_STATE_HOME",
                state.toString(),
                "GIT_CONFIG_GLOBAL",
                "/dev/null",
                "FLOTILLA_INSTALL",
                "no"),
            commandLine);
    assertThat(run.exitCode()).as("%s%s", run.out(), run.err()).isEqualTo(exitCode);
    return run.out()
        .lines()
        .filter(line -> line.startsWith("ran "))
        .map(line -> line.substring("ran ".length()))
        .toList();
  }
}
