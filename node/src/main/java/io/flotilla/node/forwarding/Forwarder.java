package io.flotilla.node.forwarding;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.shard.LocalReader;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.readindex.OriginTerm;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The origin's side of forwarding: a {@link Sender} for each shard, and the links to the other
 * nodes. It also detects when this node reaches no leader.
 *
 * <p>Confined to the home loop, except for the public methods and those that strands call.
 */
public final class Forwarder implements AutoCloseable {
  private static final long MAX_LOGGED_REPLY_BYTES = 1 << 30;

  /** Leaders are probed when none has responded for this long. */
  private static final long PROBE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  /** The indexes below this one number the rounds of the {@link InvalidationBarrier}. */
  private static final long PROBE_INDEX = -1;

  /** Each connection in WAIT needs one count per shard. */
  private static final int MAX_COUNTS = 16_384;

  /** An entry in a shard's log. */
  private record Position(GroupId group, long index) {}

  final ConnectionLoop home;
  final CrossShardScripts crossShardScripts = new CrossShardScripts();
  final SharedScripts scripts = new SharedScripts(this);
  final long incarnation;
  final InvalidationBarrier barrier;
  final LongAdder resentRuns = new LongAdder();

  /** The replies on their way to this node's connections. */
  final Reservation replies;

  private final Supplier<List<GroupId>> groups;
  private final LeaderHints hints;
  private final ClientTrackingListener caches;
  private final LongSupplier nanoTime;
  private final LongSupplier replyBytes;
  private final long maxReadReplyBytes;
  private final MemoryPool pool;
  private final long deadlineNanos;
  private final LongAdder calls = new LongAdder();
  private final Map<NodeId, Link> links = new HashMap<>();

  /** Never removed, because a new sender would use its numbers again. */
  private final Map<GroupId, Sender> senders = new ConcurrentHashMap<>();

  private final Map<Position, ReplicaCounts> counts = new ConcurrentHashMap<>();
  private ToLongFunction<GroupId> localTerms = group -> OriginTerm.NONE;
  private boolean tracking;
  private volatile Function<GroupId, @Nullable LocalReader> localReaders = group -> null;
  private volatile long contactNanos;
  private volatile boolean closed;
  private volatile @Nullable RequestCoordinator coordinator;
  private volatile ToLongFunction<GroupId> networkDelays = group -> 0;

  /** The delays as of the last probe. */
  private volatile Map<GroupId, Long> sampledDelays = Map.of();

  /**
   * Creates a forwarder without links.
   *
   * @param incarnation identifies this process of the node
   * @param groups the shards that own slots; thread-safe
   * @param caches the client-side caches of this node's plain clients
   * @param replyBytes the memory that this node has for one reply; at most a quarter of its heap
   * @param deadline how long a command waits for a leader
   */
  public Forwarder(
      ConnectionLoop home,
      long incarnation,
      Supplier<List<GroupId>> groups,
      LeaderHints hints,
      ClientTrackingListener caches,
      LongSupplier replyBytes,
      Duration deadline,
      LongSupplier nanoTime,
      HeapPlan heap) {
    this.home = home;
    this.incarnation = incarnation;
    this.groups = groups;
    this.hints = hints;
    this.caches = caches;
    this.barrier = new InvalidationBarrier(groups, this::requestEcho, this::invalidateCaches);
    this.replyBytes = replyBytes;
    this.maxReadReplyBytes = heap.bytes(HeapShare.FORWARDED_REPLY);
    this.pool = heap.pool();
    this.replies = pool.open(MemoryUse.REPLIES);
    this.deadlineNanos = deadline.toNanos();
    this.nanoTime = nanoTime;
    this.contactNanos = nanoTime.getAsLong() - deadlineNanos;
  }

  /**
   * Starts following the leaders.
   *
   * @param local executes the runs for the shards that this node leads
   * @param repliesAreFull whether this node's clients have too many unread replies; thread-safe
   * @param hasPlainPort whether to probe the leaders, which only plain clients need
   */
  public void start(
      NodeId self, Receiver local, BooleanSupplier repliesAreFull, boolean hasPlainPort) {
    hints.subscribe((group, hint) -> home.execute(this::refreshSenders));
    home.execute(() -> {
      localTerms = local::originTerm;
      localReaders = local::localReader;
      linkUp(self, new LocalLink(self, this, local, repliesAreFull, replies));
      if (hasPlainPort) {
        probe();
      }
    });
  }

