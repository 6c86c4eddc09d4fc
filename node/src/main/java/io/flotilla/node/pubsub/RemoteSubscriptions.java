package io.flotilla.node.pubsub;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.heap.ShrinkingMap;
import io.flotilla.node.peer.FrameHandler.Responder;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.PeerConnection;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The subscriber counts that the other nodes have sent; see {@link SubscriptionAnnouncer}. A node's
 * counts last as long as the connection that delivered them.
 *
 * <p>Confined to the mesh's event loop, except for {@link #totals}.
 */
final class RemoteSubscriptions {
  private static final Logger log = LoggerFactory.getLogger(RemoteSubscriptions.class);

  private static final int MIN_FRACTION = 8;

  private record Source(PeerConnection connection, Map<Subject, Integer> counts) {}

  private final long maxBytes;
  private final MemoryPool pool;
  private final Reservation memory;
  private final SubscriptionCounts totals = new SubscriptionCounts();
  private final Map<NodeId, Source> sources = new HashMap<>();
  private long bytes;
  private boolean limitLogged;
  private long loggedAtBytes;

  RemoteSubscriptions(long maxBytes, MemoryPool pool) {
    this.maxBytes = maxBytes;
    this.pool = pool;
    this.memory = pool.open(MemoryUse.SUBSCRIPTIONS);
  }

  /** The sums over all other nodes. */
  SubscriptionCounts totals() {
    return totals;
  }

  void onFrame(NodeId from, ByteBuffer body, Responder responder) {
    Source source = source(from, responder.connection());
    ByteSource in = new ByteSource(body);
    while (in.remaining() > 0) {
      Subject subject = new Subject(Topic.ofWireValue(in.u8()), Ascii.text(in.block()));
      set(source, subject, Math.toIntExact(in.varint()));
    }
    source.connection().sendReliably(FrameKind.SUBSCRIPTIONS_ACK, 0, out -> {}, () -> {});
  }

  private Source source(NodeId node, PeerConnection connection) {
    Source known = sources.get(node);
    if (known != null && known.connection().equals(connection)) {
      return known;
    }
    if (known != null) {
      remove(node, known.connection());
      known.connection().close();
    }
    Source created = new Source(connection, new ShrinkingMap<>(HashMap::new));
    sources.put(node, created);
    connection.onClose(() -> remove(node, connection));
    return created;
  }

  private void remove(NodeId node, PeerConnection connection) {
    Source source = sources.get(node);
    if (source != null && source.connection().equals(connection)) {
      sources.remove(node);
      source.counts().forEach((subject, count) -> adjust(subject, count, 0));
    }
  }

  private void set(Source source, Subject subject, int count) {
    int before = source.counts().getOrDefault(subject, 0);
    if (count == 0) {
      source.counts().remove(subject);
      adjust(subject, before, 0);
    } else if (before > 0 || fits(subject)) {
      source.counts().put(subject, count);
      adjust(subject, before, count);
    } else if (!limitLogged) {
      limitLogged = true;
      loggedAtBytes = bytes;
      log.warn(
          "the subscriptions of other nodes exceed the limit, so PUBLISH and scripts do not count"
              + " all of them; raise client.subscription-mebibytes or -Xmx: limitBytes={}",
          bytes);
    }
  }

  /**
   * The counts leave twice their size to this node's subscriptions, which fail without memory. A
   * name is announced only once, so a burst of other work must not lower the limit to nothing.
   */
  private boolean fits(Subject subject) {
    return bytes + subject.bytes() <= maxBytes
        && 2 * (memory.bytes() + subject.heapBytes())
            <= Math.max(pool.remainingBytes(memory.use()), pool.capacityBytes() / MIN_FRACTION);
  }

  private void adjust(Subject subject, int before, int after) {
    totals.add(subject.topic(), subject.name(), after - before);
    int names = Integer.signum(after) - Integer.signum(before);
    bytes += names * subject.bytes();
    memory.add(names * subject.heapBytes());
    limitLogged &= bytes >= loggedAtBytes / 2;
  }
}
