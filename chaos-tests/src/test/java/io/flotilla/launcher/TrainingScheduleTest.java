package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Verifies when a fresh checkout trains its startup caches, with stubs of Maven and Java. */
@Tag("slow")
final class TrainingScheduleTest {
  private final Path root;
  private final StubCheckout checkout;

  TrainingScheduleTest(@TempDir Path root) {
    this.root = root;
    this.checkout = new StubCheckout(root);
  }

  @BeforeEach
  void createCheckout() throws IOException {
    checkout.copy("bin/lib", "bin/flotilla", "pom.xml");
    checkout.stub("mvnw", "mkdir -p target/assembly && cp -R bin target/assembly");
    checkout.write("node/target/assembly/flotilla-node.jar", "");
    checkout.write("cli/target/assembly/flotilla-cli.jar", "");
    checkout.write("jdk/release", "JAVA_VERSION=\"25\"\n");
    checkout.stub("jdk/bin/javac", "exit 0");
    checkout.stub(
        "jdk/bin/java",
        """
        echo "${FLOTILLA_NODE_OPTS-}" >"$CALLS.options"
        case "$*" in
          *AotTrainingRun*)
            echo $$ >"$CALLS.pid"
            echo training >>"$CALLS"
            exec ${TRAINING:-touch node.aot cli.aot} ;;
          *AOTCache=*) echo cached >>"$CALLS" ;;
          *) echo uncached >>"$CALLS" ;;
        esac
        exit "${EXIT:-0}"
        """);
  }

  private void run(String commandLine) throws Exception {
    Script run =
        checkout.run(
            Map.of(
                "FLOTILLA_JAVA_HOME", root.resolve("jdk").toString(),
                "FLOTILLA_PACKAGED", "",
                "FLOTILLA_DIST", "",
                "FLOTILLA_AOT", "",
                "CALLS", root.resolve("calls").toString()),
            commandLine);
    assertThat(run.exitCode()).as(run.err()).isZero();
  }

  private List<String> calls() throws IOException {
    return Files.readAllLines(root.resolve("calls"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "bin/flotilla --help",
        "bin/flotilla --version",
        "bin/flotilla up --help",
        "FLOTILLA_AOT=off bin/flotilla up",
        "EXIT=9 bin/flotilla up; test $? = 9"
      })
  void trainsNothing(String commandLine) throws Exception {
    run(commandLine);

    assertThat(calls()).containsExactly("uncached");
    assertThat(root.resolve("target/dist/.training")).doesNotExist();
  }

  @Test
  void firstUpTrainsAfterwardForLaterStarts() throws Exception {
    run("bin/flotilla up");
    await().untilAsserted(() -> run("ls target/dist/current/aot/*/jars"));
    run("bin/flotilla up");

    assertThat(calls()).containsExactly("uncached", "training", "cached");
  }

  @Test
  void onlyUntrainedNodesDelayOptimization() throws Exception {
    Path options = root.resolve("calls.options");

    run("EXIT=9 FLOTILLA_NODE_OPTS=-Xmx1g bin/flotilla up; test $? = 9");
    assertThat(options).content().startsWith("-XX:Tier4").endsWith(" -Xmx1g\n");

    run("bin/flotilla train && FLOTILLA_NODE_OPTS=-Xmx1g bin/flotilla up");
    assertThat(options).hasContent("-Xmx1g");
  }

  @Test
  void upDoesNotWaitForTrainingAndDownCancelsIt() throws Exception {
    run("TRAINING='sleep 300' bin/flotilla up");
    await().until(() -> calls().contains("training"));
    String isRunning = "ps -o args= -p $(cat calls.pid) | grep 'sleep 300'";
    await().untilAsserted(() -> run(isRunning));

    run("bin/flotilla down");

    await().untilAsserted(() -> run("! " + isRunning));
    run("FLOTILLA_AOT=wait bin/flotilla up");
    assertThat(calls()).endsWith("training", "cached");
  }

  @Test
  void failedTrainingIsRepeatedOnlyOnRequest() throws Exception {
    run("TRAINING=false FLOTILLA_AOT=wait bin/flotilla status");
    run("FLOTILLA_AOT=wait bin/flotilla status");
    run("bin/flotilla train && bin/flotilla status");

    assertThat(calls()).containsExactly("training", "uncached", "uncached", "training", "cached");
  }
}