  /**
   * Lets a connection's runs overlap.
   *
   * @param delays the round-trip time in nanoseconds that dominates a shard's latency; 0 if it is
   *     unknown or the feature level is too low
   */
  public void setNetworkDelays(ToLongFunction<GroupId> delays) {
    networkDelays = delays;
  }

  /** Sets what runs the requests that span shards. Call before a client connects. */
  public void coordinateWith(RequestCoordinator value) {
    coordinator = value;
  }

  /**
   * Returns this process's ID as a sender to the shard. While that is 0, each call asks the leader
   * for one.
   */
  public long senderId(GroupId group) {
    Sender sender = senders.get(group);
    long id = sender == null ? 0 : sender.id();
    if (id == 0) {
      home.execute(() -> senderOf(group).register(nanoTime()));
    }
    return id;
  }

  /** Creates the strand of a plain connection. */
  public ForwardingStrand strand(ConnectionLoop loop, ConnectionListener listener, long client) {
    return new ForwardingStrand(this, loop, listener, client);
  }

  /** Whether the leader of some shard has responded within the deadline. */
  public boolean reachesLeader() {
    return nanoTime() - contactNanos < deadlineNanos;
  }

  /** Asks all leaders for invalidations. Call when a plain client has enabled tracking. */
  public void startTracking() {
    onHome(() -> track(true));
  }

  /** Completes once the caches have the invalidations of all writes acknowledged so far. */
  public CompletableFuture<Boolean> fetchInvalidations() {
    CompletableFuture<Boolean> fetched = new CompletableFuture<>();
    home.execute(() -> barrier.afterRound(() -> fetched.complete(true)));
    return fetched;
  }

  /** The number of commands and transactions submitted for forwarding, including retries. */
  public long forwardedCalls() {
    return calls.sum();
  }

  /** The number of runs that were sent again because their outcome was unknown. */
  public long resentRuns() {
    return resentRuns.sum();
  }

  /** Stops probing. */
  @Override
  public void close() {
    closed = true;
  }

  // ------------------------------------------------------------------------------ strands

  long nanoTime() {
    return nanoTime.getAsLong();
  }

  long deadlineNanos() {
    return deadlineNanos;
  }

  RequestCoordinator coordinator() {
    return requireNonNull(coordinator, "the node has no coordinator");
  }

  void countCalls(int count) {
    calls.add(count);
  }

  long networkDelayNanos(GroupId group) {
    return sampledDelays.getOrDefault(group, 0L);
  }

  /** The largest reply that this node accepts for a command of the run. */
  long maxReplyBytes(Run run, boolean isLocal) {
    if (run.overlaps && !run.logged) {
      return RunChain.MAX_READ_REPLY_BYTES;
    }
    long bytes =
        run.logged
            ? Math.clamp(replyBytes.getAsLong(), maxReadReplyBytes, MAX_LOGGED_REPLY_BYTES)
            : maxReadReplyBytes;
    // Many strings may take twice their length. A read then fails, but a write would have run.
    return isLocal ? bytes : Math.min(bytes, pool.maxReservationBytes() / (run.logged ? 2 : 1));
  }

  /** The term for one attempt of a run of reads. A cached term would confirm stale reads. */
  long sampleTerm(GroupId group) {
    return localTerms.applyAsLong(group);
  }

  /** The reader of this node's replica; null if it has none. */
  @Nullable LocalReader localReader(GroupId group) {
    return localReaders.apply(group);
  }

  List<GroupId> groups() {
    return groups.get();
  }

  void submit(Run run) {
    countCalls(run.stepClass == StepClass.NONE ? run.calls.size() : 0);
    if (home.isOnLoop()) {
      senderOf(run.group).submit(run);
    } else {
      home.execute(() -> senderOf(run.group).submit(run));
    }
  }

