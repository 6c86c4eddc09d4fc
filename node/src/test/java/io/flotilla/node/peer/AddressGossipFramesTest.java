package io.flotilla.node.peer;

import static org.awaitility.Awaitility.await;

import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.PeerAddressBook;
import io.flotilla.node.metadata.PeerAddressBook.NodeAddresses;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.PortTls;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Nodes with new addresses find each other through one that kept its address, without a quorum. */
final class AddressGossipFramesTest {

  private final EventLoops loops = new EventLoops(1);
  private final List<TestNode> nodes = new ArrayList<>();

  /** A minimal node: its meshes and its address book. */
  private record TestNode(Node node, PeerMesh mesh, PeerMesh raft, PeerAddressBook addressBook) {
    NodeId id() {
      return new NodeId(node.getId());
    }

    boolean isLinkedTo(TestNode other) {
      return isUp(mesh, other) && isUp(raft, other);
    }
  }

  private static Node node(int number, int port) {
    return node(number, port, port);
  }

  private static Node node(int number, int port, int raftPort) {
    Endpoint at = Endpoint.newBuilder().setHost("127.0.0.1").setPort(port).build();
    return Node.newBuilder()
        .setId("%040x".formatted(number))
        .setName("n" + number)
        .setRaft(at.toBuilder().setPort(raftPort))
        .setPeer(at)
        .setAdmin(at)
        .build();
  }

  private TestNode start(int number, List<Node> remembered) throws IOException {
    PeerMesh mesh = mesh(number);
    PeerMesh raft = mesh(number);
    Node self = node(number, mesh.address().getPort(), raft.address().getPort());
    PeerAddressBook addressBook = new PeerAddressBook(self);
    AddressGossipFrames unused = new AddressGossipFrames(mesh, addressBook);
    addressBook.onMove(() -> mesh.peers(() -> addresses(addressBook)));
    RaftFrames frames =
        new RaftFrames(
            raft, false, node -> sockets(addressBook.of(node).stream().map(NodeAddresses::raft)));
    addressBook.onMove(frames::addressesChanged);
    TestNode created = new TestNode(self, mesh, raft, addressBook);
    nodes.add(created);
    addressBook.addPersisted(remembered);
    // Raft has the addresses that members had when they joined.
    frames.peers(
        remembered.stream()
            .collect(
                Collectors.toMap(
                    each -> new NodeId(each.getId()),
                    each ->
                        new InetSocketAddress(
                            InetAddress.getLoopbackAddress(), each.getRaft().getPort()))));
    return created;
  }

  private PeerMesh mesh(int number) throws IOException {
    return PeerMesh.start(
            () -> "c".repeat(40),
            new NodeId("%040x".formatted(number)),
            number,
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            loops,
            PeerMesh.FRAME_BYTES_MAX,
            0,
            PortTls.PLAIN,
            ClusterSecret.NONE,
            HistoryCheck.NONE,
            TestDescriptors.ample().peer())
        .accept();
  }

  private static List<InetSocketAddress> sockets(Stream<ClusterView.Endpoint> endpoints) {
    return endpoints.map(at -> new InetSocketAddress(at.host(), at.port())).toList();
  }

  private static Map<NodeId, List<InetSocketAddress>> addresses(PeerAddressBook addressBook) {
    Map<NodeId, List<InetSocketAddress>> addresses = new HashMap<>();
    addressBook
        .others(NodeAddresses::peer)
        .forEach((node, endpoints) -> addresses.put(node, sockets(endpoints.stream())));
    return addresses;
  }

  @AfterEach
  void close() {
    nodes.forEach(each -> each.mesh.close());
    nodes.forEach(each -> each.raft.close());
    loops.close();
  }

  @Test
  void unmovedNodeReconnectsOthers() throws IOException {
    int unusedPort = TestPorts.one();
    List<Node> old = List.of(node(2, unusedPort), node(3, unusedPort), node(4, unusedPort));
    TestNode stayed = start(1, old);
    List<Node> remembered = new ArrayList<>(old);
    remembered.add(stayed.node);
    for (int number = 2; number <= 4; number++) {
      start(number, remembered);
    }
    awaitFullMesh();
  }

  /**
   * All addresses have changed; a node that responds to one Greet then connects the caller to the
   * others.
   */
  @Test
  void oneGreetPerNodeSufficesWhenAllMoved() throws IOException {
    int unusedPort = TestPorts.one();
    List<Node> old = List.of(node(1, unusedPort), node(2, unusedPort), node(3, unusedPort));
    TestNode first = start(1, old);
    for (int number = 2; number <= 3; number++) {
      start(number, old).addressBook.announced(first.id(), NodeAddresses.of(first.node));
    }
    awaitFullMesh();
  }

  /** Each old address now belongs to a different node. */
  @Test
  void nodesWithSwappedAddressesReconnect() throws IOException {
    TestNode one = start(1, List.of());
    TestNode other = start(2, List.of());
    Node oneAtOldAddress = node(1, other.node.getPeer().getPort(), other.node.getRaft().getPort());
    Node otherAtOldAddress = node(2, one.node.getPeer().getPort(), one.node.getRaft().getPort());
    TestNode stayed = start(3, List.of(oneAtOldAddress, otherAtOldAddress));
    for (TestNode moved : List.of(one, other)) {
      moved.addressBook.addPersisted(List.of(oneAtOldAddress, otherAtOldAddress, stayed.node));
    }
    for (TestNode moved : List.of(one, other)) {
      await(stayed.node.getName() + " to find " + moved.node.getName())
          .until(() -> isUp(stayed.mesh, moved) && isUp(moved.mesh, stayed));
    }
    await("the two to find each other")
        .until(() -> isUp(one.mesh, other) && isUp(other.mesh, one) && isUp(stayed.raft, one));
  }

  private static boolean isUp(PeerMesh mesh, TestNode other) {
    LinkStatus link = mesh.link(other.id());
    return link != null && link.state() == LinkStatus.State.UP;
  }

  private void awaitFullMesh() {
    for (TestNode one : nodes) {
      for (TestNode other : nodes) {
        if (!one.equals(other)) {
          await(one.node.getName() + " to find " + other.node.getName())
              .until(() -> one.isLinkedTo(other));
        }
      }
    }
  }
}
