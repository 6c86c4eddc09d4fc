package io.flotilla.node.transactions;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure.Overloaded;
import io.flotilla.node.consensus.Failure.TooLarge;
import io.flotilla.node.consensus.Failure.Unknown;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.StepRun;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.ReplicaCopies;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.apply.KeyCopy;
import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.coordinator.Placement;
import io.flotilla.statemachine.coordinator.Resolver;
import io.flotilla.statemachine.coordinator.Shards;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The shards as one request or resolution reaches them, through the node's forwarder. Used by one
 * thread at a time. If that is interrupted because the node stops, a blocking method throws {@link
 * CancellationException}.
 */
final class ForwardedShards implements Shards, AutoCloseable {
  /** About one log round, in which a conflicting transaction makes progress. */
  private static final long MIN_PAUSE_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

  private static final long MAX_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /**
   * Without a registration by then, the coordinator plans again, because its keys may have moved.
   */
  private static final long REGISTRATION_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  private static final long REGISTRATION_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  /** A replica that takes longer to apply a committed entry is left alone. */
  private static final long MAX_REPLICA_LAG_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private static final Response UNAVAILABLE = new Response(List.of(), Failure.UNAVAILABLE);
  private static final CompletableFuture<Map<GroupId, Long>> NO_COMMITS =
      CompletableFuture.completedFuture(Map.of());

  private final NodeCoordinator node;
  private final StepRun.Caller caller;

  /** Those of its blocking commands. Only a command that runs alone waits. */
  private final List<BlockingWait> waits;

  private final CoordinatorMemory.Lease memory;
  private final List<TransactionId> attempts = new ArrayList<>(1);
  private final Map<GroupId, Long> indexes = new HashMap<>(4);
  private final Runnable releaseQueue;
  private final Set<ShardId> laggingReplicas = new HashSet<>(0);
  private boolean hasLocked;

  /** Set while it commits writes on other shards than its home. */
  private CommitGate.@Nullable Passage passage;

  /** See {@link #commits}. */
  private CompletableFuture<Map<GroupId, Long>> commits = NO_COMMITS;

  private long deadlineNanos;
  private long pauseNanos = MIN_PAUSE_NANOS;

  /** Starts the deadline of a request that does not block. */
  ForwardedShards(NodeCoordinator node, StepRun.Caller caller) {
    this(node, caller, List.of(), node.newDeadlineNanos(), () -> {});
  }

  /** A request with this deadline, and a task for when others should no longer queue behind it. */
  ForwardedShards(
      NodeCoordinator node,
      StepRun.Caller caller,
      List<BlockingWait> waits,
      long deadlineNanos,
      Runnable releaseQueue) {
    this.releaseQueue = releaseQueue;
    this.node = node;
    this.caller = caller;
    this.waits = waits;
    this.memory = node.memory.new Lease();
    this.deadlineNanos = deadlineNanos;
  }

  /**
   * Waits for the memory of a small request; returns false if this time or the deadline passed
   * first.
   */
  boolean admit(long maxWaitNanos) {
    return block(() -> memory.acquireSmall(Math.min(maxWaitNanos, remainingNanos())));
  }

  /** Whether it has a blocking command whose client has left. It then counts as overdue. */
  boolean isAbandoned() {
    return !waits.isEmpty() && waits.stream().anyMatch(BlockingWait::isAbandoned);
  }

  /** Whether it has sent a LOCK. */
  boolean hasLocked() {
    return hasLocked;
  }

  /** For each shard, the log index of the last step. */
  Map<GroupId, Long> indexes() {
    return indexes;
  }

  /** Completes with the log indexes of the COMMITs that it has not waited for. */
  CompletableFuture<Map<GroupId, Long>> commits() {
    return commits;
  }

  @Override
  public Placement placement() {
    return new ViewPlacement(node.views.get());
  }

  @Override
  public @Nullable TransactionId begin(ShardId home) {
    ClusterView.Shard shard = node.views.get().shard(home);
    long untilNanos = node.runtime.nanoTime() + Math.min(remainingNanos(), REGISTRATION_NANOS);
    while (shard != null) {
      long sender = node.forwarder.senderId(shard.group());
      if (sender != 0) {
        attempts.add(node.attempts.begin(home, sender));
        return attempts.getLast();
      }
      if (node.runtime.nanoTime() - untilNanos >= 0) {
        break;
      }
      sleep(REGISTRATION_POLL_NANOS);
    }
    return null;
  }

