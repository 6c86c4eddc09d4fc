package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Invalid client input gets Redis's error text and, where Redis closes the connection, a closed
 * connection. The same process keeps serving other clients.
 */
@Tag("cluster")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class BadInputTest {

  /** One node is enough, because only the client protocol layer is under test. */
  private final ProcessCluster cluster = ProcessCluster.startStable(1);

  private final long pid = cluster.process(0).pid();

  @AfterAll
  void close() {
    cluster.close();
  }

  @AfterEach
  void assertNodeIsAlive() throws IOException {
    assertThat(cluster.process(0).pid()).isEqualTo(pid);
    try (RespConnection other = connect()) {
      assertThat(other.call("PING")).isEqualTo(new RespValue.Simple("PONG"));
    }
  }

  private RespConnection connect() throws IOException {
    InetSocketAddress address = cluster.client(0);
    return RespConnection.open(address.getHostString(), address.getPort(), TestTimeouts.WAIT);
  }

  static Stream<Arguments> brokenRequests() {
    return Stream.of(
        Arguments.of("*x\r\n", "ERR Protocol error: invalid multibulk length"),
        Arguments.of("*2147483648\r\n", "ERR Protocol error: invalid multibulk length"),
        Arguments.of("*2\r\n+GET\r\n", "ERR Protocol error: expected '$', got '+'"),
        Arguments.of("*1\r\n$-7\r\n", "ERR Protocol error: invalid bulk length"),
        Arguments.of(
            "*2\r\n$3\r\nGET\r\n$536870913\r\n", "ERR Protocol error: invalid bulk length"),
        Arguments.of("*" + "1".repeat(70_000), "ERR Protocol error: too big mbulk count string"),
        Arguments.of("GET \"unbalanced\r\n", "ERR Protocol error: unbalanced quotes in request"),
        Arguments.of("x".repeat(70_000), "ERR Protocol error: too big inline request"));
  }

  @ParameterizedTest
  @MethodSource("brokenRequests")
  void malformedRespGetsRedisErrorAndIsClosed(String bytes, String expectedError)
      throws IOException {
    try (RespConnection connection = connect()) {
      connection.raw(bytes);
      connection.flush();
      assertThat(connection.read()).isEqualTo(new RespValue.Failure(expectedError));
      assertThat(connection.isClosedByServer()).isTrue();
    }
  }

  @Test
  void commandAcceptsHundredThousandArguments() throws IOException {
    String[] args = new String[100_001];
    args[0] = "DEL";
    for (int i = 1; i < args.length; i++) {
      args[i] = "{many}" + i;
    }
    RespValue reply = call(args);
    assertThat(reply).isEqualTo(new RespValue.Number(0));
  }

  /** A request larger than a log entry is chunked, and later pipelined requests wait for it. */
  @Test
  void requestLargerThanLogEntryKeepsPipelineOrder() throws IOException {
    try (RespConnection connection = connect()) {
      connection.write("SET", "large", "x");
      connection.write("APPEND", "large", "y".repeat(33 << 20));
      connection.write("GET", "large");
      connection.write("DEL", "large");
      connection.flush();
      assertThat(connection.read()).isEqualTo(new RespValue.Simple("OK"));
      assertThat(connection.read()).isEqualTo(new RespValue.Number((33 << 20) + 1));
      assertThat(RespValue.text(connection.read()).equals("x" + "y".repeat(33 << 20))).isTrue();
      assertThat(connection.read()).isEqualTo(new RespValue.Number(1));
    }
  }

  @Test
  void invalidCommandsGetRedisErrors() throws IOException {
    try (RespConnection connection = connect()) {
      assertThat(connection.call("NOSUCH", "a", "b"))
          .isEqualTo(
              new RespValue.Failure(
                  "ERR unknown command 'NOSUCH', with args beginning with: 'a' 'b' "));
      assertThat(connection.call("GET"))
          .isEqualTo(new RespValue.Failure("ERR wrong number of arguments for 'get' command"));
      assertThat(connection.call("SELECT", "1")).isInstanceOf(RespValue.Failure.class);
      assertThat(connection.call("MGET", "a", "b"))
          .isEqualTo(
              new RespValue.Failure("CROSSSLOT Keys in request don't hash to the same slot"));
    }
    assertThat(call("SET", "n", "v", "EX", "-1"))
        .isEqualTo(new RespValue.Failure("ERR invalid expire time in 'set' command"));
    assertThat(call("SETRANGE", "n", "536870912", "x"))
        .isEqualTo(
            new RespValue.Failure("ERR string exceeds maximum allowed size (proto-max-bulk-len)"));
  }

  @Test
  void clientThatNeverReadsDoesNotAffectOthers() throws Exception {
    String echo = "*2\r\n$4\r\nECHO\r\n$1024\r\n" + "x".repeat(1024) + "\r\n";
    RespConnection nonReader = connect();
    AtomicLong written = new AtomicLong();
    // Blocks once the node applies backpressure and the socket buffers are full; exits on close.
    Thread sender =
        Thread.ofVirtual()
            .start(() -> {
              try {
                for (int i = 0; i < 256 * 1024; i++) {
                  nonReader.raw(echo);
                  written.addAndGet(echo.length());
                }
              } catch (IOException e) {
                // closed below, or by the node
              }
            });
    Awaitility.await("more is sent than sockets hold").until(() -> written.get() > 1 << 20);
    try (RespConnection other = connect()) {
      for (int i = 0; i < 1_000; i++) {
        assertThat(other.call("ECHO", "x")).isEqualTo(new RespValue.Bulk("x"));
      }
    }
    nonReader.close();
    assertThat(sender.join(TestTimeouts.WAIT)).isTrue();
  }

  private RespValue call(String... args) throws IOException {
    try (RespConnection connection = connect()) {
      return connection.call(args);
    }
  }
}
