package io.flotilla.node.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.config.PeerAuthentication;
import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.metadata.HostAddresses;
import io.flotilla.node.metadata.PeerAddressBook;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.PortTls;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Nodes connect although DNS does not know their names, or does not respond. */
final class StaleDnsTest {
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  private final EventLoops loops = new EventLoops(1);
  private final List<PeerMesh> meshes = new ArrayList<>();
  private final CompletableFuture<InetAddress[]> lateAnswer = new CompletableFuture<>();

  private static HostAddresses.Dns knowing(String name) {
    return host -> {
      if (!host.equals(name)) {
        throw new UnknownHostException(host);
      }
      return new InetAddress[] {LOOPBACK};
    };
  }

  private final class Pod {
    final NodeId id;
    final PeerMesh mesh;
    final Node node;
    final PeerAddressBook book;

    Pod(int number, String host, HostAddresses.Dns dns, String token) throws IOException {
      id = new NodeId("%040x".formatted(number));
      mesh =
          PeerMesh.start(
                  () -> "c".repeat(40),
                  id,
                  number,
                  new InetSocketAddress(LOOPBACK, 0),
                  loops,
                  PeerMesh.FRAME_BYTES_MAX,
                  0,
                  PortTls.PLAIN,
                  new ClusterSecret(List.of(token), PeerAuthentication.ACCEPTED),
                  HistoryCheck.NONE,
                  TestDescriptors.ample().peer())
              .withHosts(new HostAddresses(dns));
      meshes.add(mesh);
      Endpoint at = Endpoint.newBuilder().setHost(host).setPort(mesh.address().getPort()).build();
      node =
          Node.newBuilder()
              .setId(id.hex())
              .setName(host)
              .setPeer(at)
              .setRaft(at)
              .setAdmin(at)
              .setClient(at)
              .setHttp(at)
              .build();
      book = new PeerAddressBook(node);
      var unused = new AddressGossipFrames(mesh, book);
      mesh.accept();
    }

    void dialFrom(PeerMesh other) {
      other.peers(() ->
          Map.of(
              id,
              List.of(
                  InetSocketAddress.createUnresolved(node.getName(), node.getPeer().getPort()))));
    }

    void awaitLinkFrom(PeerMesh other) {
      await()
          .until(() -> other.link(id), link -> link != null && link.state() == LinkStatus.State.UP);
    }
  }

  @AfterEach
  void close() {
    meshes.forEach(PeerMesh::close);
    lateAnswer.complete(new InetAddress[] {LOOPBACK});
    loops.close();
  }

  @Test
  void allMeshesReachPeerAtTheAddressFromWhichItConnected() throws IOException {
    Pod a = new Pod(1, "a", host -> lateAnswer.join(), "token");
    Pod b = new Pod(2, "b", knowing("a"), "token");
    PeerMesh forwarding = a.mesh.secondary("forwarding link");
    meshes.add(forwarding);
    b.dialFrom(a.mesh);
    b.dialFrom(forwarding);

    a.dialFrom(b.mesh);

    b.awaitLinkFrom(a.mesh);
    b.awaitLinkFrom(forwarding);
    HostAddresses hosts = a.mesh.hosts();
    assertThat(hosts.verified("b")).contains(LOOPBACK);
    b.mesh.close();
    await().until(() -> hosts.verified("b").isEmpty() && hosts.source(b.id, "b").isEmpty());
  }

  @Test
  void discoveryConnectsNodesThatCannotResolveEachOther() throws IOException {
    Pod a = new Pod(1, "a", knowing("any"), "token");
    Pod b = new Pod(2, "b", knowing("any"), "token");
    a.mesh.setDiscoveryAddress(
        InetSocketAddress.createUnresolved("any", b.mesh.address().getPort()));

    b.dialFrom(a.mesh);
    b.awaitLinkFrom(a.mesh);
    a.dialFrom(b.mesh);
    a.awaitLinkFrom(b.mesh);

    assertThat(a.mesh.hosts().verified("b")).as("a load balancer is not the node's host").isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"b, token, true", "b, wrong, false", "copy-of-b, token, false"})
  void learnsOnlyTheNameThatAnAuthenticatedPeerAdvertises(String host, String token, boolean learns)
      throws IOException {
    Pod a = new Pod(1, "a", knowing("a"), "token");
    Pod b = new Pod(2, host, knowing("a"), token);
    CompletableFuture<Boolean> handled = new CompletableFuture<>();
    a.book.onMove(() -> a.mesh.post(() -> handled.complete(true)));

    a.dialFrom(b.mesh);

    await().until(handled::isDone);
    assertThat(a.mesh.hosts().source(b.id, "b").isPresent()).isEqualTo(learns);
    assertThat(a.mesh.hosts().verified("b")).isEmpty();
  }
}
