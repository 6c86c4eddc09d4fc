package io.flotilla.node.pubsub;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.peer.FrameHandler.Responder;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives the messages published on other nodes, once and in order. Parts resent after a reconnect
 * are recognized by their numbers. See {@link MessageSender}. Confined to the mesh's event loop.
 */
public final class MessageReceiver {
  private static final Logger log = LoggerFactory.getLogger(MessageReceiver.class);

  /** The receive state for one process of another node. */
  private final class Publisher {
    private final long incarnation;
    private long next;

    /** The parts received so far of an incomplete message; empty if one of them is missing. */
    private final List<byte[]> parts = new ArrayList<>();

    /** Twice their size, because they are copied once they are complete. */
    private final Reservation memory = broker.pool.open(MemoryUse.PUBSUB);

    Publisher(long incarnation) {
      this.incarnation = incarnation;
    }

    void discardParts() {
      parts.clear();
      memory.close();
    }

    byte[] takeMessage() {
      ByteBuffer message = ByteBuffer.allocate(parts.stream().mapToInt(part -> part.length).sum());
      parts.forEach(message::put);
      parts.clear();
      return message.array();
    }
  }

  private final PubSubBroker broker;
  private final Map<NodeId, Publisher> publishers = new HashMap<>();

  private MessageReceiver(PubSubBroker broker) {
    this.broker = broker;
  }

  /** Registers the frame handlers on a mesh, which must not have peers yet. */
  public static void serve(PeerMesh mesh, PubSubBroker broker) {
    MessageReceiver receiver = new MessageReceiver(broker);
    mesh.handle(FrameKind.PUBLISH_POSITION_REQUEST, receiver::onPositionRequest);
    mesh.handle(FrameKind.PUBLISH, receiver::onPublish);
  }

  private Publisher publisher(NodeId node, long incarnation) {
    Publisher known = publishers.get(node);
    if (known == null || known.incarnation != incarnation) {
      if (known != null) {
        known.discardParts();
      }
      known = new Publisher(incarnation);
      publishers.put(node, known);
    }
    return known;
  }

  private void onPositionRequest(NodeId from, ByteBuffer body, Responder responder) {
    Publisher publisher = publisher(from, body.getLong());
    responder.send(
        FrameKind.PUBLISH_POSITION,
        PubSubPeerFrames.numbers(publisher.incarnation, publisher.next, broker.listeningNanos()));
  }

  private void onPublish(NodeId from, ByteBuffer body, Responder responder) {
    Publisher publisher = publisher(from, body.getLong());
    long number = body.getLong();
    int loss = body.get();
    if (loss == Loss.KEYSPACE_EVENTS.wireValue) {
      log.warn(
          "Keyspace notifications from a peer were lost during a long disconnect, closing their"
              + " subscriptions; clients must resubscribe: peer={}",
          from.brief());
      broker.onMessagesLost(Loss.KEYSPACE_EVENTS);
    } else if (loss != Loss.NONE.wireValue) {
      log.warn(
          "Pub/Sub messages from a peer were lost during a long disconnect, closing all"
              + " subscriptions; clients must resubscribe: peer={}",
          from.brief());
      broker.onMessagesLost(Loss.MESSAGES);
    }
    while (body.hasRemaining()) {
      int length = body.getInt();
      int flags = body.get();
      byte[] part = PubSubPeerFrames.bytes(body, length);
      if (number >= publisher.next) {
        if (number > publisher.next) {
          publisher.discardParts(); // a message with a gap is incomplete
        }
        publisher.next = number + 1;
        onPart(from, publisher, part, flags);
      }
      number++;
    }
    byte[] ack = PubSubPeerFrames.numbers(publisher.incarnation, publisher.next);
    broker.whenBelowLimit(
        () -> broker.whenDelivered(() -> responder.send(FrameKind.PUBLISH_ACK, ack)));
  }

  private void onPart(NodeId from, Publisher publisher, byte[] part, int flags) {
    boolean begins = (flags & PubSubPeerFrames.BEGINS) != 0;
    boolean ends = (flags & PubSubPeerFrames.ENDS) != 0;
    if (begins && ends) {
      PubSubPeerFrames.deliver(part, from, broker);
      return;
    }
    if (begins) {
      publisher.discardParts();
    } else if (publisher.parts.isEmpty()) {
      return;
    }
    publisher.memory.add(2 * HeapSize.ofArray(part.length));
    publisher.parts.add(part);
    if (publisher.memory.bytes() > broker.pool.limitBytes(MemoryUse.PUBSUB)
        && !broker.pool.hasRoomForCopy(0)) {
      log.warn(
          "a Pub/Sub message from a peer exceeds the free heap, closing all subscriptions; raise"
              + " -Xmx: peer={}",
          from.brief());
      publisher.discardParts();
      broker.onMessagesLost(Loss.MESSAGES);
    } else if (ends) {
      PubSubPeerFrames.deliver(publisher.takeMessage(), from, broker);
      publisher.discardParts();
    }
  }
}
