package io.flotilla.node.pubsub;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.pubsub.SubscriptionCounts.Subscription;
import io.flotilla.node.routing.Router;
import io.flotilla.node.session.GlobMatchBudget;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tracks this node's subscriptions and routes messages to them.
 *
 * <pre>
 *   PUBLISH here ──┬─▶ PubSubBroker ─▶ LoopSubscribers of each event loop ─▶ subscribers
 *                  │      ▲
 *                  │      └── MessageReceiver ◀── the other nodes
 *                  └─▶ MessageSender ─▶ all other nodes
 * </pre>
 *
 * <p>Every message goes to every node, whether or not it has subscribers. Once a subscription is
 * confirmed, the client therefore receives everything published afterward on any node. Delivery
 * does not depend on {@link RemoteSubscriptions}, which can be stale.
 *
 * <p>Thread-safe unless noted otherwise.
 */
public final class PubSubBroker {
  /**
   * Backlog of this node's event loops at which publishers are throttled: a few hundred
   * milliseconds of a loop's work.
   */
  private static final long BACKLOG_BYTES = 16L << 20;

  /** What the setting counts per subscription for its entries in the broker, loop and session. */
  private static final long OVERHEAD_BYTES = 300;

  /** The heap of those entries for a name's first subscriber, without two copies of the name. */
  private static final long HEAP_BYTES = 400;

  final MemoryPool pool;
  private final long maxBytes;
  private final Reservation memory;
  private final PublishBacklog backlog;
  private final Map<ConnectionLoop, LoopSubscribers> byLoop = new ConcurrentHashMap<>();
  private final SubscriptionCounts counts = new SubscriptionCounts();

  /**
   * The names of {@link Reservations}, which get messages but do not count as subscribers. Read
   * before {@link #counts}, because a name is added there before it is removed here.
   */
  private final SubscriptionCounts reserved = new SubscriptionCounts();

  private volatile BiConsumer<Topic, String> changeListener = (topic, name) -> {};

  /** Whether a plain client has ever subscribed. */
  private volatile boolean servesPlainClients;

  /** The size of all subscriptions, as the setting counts it. */
  private long bytes;

  /** Number of subscriptions that receive messages from other nodes. */
  private int listening;

  /** When that number last became nonzero. */
  private long listeningSinceNanos;

  /**
   * Creates a broker without subscribers.
   *
   * @param maxBytes the memory limit for all subscriptions
   */
  public PubSubBroker(long maxBytes, MemoryPool pool) {
    this.maxBytes = maxBytes;
    this.pool = pool;
    this.memory = pool.open(MemoryUse.SUBSCRIPTIONS);
    this.backlog = new PublishBacklog(BACKLOG_BYTES, pool);
  }

  synchronized long bytes() {
    return bytes;
  }

  long maxBytes() {
    return maxBytes;
  }

  /** Sets the listener that is called after the subscriber count of a name has changed. */
  void onChange(BiConsumer<Topic, String> listener) {
    changeListener = listener;
  }

  // ------------------------------------------------------------------ subscriptions

  /** Whether subscribing to all of the command's arguments would stay within the memory limit. */
  boolean hasCapacityFor(byte[][] argv) {
    return hasCapacityFor(argv, 0, 0);
  }

  /** The same once the subscriptions have changed by this many names, of this total length. */
  synchronized boolean hasCapacityFor(byte[][] argv, long names, long nameBytes) {
    long more = OVERHEAD_BYTES * names + nameBytes;
    long moreHeap = heapBytes(0) * names + 2 * nameBytes;
    for (int i = 1; i < argv.length; i++) {
      more += OVERHEAD_BYTES + argv[i].length;
      moreHeap += heapBytes(argv[i].length);
    }
    return bytes + more <= maxBytes && moreHeap <= pool.remainingBytes(memory.use());
  }

  private static long heapBytes(int nameLength) {
    return HEAP_BYTES + 2 * HeapSize.ofArray(nameLength);
  }

