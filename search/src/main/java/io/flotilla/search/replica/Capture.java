package io.flotilla.search.replica;

import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.StoredValues;
import java.util.ArrayList;
import java.util.List;

/** A bounded number of values, copied in one task on the shard loop at the replicated time. */
final class Capture {
  final List<StoredValues.Copy> copies = new ArrayList<>();
  final long timeMillis;

  private final ShardStateMachine machine;
  private final IndexDefinition definition;
  private final int maxKeys;
  private final long maxBytes;
  long bytes;

  Capture(ShardStateMachine machine, IndexDefinition definition, int maxKeys, long maxBytes) {
    this.machine = machine;
    this.timeMillis = machine.replicatedTimeMillis();
    this.definition = definition;
    this.maxKeys = maxKeys;
    this.maxBytes = maxBytes;
  }

  boolean isFull() {
    return copies.size() >= maxKeys || bytes > maxBytes;
  }

  void add(byte[] key) {
    StoredValues.Copy copy = machine.storedValues().copy(key, definition.dataType(), timeMillis);
    Value value = copy.value();
    copies.add(copy);
    bytes += key.length + (value == null ? 0 : value.footprint());
  }
}
