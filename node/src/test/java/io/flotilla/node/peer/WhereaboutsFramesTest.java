package io.flotilla.node.peer;

import static org.awaitility.Awaitility.await;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.Whereabouts;
import io.flotilla.node.metadata.Whereabouts.Place;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.PortTls;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.metadata.NodeId;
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

/** Nodes that have moved find one another through one that has not, without any majority. */
final class WhereaboutsFramesTest {

  private final EventLoops loops = new EventLoops(1);
  private final List<Met> met = new ArrayList<>();

  /** A node as far as this test needs one: a mesh, and what it knows of the others. */
  private record Met(Node node, PeerMesh mesh, PeerMesh raft, Whereabouts whereabouts) {
    NodeId id() {
      return new NodeId(node.getId());
    }

    boolean isLinkedTo(Met other) {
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

  private Met start(int number, List<Node> remembered) throws IOException {
    PeerMesh mesh = mesh(number);
    PeerMesh raft = mesh(number);
    Node self = node(number, mesh.address().getPort(), raft.address().getPort());
    Whereabouts whereabouts = new Whereabouts(self);
    WhereaboutsFrames unused = new WhereaboutsFrames(mesh, whereabouts);
    whereabouts.onMove(() -> mesh.peers(() -> addresses(whereabouts)));
    RaftFrames frames =
        new RaftFrames(raft, node -> sockets(whereabouts.of(node).stream().map(Place::raft)));
    whereabouts.onMove(frames::moved);
    Met made = new Met(self, mesh, raft, whereabouts);
    met.add(made);
    whereabouts.remembered(remembered);
    // Raft has its members where they were when they joined.
    frames.peers(
        remembered.stream()
            .collect(
                Collectors.toMap(
                    each -> new NodeId(each.getId()),
                    each ->
                        new InetSocketAddress(
                            InetAddress.getLoopbackAddress(), each.getRaft().getPort()))));
    return made;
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
        ClusterSecret.NONE);
  }

  private static List<InetSocketAddress> sockets(Stream<ClusterView.Endpoint> places) {
    return places.map(at -> new InetSocketAddress(at.host(), at.port())).toList();
  }

  private static Map<NodeId, List<InetSocketAddress>> addresses(Whereabouts whereabouts) {
    Map<NodeId, List<InetSocketAddress>> addresses = new HashMap<>();
    whereabouts
        .others(Place::peer)
        .forEach((node, places) -> addresses.put(node, sockets(places.stream())));
    return addresses;
  }

  @AfterEach
  void close() {
    met.forEach(each -> each.mesh.close());
    met.forEach(each -> each.raft.close());
    loops.close();
  }

  @Test
  void oneThatStayedBringsTheOthersTogether() throws IOException {
    int nobody = TestPorts.one();
    List<Node> old = List.of(node(2, nobody), node(3, nobody), node(4, nobody));
    Met stayed = start(1, old);
    List<Node> remembered = new ArrayList<>(old);
    remembered.add(stayed.node);
    for (int number = 2; number <= 4; number++) {
      start(number, remembered);
    }
    allFindOneAnother();
  }

  /** Nobody is where it was; then whoever answers one greeting brings the greeter to the others. */
  @Test
  void whereAllHaveMovedOneGreetingEachIsEnough() throws IOException {
    int nobody = TestPorts.one();
    List<Node> old = List.of(node(1, nobody), node(2, nobody), node(3, nobody));
    Met first = start(1, old);
    for (int number = 2; number <= 3; number++) {
      start(number, old).whereabouts.said(first.id(), Place.of(first.node));
    }
    allFindOneAnother();
  }

  /** At each old address there is somebody, but not whom the others look for. */
  @Test
  void nodesThatTookOneAnothersAddressesAreToldApart() throws IOException {
    Met one = start(1, List.of());
    Met other = start(2, List.of());
    Node oneWasThere = node(1, other.node.getPeer().getPort(), other.node.getRaft().getPort());
    Node otherWasThere = node(2, one.node.getPeer().getPort(), one.node.getRaft().getPort());
    Met stayed = start(3, List.of(oneWasThere, otherWasThere));
    for (Met moved : List.of(one, other)) {
      moved.whereabouts.remembered(List.of(oneWasThere, otherWasThere, stayed.node));
    }
    for (Met moved : List.of(one, other)) {
      await(stayed.node.getName() + " to find " + moved.node.getName())
          .until(() -> isUp(stayed.mesh, moved) && isUp(moved.mesh, stayed));
    }
    await("the two to find each other")
        .until(() -> isUp(one.mesh, other) && isUp(other.mesh, one) && isUp(stayed.raft, one));
  }

  private static boolean isUp(PeerMesh mesh, Met other) {
    LinkStatus link = mesh.link(other.id());
    return link != null && link.state() == LinkStatus.State.UP;
  }

  private void allFindOneAnother() {
    for (Met one : met) {
      for (Met other : met) {
        if (!one.equals(other)) {
          await(one.node.getName() + " to find " + other.node.getName())
              .until(() -> one.isLinkedTo(other));
        }
      }
    }
  }
}
