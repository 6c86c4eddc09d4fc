package io.flotilla.bench.jmh;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** SET workload shared by the JMH benchmarks. Keys and values are the same in every run. */
final class SetWorkload {
  /** Number of distinct keys. */
  static final int KEYS = 100_000;

  /** Commands per batch, about what a few hundred connections produce. */
  static final int BATCH = 1000;

  /** Same value size as in the load harness. */
  private static final int VALUE_BYTES = 64;

  /** Timestamp of all entries, in Unix milliseconds. */
  static final long NOW_MILLIS = 1_700_000_000_000L;

  private static final NodeId NODE = new NodeId("ab".repeat(20));

  private SetWorkload() {}

  static byte[] key(int number) {
    return Ascii.bytes("key:" + number);
  }

  /** Returns keys in random order, so that the CPU cannot prefetch the next one. */
  static byte[][] keys(int count) {
    Random random = new Random(7);
    byte[][] keys = new byte[count][];
    for (int i = 0; i < count; i++) {
      keys[i] = key(random.nextInt(KEYS));
    }
    return keys;
  }

  /** Returns a SET command for the key. */
  static byte[][] command(byte[] key) {
    return new byte[][] {Ascii.bytes("SET"), key, Ascii.bytes("x".repeat(VALUE_BYTES))};
  }

  /** Returns a batch of SETs encoded as a log entry. */
  static byte[] batch(long number, byte[][] keys, int from) {
    List<BatchItem> items = new ArrayList<>(BATCH);
    for (int i = from; i < from + BATCH; i++) {
      items.add(new BatchItem.Single(command(keys[i])));
    }
    return EntryCodec.encode(new LogEntry.Batch(new BatchId(NODE, 1, number), NOW_MILLIS, items));
  }
}