  /** Must be called on the subscriber's loop. */
  void add(Topic topic, String name, Subscriber subscriber) {
    register(counts, topic, name, subscriber);
    changeListener.accept(topic, name);
  }

  /** Like {@link #add}, for a subscription that a transaction is about to make. */
  void reserve(Subject subject, Subscriber subscriber) {
    register(reserved, subject.topic(), subject.name(), subscriber);
  }

  private void register(SubscriptionCounts table, Topic topic, String name, Subscriber subscriber) {
    loopSubscribers(subscriber).add(topic, name, subscriber);
    synchronized (this) {
      table.add(topic, name, 1);
      if (subscriber.session().isPlain()) {
        servesPlainClients = true;
      }
      bytes += OVERHEAD_BYTES + name.length();
      memory.add(heapBytes(name.length()));
      if (subscriber.dependsOnOtherNodes(topic) && listening++ == 0) {
        listeningSinceNanos = System.nanoTime();
      }
    }
  }

  /** Must be called on the subscriber's loop. */
  void remove(Topic topic, String name, Subscriber subscriber) {
    loopSubscribers(subscriber).remove(topic, name, subscriber);
    unregister(counts, topic, name, subscriber);
    changeListener.accept(topic, name);
  }

  /** Ends a reservation. Must be called on the subscriber's loop. */
  void release(Subject subject, Subscriber subscriber) {
    if (!subscriber.has(subject)) {
      loopSubscribers(subscriber).remove(subject.topic(), subject.name(), subscriber);
    }
    unregister(reserved, subject.topic(), subject.name(), subscriber);
  }

  private synchronized void unregister(
      SubscriptionCounts table, Topic topic, String name, Subscriber subscriber) {
    table.add(topic, name, -1);
    bytes -= OVERHEAD_BYTES + name.length();
    memory.add(-heapBytes(name.length()));
    listening -= subscriber.dependsOnOtherNodes(topic) ? 1 : 0;
  }

  /** Every transaction with reservations has one for its marker's shard channel. */
  boolean hasReservations() {
    return !reserved.of(Topic.SHARD_CHANNEL).isEmpty();
  }

  private LoopSubscribers loopSubscribers(Subscriber subscriber) {
    return byLoop.computeIfAbsent(
        subscriber.session().connection().loop(), loop -> new LoopSubscribers(loop, backlog, pool));
  }

  /** Must be called on the subscriber's loop, before it subscribes to a shard channel. */
  void watchRoutes(Subscriber subscriber, Router router) {
    loopSubscribers(subscriber).watchRoutes(router);
  }

  /** Returns the number of subscribers of a name. */
  int subscribers(Topic topic, String name) {
    return counts.subscribers(topic, name);
  }

  /** See {@link SubscriptionCounts#receivers}. */
  int receivers(Topic topic, byte[] channel) {
    return counts.receivers(topic, channel);
  }

  /** The names that have subscribers. The arrays are shared and must not be modified. */
  List<byte[]> names(Topic topic) {
    return counts.of(topic).values().stream().map(Subscription::name).toList();
  }

  /** A live view of the names that have subscribers. It must not be modified. */
  Set<String> subscribedNames(Topic topic) {
    return counts.of(topic).keySet();
  }

  /** Returns the number of names that have subscribers. */
  int count(Topic topic) {
    return counts.of(topic).size();
  }

  // ------------------------------------------------------------------ messages

  /**
   * Delivers a message to this node's subscribers, after all earlier messages from the same thread.
   *
   * @return the number of recipients, counting a client once per matching subscription
   */
  int publish(byte[] channel, byte[] payload) {
    return publish(channel, payload, Audience.ALL, null);
  }

