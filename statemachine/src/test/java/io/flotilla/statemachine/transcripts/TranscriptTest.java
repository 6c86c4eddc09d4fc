package io.flotilla.statemachine.transcripts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/**
 * Runs every transcript against the bare machine, and against a real Redis where there is one: the
 * second is what keeps the first honest.
 *
 * <p>{@code -Dtranscripts=lists/push} runs those files only whose path holds the text.
 */
class TranscriptTest {
  private static final String CHOSEN = System.getProperty("transcripts", "");

  @TestFactory
  Stream<DynamicTest> bareMachineAnswersAsWritten() {
    CommandTable table = new CommandTable(Families.ALL);
    return files()
        .map(file ->
            DynamicTest.dynamicTest(
                TranscriptFiles.DIRECTORY.relativize(file).toString(),
                () -> {
                  Transcript transcript = Transcript.read(file);
                  assertThat(transcript.commands()).isPositive();
                  assertThat(transcript.differences(new BareMachine(table), Transcript.Judge.ALL))
                      .isEmpty();
                }));
  }

  @Test
  @Tag("slow")
  void realRedisAnswersAsWritten() {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");
    List<Transcript.Difference> differences = new ArrayList<>();
    try (RealRedis redis = RealRedis.start();
        ServerSubject two = redis.session(2);
        ServerSubject three = redis.session(3)) {
      Transcript.Judge judge = Transcript.Judge.realRedis(redis.version());
      files()
          .map(Transcript::read)
          .forEach(transcript -> {
            differences.addAll(RealTimeRun.differences(transcript, three, judge));
            differences.addAll(RealTimeRun.differences(transcript, two, judge));
          });
    }
    assertThat(differences).isEmpty();
  }

  private static Stream<Path> files() {
    return TranscriptFiles.containing(CHOSEN).stream();
  }
}
