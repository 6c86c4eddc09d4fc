package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * What a blocking command that found nothing waits for.
 *
 * @param positions for streams, the {@link Operation.StreamPosition} of each key
 * @param retryArgv the command to run after the wait
 * @param maxMillis the time after which it may succeed although no key has changed
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record Wait(
    DataType<?> type,
    List<DatabaseKey> keys,
    List<Long> positions,
    byte[][] retryArgv,
    long maxMillis) {
  /** Whether one element satisfies only one client. */
  boolean consumes() {
    return !type.equals(DataType.STREAM);
  }

  /** The step for each shard. A key without an owner goes to any shard, which ends the wait. */
  SortedMap<ShardId, TransactionStep.Await> steps(Placement placement) {
    SortedMap<DatabaseKey, Long> sorted = new TreeMap<>();
    for (int i = 0; i < keys.size(); i++) {
      sorted.put(keys.get(i), consumes() ? 0 : positions.get(i));
    }
    SortedMap<ShardId, TransactionStep.Await> steps = new TreeMap<>();
    sorted.forEach((key, position) -> {
      ShardId owner = placement.owner(key.owningSlot());
      TransactionStep.Await step =
          steps.computeIfAbsent(
              owner == null ? placement.shards().getFirst() : owner,
              unused -> new TransactionStep.Await(type, new ArrayList<>(), new ArrayList<>()));
      step.keys().add(key);
      step.positions().add(position);
    });
    return steps;
  }
}
