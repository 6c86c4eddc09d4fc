package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.datatypes.ClaimOrder;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.PackedElement;
import io.flotilla.statemachine.datatypes.PackedElements;
import io.flotilla.statemachine.datatypes.StreamBuilder;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamProducers;
import io.flotilla.statemachine.datatypes.StreamValue;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.TreeMap;

/**
 * Deserializes a stream from RDB format.
 *
 * <pre>
 *   nodes (id:16 listpack)*  entries last.ms last.seq [first.ms first.seq deleted.ms deleted.seq added]
 *   groups (name last.ms last.seq [read] pending (id:16 delivered:u64 deliveries)*
 *           consumers (name seen:u64 [active:u64] pending (id:16)*)* [released (id:16)*])*
 *   [duration max producers (name keys (key ms seq)*)* added duplicates]
 *
 *   listpack  entries deleted fields field* 0 | entry*
 *   entry     flags ms seq value* elements            fields of the node
 *             flags ms seq fields (field value)* elements
 * </pre>
 *
 * <p>IDs are deltas from the node's ID. The bracketed parts were added in type 2 (Redis 7.0),
 * except for the consumer's active time in type 3 (7.2), producers in type 4 (8.6) and entries
 * released by their consumers in type 5 (8.8). Node boundaries are not preserved: the stream
 * refills its blocks.
 *
 * <p>Some Redis versions wrote counts that do not match the entries. In a file, the entries take
 * precedence.
 */
final class RdbStream {
  static final int DELETED = 1;
  static final int SAME_FIELDS = 2;

  /** Memory per pending entry until its consumer has been read. */
  private static final int PENDING_BYTES = 64;

  private final RdbSource source;
  private final int type;
  private final RdbValidationErrors errors;
  private final StreamBuilder builder;

  /** Whether the last added entry has the fields of the current node. */
  private boolean lastHasNodeFields;

  RdbStream(RdbSource source, EncodingLimits limits, int type, RdbValidationErrors errors) {
    this.source = source;
    this.builder = new StreamBuilder(limits);
    this.type = type;
    this.errors = errors;
  }

  /** Validates data that is already fully in memory. */
  private static void check(boolean condition, String message) {
    if (!condition) {
      throw new CorruptException(message);
    }
  }

  /** Validates a count, which is allowed to be wrong in a file. */
  private void count(boolean condition, String message) {
    check(condition || errors.isCollecting(), message);
  }

  StreamValue read() {
    for (long remaining = source.count(); remaining > 0; remaining--) {
      ByteBuffer id = ByteBuffer.wrap(source.string());
      byte[] packed = source.string();
      errors.runChecked(() -> {
        check(id.capacity() == 2 * Long.BYTES, "invalid stream node ID");
        node(new StreamId(id.getLong(), id.getLong()), packed);
      });
    }
    StreamValue stream = builder.build();
    count(source.length() == stream.size(), "stream length mismatch");
    StreamId last = id();
    if (stream.lastEntryId().isAfter(last)) {
      count(false, "stream's last ID is lower than its last entry");
      last = stream.lastEntryId();
    }
    StreamId deleted = StreamId.MIN;
    long added = stream.size();
    if (type != RdbType.STREAM) {
      id(); // the first ID; recomputed
      deleted = id();
      added = source.length();
      count(added >= stream.size(), "stream's entries-added is lower than its length");
      added = Math.max(added, stream.size());
    }
    stream.setMetadata(last, added, deleted);
    for (long remaining = source.count(); remaining > 0; remaining--) {
      group(stream);
    }
    if (type >= RdbType.STREAM_4) {
      producers(stream);
    }
    return stream;
  }

  /** Redis writes this for every stream. It is kept only if the stream has made use of it. */
  private void producers(StreamValue stream) {
    StreamProducers producers = new StreamProducers(source.length(), source.length());
    for (long remaining = source.count(); remaining > 0; remaining--) {
      byte[] producer = source.string();
      for (long messages = source.count(); messages > 0; messages--) {
        source.meter.stored(StreamProducers.OVERHEAD_BYTES);
        source.meter.repeated(producer.length, false);
        producers.add(producer, source.string(), id(), source.producerOrder);
      }
    }
    producers.setCounters(source.length(), source.length());
    if (producers.stored().messages() > 0
        || producers.added() != 0
        || producers.duplicates() != 0
        || producers.durationSeconds() != StreamProducers.DEFAULT_LIMIT
        || producers.maxSize() != StreamProducers.DEFAULT_LIMIT) {
      stream.setProducers(producers);
    }
  }

  private StreamId id() {
    long ms = source.length();
    return new StreamId(ms, source.length());
  }

  private StreamId rawId() {
    ByteBuffer id = ByteBuffer.wrap(source.raw(2 * Long.BYTES));
    return new StreamId(id.getLong(), id.getLong());
  }

  // ---------------------------------------------------------------- entries

  /** Sequential reader for the elements of a node. */
  private static final class Elements {
    private final PackedElements all;
    private int at;
    private int remaining;

    Elements(PackedElements all) {
      this.all = all;
      this.remaining = all.count();
    }

    /** Advances past an element and returns its offset. */
    int take() {
      check(remaining > 0, "stream entry extends past the end of its node");
      remaining--;
      int taken = at;
      at = all.next(taken);
      return taken;
    }

    byte[] array() {
      return all.array();
    }

    long number() {
      if (remaining > 0 && array()[at] >= 0) { // Most numbers are small, and are their own tag.
        remaining--;
        return array()[at++];
      }
      return anyNumber();
    }

    private long anyNumber() {
      int from = take();
      check(all.isInteger(from), "expected an integer in a stream node");
      return all.integer(from);
    }

