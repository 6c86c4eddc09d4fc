package io.flotilla.search.replica;

import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.keyspace.StoredValues;
import java.util.OptionalLong;

/** The position of a reconciliation in the keyspace. It sees each key that exists throughout. */
final class SlotScan {
  /** Bounds a pass over keys that the index does not cover to about a millisecond. */
  private static final int MAX_VISITS = 8192;

  final SlotSet slots;

  private final int[] order;
  private final IndexDefinition definition;
  private int position;
  private long fromHash;
  private int visits;

  SlotScan(SlotSet slots, IndexDefinition definition) {
    this.slots = slots;
    this.order = slots.stream().toArray();
    this.definition = definition;
  }

  /** Adds the next keys to the capture, and returns it. Called on the shard loop. */
  Capture advance(StoredValues values, Capture capture) {
    visits = 0;
    for (; position < order.length; position++) {
      OptionalLong rest =
          values.scan(order[position], fromHash, (key, type) -> visit(key, type, capture));
      fromHash = rest.orElse(0);
      if (rest.isPresent()) {
        break;
      }
    }
    return capture;
  }

  private boolean visit(byte[] key, DataType<?> type, Capture capture) {
    if (capture.isFull() || visits++ >= MAX_VISITS) {
      return false;
    }
    if (type.equals(definition.dataType()) && definition.covers(key)) {
      capture.add(key);
    }
    return true;
  }

  boolean isDone() {
    return position == order.length;
  }

  /** The scanned fraction of its slots. */
  double progress() {
    return (double) position / order.length;
  }
}
