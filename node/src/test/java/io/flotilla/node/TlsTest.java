package io.flotilla.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.tls.Authority;
import io.flotilla.node.tls.NodeTls;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Who gets in where TLS is on, and that neither turning it on nor renewing takes a cluster down.
 */
@Tag("cluster")
final class TlsTest {

  @TempDir Path directory;
  private Authority ofNodes;
  private Authority ofClients;
  private SSLContext application;

  @BeforeEach
  void issue() throws Exception {
    ofNodes = new Authority(directory.resolve("nodes")).issue("node");
    ofClients = new Authority(directory.resolve("clients")).issue("application");
    application = ofClients.client("application", ofNodes);
  }

  private NodesInProcess nodes(int count) {
    return new NodesInProcess(directory, count)
        .with("cluster.shards", "1")
        .with("tls.certificate-file", "" + ofNodes.file("node.crt"))
        .with("tls.key-file", "" + ofNodes.file("node.key"))
        .with("tls.ca-file", "" + ofNodes.file("ca.crt"))
        .with("tls.client-ca-file", "" + ofClients.file("ca.crt"));
  }

  private static RespClient connect(NodesInProcess nodes, String listener, SSLContext as) {
    return new RespClient(nodes.port("n1", listener), as.getSocketFactory());
  }

  /** Says it at each node in turn until one gives this reply. */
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

  /** Of two nodes a write needs both, so each pair of modes is seen to speak. */
  @Test
  void aRunningClusterChangesOverNodeByNode() throws Exception {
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
  void whereTlsIsRequiredOnlyWhoIsVouchedForGetsIn() throws Exception {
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
        assertThat(client.expect("QUIT", "OK").readToEnd()).isEmpty();
      }

      for (String listener : List.of("client", "raft", "peer", "admin")) {
        isTurnedAway(nodes, new RespClient(nodes.port("n1", listener)));
      }
      isTurnedAway(nodes, connect(nodes, "client", ofNodes.client("node", ofNodes)));
      isTurnedAway(nodes, connect(nodes, "raft", application));
      isTurnedAway(nodes, connect(nodes, "peer", application));
    }
  }

  private static void isTurnedAway(NodesInProcess nodes, RespClient client) {
    NodeTls tls = nodes.node("n1").tls();
    long before = tls.rejected();
    try (client) {
      assertThatThrownBy(() -> client.call("PING")).isInstanceOf(UncheckedIOException.class);
    }
    await().until(() -> tls.rejected() > before);
  }

  @Test
  void aRenewedCertificateServesNewConnectionsOnceItsKeyIsThere() throws Exception {
    try (NodesInProcess nodes = nodes(1).with("tls.clients", "required").with("tls.http", "true")) {
      nodes.startAll();
      ofNodes.issue("renewed");
      try (RespClient old = connect(nodes, "client", application).expect("PING", "PONG")) {
        renew(nodes, ".crt");
        assertThat(List.of(shownAt(nodes, "client"), shownAt(nodes, "http")))
            .containsOnly("CN=node");
        renew(nodes, ".key");
        assertThat(List.of(shownAt(nodes, "client"), shownAt(nodes, "http")))
            .containsOnly("CN=renewed");
        old.expect("PING", "PONG");
      }
    }
  }

  private void renew(NodesInProcess nodes, String kind) throws IOException {
    Files.move(
        ofNodes.file("renewed" + kind),
        ofNodes.file("node" + kind),
        StandardCopyOption.ATOMIC_MOVE);
    nodes.node("n1").tls().look();
  }

  private String shownAt(NodesInProcess nodes, String listener) throws Exception {
    SSLContext withoutSessions = ofClients.client("application", ofNodes);
    try (SSLSocket socket =
        (SSLSocket)
            withoutSessions
                .getSocketFactory()
                .createSocket(InetAddress.getLoopbackAddress(), nodes.port("n1", listener))) {
      return socket.getSession().getPeerPrincipal().getName();
    }
  }
}