  @Override
  public void end(TransactionId id, @Nullable Dependencies commits) {
    attempts.remove(id);
    node.attempts.end(id, commits);
    leaveGate();
  }

  private void leaveGate() {
    if (passage != null) {
      passage.close();
      passage = null;
    }
  }

  @Override
  public void endAfter(TransactionId id, List<Request> requests, boolean hasRecord) {
    attempts.remove(id);
    ClusterView view = node.views.get();
    List<CompletableFuture<Response>> pending = new ArrayList<>(requests.size());
    for (Request request : requests) {
      StepRun run = send(view, request);
      pending.add(
          run == null
              ? CompletableFuture.completedFuture(UNAVAILABLE)
              : run.result().thenApply(ForwardedShards::responseOf));
    }
    commits =
        CompletableFuture.allOf(pending.toArray(CompletableFuture<?>[]::new))
            .thenApply(unused -> {
              List<Response> responses = pending.stream().map(CompletableFuture::join).toList();
              node.attempts.end(id, hasRecord ? Resolver.entriesOf(requests, responses) : null);
              Map<GroupId, Long> applied = new HashMap<>(4);
              addIndexes(view, requests, responses, applied);
              return applied;
            });
    CommitGate.Passage committing = passage;
    passage = null;
    if (committing != null) {
      var unused = commits.whenComplete((applied, failure) -> committing.close());
    }
  }

  @Override
  public List<Response> exchange(List<Request> requests) {
    if (requests.getFirst().logged() instanceof TransactionStep.Decide decide
        && !decide.others().isEmpty()) {
      CommitGate.Passage entered = node.gate.enter();
      passage = entered;
      if (!entered.admitted.isDone()) {
        block(() -> node.runtime.await(entered.admitted));
      }
    }
    if (isAbandoned() && requests.getFirst().logged() instanceof TransactionStep.Decide) {
      return List.of(new Response(List.of(), Failure.OVERLOADED)); // The attempt aborts.
    }
    count(Event.ROUND);
    ClusterView view = node.views.get();
    List<@Nullable StepRun> runs = new ArrayList<>(requests.size());
    for (Request request : requests) {
      runs.add(send(view, request));
    }
    List<Response> responses = new ArrayList<>(requests.size());
    for (StepRun run : runs) {
      responses.add(
          run == null ? UNAVAILABLE : responseOf(block(() -> node.runtime.await(run.result()))));
    }
    addIndexes(view, requests, responses, indexes);
    return responses;
  }

  private @Nullable StepRun send(ClusterView view, Request request) {
    ClusterView.Shard shard = view.shard(request.shard());
    if (shard == null) {
      return null;
    }
    List<TransactionStep> steps = new ArrayList<>(2);
    TransactionStep logged = request.logged();
    if (logged != null) {
      steps.add(logged);
    }
    if (request.evaluation() != null) {
      steps.add(request.evaluation());
    }
    if (logged instanceof TransactionStep.Lock lock) {
      hasLocked = true;
      node.attempts.locks(lock.id(), request.shard());
    }
    boolean prepares = logged == null || logged instanceof TransactionStep.Lock;
    long untilNanos = prepares ? deadlineNanos : node.newDeadlineNanos();
    return StepRun.send(node.forwarder, shard.group(), steps, caller, untilNanos);
  }

  private static void addIndexes(
      ClusterView view, List<Request> requests, List<Response> responses, Map<GroupId, Long> to) {
    for (int i = 0; i < requests.size(); i++) {
      long index = responses.get(i).index();
      if (index > 0) {
        to.merge(requireNonNull(view.shard(requests.get(i).shard())).group(), index, Math::max);
      }
    }
  }

  private static Response responseOf(StepRun.Result result) {
    return new Response(
        result.replies(),
        switch (result.failure()) {
          case null -> null;
          case Unknown unknown -> Failure.UNKNOWN;
          case Overloaded overloaded -> Failure.OVERLOADED;
          case TooLarge tooLarge -> Failure.TOO_LARGE;
          default -> Failure.UNAVAILABLE;
        },
        result.index());
  }

