package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.PeerAddressBook.NodeAddresses;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A moved node is found only if its new addresses are stored, tried before the old ones, and
 * forwarded. An old address must never displace a new one.
 */
final class PeerAddressBookTest {
  private static final Node SELF = FakeNodes.node("a".repeat(40), "n1", 10_000);
  private static final Node OTHER = FakeNodes.node("b".repeat(40), "n2", 20_000);
  private static final NodeId ID = new NodeId(OTHER.getId());

  private final PeerAddressBook addressBook = new PeerAddressBook(SELF);
  private final List<NodeId> announcements = new ArrayList<>();
  private int moves;

  @BeforeEach
  void listen() {
    addressBook.addPersisted(List.of(SELF, OTHER));
    addressBook.onMove(() -> moves++);
    addressBook.onAnnouncement((node, addresses) -> announcements.add(node));
  }

  /** Returns the other node with this admin port. */
  private static Node moved(int adminPort) {
    return FakeNodes.node(OTHER.getId(), OTHER.getName(), adminPort);
  }

  private static NodeAddresses at(int adminPort) {
    return NodeAddresses.of(moved(adminPort));
  }

  private static ClusterView view(Node... nodes) {
    return ClusterViewBuilder.of(
        MetadataState.newBuilder().setClusterId("c").addAllNodes(List.of(nodes)).build());
  }

  @Test
  void prefersAnnouncedThenForwardedThenMetadata() {
    addressBook.forwarded(ID, at(21_000));
    addressBook.announced(ID, at(22_000));
    addressBook.fromMetadata(view(SELF, moved(23_000)));
    assertThat(addressBook.of(ID)).containsExactly(at(22_000), at(21_000), at(20_000), at(23_000));
    assertThat(addressBook.others(NodeAddresses::admin))
        .containsOnlyKeys(ID)
        .containsEntry(
            ID,
            List.of(
                new Endpoint("127.0.0.1", 22_000),
                new Endpoint("127.0.0.1", 21_000),
                new Endpoint("127.0.0.1", 20_000),
                new Endpoint("127.0.0.1", 23_000)));
  }

  @Test
  void gossipsOnlyChangedFirstHandAddresses() {
    addressBook.announced(ID, at(20_000));
    addressBook.forwarded(ID, at(20_000));
    addressBook.fromMetadata(view(SELF, OTHER));
    assertThat(moves).as("its address is unchanged").isZero();
    assertThat(addressBook.gossip()).containsOnlyKeys(new NodeId(SELF.getId()));

    addressBook.forwarded(ID, at(21_000));
    assertThat(moves).isEqualTo(1);
    assertThat(announcements).as("second-hand addresses are not forwarded").isEmpty();
    assertThat(addressBook.gossip()).doesNotContainKey(ID);

    addressBook.announced(ID, at(22_000));
    assertThat(moves).isEqualTo(2);
    assertThat(announcements).containsExactly(ID);
    assertThat(addressBook.gossip()).containsEntry(ID, at(22_000));

    addressBook.fromMetadata(view(SELF, moved(22_000)));
    assertThat(addressBook.gossip()).as("the metadata now has the address").doesNotContainKey(ID);
  }

  @Test
  void persistsAnnouncedAndDropsOldAddresses() {
    for (int port = 21_000; port < 21_010; port++) {
      addressBook.forwarded(ID, at(port));
    }
    assertThat(addressBook.of(ID)).containsExactly(at(21_009), at(21_008), at(21_007), at(20_000));
    assertThat(addressBook.withLatestAddresses(List.of(SELF, OTHER))).containsExactly(SELF, OTHER);

    addressBook.announced(ID, at(22_000));
    Node remembered = addressBook.withLatestAddresses(List.of(SELF, OTHER)).getLast();
    assertThat(NodeAddresses.of(remembered)).isEqualTo(at(22_000));
    assertThat(remembered.getClient()).isEqualTo(OTHER.getClient());
  }

  @Test
  void removedNodeIsNotContacted() {
    addressBook.fromMetadata(view(SELF));
    assertThat(moves).isEqualTo(1);
    assertThat(addressBook.others(NodeAddresses::peer)).isEmpty();
  }
}
