package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.descriptors.ConnectionLimit;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Apart from the rejections, the expected replies are those of Redis 8.8. */
final class MigrateCopyTest {
  private static final String TARGET_ERROR = "(error) ERR Target instance replied with error: ";

  private final TestNode node = TestNode.leading(2);
  private final TestNode other = TestNode.leading(1);
  private final RespClient client = node.connect();
  private final RespClient target = other.connect();
  private final String migrate = "MIGRATE 127.0.0.1 " + other.port() + " ";

  @AfterEach
  void close() {
    client.close();
    target.close();
    node.close();
    other.close();
  }

  @Test
  void copiesValuesAndTtlsAndKeepsTheSource() {
    client.expect("SET {k}a 1 EX 1000", "OK").expect("SETRANGE {k}b 300000 x", "300001");

    client.raw(migrate + "\"\" 0 60000 COPY KEYS {k}a {k}none {k}b\r\nDEL {k}a {k}b\r\n");

    client.expectNext("OK").expectNext("2");
    target.expect("STRLEN {k}b", "300001").expect("TTL {k}b", "-1").expect("PERSIST {k}a", "1");
    client.expect(migrate + "{k}a 0 60000 COPY", "NOKEY");
  }

  @Test
  void socketToTheTargetCountsAmongThoseOfClients() {
    client.expect("SET a 1", "OK");
    ConnectionLimit sockets = node.context.descriptors().clients();
    ConnectionLimit.Permit other = Objects.requireNonNull(sockets.tryAcquire());
    while (sockets.tryAcquire() != null) {
      // Other clients take the remaining sockets.
    }

    client.expect(
        migrate + "a 0 60000 COPY", "(error) IOERR error or timeout connecting to the client");

    other.release();
    client
        .expect(migrate + "a 0 60000 COPY", "OK")
        .expect(migrate + "a 0 60000 COPY REPLACE", "OK");
  }

  @Test
  void reportsTheErrorsOfTheTarget() {
    client.expect("SET a new", "OK");
    target.expect("SET a old", "OK");

    client.expect(
        migrate + "a 0 60000 COPY", TARGET_ERROR + "BUSYKEY Target key name already exists.");
    assertThat(client.call(migrate + "a 1 60000 COPY REPLACE")).startsWith(TARGET_ERROR + "ERR");
    assertThat(client.call(migrate + "a 0 60000 COPY REPLACE AUTH2 ada x"))
        .startsWith(TARGET_ERROR + "WRONGPASS");
    target.expect("GET a", "\"old\"");

    client.expect(migrate + "a 0 60000 COPY REPLACE AUTH2 default x", "OK");
    target.expect("GET a", "\"new\"");
  }

  @Test
  void silentTargetTimesOut() throws IOException {
    client.expect("SET a 1", "OK");
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      assertThat(client.call("MIGRATE 127.0.0.1 " + silent.getLocalPort() + " a 0 20 COPY"))
          .startsWith("(error) IOERR error or timeout");
    }
  }

  @Test
  void clientKillEndsTheTransferAndReleasesItsMemory() throws IOException {
    client.expect("SETRANGE a 300000 x", "300001");
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      silent.setSoTimeout(60_000);
      client.pipeline("MIGRATE 127.0.0.1 " + silent.getLocalPort() + " a 0 86400000 COPY");
      try (Socket transfer = silent.accept();
          RespClient operator = node.connect()) {
        assertThat(node.context.requestMemory().heldBytes()).isGreaterThan(300_000);
        assertThat(node.context.replyMemory().totalBytes()).isLessThan(30_000);
        operator.expect("CLIENT KILL ADDR 127.0.0.1:" + client.localPort(), "1");

        await().until(() -> node.context.requestMemory().heldBytes() == 0);
        assertThat(transfer.getInputStream().readAllBytes()).asString().doesNotContain("RESTORE");
      }
    }
  }

  @Test
  void isRejectedInTransactionsAndScripts() {
    client
        .expect("SET a 1", "OK")
        .expect("MULTI", "OK")
        .expect(migrate + "a 0 60000 COPY", "QUEUED");

    assertThat(client.call("EXEC")).contains("not allowed inside a transaction");
    assertThat(
            client.call("EVAL return(redis.call(unpack(ARGV))) 1 a " + migrate + "a 0 60000 COPY"))
        .contains("not allowed from script");
    target.expect("EXISTS a", "0");
  }

  @Test
  void isRejectedWithoutRequestMemory() {
    client.expect("SETRANGE a 3000000 x", "3000001");
    RequestMemoryLimit memory = node.context.requestMemory();
    memory.add(memory.maxBytes() - 10_000);

    assertThat(client.call(migrate + "a 0 60000 COPY")).startsWith("(error) OOM the keys");
    target.expect("EXISTS a", "0");
  }

  @Test
  void rejectsInvalidArguments() {
    client.expect(migrate + "a 0 1 COPY AUTH", "(error) ERR syntax error");
    assertThat(client.call(migrate + "a 0 1 COPY KEYS b")).contains("the empty string");
    client.raw(migrate + "\"\" 0 1 COPY KEYS a b\r\n");
    client.expectNext("(error) CROSSSLOT Keys in request don't hash to the same slot");
  }
}
