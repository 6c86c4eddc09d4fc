package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;

import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.apply.CommitReplay;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.archive.SlotSources;
import io.flotilla.statemachine.archive.SlotSources.InconsistentCutException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.snapshot.ChunkReader;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.OpenTransaction;
import io.flotilla.statemachine.transactions.TransactionId;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A base of a {@link SimulatedCluster} and all later entries, from which any cut is recovered. */
final class SimulatedArchive {
  /** An entry, decoded from its bytes in the log. */
  record Logged(SimulatedShard shard, long term, long index, LogEntry entry) {}

  /**
   * The state at a cut.
   *
   * @param flushed whether any shard has applied a flush since the base
   */
  record Recovered(List<Value> values, boolean flushed) {}

  /** The entries of all shards, in the order in which they were applied. */
  final List<Logged> entries = new ArrayList<>();

  final Map<ShardId, Long> baseIndexes = new TreeMap<>();
  private final Map<ShardId, byte[]> base = new TreeMap<>();

  /** Takes the base. */
  SimulatedArchive(SimulatedCluster cluster) {
    for (SimulatedShard shard : cluster.members) {
      shard.apply(new LogEntry.Archived(shard.nowMillis, 1, true, shard.leader.appliedIndex()));
      base.put(shard.id, SimulatedShard.snapshot(shard.leader));
      baseIndexes.put(shard.id, shard.leader.appliedIndex());
      shard.onLogged = entries::add;
    }
  }

  /** Replays each shard up to its end, and completes the decided transactions. */
  Recovered recover(Map<ShardId, Long> ends) throws IOException, InconsistentCutException {
    Map<ShardId, byte[]> snapshots = new TreeMap<>();
    Map<ShardId, ShardHead> headers = new TreeMap<>();
    Map<TransactionId, Map<ShardId, Effects>> records = new TreeMap<>();
    for (Map.Entry<ShardId, Long> end : ends.entrySet()) {
      ShardStateMachine machine = replay(end.getKey(), end.getValue());
      byte[] snapshot = SimulatedShard.snapshot(machine);
      snapshots.put(end.getKey(), snapshot);
      headers.put(
          end.getKey(),
          ShardHead.parseFrom(ChunkReader.header(new ByteArrayInputStream(snapshot))));
      for (OpenTransaction open : machine.transactions().open()) {
        if (open.undelivered() != null) {
          records.put(open.id(), open.undelivered());
        }
      }
    }
    List<Value> values = new ArrayList<>();
    for (Map.Entry<ShardId, SlotSet> source : SlotSources.choose(headers, SlotSet.ALL).entrySet()) {
      ShardId shard = source.getKey();
      CommitReplay replay =
          CommitReplay.of(
              requireNonNull(headers.get(shard)),
              id -> records.getOrDefault(id, Map.of()).getOrDefault(shard, Effects.NONE),
              () -> SimulatedShard.TABLE);
      readKeys(
          requireNonNull(snapshots.get(shard)),
          replay,
          (database, key, value, expiresAtMillis) -> {
            if (source.getValue().has(Databases.owningSlot(database, key))) {
              values.add(value);
            }
          });
    }
    return new Recovered(
        values,
        headers.values().stream().anyMatch(each -> each.getArchive().getFlushesCount() > 0));
  }

  private ShardStateMachine replay(ShardId shard, long end) throws IOException {
    ShardStateMachine machine =
        new ShardStateMachine(SimulatedShard.TABLE, SimulatedShard.SEED, check -> {});
    machine.restore(new ByteArrayInputStream(requireNonNull(base.get(shard))));
    for (Logged each : entries) {
      if (each.shard.id.equals(shard) && each.index <= end) {
        machine.apply(each.term, each.index, each.entry);
      }
    }
    return machine;
  }

  private static void readKeys(
      byte[] snapshot, @Nullable CommitReplay replay, CommitReplay.KeyConsumer output)
      throws IOException {
    ChunkReader.KeyConsumer keys =
        new ChunkReader.KeyConsumer() {
          @Override
          public SipHash hash() {
            return SimulatedShard.HASH;
          }

          @Override
          public void key(int database, byte[] key, Value value, long expiresAt, long version) {
            if (replay != null && replay.holds(database, key)) {
              replay.add(database, key, value, expiresAt, version);
            } else if (replay == null || !replay.flushes(database)) {
              output.key(database, key, value, expiresAt);
            }
          }
        };
    new ChunkReader(new ByteArrayInputStream(snapshot)).readKeys(header -> keys);
    if (replay != null) {
      replay.finish(output);
    }
  }
}
