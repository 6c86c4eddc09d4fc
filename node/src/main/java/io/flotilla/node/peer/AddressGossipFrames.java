package io.flotilla.node.peer;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.PeerAddressBook;
import io.flotilla.node.metadata.PeerAddressBook.NodeAddresses;
import io.flotilla.proto.peer.Places;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gossips node addresses. When a link comes up, a node sends the peer its own addresses and those
 * that moved nodes reported to it, and it immediately forwards any new report.
 *
 * <p>One node that kept its address therefore reconnects all nodes that still know it, without the
 * metadata group. Only first-hand reports are forwarded, so gossip cannot loop. Thread-safe.
 */
public final class AddressGossipFrames {
  private static final Logger log = LoggerFactory.getLogger(AddressGossipFrames.class);

  private final PeerAddressBook addressBook;

  /** Uses this mesh, which must not have peers yet. */
  public AddressGossipFrames(PeerMesh mesh, PeerAddressBook addressBook) {
    this.addressBook = addressBook;
    mesh.handle(FrameKind.ADDRESS_GOSSIP, this::onFrame);
    mesh.onLinkUp(peer -> mesh.send(peer, FrameKind.ADDRESS_GOSSIP, frame(addressBook.gossip())));
    addressBook.onAnnouncement((node, addresses) ->
        mesh.broadcast(FrameKind.ADDRESS_GOSSIP, frame(Map.of(node, addresses))));
  }

  private static byte[] frame(Map<NodeId, NodeAddresses> addressesByNode) {
    Places.Builder frame = Places.newBuilder();
    addressesByNode.forEach((node, addresses) ->
        frame.addPlaces(
            Places.Place.newBuilder()
                .setNodeId(node.hex())
                .setRaft(ClusterViewBuilder.message(addresses.raft()))
                .setPeer(ClusterViewBuilder.message(addresses.peer()))
                .setAdmin(ClusterViewBuilder.message(addresses.admin()))));
    return frame.build().toByteArray();
  }

  private void onFrame(NodeId from, ByteBuffer body, FrameHandler.Responder responder) {
    Places frame;
    try {
      frame = Places.parseFrom(body);
    } catch (InvalidProtocolBufferException e) {
      throw new MalformedFrameException("cannot parse address gossip frame: " + e.getMessage());
    }
    for (var each : frame.getPlacesList()) {
      NodeId node = new NodeId(each.getNodeId());
      NodeAddresses addresses = addresses(each);
      if (addresses == null) {
        log.warn(
            "ignoring an invalid node address received by gossip: sender={} node={}",
            from.brief(),
            node.brief());
      } else if (node.equals(from)) {
        addressBook.announced(node, addresses);
        if (responder instanceof InboundPeer connection) {
          connection.advertises(addresses.peer().host());
        }
      } else {
        addressBook.forwarded(node, addresses);
      }
    }
  }

  /** Converts the addresses; null if any is invalid. */
  private static @Nullable NodeAddresses addresses(Places.Place message) {
    return isAddress(message.getRaft())
            && isAddress(message.getPeer())
            && isAddress(message.getAdmin())
        ? new NodeAddresses(
            ClusterViewBuilder.endpoint(message.getRaft()),
            ClusterViewBuilder.endpoint(message.getPeer()),
            ClusterViewBuilder.endpoint(message.getAdmin()))
        : null;
  }

  private static boolean isAddress(io.flotilla.proto.metadata.Endpoint message) {
    return !message.getHost().isEmpty() && message.getPort() > 0 && message.getPort() < 1 << 16;
  }
}
