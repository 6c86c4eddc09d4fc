package io.flotilla.node.pubsub;

import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.heap.ShrinkingMap;
import io.flotilla.node.peer.AckWaiters;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.PeerConnection;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.ids.NodeId;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends this node's subscriber counts to the other nodes' {@link RemoteSubscriptions}: all of them
 * on each new connection, and then those that change.
 *
 * <pre>
 *   ─▶ SUBSCRIPTIONS     := (topic:u8 name:block subscribers:varint)*
 *   ◀─ SUBSCRIPTIONS_ACK := nothing
 * </pre>
 *
 * <p>One frame per node is in flight, and a name that changes repeatedly meanwhile is sent once.
 * Confined to the mesh's event loop, except for {@link #changed} and {@link #whenAcknowledged}.
 */
final class SubscriptionAnnouncer {
  /** Longer names are not announced, because each must fit in a frame. */
  private static final int MAX_NAME_BYTES = 1 << 20;

  /** How often it checks whether the feature level or a first plain port has enabled it. */
  private static final long TICK_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** The state of one connection. */
  private final class Link {
    /** The names to send, each with the version of its oldest unsent change, in that order. */
    private final Map<Subject, Long> unsent = new ShrinkingMap<>(LinkedHashMap::new);

    /** The version that the frame in flight completes; null if there is no such frame. */
    private @Nullable Long inFlight;

    /** Whether changes were dropped, so that only a new connection can correct the counts. */
    private boolean missedChanges;

    private final Reservation memory = broker.pool.open(MemoryUse.PUBSUB);
  }

  private final PubSubBroker broker;
  private final ConnectionLoop loop;
  private final PeerMesh mesh;
  private final BooleanSupplier enabled;
  private final AckWaiters waiters;
  private final ChangedNames changes;
  private final Map<NodeId, Link> links = new HashMap<>();

  /** Once set, it stays set, so that no node keeps outdated counts. */
  private volatile boolean started;

  /** The number of changes so far. */
  private long version;

  private boolean sendPosted;

  SubscriptionAnnouncer(
      PubSubBroker broker, ConnectionLoop loop, PeerMesh mesh, BooleanSupplier enabled) {
    this.broker = broker;
    this.loop = loop;
    this.mesh = mesh;
    this.enabled = enabled;
    this.waiters = new AckWaiters(loop, System::nanoTime);
    this.changes = new ChangedNames(broker);
  }

  /** Registers with the broker and the mesh, which must not have peers yet. */
  void connect() {
    broker.onChange(this::changed);
    mesh.onLinkUp(this::up);
    mesh.onLinkDown(this::down);
    mesh.handle(FrameKind.SUBSCRIPTIONS_ACK, (from, body, back) -> acknowledged(from));
    loop.execute(this::tick);
  }

  /** Runs the task on the mesh's loop, once the other nodes have this thread's changes. */
  void whenAcknowledged(Runnable task) {
    loop.execute(() -> {
      startIfEnabled();
      takeChanges(); // The thread that made the first of them may not have posted its task yet.
      waiters.await(version, task);
    });
  }

  private void changed(Topic topic, String name) {
    if (started && name.length() <= MAX_NAME_BYTES && changes.add(new Subject(topic, name))) {
      loop.execute(this::takeChanges);
    }
  }

  private void takeChanges() {
    Set<Subject> taken = changes.take();
    if (taken == null) {
      version++;
      links.values().forEach(link -> link.missedChanges = true);
      sendSoon();
      return;
    }
    for (Subject subject : taken) {
      version++;
      links.values().forEach(link -> add(link, subject));
      sendSoon();
    }
  }

  private void tick() {
    startIfEnabled();
    if (!started) {
      loop.schedule(this::tick, TICK_NANOS);
    }
  }

  private void startIfEnabled() {
    if (!started && enabled.getAsBoolean()) {
      started = true;
      links.forEach(this::announceAll);
    }
  }

  private void up(NodeId node) {
    startIfEnabled();
    Link link = new Link();
    release(links.put(node, link));
    if (started) {
      announceAll(node, link);
    }
  }

  private void down(NodeId node) {
    release(links.remove(node));
    waiters.disconnected(node);
  }

  private static void release(@Nullable Link link) {
    if (link != null) {
      link.memory.close();
    }
  }

  private void announceAll(NodeId node, Link link) {
    waiters.acknowledged(node, 0);
    version++;
    for (Topic topic : Topic.values()) {
      broker.subscribedNames(topic).forEach(name -> add(link, new Subject(topic, name)));
    }
    sendSoon();
  }

  private void add(Link link, Subject subject) {
    if (subject.name().length() <= MAX_NAME_BYTES
        && link.unsent.putIfAbsent(subject, version) == null) {
      link.memory.add(ChangedNames.heapBytes(subject));
    }
  }

  private void sendSoon() {
    if (!sendPosted) {
      sendPosted = true;
      loop.execute(() -> {
        sendPosted = false;
        Map.copyOf(links).forEach(this::send);
      });
    }
  }

  private void acknowledged(NodeId node) {
    Link link = links.get(node);
    if (link != null && link.inFlight != null) {
      waiters.acknowledged(node, link.inFlight);
      link.inFlight = null;
      send(node, link);
    }
  }

  private void send(NodeId node, Link link) {
    PeerConnection connection = mesh.connection(node);
    if (connection == null) {
      return;
    }
    if (link.missedChanges || changes.exceedsLimit(link.memory.bytes())) {
      connection.close(); // The next one starts with all counts.
    } else if (link.inFlight == null && link.unsent.isEmpty()) {
      waiters.acknowledged(node, version);
    } else if (link.inFlight == null) {
      byte[] frame = nextFrame(link);
      link.inFlight = link.unsent.isEmpty() ? version : link.unsent.values().iterator().next() - 1;
      connection.sendReliably(
          FrameKind.SUBSCRIPTIONS, frame.length, out -> out.put(frame), () -> {});
    }
  }

  private byte[] nextFrame(Link link) {
    ByteSink frame = new ByteSink(64);
    while (!link.unsent.isEmpty() && frame.size() < MessageLog.PART_BYTES) {
      Subject subject = link.unsent.keySet().iterator().next();
      link.unsent.remove(subject);
      link.memory.add(-ChangedNames.heapBytes(subject));
      frame.u8(subject.topic().wireValue).block(Ascii.bytes(subject.name()));
      frame.varint(broker.subscribers(subject.topic(), subject.name()));
    }
    return frame.toByteArray();
  }
}
