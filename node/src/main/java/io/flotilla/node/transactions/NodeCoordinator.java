package io.flotilla.node.transactions;

import io.flotilla.node.forwarding.Call;
import io.flotilla.node.forwarding.Forwarder;
import io.flotilla.node.forwarding.RequestCoordinator;
import io.flotilla.node.forwarding.StepRun;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ScriptLogger;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.coordinator.CoordinatedRequest;
import io.flotilla.statemachine.coordinator.Footprint;
import io.flotilla.statemachine.coordinator.Routing;
import io.flotilla.statemachine.coordinator.Shards;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Coordinates the requests of this node's clients across shards, and resolves the abandoned
 * transactions of the shards that it leads.
 *
 * <p>A request runs on a virtual thread. Those are not preempted, so a request with a script moves
 * to a platform thread, where it cannot keep other transactions from releasing their locks.
 *
 * <p>Thread-safe.
 */
public final class NodeCoordinator implements RequestCoordinator, AutoCloseable {
  /** Several times the rounds of a transaction, after which its queue competes at the shards. */
  private static final long MAX_WRITE_QUEUING_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  /** Reads do not conflict, so they wait only for about one that stays within a zone. */
  private static final long MAX_READ_QUEUING_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  /** A call of this size has twice the weight of an empty one in a group. */
  private static final int BYTES_PER_WEIGHT = 512;

  /**
   * The node's limits for a request.
   *
   * @param replyBytes the memory that the node has for one reply
   */
  public record Limits(Duration deadline, long maxCommandBytes, LongSupplier replyBytes) {}

  final CoordinatorRuntime runtime;
  final Forwarder forwarder;
  final Supplier<ClusterView> views;
  final Limits limits;
  final OpenAttempts attempts;
  final CommitGate gate;
  final CoordinatorMemory memory;
  final CommandTable table;
  final LocalShards shards;

  /** The version of each shard's last answer to a read without locks. */
  final Map<ShardId, Long> knownVersions = new ConcurrentHashMap<>();

  /**
   * Writes queue by key, and reads by their set of shards, so that no other shard can delay them.
   */
  private final JobQueues<DatabaseKey, JobRun.Submitted> writes =
      newQueues(DatabaseKey::compareTo, MAX_WRITE_QUEUING_NANOS);

  private final JobQueues<ShardId[], JobRun.Submitted> reads =
      newQueues(Arrays::compare, MAX_READ_QUEUING_NANOS);

  private final CrossShardStats stats;
  private final WaitQueues waitQueues = new WaitQueues();
  private final ScriptLogger scriptLogger;
  private final AtomicLongArray counts = new AtomicLongArray(Shards.Event.values().length);
  private final AtomicLong lastTimeMicros = new AtomicLong();

  /** Creates the coordinator, which resolves nothing until {@link #startResolving}. */
  public NodeCoordinator(
      CommandTable table,
      Forwarder forwarder,
      Supplier<ClusterView> views,
      LocalShards shards,
      Limits limits) {
    this(table, forwarder, views, shards, limits, new SystemRuntime());
  }

  NodeCoordinator(
      CommandTable table,
      Forwarder forwarder,
      Supplier<ClusterView> views,
      LocalShards shards,
      Limits limits,
      CoordinatorRuntime runtime) {
    this.runtime = runtime;
    this.scriptLogger = new ScriptLogger(runtime::nanoTime);
    this.table = table;
    this.stats = new CrossShardStats(table);
    this.forwarder = forwarder;
    this.views = views;
    this.shards = shards;
    this.limits = limits;
    this.attempts = new OpenAttempts(shards.home()::schedule, this::send);
    this.gate = new CommitGate(shards.home()::schedule);
    this.memory = new CoordinatorMemory(table, runtime, limits.replyBytes(), shards.heap());
  }

  /**
   * Starts watching the shards that this node leads.
   *
   * @param isAbsent whether the metadata, as a quorum confirms it, lacks a shard; may block
   */
  public void startResolving(Duration delay, Predicate<ShardId> isAbsent) {
    shards.home().schedule(new ResolverTask(this, shards, isAbsent)::poll, delay.toNanos());
  }

  /** The gate at which listings pause its transactions. */
  public CommitGate gate() {
    return gate;
  }

  /** What its requests were. */
  public CrossShardStats stats() {
    return stats;
  }

  /** How often the event has occurred on this node. */
  @SuppressWarnings("EnumOrdinal") // an index that is never stored
  public long count(Shards.Event event) {
    return counts.get(event.ordinal());
  }

