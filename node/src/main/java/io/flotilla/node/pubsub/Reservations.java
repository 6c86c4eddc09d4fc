package io.flotilla.node.pubsub;

import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Collects the messages for a transaction's new subscriptions, from before its entry is proposed
 * until EXEC replies, so that none is lost between its reads and its SUBSCRIBE.
 *
 * <p>In the entry, each SUBSCRIBE publishes a marker to a private shard channel. The leader's
 * messages arrive in order, so those before the marker precede the subscription and are discarded.
 * The messages of other nodes have no such order, and are all kept.
 *
 * <p>Confined to the connection's event loop.
 */
final class Reservations {
  /** Applies even if the output of subscribers is unlimited. */
  private static final long MAX_BYTES = 64L << 20;

  private record Held(Subject subject, @Nullable NodeId source, Reply push) {}

  private record Arrival(int position, @Nullable NodeId source) {}

  private final Subscriber subscriber;
  private final PubSubBroker broker;
  private final Set<byte[][]> commands = Collections.newSetFromMap(new IdentityHashMap<>());

  /** The marker of the first command that subscribes to each name. A marker has itself. */
  private final Map<Subject, Subject> markers = new HashMap<>();

  /** Each marker's position among the held messages, and its source, once it has arrived. */
  private final Map<Subject, Arrival> arrivals = new HashMap<>();

  private final String markerPrefix = UUID.randomUUID() + ":";
  private final List<Held> held = new ArrayList<>();
  private final Reservation memory;
  private long bytes;

  /** The reserved names, for the counts of the transaction's own messages. */
  final SubscriptionCounts counts = new SubscriptionCounts();

  Reservations(Subscriber subscriber, PubSubBroker broker) {
    this.subscriber = subscriber;
    this.broker = broker;
    this.memory = broker.pool.open(MemoryUse.PUBSUB);
  }

  /** Reserves the command's names, and returns the command that publishes its marker. */
  byte[][] add(Topic topic, byte[][] argv) {
    commands.add(argv);
    Subject marker = new Subject(Topic.SHARD_CHANNEL, markerPrefix + commands.size());
    reserve(marker, marker);
    for (int i = 1; i < argv.length; i++) {
      reserve(new Subject(topic, Ascii.text(argv[i])), marker);
    }
    return new byte[][] {Ascii.bytes("SPUBLISH"), Ascii.bytes(marker.name()), {}};
  }

  private void reserve(Subject subject, Subject marker) {
    if (!subscriber.has(subject) && markers.putIfAbsent(subject, marker) == null) {
      broker.reserve(subject, subscriber);
      counts.add(subject.topic(), subject.name(), 1);
      memory.add(subject.heapBytes());
    }
  }

  boolean includes(byte[][] argv) {
    return commands.contains(argv);
  }

  long bytes() {
    return bytes;
  }

  /** Takes a message, unless it is for an older subscription and would overtake no other. */
  boolean hold(Subject subject, Message message, Reply push) {
    Subject marker = markers.get(subject);
    if (marker == null && held.isEmpty()) {
      return false;
    }
    if (subject.equals(marker)) {
      arrivals.put(marker, new Arrival(held.size(), message.source()));
    } else {
      held.add(new Held(subject, message.source(), push));
      bytes += message.bytes();
      memory.add(message.bytes());
    }
    return true;
  }

  boolean exceedsLimit() {
    long limit =
        subscriber.session().context().settings().outputLimit(ClientType.PUBSUB).hardBytes();
    return bytes > (limit > 0 ? Math.min(limit, MAX_BYTES) : MAX_BYTES)
        || (bytes > 0 && broker.pool.reservedBytes(memory.use()) > broker.pool.capacityBytes());
  }

  /** Ends the reservations, and queues the messages of those that have become subscriptions. */
  void end() {
    markers.keySet().forEach(subject -> broker.release(subject, subscriber));
    memory.close();
    Session session = subscriber.session();
    for (int i = 0; i < held.size(); i++) {
      Subject subject = held.get(i).subject();
      if (!markers.containsKey(subject) || (subscriber.has(subject) && !precedesMarker(i))) {
        session.queuePush(held.get(i).push());
      }
    }
  }

  private boolean precedesMarker(int position) {
    Held message = held.get(position);
    Arrival marker = arrivals.get(markers.get(message.subject()));
    return marker != null
        && position < marker.position()
        && Objects.equals(message.source(), marker.source());
  }
}
