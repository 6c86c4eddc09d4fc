package io.flotilla.node.server;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.tls.Authority;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests who can connect when TLS is enabled, and that enabling TLS or renewing a certificate causes
 * no downtime.
 */
@Tag("cluster")
final class TlsTest {

  @TempDir Path directory;
  private Authority nodeCa;
  private Authority clientCa;
  private SSLContext application;

  @BeforeEach
  void issue() throws Exception {
    nodeCa = new Authority(directory.resolve("nodes")).issue("node");
    clientCa = new Authority(directory.resolve("clients")).issue("application");
    application = clientCa.client("application", nodeCa);
  }

  private NodesInProcess nodes(int count) {
    return new NodesInProcess(directory, count)
        .with("cluster.shards", "1")
        .with("tls.certificate-file", "" + nodeCa.file("node.crt"))
        .with("tls.key-file", "" + nodeCa.file("node.key"))
        .with("tls.ca-file", "" + nodeCa.file("ca.crt"))
        .with("tls.client-ca-file", "" + clientCa.file("ca.crt"));
  }

  private static RespClient connect(NodesInProcess nodes, String listener, SSLContext as) {
    return new RespClient(nodes.port("n1", listener), as.getSocketFactory());
  }

  /** Sends the command to each node in turn until one returns this reply. */
  private void awaitReply(NodesInProcess nodes, String line, String reply) {
    await()
        .until(() ->
            nodes.names().stream()
                .anyMatch(name -> {
                  try (RespClient client =
                      new RespClient(nodes.port(name, "client"), application.getSocketFactory())) {
                    return client.call(line).equals(reply);
                  }
                }));
  }

  /** With two nodes a write needs both, which shows that each pair of modes interoperates. */
  @Test
  void runningClusterEnablesTlsNodeByNode() throws Exception {
    try (NodesInProcess nodes = nodes(2).with("tls.clients", "accepted")) {
      nodes.startAll();
      for (String mode : List.of("accepted", "used", "required")) {
        for (String name : nodes.names()) {
          nodes.stop(name);
          nodes.with("tls.nodes", mode).start(List.of(name), nodes.names());
          awaitReply(nodes, "SET k " + mode + name, "OK");
          awaitReply(nodes, "GET k", '"' + mode + name + '"');
        }
      }
      try (RespClient plain = new RespClient(nodes.port("n1", "client"))) {
        plain.expect("PING", "PONG");
      }
      assertThat(nodes.names()).allMatch(name -> nodes.node(name).tls().rejected() == 0);
    }
  }

  @Test
  void requiredTlsAcceptsOnlyTrustedCertificates() throws Exception {
    try (NodesInProcess nodes =
        nodes(2)
            .with("tls.nodes", "required")
            .with("tls.clients", "required")
            .with("tls.auth-clients", "yes")) {
      nodes.startAll();
      String large = "x".repeat(3 << 20);
      awaitReply(nodes, "SET k " + large, "OK");
      awaitReply(nodes, "GET k", '"' + large + '"');
      try (RespClient client = connect(nodes, "client", application)) {
        assertThat(client.call("MIGRATE 127.0.0.1 " + nodes.port("n2", "client") + " k 0 1 COPY"))
            .contains("would send the keys without TLS");
        assertThat(client.expect("QUIT", "OK").readToEnd()).isEmpty();
      }

      for (String listener : List.of("client", "raft", "peer", "admin")) {
        assertRejected(nodes, new RespClient(nodes.port("n1", listener)));
      }
      assertRejected(nodes, connect(nodes, "client", nodeCa.client("node", nodeCa)));
      assertRejected(nodes, connect(nodes, "raft", application));
      assertRejected(nodes, connect(nodes, "peer", application));
    }
  }

  @Test
  void certificateNamesAnEnabledUser() throws Exception {
    try (NodesInProcess nodes =
        nodes(1)
            .with("tls.clients", "accepted")
            .with("tls.auth-clients", "optional")
            .with("tls.auth-clients-user", "CN")) {
      nodes.startAll();
      awaitReply(nodes, "ACL SETUSER application off ~app:* +@all", "OK");
      try (RespClient operator = new RespClient(nodes.port("n1", "client"))) {
        operator.expect("CONFIG SET requirepass secret", "OK");
        try (RespClient disabled = connect(nodes, "client", application)) {
          assertThat(disabled.call("GET app:1")).contains("NOAUTH");
        }
        operator.expect("ACL SETUSER application on", "OK");
        assertThat(operator.call("CONFIG GET tls-auth-clients-user")).contains("CN");
        try (RespClient named = connect(nodes, "client", application)) {
          named.expect("ACL WHOAMI", "\"application\"");
          assertThat(named.call("GET other")).contains("NOPERM");
          operator.expect("ACL DELUSER application", "1");
          assertThat(named.readToEnd()).isEmpty();
        }
      }
    }
  }

