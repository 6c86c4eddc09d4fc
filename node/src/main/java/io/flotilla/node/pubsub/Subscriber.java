package io.flotilla.node.pubsub;

import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientMemory;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.EnumMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The subscriptions of one connection. While it has any, the client is in the {@code pubsub} class:
 * it has no idle timeout, but must keep reading its messages.
 *
 * <p>Confined to the connection's event loop, except for {@link #describe}.
 */
final class Subscriber implements SessionFeature {
  /** Withheld confirmations count toward the output limit, so earlier ones are sent at once. */
  private static final int MAX_WITHHELD_CONFIRMATIONS = 4096;

  private final Session session;
  private final PubSubBroker broker;
  private final PlainPubSub plain;
  private final Map<Topic, Set<String>> names = new EnumMap<>(Topic.class);

  /** Whether there are pushes that have not been flushed. */
  private boolean unflushed;

  /** Null unless a transaction that subscribes is running. */
  private @Nullable Reservations reservations;

  private long heldBytes;

  /** The most subscriptions since the sets were copied. Their tables never shrink. */
  private int peakCount;

  private volatile int channels;
  private volatile int patterns;
  private volatile int shardChannels;

  private Subscriber(Session session, PubSubBroker broker, PlainPubSub plain) {
    this.session = session;
    this.broker = broker;
    this.plain = plain;
  }

  static Subscriber of(Session session, PubSubBroker broker, PlainPubSub plain) {
    return session.feature(Subscriber.class, each -> new Subscriber(each, broker, plain));
  }

  Session session() {
    return session;
  }

  /**
   * Whether this kind of subscription needs the messages of other nodes. A cluster client
   * subscribes to a shard channel on the node to which cluster clients publish.
   */
  boolean dependsOnOtherNodes(Topic topic) {
    return topic != Topic.SHARD_CHANNEL || session.isPlain();
  }

  boolean has(Subject subject) {
    return namesOf(subject.topic()).contains(subject.name());
  }

  /** Its subscriptions of this kind, which the caller must not modify. */
  Set<String> namesOf(Topic topic) {
    return names.getOrDefault(topic, Set.of());
  }

  /** See {@link Reservations#add}. */
  byte[][] reserve(Topic topic, byte[][] argv) {
    if (reservations == null) {
      reservations = new Reservations(this, broker);
    }
    return reservations.add(topic, argv);
  }

  /** The number of its reservations that would receive a message. */
  int reservedReceivers(Topic topic, byte[] channel) {
    return reservations == null ? 0 : reservations.counts.receivers(topic, channel);
  }

  boolean hasReserved(byte[][] argv) {
    return reservations != null && reservations.includes(argv);
  }

  @Override
  public void transactionEnded() {
    Reservations ended = reservations;
    if (ended != null) {
      reservations = null;
      ended.end();
    }
  }

  /** Subscribes unless already subscribed, and returns the confirmation. */
  Reply subscribe(Topic topic, byte[] argument) {
    String name = Ascii.text(argument);
    if (names.computeIfAbsent(topic, any -> new LinkedHashSet<>()).add(name)) {
      broker.add(topic, name, this);
      heldBytes += name.length() + ClientMemory.NAME_OVERHEAD_BYTES;
      count();
    }
    return confirmation(topic.subscribed(), Reply.bulk(argument), topic);
  }

  /** Removes the subscription, if any, and returns the confirmation. */
  Reply unsubscribe(Topic topic, byte[] argument) {
    String name = Ascii.text(argument);
    Set<String> all = names.get(topic);
    if (all != null && all.remove(name)) {
      broker.remove(topic, name, this);
      heldBytes -= name.length() + ClientMemory.NAME_OVERHEAD_BYTES;
      count();
    }
    return confirmation(topic.unsubscribed(), Reply.bulk(argument), topic);
  }

  /** Returns the confirmation for unsubscribing from everything when there are no subscriptions. */
  Reply emptyConfirmation(Topic topic) {
    return confirmation(topic.unsubscribed(), Reply.NIL, topic);
  }

  /** Completes a request with its confirmations, which a plain client gets once all nodes know. */
  void confirm(ClientRequest request, Iterator<Reply> confirmations, int count) {
    for (int left = count; left > MAX_WITHHELD_CONFIRMATIONS; left--) {
      session.push(confirmations.next());
    }
    plain.awaitAnnouncement(session, count == 1 ? request.entry() : null);
    confirmations.forEachRemaining(session::push);
    request.completeWithoutReply();
  }

  /** Returns the subscribed names, oldest first. */
  List<String> names(Topic topic) {
    return List.copyOf(names.getOrDefault(topic, Set.of()));
  }

  private Reply confirmation(String kind, Reply name, Topic topic) {
    int count = topic == Topic.SHARD_CHANNEL ? shardChannels : channels + patterns;
    return new Reply.Push(List.of(Reply.bulk(kind), name, Reply.integer(count)));
  }

  private void count() {
    channels = names.getOrDefault(Topic.CHANNEL, Set.of()).size();
    patterns = names.getOrDefault(Topic.PATTERN, Set.of()).size();
    shardChannels = names.getOrDefault(Topic.SHARD_CHANNEL, Set.of()).size();
    int count = channels + patterns + shardChannels;
    peakCount = Math.max(peakCount, count);
    if (count < peakCount / 4) {
      names.replaceAll((topic, all) -> new LinkedHashSet<>(all));
      peakCount = count;
    }
    session.client().type(count > 0 ? ClientType.PUBSUB : ClientType.NORMAL);
  }

  /**
   * Buffers a push until the next {@link #flush}.
   *
   * @return whether it is the first push since the last flush
   */
  boolean push(Subject subject, Message message, Reply push) {
    boolean first = !unflushed;
    unflushed = true;
    if (reservations == null || !reservations.hold(subject, message, push)) {
      session.queuePush(push);
    }
    return first;
  }

  void flush() {
    unflushed = false;
    if (reservations != null && reservations.exceedsLimit()) {
      session.context().counters().outputLimitDisconnections.increment();
      session.connection().abort();
    } else {
      session.flushPushes();
    }
  }

  /** As in Redis, closes a subscriber that has lost permission for one of its subscriptions. */
  @Override
  public void recheck(Permissions permissions) {
    boolean allowed =
        names.entrySet().stream()
            .allMatch(each ->
                each.getValue().stream()
                    .allMatch(name ->
                        permissions.allowChannel(
                            Ascii.bytes(name), each.getKey() == Topic.PATTERN)));
    if (!allowed) {
      session.connection().abort();
    }
  }

  @Override
  public void reset() {
    if (heldBytes > 0) {
      plain.awaitAnnouncement(session, null);
    }
    removeAll();
  }

  private void removeAll() {
    names.forEach((topic, all) -> all.forEach(name -> broker.remove(topic, name, this)));
    names.clear();
    heldBytes = 0;
    count();
  }

  @Override
  public long heldBytes() {
    return heldBytes + (reservations == null ? 0 : reservations.bytes());
  }

  @Override
  public void closed() {
    transactionEnded();
    removeAll();
  }

  @Override
  public void describe(ClientDescription client) {
    client.set("sub", channels).set("psub", patterns).set("ssub", shardChannels);
    if (channels + patterns + shardChannels > 0) {
      client.flag('P');
    }
  }
}
