package io.flotilla.node.forwarding;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.peer.FrameHandler;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.MalformedFrameException;
import io.flotilla.node.peer.PeerConnection;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.ids.NodeId;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;

/**
 * Connects a node's {@link Receiver} and {@link Forwarder} to the peer mesh. Origins use
 * connections of their own, so that ReadIndex rounds never wait behind forwarded data.
 *
 * <p>Confined to the home loop, on which the mesh runs.
 */
public final class ForwardingLinks {
  private final ConnectionLoop home;
  private final Executor codec;
  private final MemoryPool pool;
  private final Map<PeerConnection, FrameLink> links = new HashMap<>();

  /**
   * Creates an instance without links.
   *
   * @param codec encodes and decodes large messages
   */
  public ForwardingLinks(ConnectionLoop home, Executor codec, MemoryPool pool) {
    this.home = home;
    this.codec = codec;
    this.pool = pool;
  }

  /** Passes the messages of other nodes to the receiver. */
  public void serve(PeerMesh mesh, Receiver receiver) {
    handle(
        mesh,
        (from, connection) -> {
          FrameLink link = open(connection);
          Receiver.Origin origin = receiver.open(from, link);
          link.limitRuns(origin.memory);
          link.onMessage(message -> origin.onMessage(expect(Message.ToLeader.class, message)));
          connection.onClose(origin::closed);
          return link;
        });
  }

  /** Gives the forwarder a link for each connection of this mesh, which has no peers yet. */
  public void connect(PeerMesh mesh, Forwarder forwarder) {
    Map<NodeId, FrameLink> outbound = new HashMap<>();
    handle(
        mesh,
        (from, connection) -> {
          throw new MalformedFrameException("a forwarded message arrived before the link was up");
        });
    mesh.onLinkUp(node -> {
      FrameLink link = open(requireNonNull(mesh.connection(node)));
      link.onMessage(message -> forwarder.onMessage(expect(Message.ToOrigin.class, message), link));
      link.limitResults();
      outbound.put(node, link);
      forwarder.linkUp(node, link);
    });
    mesh.onLinkDown(node -> {
      requireNonNull(outbound.remove(node)).closed();
      forwarder.linkDown(node);
    });
  }

  private void handle(PeerMesh mesh, BiFunction<NodeId, PeerConnection, FrameLink> ifUnknown) {
    BiFunction<NodeId, FrameHandler.Responder, FrameLink> linkOf =
        (from, responder) -> {
          FrameLink link = links.get(responder.connection());
          return link != null ? link : ifUnknown.apply(from, responder.connection());
        };
    mesh.handle(
        FrameKind.FORWARD, (from, body, responder) -> linkOf.apply(from, responder).onFrame(body));
    mesh.handle(
        FrameKind.FORWARD_PIECE,
        (from, body, responder) -> linkOf.apply(from, responder).onPiece(body));
    mesh.handle(
        FrameKind.FORWARD_SIZE,
        (from, body, responder) -> linkOf.apply(from, responder).onSize(body));
    mesh.handle(
        FrameKind.FORWARD_CREDIT,
        (from, body, responder) -> linkOf.apply(from, responder).onCredit(body));
  }

  private FrameLink open(PeerConnection connection) {
    FrameLink link = new FrameLink(connection, home, codec, pool);
    links.put(connection, link);
    connection.onClose(() -> {
      links.remove(connection);
      link.closed();
    });
    return link;
  }

  private static <T extends Message> T expect(Class<T> direction, Message message) {
    if (!direction.isInstance(message)) {
      throw new MalformedFrameException(
          "unexpected forwarded message " + message.getClass().getSimpleName());
    }
    return direction.cast(message);
  }
}