  /** The pauses are random, so that requests that have conflicted do not meet again. */
  @Override
  public boolean pause() {
    releaseQueue.run();
    memory.release();
    waits.forEach(BlockingWait::retries);
    long nanos = node.runtime.random().nextLong(pauseNanos / 2, pauseNanos);
    pauseNanos = Math.min(2 * pauseNanos, MAX_PAUSE_NANOS);
    sleep(Math.min(nanos, remainingNanos()));
    return !isOverdue();
  }

  @Override
  public boolean isOverdue() {
    return remainingNanos() <= 0 || isAbandoned();
  }

  @Override
  public long deadlineMillis() {
    return node.limits.deadline().toMillis();
  }

  private long remainingNanos() {
    return deadlineNanos - node.runtime.nanoTime();
  }

  @Override
  public boolean await(
      SortedMap<ShardId, TransactionStep.Await> steps, boolean consumes, long maxMillis) {
    assert waits.size() == 1 : "only a blocking command that runs alone can wait";
    BlockingWait wait = waits.getFirst();
    releaseQueue.run();
    memory.release();
    return block(() -> {
      wait.await(steps, consumes, TimeUnit.MILLISECONDS.toNanos(maxMillis), node::send);
      // Every holder of memory ends by its deadline, so this wait needs none.
      if (wait.isWithdrawn() || !memory.acquireSmall(Long.MAX_VALUE)) {
        return false;
      }
      deadlineNanos = node.newDeadlineNanos();
      pauseNanos = MIN_PAUSE_NANOS;
      return !wait.isWithdrawn();
    });
  }

  @Override
  public long memoryBytes() {
    return memory.bytes();
  }

  @Override
  public boolean takeMemory(boolean full) {
    return full ? block(() -> memory.acquireFull(remainingNanos())) : admit(Long.MAX_VALUE);
  }

  @Override
  public boolean keepForWaiting(long bytes) {
    return memory.keepForWaiting(bytes);
  }

  @Override
  public @Nullable KeyCopy copyFromReplica(ShardId id, long index, DatabaseKey key) {
    ClusterView.Shard shard = node.views.get().shard(id);
    ShardReplica replica = shard == null ? null : node.shards.shard(shard.group());
    if (replica == null || laggingReplicas.contains(id)) {
      return null;
    }
    CompletableFuture<ReplicaCopies.Result> copying = replica.copies().copy(key, index);
    if (!copying.isDone()) {
      node.shards
          .home()
          .schedule(() -> copying.complete(ReplicaCopies.UNAVAILABLE), MAX_REPLICA_LAG_NANOS);
    }
    ReplicaCopies.Result result = block(() -> node.runtime.await(copying));
    if (!result.isAvailable()) {
      laggingReplicas.add(id);
    }
    return result.copy();
  }

  @Override
  public long knownVersion(ShardId shard) {
    return node.knownVersions.getOrDefault(shard, -1L);
  }

  @Override
  public void setKnownVersion(ShardId shard, long version) {
    if (knownVersion(shard) != version) {
      node.knownVersions.put(shard, version);
    }
  }

  /** Not interruptible, because the other thread uses the request's state until it ends. */
  @Override
  public <T> T compute(Supplier<T> task) {
    try {
      return CompletableFuture.supplyAsync(task, node.runtime.scriptThreads()).join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  @Override
  public boolean hasFullMemory() {
    return memory.isFull();
  }

  @Override
  public long maxCommandBytes() {
    return node.limits.maxCommandBytes();
  }

  @Override
  public Workspace takeWorkspace() {
    return node.memory.takeWorkspace();
  }

  @Override
  public void release(Workspace workspace) {
    node.memory.release(workspace);
  }

  @Override
  public long randomSeed() {
    return node.runtime.random().nextLong();
  }

  @Override
  public long timeMicros() {
    return node.nextTimeMicros();
  }

  @Override
  public void count(Event event) {
    node.increment(event);
  }

  /** Releases what the request holds. The leaders resolve any attempt that it has not ended. */
  @Override
  public void close() {
    attempts.forEach(id -> node.attempts.end(id, null));
    leaveGate();
    var unused = commits.whenComplete((applied, failure) -> memory.release());
    waits.forEach(BlockingWait::close);
  }

  private void sleep(long nanos) {
    block(() -> {
      node.runtime.sleep(nanos);
      return true;
    });
  }

  /** Runs a blocking operation for a method that cannot throw checked exceptions. */
  static <T> T block(Callable<T> operation) {
    try {
      return operation.call();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CancellationException("the node is stopping");
    } catch (RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }
}
