package io.flotilla.statemachine.scripting;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that script results do not depend on JIT compilation or GC timing, which differ between
 * replicas.
 */
@Tag("soak")
final class SameOnEveryJvmTest {
  private static final long SEED = 20;
  private static final String IN_PROCESS_RESULT = ScriptLog.replay(SEED);

  @ParameterizedTest
  @ValueSource(
      strings = {
        "-XX:+UseSerialGC -Xint",
        "-XX:+UseParallelGC -XX:TieredStopAtLevel=1 -Xbatch",
        "-XX:+UseG1GC -XX:-TieredCompilation -Xbatch",
        "-XX:+UseZGC",
        "-XX:+UseShenandoahGC"
      })
  void scriptLogReplayProducesSameDigests(String options, @TempDir Path directory)
      throws Exception {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of(options.split(" ", -1)));
    command.addAll(
        List.of(
            "-Xmx512m",
            "-cp",
            System.getProperty("java.class.path"),
            ScriptLog.class.getName(),
            Long.toString(SEED)));
    Path output = directory.resolve("output");
    Process jvm =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(jvm.waitFor(5, TimeUnit.MINUTES)).as("the replay finishes").isTrue();
    } finally {
      jvm.destroyForcibly();
    }
    String printed = Files.readString(output);
    assumeFalse(printed.contains("GC not supported"), "this JDK was built without that collector");

    assertThat(IN_PROCESS_RESULT).as("each script wrote its key").startsWith("8 keys");
    assertThat(printed).as("seed %d", SEED).contains(IN_PROCESS_RESULT);
  }
}
