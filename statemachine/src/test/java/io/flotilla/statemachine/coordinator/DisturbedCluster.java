package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.UnloggedRead;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** A simulated cluster with random maintenance, for tests of what observes its keyspaces. */
public final class DisturbedCluster implements AutoCloseable {
  private final SimulatedCluster cluster = new SimulatedCluster();
  private final Random random;
  private @Nullable BooleanSupplier move;

  /** Creates three shards. The task runs before each log entry. */
  public DisturbedCluster(Random random, Runnable betweenEntries) {
    this.random = random;
    for (SimulatedShard shard : cluster.members) {
      shard.apply(
          new LogEntry.Settle(0, 1, Map.of("maxmemory", "1", "maxmemory-policy", "allkeys-lru")));
      shard.onLogged = entry -> betweenEntries.run();
    }
  }

  public ShardStateMachine leader(int shard) {
    return cluster.members.get(shard).leader;
  }

  public long nowMillis() {
    return cluster.members.getFirst().nowMillis;
  }

  /** Advances the leaders' clocks, but not the replicated ones. */
  public void advance(long millis) {
    cluster.advance(millis);
  }

  public void apply(int shard, LogEntry entry) {
    cluster.members.get(shard).apply(entry);
  }

  public Reply run(String line) {
    return cluster.route(new BatchItem.Single(Notation.arguments(line)));
  }

  /** Runs a transaction, and the task while only its home shard has applied it. */
  public void runTransaction(List<String> lines, Runnable whileLocked) {
    BatchItem item =
        new BatchItem.Transaction(List.of(), lines.stream().map(Notation::arguments).toList());
    cluster.start(CoordinatedRequest.Kind.ORDINARY, List.of(), item);
    cluster.deliverUnless(message -> message.kind() == TransactionStep.Kind.COMMIT);
    whileLocked.run();
    cluster.deliverAll();
  }

  /** Reads without waiting for locks. Returns null if the replicated clock must advance first. */
  public @Nullable Reply peek(int shard, String line, long nowMillis) {
    byte[][] argv = Notation.arguments(line);
    UnloggedRead stale = new UnloggedRead().ignoresLocks(true);
    return leader(shard)
        .read(stale, requireNonNull(SimulatedShard.TABLE.find(argv)), argv, nowMillis, 0);
  }

  /** Lets time pass, sweeps, evicts, flushes, or moves the slot of this key. */
  public void disturb(String key) {
    SimulatedShard shard = cluster.members.get(random.nextInt(cluster.members.size()));
    long now = shard.nowMillis;
    switch (random.nextInt(20)) {
      case 0, 1 -> shard.apply(new LogEntry.Sweep(now, shard.leader.due(now, 2)));
      case 2 -> shard.apply(new LogEntry.Evict(now, shard.leader.evictionCandidates(100, now)));
      case 3 -> shard.run(random.nextInt(4) == 0 ? "FLUSHALL" : "DBSIZE");
      case 4, 5, 6, 7, 8 -> moveSlot(key, shard);
      default -> advance(random.nextInt(40));
    }
  }

  private void moveSlot(String key, SimulatedShard to) {
    if (move != null) {
      move = move.getAsBoolean() ? null : move;
    } else if (!cluster.ownerOf(key).equals(to)) {
      move = cluster.beginMove(key, to);
    }
  }

  /** Returns a task that installs a snapshot of a shard's current state on its leader. */
  public Runnable snapshot(int shard) {
    byte[] snapshot = SimulatedShard.snapshot(leader(shard));
    return () -> {
      try {
        leader(shard).restore(new ByteArrayInputStream(snapshot));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    };
  }

  @Override
  public void close() {
    cluster.close();
  }
}
