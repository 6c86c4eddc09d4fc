package io.flotilla.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.RealTimeRun;
import io.flotilla.statemachine.transcripts.RespConnection;
import io.flotilla.statemachine.transcripts.ServerSubject;
import io.flotilla.statemachine.transcripts.Transcript;
import io.flotilla.statemachine.transcripts.TranscriptFiles;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Why: the state machine's transcripts hold for what a client sees: through decoder, session, log,
 * machine and encoder, in both protocols, with keyspace notifications.
 */
@Tag("cluster")
@Tag("smoke")
final class TranscriptsOnANodeTest {

  /** As a real Redis of the newest version: what is marked {@code @ours} is of a bare machine. */
  private static final Transcript.Judge JUDGE = Transcript.Judge.realRedis("99.0");

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void aNodeAnswersAsWritten(int protocol) throws Exception {
    List<Path> files = TranscriptFiles.containing("");
    assertThat(files).hasSizeGreaterThan(20);
    List<Transcript.Difference> differences = new ArrayList<>();
    int commands = 0;
    try (NodesInProcess nodes = new NodesInProcess(directory, 1).withStableLeaders()) {
      nodes.startAll();
      int port = nodes.port("n1", "client");
      await("a node that serves")
          .until(() -> {
            try (RespConnection connection = new RespConnection(port)) {
              return Notation.show(connection.ask("FLUSHALL")).equals("OK");
            }
          });
      try (RespConnection connection = new RespConnection(port)) {
        assertThat(Notation.show(connection.ask("CONFIG", "SET", "notify-keyspace-events", "EA")))
            .isEqualTo("OK");
      }
      try (ServerSubject subject = new ServerSubject(port, protocol)) {
        for (Path file : files) {
          Transcript transcript = Transcript.read(file);
          commands += transcript.commands();
          differences.addAll(RealTimeRun.differences(transcript, subject, JUDGE));
        }
      }
      assertThat(nodes.halted()).isNull();
    }
    assertThat(commands).isGreaterThan(1000);
    assertThat(differences).isEmpty();
  }
}
