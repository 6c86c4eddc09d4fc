package io.flotilla.statemachine.transcripts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/**
 * Runs every transcript against the bare state machine and, if installed, a real Redis, which
 * validates the transcripts themselves.
 *
 * <p>{@code -Dtranscripts=lists/push} runs only the files whose path contains the text.
 */
class TranscriptTest {
  private static final String PATH_FILTER = System.getProperty("transcripts", "");

  @TestFactory
  Stream<DynamicTest> bareMachineMatchesTranscripts() {
    CommandTable table = new CommandTable(CommandGroups.ALL);
    return files()
        .map(file ->
            DynamicTest.dynamicTest(
                TranscriptFiles.DIRECTORY.relativize(file).toString(),
                () -> {
                  Transcript transcript = Transcript.read(file);
                  assertThat(transcript.commands()).isPositive();
                  assertThat(
                          transcript.differences(
                              new BareMachine(table), Transcript.CheckFilter.ALL))
                      .isEmpty();
                }));
  }

  @Test
  @Tag("slow")
  void realRedisMatchesTranscripts() {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");
    List<Transcript.Difference> differences = new ArrayList<>();
    try (RealRedis redis = RealRedis.start();
        ServerSubject resp2 = redis.session(2);
        ServerSubject resp3 = redis.session(3)) {
      Transcript.CheckFilter checkFilter = Transcript.CheckFilter.realRedis(redis.version());
      TranscriptFiles.forRealRedis(PATH_FILTER).stream()
          .map(Transcript::read)
          .forEach(transcript -> {
            differences.addAll(RealTimeRun.differences(transcript, resp3, checkFilter));
            differences.addAll(RealTimeRun.differences(transcript, resp2, checkFilter));
          });
    }
    assertThat(differences).isEmpty();
  }

  private static Stream<Path> files() {
    return TranscriptFiles.containing(PATH_FILTER).stream();
  }
}