  /** Delivers a message to some of this node's subscribers. The result counts all of them. */
  int publish(byte[] channel, byte[] payload, Audience audience, @Nullable NodeId source) {
    String name = Ascii.text(channel);
    List<String> reservedPatterns = reservedPatterns(channel);
    int reservations = reserved.subscribers(Topic.CHANNEL, name) + reservedPatterns.size();
    int subscribers = subscribers(Topic.CHANNEL, name);
    List<String> matching = List.of();
    Map<String, Subscription> patterns = counts.of(Topic.PATTERN);
    if (!patterns.isEmpty()) {
      matching = new ArrayList<>();
      GlobMatchBudget budget = new GlobMatchBudget(channel);
      for (Map.Entry<String, Subscription> each : patterns.entrySet()) {
        if (matches(each.getKey(), each.getValue().pattern(), channel, budget)) {
          matching.add(each.getKey());
          subscribers += each.getValue().subscribers();
        }
      }
    }
    if (!reservedPatterns.isEmpty()) {
      matching = Stream.concat(matching.stream(), reservedPatterns.stream()).distinct().toList();
    }
    offer(
        subscribers + reservations,
        new Message(Topic.CHANNEL, name, payload, matching, audience, source));
    return subscribers;
  }

  private List<String> reservedPatterns(byte[] channel) {
    Map<String, Subscription> patterns = reserved.of(Topic.PATTERN);
    if (patterns.isEmpty()) {
      return List.of();
    }
    GlobMatchBudget budget = new GlobMatchBudget(channel);
    return patterns.entrySet().stream()
        .filter(each -> matches(each.getKey(), each.getValue().pattern(), channel, budget))
        .map(Map.Entry::getKey)
        .toList();
  }

  /**
   * An open subscription must not miss messages, so subscribers whose pattern is too expensive to
   * match are closed.
   */
  private boolean matches(String name, Glob pattern, byte[] channel, GlobMatchBudget budget) {
    try {
      return budget.matchesAgain(pattern, channel);
    } catch (CommandException tooCostly) {
      byLoop.forEach(
          (loop, loopSubscribers) -> loop.execute(() -> loopSubscribers.closePattern(name)));
      return false;
    }
  }

  /** Like {@link #publish}, for a shard channel. */
  int publishInShard(byte[] channel, byte[] payload, @Nullable NodeId source) {
    String name = Ascii.text(channel);
    int reservations = reserved.subscribers(Topic.SHARD_CHANNEL, name);
    int subscribers = subscribers(Topic.SHARD_CHANNEL, name);
    offer(
        subscribers + reservations,
        new Message(Topic.SHARD_CHANNEL, name, payload, List.of(), Audience.ALL, source));
    return subscribers;
  }

  private void offer(int subscribers, Message message) {
    if (subscribers > 0) {
      byLoop.values().forEach(each -> each.offer(message));
    }
  }

  /** Runs the task once the event loops keep up with the publishers; usually immediately. */
  void whenBelowLimit(Runnable task) {
    backlog.whenBelowLimit(task);
  }

  boolean isBacklogged() {
    return backlog.isFull();
  }

  /**
   * Runs the task, on any thread, once the messages published so far have been passed to the
   * connections of the plain subscribers, and so precede the replies to their next commands.
   */
  void whenDelivered(Runnable task) {
    if (!servesPlainClients) {
      task.run();
      return;
    }
    List<LoopSubscribers> loops = List.copyOf(byLoop.values());
    AtomicInteger missing = new AtomicInteger(loops.size());
    for (LoopSubscribers each : loops) {
      each.whenDelivered(() -> {
        if (missing.decrementAndGet() == 0) {
          task.run();
        }
      });
    }
  }

  /** Returns how long this node has continuously had subscribers, or 0 if it has none. */
  synchronized long listeningNanos() {
    return listening == 0 ? 0 : Math.max(0, System.nanoTime() - listeningSinceNanos);
  }

  /**
   * Handles lost messages from another node. An open subscription must not miss messages, so the
   * affected subscribers are closed and their clients resubscribe.
   */
  void onMessagesLost(Loss loss) {
    byLoop.forEach(
        (loop, loopSubscribers) -> loop.execute(() -> loopSubscribers.closeAfterLoss(loss)));
  }
}