  /**
   * Sends one idempotent step to the shard's leader, and blocks until it responds or the deadline.
   */
  public Shards.Response sendAndWait(ShardId shard, TransactionStep step) {
    try (ForwardedShards cluster = new ForwardedShards(this, StepRun.Caller.NODE)) {
      return cluster.exchange(List.of(new Shards.Request(shard, step, null))).getFirst();
    }
  }

  @Override
  public Withdrawal start(Job job, Consumer<Result> callback) {
    BlockingWait wait =
        job.kind() == CoordinatedRequest.Kind.BLOCKING
            ? new BlockingWait(waitQueues, runtime)
            : null;
    JobRun.Submitted submitted = new JobRun.Submitted(job, wait, newDeadlineNanos(), callback);
    if (!joinsGroup(submitted)) {
      new JobRun(this, List.of(submitted), JobQueues.Release.NONE).start();
    }
    return wait == null ? clientLeft -> {} : wait::withdraw;
  }

  /** Returns false if the job must run alone. */
  private boolean joinsGroup(JobRun.Submitted submitted) {
    Job job = submitted.job();
    ClusterView view = views.get();
    boolean watches = !job.watchedShards().isEmpty();
    if (job.isTracked()
        || job.kind() == CoordinatedRequest.Kind.PIPELINE
        || view.featureLevel()
            < (watches ? FeatureLevel.INDEPENDENT_MEMBERS : FeatureLevel.SHARED_ROUNDS)) {
      return false;
    }
    Footprint footprint = new Footprint();
    long bytes = 0;
    for (Call call : job.calls()) {
      bytes += call.bytes();
      if (bytes > JobQueues.MAX_WEIGHT * BYTES_PER_WEIGHT
          || !call.usesKeys()
          || !Routing.usesNamedKeys(table, call.item())) {
        return false;
      }
      footprint.add(table, call.scope().database(), call.item());
    }
    int weight = job.calls().size() + (int) (bytes / BYTES_PER_WEIGHT);
    if (footprint.writes() || watches) {
      writes.submit(submitted, footprint.keys(), weight);
    } else if (!footprint.hasScript() && submitted.blockingWait() == null) {
      reads.submit(submitted, List.<ShardId[]>of(ownersOf(view, footprint.keys())), weight);
    } else {
      return false;
    }
    return true;
  }

  private static ShardId[] ownersOf(ClusterView view, List<DatabaseKey> keys) {
    Set<ShardId> owners = new TreeSet<>();
    for (DatabaseKey key : keys) {
      ClusterView.Shard owner = view.shardOf(key.owningSlot());
      if (owner != null) {
        owners.add(owner.id());
      }
    }
    return owners.toArray(ShardId[]::new);
  }

  private <R> JobQueues<R, JobRun.Submitted> newQueues(Comparator<R> order, long maxWaitNanos) {
    return new JobQueues<>(
        order,
        (task, nanos) -> shards.home().schedule(task, nanos),
        maxWaitNanos,
        (group, release) -> new JobRun(this, group, release).start());
  }

  ScriptEvents newScriptEvents(boolean monitored) {
    return new ScriptEvents(
        shards.subscribers(), shards.scriptCallListener(), scriptLogger, monitored);
  }

  /** Runs a task on a new thread; returns false if the node is stopping. */
  boolean execute(Runnable task) {
    try {
      runtime.threads().execute(task);
      return true;
    } catch (RejectedExecutionException e) {
      return false;
    }
  }

  /** Sends a step on the node's behalf; returns null if this node does not know the shard. */
  @Nullable StepRun send(ShardId id, TransactionStep step) {
    ClusterView.Shard shard = views.get().shard(id);
    if (shard == null) {
      return null;
    }
    // A keep-alive is not retried, because the next one replaces it.
    long deadlineNanos =
        step instanceof TransactionStep.KeepAlive ? runtime.nanoTime() : newDeadlineNanos();
    return StepRun.send(
        forwarder, shard.group(), List.of(step), StepRun.Caller.NODE, deadlineNanos);
  }

  long newDeadlineNanos() {
    return runtime.nanoTime() + limits.deadline().toNanos();
  }

  long nextTimeMicros() {
    long now = runtime.wallMicros();
    return lastTimeMicros.updateAndGet(last -> Math.max(last + 1, now));
  }

  @SuppressWarnings("EnumOrdinal") // an index that is never stored
  void increment(Shards.Event event) {
    counts.incrementAndGet(event.ordinal());
  }

  boolean isClosed() {
    return runtime.isClosed();
  }

  /** Abandons the running requests. The shards' leaders resolve their transactions. */
  @Override
  public void close() {
    runtime.close();
  }
}