  /** One of the two nodes is a follower, which forwards over TLS. */
  @Test
  void plainAndSentinelPortsHaveTheClientPortsRules() throws Exception {
    try (NodesInProcess nodes =
        nodes(2)
            .withPlainPorts()
            .withLongDeadlines()
            .with("tls.nodes", "required")
            .with("tls.clients", "required")
            .with("tls.auth-clients", "yes")) {
      nodes.startAll();
      awaitReply(nodes, "ACL SETUSER app on >secret ~app:* +@all", "OK");
      for (String name : nodes.names()) {
        await()
            .ignoreException(UncheckedIOException.class)
            .untilAsserted(() -> assertUserIsRestricted(nodes.port(name, "plain")));
      }
      await("the Sentinel port opens once there is a master to name")
          .ignoreException(UncheckedIOException.class)
          .untilAsserted(() -> {
            try (RespClient sentinel = connect(nodes, "sentinel", application)) {
              sentinel.expect("PING", "PONG");
            }
          });
      for (String listener : List.of("plain", "sentinel", "replica")) {
        assertRejected(nodes, new RespClient(nodes.port("n1", listener)));
        assertRejected(nodes, connect(nodes, listener, nodeCa.client("node", nodeCa)));
      }
    }
  }

  private void assertUserIsRestricted(int plainPort) {
    try (RespClient client = new RespClient(plainPort, application.getSocketFactory())) {
      client.expect("AUTH app secret", "OK").expect("SELECT 3", "OK");
      client.expect("MSET app:a 1 app:b 2", "OK").expect("GET app:b", "\"2\"");
      assertThat(client.call("GET other")).startsWith("(error) NOPERM");
      assertThat(client.call("EVAL redis.call(ARGV[1],ARGV[2]) 0 INCR other"))
          .contains("ACL failure in script");
    }
  }

  private static void assertRejected(NodesInProcess nodes, RespClient client) {
    NodeTls tls = nodes.node("n1").tls();
    long before = tls.rejected();
    try (client) {
      assertThatThrownBy(() -> client.call("PING")).isInstanceOf(UncheckedIOException.class);
    }
    await().until(() -> tls.rejected() > before);
  }

  /** Virtual threads are not preempted, so one for each carrier stops all others. */
  @Test
  void handshakesAndHealthChecksNeedNoCarrier() throws Exception {
    try (NodesInProcess nodes = nodes(1).with("tls.clients", "required").with("tls.http", "true")) {
      nodes.startAll();
      int carriers = Runtime.getRuntime().availableProcessors();
      CountDownLatch occupied = new CountDownLatch(carriers);
      AtomicBoolean isDone = new AtomicBoolean();
      for (int i = 0; i < carriers; i++) {
        Thread.startVirtualThread(() -> {
          occupied.countDown();
          while (!isDone.get()) {
            Thread.onSpinWait();
          }
        });
      }
      try {
        occupied.await();
        connect(nodes, "client", application).expect("PING", "PONG").close();
        try (Socket probe =
            application
                .getSocketFactory()
                .createSocket(InetAddress.getLoopbackAddress(), nodes.port("n1", "http"))) {
          probe.setSoTimeout((int) TestTimeouts.WAIT.toMillis());
          probe.getOutputStream().write("GET /health/live HTTP/1.1\r\n\r\n".getBytes(US_ASCII));
          assertThat(probe.getInputStream().readNBytes(12)).asString(US_ASCII).endsWith("200");
        }
      } finally {
        isDone.set(true);
      }
    }
  }

  @Test
  void renewedCertificateIsUsedOnceItsKeyIsPresent() throws Exception {
    try (NodesInProcess nodes = nodes(1).with("tls.clients", "required").with("tls.http", "true")) {
      nodes.startAll();
      nodeCa.issue("renewed");
      try (RespClient old = connect(nodes, "client", application).expect("PING", "PONG")) {
        renew(nodes, ".crt");
        assertThat(List.of(certificateSubject(nodes, "client"), certificateSubject(nodes, "http")))
            .containsOnly("CN=node");
        renew(nodes, ".key");
        assertThat(List.of(certificateSubject(nodes, "client"), certificateSubject(nodes, "http")))
            .containsOnly("CN=renewed");
        old.expect("PING", "PONG");
      }
    }
  }

  private void renew(NodesInProcess nodes, String kind) throws IOException {
    Files.move(
        nodeCa.file("renewed" + kind), nodeCa.file("node" + kind), StandardCopyOption.ATOMIC_MOVE);
    nodes.node("n1").tls().reloadIfChanged();
  }

  private String certificateSubject(NodesInProcess nodes, String listener) throws Exception {
    SSLContext withoutSessions = clientCa.client("application", nodeCa);
    try (SSLSocket socket =
        (SSLSocket)
            withoutSessions
                .getSocketFactory()
                .createSocket(InetAddress.getLoopbackAddress(), nodes.port("n1", listener))) {
      return socket.getSession().getPeerPrincipal().getName();
    }
  }
}