  void withdraw(Run run, boolean clientLeft) {
    onHome(() -> senderOf(run.group).withdraw(run, clientLeft));
  }

  void abandon(Run run) {
    onHome(() -> senderOf(run.group).abandon(run));
  }

  /** Returns the last known counts for an entry, and asks its leader for newer ones. */
  ReplicaCounts replicas(GroupId group, long index) {
    onHome(() -> senderOf(group).send(new Message.CountReplicas(group, index)));
    return counts.getOrDefault(new Position(group, index), ReplicaCounts.NONE);
  }

  private void onHome(Runnable task) {
    if (home.isOnLoop()) {
      task.run();
    } else {
      home.execute(task);
    }
  }

  private Sender senderOf(GroupId group) {
    Sender sender = senders.get(group);
    if (sender == null) {
      sender = new Sender(this, group);
      senders.put(group, sender);
    }
    return sender;
  }

  // ------------------------------------------------------------------------------ links

  void linkUp(NodeId node, Link link) {
    links.put(node, link);
    if (tracking) {
      link.send(new Message.Track(true));
    }
    refreshSenders();
  }

  void linkDown(NodeId node) {
    links.remove(node);
    refreshSenders();
  }

  /** The link to the shard's presumed leader. While none is known, an open link stays in use. */
  @Nullable Link linkToLeader(GroupId group, @Nullable Link current) {
    ShardLog.LeaderHint leader = hints.leader(group);
    if (leader != null) {
      return links.get(leader.node());
    }
    return current != null && current.isOpen() ? current : null;
  }

  private void refreshSenders() {
    List.copyOf(senders.values()).forEach(Sender::refresh);
  }

  void invalidateCaches(GroupId group) {
    caches.invalidateAll(group, true);
  }

  /** Handles a leader's message. */
  void onMessage(Message.ToOrigin message, Link from) {
    switch (message) {
      case Message.Result result -> senderOf(result.group()).onResult(result);
      case Message.Blocked blocked -> senderOf(blocked.group()).onBlocked(blocked.attempt(), from);
      case Message.WaitsForLock waits -> senderOf(waits.group()).onWaitsForLock(waits.attempt());
      case Message.Served served -> senderOf(served.group()).onServed(served.attempt());
      case Message.SenderOpened opened -> senderOf(opened.group()).onOpened(opened.sender());
      case Message.ReplicasCounted counted -> onCounted(counted);
      case Message.KeysAccessed keys -> {
        barrier.onMessage(keys.group());
        caches.keysAccessed(keys.group(), true, keys.client(), keys.uses());
      }
      case Message.InvalidateAll all -> invalidateCaches(all.group());
    }
  }

  private void onCounted(Message.ReplicasCounted counted) {
    contactNanos = nanoTime();
    if (counted.index() < PROBE_INDEX) {
      barrier.onEcho(counted.group(), PROBE_INDEX - counted.index());
    } else if (counted.index() != PROBE_INDEX) {
      if (counts.size() >= MAX_COUNTS) {
        counts.clear();
      }
      counts.put(new Position(counted.group(), counted.index()), counted.counts());
    }
  }

  private boolean requestEcho(GroupId group, long round) {
    Sender sender = senderOf(group);
    sender.send(new Message.CountReplicas(group, PROBE_INDEX - round));
    return sender.hasLink();
  }

  private void track(boolean on) {
    if (tracking != on) {
      tracking = on;
      links.values().forEach(link -> link.send(new Message.Track(on)));
    }
  }

  /** Probes one leader, or all of them if the last probe got no response. */
  private void probe() {
    if (closed) {
      return;
    }
    List<GroupId> all = groups();
    sampledDelays =
        all.stream().collect(Collectors.toMap(group -> group, networkDelays::applyAsLong));
    boolean silent = nanoTime() - contactNanos > 2 * PROBE_NANOS;
    for (GroupId group : silent || all.isEmpty() ? all : all.subList(0, 1)) {
      senderOf(group).send(new Message.CountReplicas(group, PROBE_INDEX));
    }
    track(caches.hasTrackingClients());
    barrier.tick();
    home.scheduleTick(this::probe, PROBE_NANOS);
  }
}
