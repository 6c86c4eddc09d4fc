package io.flotilla.node.transactions;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.forwarding.Call;
import io.flotilla.node.forwarding.Forwarder;
import io.flotilla.node.forwarding.RequestCoordinator;
import io.flotilla.node.forwarding.StepRun;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ScriptLogger;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.coordinator.CoordinatedRequest;
import io.flotilla.statemachine.coordinator.Coordinator;
import io.flotilla.statemachine.coordinator.Shards;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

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
  private static final Logger log = LoggerFactory.getLogger(NodeCoordinator.class);

  /** The approximate time of one of the steps that a meter counts. */
  private static final long STEP_NANOS = 10;

  /** A pipeline that gets no memory in this time runs without the coordinator. */
  private static final long PIPELINE_ADMISSION_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private static final Failure STOPPING = new Failure.Unknown("the node is stopping");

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
  final CoordinatorMemory memory;
  private final CommandTable table;
  private final LocalShards shards;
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
    this.forwarder = forwarder;
    this.views = views;
    this.shards = shards;
    this.limits = limits;
    this.attempts = new OpenAttempts(shards.home()::schedule, this::send);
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

  /** How often the event has occurred on this node. */
  @SuppressWarnings("EnumOrdinal") // an index that is never stored
  public long count(Shards.Event event) {
    return counts.get(event.ordinal());
  }

  /**
   * Sends one idempotent step to the shard's leader, and blocks until it responds or the deadline.
   */
  public Shards.Response sendAndWait(ShardId shard, TransactionStep step) {
    try (ForwardedShards cluster = new ForwardedShards(this, StepRun.Caller.NODE, null)) {
      return cluster.exchange(List.of(new Shards.Request(shard, step, null))).getFirst();
    }
  }

  @Override
  public Withdrawal start(Job job, Consumer<Result> callback) {
    Call first = job.calls().getFirst();
    BlockingWait wait =
        job.kind() == CoordinatedRequest.Kind.BLOCKING
            ? new BlockingWait(waitQueues, runtime)
            : null;
    StepRun.Caller caller =
        new StepRun.Caller(job.client(), first.usesKeys(), first.cached() && !isOnlyWrite(job));
    if (!execute(() -> run(job, new ForwardedShards(this, caller, wait), callback))) {
      callback.accept(new Failed(new Failure.NotLeader(null)));
    }
    return wait == null ? clientLeft -> {} : wait::withdraw;
  }

  private void run(Job job, ForwardedShards cluster, Consumer<Result> callback) {
    ScriptEvents observer =
        new ScriptEvents(
            shards.subscribers(),
            shards.scriptCallListener(),
            scriptLogger,
            job.calls().getFirst().monitored());
    Coordinator.Outcome outcome;
    try (cluster) {
      outcome = coordinate(job, cluster, observer);
    } catch (CancellationException | RejectedExecutionException e) {
      callback.accept(new Failed(STOPPING));
      return;
    } catch (RuntimeException | Error e) {
      if (!isClosed()) {
        log.error("the coordinator of a transaction has failed", e);
      }
      callback.accept(
          new Failed(new Failure.Unknown("its coordinator failed; see the node's log")));
      return;
    }
    switch (outcome) {
      case Coordinator.Outcome.Declined declined -> callback.accept(new Declined());
      case Coordinator.Outcome.Failed failed -> callback.accept(new Failed(failureOf(failed)));
      case Coordinator.Outcome.Replied replied -> {
        observer.commit(replied.replies().getLast());
        callback.accept(
            new Replied(
                replied.replies(),
                replied.steps() * STEP_NANOS,
                observer.denials(),
                observer.report(),
                cluster.indexes(),
                replied.spansShards()));
      }
    }
  }

  private Coordinator.Outcome coordinate(Job job, ForwardedShards cluster, ScriptEvents observer) {
    boolean isPipeline = job.kind() == CoordinatedRequest.Kind.PIPELINE;
    if (!cluster.admit(isPipeline ? PIPELINE_ADMISSION_NANOS : Long.MAX_VALUE)) {
      if (isPipeline) {
        return new Coordinator.Outcome.Declined();
      }
      increment(Shards.Event.FAILURE);
      return new Coordinator.Outcome.Failed(
          Shards.Failure.OVERLOADED, "too many requests across shards are in progress");
    }
    List<CoordinatedRequest.Item> items =
        job.calls().stream()
            .map(call -> new CoordinatedRequest.Item(call.scope(), call.item()))
            .toList();
    CoordinatedRequest request =
        new CoordinatedRequest(job.kind(), items, job.watchedShards(), observer);

    Coordinator.Outcome outcome = Coordinator.run(table, cluster, request);
    return cluster.isAbandoned()
            && outcome instanceof Coordinator.Outcome.Failed failed
            && failed.failure() != Shards.Failure.UNKNOWN
        ? new Coordinator.Outcome.Replied(List.of(Reply.NIL_ARRAY), 0, true)
        : outcome;
  }

  /** The reads that the coordinator makes for a write must not be tracked for its client. */
  private boolean isOnlyWrite(Job job) {
    Command command =
        job.calls().size() == 1 && job.calls().getFirst().item() instanceof BatchItem.Single single
            ? table.find(single.argv())
            : null;
    return command != null && command.has(CommandFlag.WRITE);
  }

  private static Failure failureOf(Coordinator.Outcome.Failed failed) {
    return switch (failed.failure()) {
      case UNAVAILABLE -> new Failure.NotReady(failed.reason());
      case OVERLOADED -> new Failure.Overloaded(failed.reason());
      case TOO_LARGE -> new Failure.TooLarge(failed.reason());
      case UNKNOWN -> new Failure.Unknown(failed.reason());
    };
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
