package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.RealTimeRun;
import io.flotilla.statemachine.transcripts.RespConnection;
import io.flotilla.statemachine.transcripts.ServerSubject;
import io.flotilla.statemachine.transcripts.ServerVersion;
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
 * Runs the state machine's transcripts against a real node, through the decoder, session, log,
 * state machine and encoder, in both protocols and with keyspace notifications enabled.
 */
@Tag("cluster")
final class TranscriptsOnANodeTest {

  /**
   * Treats the node as the latest real Redis: lines marked {@code @ours} apply only to a bare state
   * machine.
   */
  private static final Transcript.CheckFilter TARGET =
      Transcript.CheckFilter.realRedis(new ServerVersion("99.0", "99.0"));

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void nodeRepliesMatchTranscripts(int protocol) throws Exception {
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
              return Notation.format(connection.call("FLUSHALL")).equals("OK");
            }
          });
      try (RespConnection connection = new RespConnection(port)) {
        assertThat(
                Notation.format(connection.call("CONFIG", "SET", "notify-keyspace-events", "EA")))
            .isEqualTo("OK");
      }
      try (ServerSubject subject = new ServerSubject(port, protocol)) {
        for (Path file : files) {
          Transcript transcript = Transcript.read(file);
          commands += transcript.commands();
          differences.addAll(RealTimeRun.differences(transcript, subject, TARGET));
        }
      }
      assertThat(nodes.halted()).isNull();
    }
    assertThat(commands).isGreaterThan(1000);
    assertThat(differences).isEmpty();
  }
}
