package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class ReplicationCommandsTest {
  private static final ByteString CHUNK = ByteString.copyFrom(new byte[256 << 10]);

  private final TestNode node = TestNode.leading(1);

  @AfterEach
  void close() {
    node.close();
  }

  private Socket send(String commands) throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), node.port());
    socket.setSoTimeout((int) TestTimeouts.WAIT.toMillis());
    socket.getOutputStream().write(Ascii.bytes(commands + "\r\n"));
    return socket;
  }

  private String readUntilClosed(String commands) throws IOException {
    try (Socket socket = send(commands)) {
      return Ascii.text(socket.getInputStream().readAllBytes());
    }
  }

  @Test
  void syncSendsTheFileBetweenMarkersAndNothingElse() throws IOException {
    node.export =
        (content, out) ->
            Stream.of("", "file of ", "", content.name())
                .map(ByteString::copyFromUtf8)
                .forEach(out);

    assertThat(readUntilClosed("SYNC\r\nPING")).matches("\n\\$EOF:(\\w{40})\r\nfile of ALL\\1");
    assertThat(readUntilClosed("REPLCONF capa eof rdb-only 1 rdb-filter-only functions\r\nSYNC"))
        .startsWith("+OK")
        .contains("file of FUNCTIONS");
  }

  @Test
  void failureIsAnErrorOrOmitsTheMarker() throws IOException {
    node.export =
        (content, out) -> {
          throw new IOException("no quorum");
        };
    assertThat(readUntilClosed("SYNC")).isEqualTo("-ERR no quorum\r\n");

    node.export =
        (content, out) -> {
          out.accept(ByteString.copyFromUtf8("half"));
          throw new IOException("node lost");
        };
    assertThat(readUntilClosed("SYNC")).endsWith("\r\nhalf");
  }

  @Test
  void exportKeepsPaceWithTheClientAndEndsWithIt() throws IOException {
    AtomicLong maxUnread = new AtomicLong();
    AtomicBoolean ended = new AtomicBoolean();
    node.export =
        (content, out) -> {
          Connection connection = node.context.clients().all().getFirst().connection();
          try {
            while (true) {
              out.accept(CHUNK);
              maxUnread.accumulateAndGet(connection.outputBytes(), Math::max);
            }
          } finally {
            ended.set(true);
          }
        };

    try (Socket socket = send("SYNC")) {
      await()
          .until(() ->
              node.context.clients().all().stream()
                  .anyMatch(each -> each.connection().outputBytes() > 2L * CHUNK.size()));
      socket.getInputStream().skipNBytes(16 << 20);
    }

    await().untilTrue(ended);
    assertThat(maxUnread).hasValueLessThan(1 << 20);
  }

  @Test
  void replicaGetsNoFileThatWouldGoStale() {
    node.featureLevel = FeatureLevel.REDIS_REPLICAS - 1;
    node.publish(1);
    try (RespClient client = node.connect()) {
      client.expect("REPLCONF listening-port 6380", "OK");
      assertThat(client.call("PSYNC ? -1")).contains("feature level 6");
      assertThat(client.call("SYNC")).contains("feature level 6");
    }
  }

  @Test
  void repliesAreThoseOfRedis() {
    try (RespClient client = node.connect();
        RespClient plain = node.connectPlain()) {
      client
          .expect("REPLICAOF NO ONE", "(error) ERR REPLICAOF not allowed in cluster mode.")
          .expect("CLUSTER SAVECONFIG", "OK");
      plain
          .expect("REPLICAOF NO ONE", "OK")
          .expect("SLAVEOF no one", "OK")
          .expect("REPLICAOF a b", "(error) ERR Invalid master port")
          .expect("REPLCONF a", "(error) ERR syntax error")
          .expect("REPLCONF a b", "(error) ERR Unrecognized REPLCONF option: a")
          .expect(
              "REPLCONF rdb-only 2",
              "(error) ERR value is out of range, value must between 0 and 1")
          .expect("REPLCONF rdb-filter-only x", "(error) ERR Unsupported rdb-filter-only option: x")
          .expect("LOLWUT VERSION x", "(error) ERR value is not an integer or out of range");
    }
  }
}
