package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.KeyCopy;
import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One coordinator or resolver of a {@link SimulatedCluster}. */
final class SimulatedClient implements Shards {
  /** Stands for the deadline. */
  private static final int MAX_PAUSES = 20;

  static final long DEADLINE_MILLIS = 5000;

  private final SimulatedCluster cluster;
  private final Semaphore toClient = new Semaphore(0);
  private final Semaphore toTest = new Semaphore(0);

  Coordinator.@Nullable Outcome outcome;
  boolean ended;
  boolean blocked;
  boolean hasMemory;
  int retries;

  private @Nullable Throwable failure;
  private boolean killed;
  private boolean fullMemory;
  private int pauses;

  SimulatedClient(SimulatedCluster cluster) {
    this.cluster = cluster;
  }

  /** Runs the task until it first waits. */
  SimulatedClient start(Consumer<SimulatedClient> task) {
    cluster.clients.add(this);
    Thread.startVirtualThread(() -> {
      toClient.acquireUninterruptibly();
      try {
        task.accept(this);
      } catch (RuntimeException | Error e) {
        failure = e;
      }
      ended = true;
      cluster.clients.remove(this);
      toTest.release();
    });
    resume();
    return this;
  }

  private void resume() {
    if (ended) {
      return;
    }
    toClient.release();
    toTest.acquireUninterruptibly();
    if (failure != null) {
      throw new AssertionError("the coordinator failed", failure);
    }
  }

  private void suspend() {
    if (!killed) {
      toTest.release();
      toClient.acquireUninterruptibly();
    }
  }

  /** Stops it. It sends nothing more, but its messages in flight can still arrive. */
  void kill() {
    killed = true;
    resume();
    outcome = new Coordinator.Outcome.Failed(Failure.UNKNOWN, "killed");
  }

  Reply reply() {
    assertThat(outcome).isInstanceOf(Coordinator.Outcome.Replied.class);
    return ((Coordinator.Outcome.Replied) requireNonNull(outcome)).replies().getFirst();
  }

  @Override
  public List<Response> exchange(List<Request> requests) {
    Response[] responses = new Response[requests.size()];
    Arrays.fill(responses, new Response(List.of(), Failure.UNKNOWN));
    int[] missing = {requests.size()};
    for (int i = 0; i < requests.size() && !killed; i++) {
      int position = i;
      cluster.send(
          this,
          requests.get(i),
          response -> {
            responses[position] = response;
            if (--missing[0] == 0) {
              resume();
            }
          });
    }
    suspend();
    return List.of(responses);
  }

  @Override
  public boolean await(
      SortedMap<ShardId, TransactionStep.Await> steps, boolean consumes, long maxMillis) {
    boolean[] waiting = {true};
    steps.forEach((shard, step) ->
        cluster.send(
            this,
            new Request(shard, step, null),
            response -> {
              if (waiting[0]) {
                waiting[0] = false;
                resume();
              }
            }));
    blocked = true;
    suspend();
    blocked = false;
    pauses = 0;
    return !killed;
  }

  @Override
  public TransactionId begin(ShardId home) {
    return new TransactionId(home, cluster.shard(home).sender, ++cluster.counter);
  }

  @Override
  public void end(TransactionId id, @Nullable Dependencies commits) {
    if (commits != null && !killed) {
      cluster.send(
          this,
          new Request(id.home(), new TransactionStep.Forget(List.of(id), commits), null),
          response -> {});
    }
  }

  @Override
  public void endAfter(TransactionId id, List<Request> commits, boolean hasRecord) {
    Response[] responses = new Response[commits.size()];
    int[] missing = {commits.size()};
    for (int i = 0; i < commits.size() && !killed; i++) {
      int position = i;
      cluster.send(
          this,
          commits.get(i),
          response -> {
            responses[position] = response;
            if (--missing[0] == 0 && hasRecord) {
              end(id, Resolver.entriesOf(commits, List.of(responses)));
            }
          });
    }
  }

  @Override
  public Placement placement() {
    return cluster;
  }

  @Override
  public boolean pause() {
    pauses++;
    return !isOverdue();
  }

  @Override
  public boolean isOverdue() {
    return killed || pauses > MAX_PAUSES || cluster.elapsedMillis >= DEADLINE_MILLIS;
  }

  @Override
  public long deadlineMillis() {
    return DEADLINE_MILLIS;
  }

  @Override
  public long memoryBytes() {
    return fullMemory ? 64L * cluster.smallMemoryBytes : cluster.smallMemoryBytes;
  }

  @Override
  public boolean takeMemory(boolean full) {
    fullMemory = full;
    hasMemory = true;
    return true;
  }

  @Override
  public boolean keepForWaiting(long bytes) {
    boolean fits = bytes <= cluster.waitingMemoryBytes;
    hasMemory &= !fits;
    return fits;
  }

  @Override
  public @Nullable KeyCopy copyFromReplica(ShardId shard, long index, DatabaseKey key) {
    return cluster.replicas.apply(cluster.shard(shard), key);
  }

  @Override
  public long knownVersion(ShardId shard) {
    return cluster.knownVersions.getOrDefault(shard, -1L);
  }

  @Override
  public void setKnownVersion(ShardId shard, long version) {
    cluster.knownVersions.put(shard, version);
  }

  @Override
  public <T> T compute(Supplier<T> task) {
    return task.get();
  }

  @Override
  public boolean hasFullMemory() {
    return fullMemory;
  }

  @Override
  public long smallValueBytes() {
    return Objects.requireNonNullElse(cluster.smallValueBytes, Shards.super.smallValueBytes());
  }

  @Override
  public long maxCommandBytes() {
    return cluster.maxCommandBytes;
  }

  @Override
  public Workspace takeWorkspace() {
    return cluster.workspaces.isEmpty()
        ? new Workspace(SimulatedShard.TABLE)
        : cluster.workspaces.remove();
  }

  @Override
  public void release(Workspace workspace) {
    cluster.workspaces.add(workspace);
  }

  @Override
  public long randomSeed() {
    return cluster.counter;
  }

  @Override
  public long timeMicros() {
    return cluster.counter + 1000 * cluster.elapsedMillis;
  }

  @Override
  public void count(Event event) {
    retries += event == Event.RETRY ? 1 : 0;
  }
}
