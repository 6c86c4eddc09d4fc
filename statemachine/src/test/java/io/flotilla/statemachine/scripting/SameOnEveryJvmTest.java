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
 * Why: replicas run the same scripts while their JVMs have compiled other methods and collected at
 * other moments.
 */
@Tag("soak")
final class SameOnEveryJvmTest {
  private static final long SEED = 20;
  private static final String HERE = ScriptLog.replay(SEED);

  @ParameterizedTest
  @ValueSource(
      strings = {
        "-XX:+UseSerialGC -Xint",
        "-XX:+UseParallelGC -XX:TieredStopAtLevel=1 -Xbatch",
        "-XX:+UseG1GC -XX:-TieredCompilation -Xbatch",
        "-XX:+UseZGC",
        "-XX:+UseShenandoahGC"
      })
  void aLogOfScriptsLeavesTheSameDigests(String options, @TempDir Path directory) throws Exception {
    List<String> line = new ArrayList<>();
    line.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    line.addAll(List.of(options.split(" ", -1)));
    line.addAll(
        List.of(
            "-Xmx512m",
            "-cp",
            System.getProperty("java.class.path"),
            ScriptLog.class.getName(),
            Long.toString(SEED)));
    Path output = directory.resolve("output");
    Process jvm =
        new ProcessBuilder(line).redirectErrorStream(true).redirectOutput(output.toFile()).start();
    try {
      assertThat(jvm.waitFor(5, TimeUnit.MINUTES)).as("the replay ends").isTrue();
    } finally {
      jvm.destroyForcibly();
    }
    String said = Files.readString(output);
    assumeFalse(said.contains("GC not supported"), "this JDK was built without that collector");

    assertThat(HERE).as("each script has left its key").startsWith("8 keys");
    assertThat(said).as("seed %d", SEED).contains(HERE);
  }
}