    int count(int each) {
      long count = number();
      check(
          count >= 0 && count <= remaining / each,
          "stream field count exceeds the node's elements");
      return (int) count;
    }

    boolean isAtEnd() {
      return remaining == 0;
    }
  }

  @SuppressWarnings("ReferenceEquality") // UNLIMITED is a singleton
  private void node(StreamId id, byte[] packed) {
    if (source.meter == RestoreMeter.UNLIMITED && builder.tryAddNode(id, packed)) {
      return;
    }
    Elements elements =
        new Elements(PackedEncodings.listpack(packed, source.meter, source.acceptsUnpadded));
    long entries = elements.number();
    long deleted = elements.number();
    int[] shared = new int[2 * elements.count(1)];
    long nameBytes = 0;
    for (int i = 0; i < shared.length; i += 2) {
      shared[i] = elements.take();
      nameBytes += PackedElement.unpackedLength(elements.array(), shared[i]);
    }
    check(elements.number() == 0, "stream node header has no terminator");
    lastHasNodeFields = false;
    while (!elements.isAtEnd()) {
      if (entry(id, shared, nameBytes, elements)) {
        entries--;
      } else {
        deleted--;
      }
    }
    count(entries == 0 && deleted == 0, "stream node entry count mismatch");
  }

  /**
   * Reads a node's next entry and adds it. Returns false if it is a deleted one.
   *
   * @param shared the offsets of the node's fields, each followed by a place for that of a value
   */
  private boolean entry(StreamId nodeId, int[] shared, long nameBytes, Elements elements) {
    long flags = elements.number();
    long ms = nodeId.ms() + elements.number();
    long seq = nodeId.seq() + elements.number();
    boolean same = (flags & SAME_FIELDS) != 0;
    int[] offsets = same ? shared : new int[2 * elements.count(2)];
    for (int i = same ? 1 : 0; i < offsets.length; i += same ? 2 : 1) {
      offsets[i] = elements.take();
    }
    int pairs = offsets.length / 2;
    long expectedElements = same ? pairs + 3L : 2L * pairs + 4;
    check(elements.number() == expectedElements, "stream entry element count mismatch");
    if ((flags & DELETED) != 0) {
      return false;
    }
    check(
        pairs > 0 && builder.accepts(ms, seq),
        "stream entries are empty or not in ascending order");
    long maxBytes = nameBytes + elements.at - offsets[1] + (long) pairs * Integers.MAX_LENGTH;
    boolean namesStored =
        (same && lastHasNodeFields)
            ? builder.addWithSameFields(ms, seq, elements.array(), offsets, maxBytes)
            : builder.add(ms, seq, elements.array(), offsets, pairs);
    lastHasNodeFields = same;
    if (same) { // the payload has these names once; the stream compares and may repeat them
      source.meter.repeated(nameBytes, namesStored);
    }
    return true;
  }

  // ---------------------------------------------------------------- groups

  /** Delivery data of a pending entry whose consumer has not been read yet. */
  private record Delivered(long millis, long deliveries) {}

  private void group(StreamValue stream) {
    byte[] name = source.string();
    errors.check(stream.group(name) == null, "duplicate consumer group");
    StreamId last = id();
    long read;
    if (type == RdbType.STREAM) {
      read = stream.countUpTo(last); // Redis before 7.0 had no entries-read counter
    } else {
      read = source.length();
      errors.check(
          read >= StreamGroup.UNKNOWN,
          "consumer group has an invalid read count: " + read + " entries");
    }
    StreamGroup group = stream.addGroup(name, last, read);
    Map<StreamId, Delivered> pending = new TreeMap<>();
    for (long remaining = source.count(); remaining > 0; remaining--) {
      source.meter.unpacked(PENDING_BYTES);
      StreamId id = rawId();
      long delivered = source.littleEndian(Long.BYTES);
      Delivered before = pending.put(id, new Delivered(delivered, source.length()));
      errors.check(before == null, "duplicate pending entry");
    }
    for (long remaining = source.count(); remaining > 0; remaining--) {
      consumer(group, pending);
    }
    if (type >= RdbType.STREAM_5) {
      for (long released = source.count(); released > 0; released--) {
        StreamId id = rawId();
        Delivered delivered = pending.remove(id);
        if (delivered == null) {
          errors.raise("released entry is missing from its group or has a consumer");
        } else {
          source.meter.stored(
              group.hasClaimOrder() ? 0 : group.pendingCount() * ClaimOrder.ENTRY_BYTES);
          group.release(id, delivered.deliveries);
        }
      }
    }
    if (!pending.isEmpty()) {
      count(false, "pending entry has no consumer");
      assignUnowned(group, pending);
    }
  }

  /**
   * Assigns unowned pending entries to the first consumer, so that they are not lost and can still
   * be claimed.
   */
  private static void assignUnowned(StreamGroup group, Map<StreamId, Delivered> pending) {
    StreamConsumer consumer = group.fallbackOwner();
    pending.forEach(
        (id, delivered) -> group.putPending(id, delivered.millis, delivered.deliveries, consumer));
  }

  private void consumer(StreamGroup group, Map<StreamId, Delivered> pending) {
    byte[] name = source.string();
    errors.check(group.consumer(name) == null, "duplicate consumer");
    long seen = source.littleEndian(Long.BYTES);
    StreamConsumer consumer = group.addConsumer(name, seen);
    consumer.markActive(type >= RdbType.STREAM_3 ? source.littleEndian(Long.BYTES) : seen);
    for (long remaining = source.count(); remaining > 0; remaining--) {
      StreamId id = rawId();
      Delivered delivered = pending.remove(id);
      if (delivered == null) {
        errors.raise("consumer's pending entry is missing from its group");
      } else {
        group.putPending(id, delivered.millis, delivered.deliveries, consumer);
      }
    }
  }
}
