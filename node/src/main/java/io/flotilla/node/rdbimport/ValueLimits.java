package io.flotilla.node.rdbimport;

import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.statemachine.datatypes.PackedPartWriter;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.rdb.DumpPayload;
import org.jspecify.annotations.Nullable;

/**
 * The sizes that decide whether a value is loaded with one RESTORE, in chunks, or not at all.
 *
 * @param maxCommandBytes the maximum size of a command argument
 * @param maxElementBytes the maximum size of an indivisible element with its command
 */
public record ValueLimits(int maxCommandBytes, int maxElementBytes) {
  /** Values above this size are split into chunks. */
  static final long LARGE_BYTES = 512 * 1024;

  /**
   * A stream with consumer groups is restored exactly only in one RESTORE, so streams are sent
   * whole up to this size. That blocks the shard once, for tens of milliseconds.
   */
  private static final int LARGE_STREAM_BYTES = 4 << 20;

  /** Space that a command needs in addition to its largest argument. */
  static final int COMMAND_OVERHEAD_BYTES = 1 << 10;

  /** Elements are less than this many times as long as their packed form. */
  private static final int MAX_UNPACKED_RATIO = 4;

  /** Returns the payload for one RESTORE, or null if the value must be sent in chunks. */
  byte @Nullable [] wholePayload(Value value) {
    int payloadMax = value instanceof StreamValue ? maxStreamBytes() : maxCommandBytes;
    byte[] payload =
        isLarge(value) || hasEntriesOver(value, payloadMax) ? null : DumpPayload.of(value);
    return payload == null || payload.length + COMMAND_OVERHEAD_BYTES > payloadMax ? null : payload;
  }

  /**
   * Whether it is a stream that one DUMP cannot compare with an existing key. It can be small in
   * memory, where its entries share their field names.
   */
  boolean expandsTooMuch(Value value) {
    int maxBytes = maxStreamBytes();
    return value instanceof StreamValue stream
        && (double) stream.weight() * stream.footprint() * MAX_UNPACKED_RATIO > maxBytes
        && hasEntriesOver(stream, maxBytes);
  }

  private int maxStreamBytes() {
    return Math.min(LARGE_STREAM_BYTES, maxCommandBytes);
  }

  /** The longest string to read from a file. */
  int maxStringBytes() {
    long heapShare = HeapPlan.ofProcess().bytes(HeapShare.IMPORTED_STRING);
    return Math.max(maxElementBytes, (int) Math.min(StringValue.MAX_LENGTH, heapShare));
  }

  /** Whether the value has an element too large for any command. */
  boolean isTooLong(Value value, int featureLevel) {
    long harmlessBytes = Math.max(maxCommandBytes, maxElementBytes / MAX_UNPACKED_RATIO);
    return value.bytesUpTo(harmlessBytes) > harmlessBytes
        && MAX_UNPACKED_RATIO * PackedPartWriter.maxRecordBytes(value) + COMMAND_OVERHEAD_BYTES
            > maxElementBytes
        && LargeValueSplitter.longest(value, featureLevel) + COMMAND_OVERHEAD_BYTES
            > maxElementBytes;
  }

  static boolean isLarge(Value value) {
    return !(value instanceof StreamValue) && value.bytesUpTo(LARGE_BYTES) > LARGE_BYTES;
  }

  /** Whether the value is a stream whose entries alone make its payload larger than the limit. */
  private static boolean hasEntriesOver(Value value, long limitBytes) {
    long[] bytes = {0};
    if (value instanceof StreamValue stream) {
      stream.visit(
          StreamId.MIN,
          StreamId.MAX,
          false,
          entry -> {
            bytes[0] += entry.bytes();
            return bytes[0] <= limitBytes;
          });
    }
    return bytes[0] > limitBytes;
  }
}
