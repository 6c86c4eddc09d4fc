package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.SipHash;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Expiration times of a hash's fields in Unix milliseconds, stored as a sorted set of field names
 * scored by time.
 *
 * <p>A snapshot does not preserve the encoding of that set, so the footprint is computed from the
 * names alone.
 */
final class FieldExpirations {
  private static final int OBJECT_BYTES = 24;

  /** Above this many fields, the set is always in the large encoding. */
  private static final int COMPACT_FIELDS = EncodingLimits.DEFAULT.zsetMaxListpackEntries();

  /** Overhead per field in a compact set: a tag and the score. */
  private static final int FIELD_BYTES = 11;

  private final SortedSetValue byExpiry;
  private long nameBytes;

  FieldExpirations(SipHash hash) {
    this(SortedSetValue.empty(hash, false), 0);
  }

  private FieldExpirations(SortedSetValue byExpiry, long nameBytes) {
    this.byExpiry = byExpiry;
    this.nameBytes = nameBytes;
  }

  long size() {
    return byExpiry.size();
  }

  /** The expiration time of a field, or −1. */
  long of(byte[] field) {
    double expiresAt = byExpiry.score(field);
    return Double.isNaN(expiresAt) ? -1 : (long) expiresAt;
  }

  /** The earliest expiration time, or −1. */
  long first() {
    long[] first = {-1};
    if (size() > 0) {
      byExpiry.visitRange(0, 1, false, (field, expiresAt) -> first[0] = (long) expiresAt);
    }
    return first[0];
  }

  /** Counts the fields that expire at or before this time. */
  long expiredCount(long nowMillis) {
    return byExpiry.membersBelow((double) nowMillis, true);
  }

  void put(byte[] field, long expiresAtMillis) {
    long before = size();
    byExpiry.put(field, (double) expiresAtMillis, EncodingLimits.DEFAULT);
    nameBytes += (size() - before) * field.length;
  }

  /** Removes a field's expiration time; returns whether it had one. */
  boolean remove(byte[] field) {
    boolean removed = byExpiry.remove(field);
    nameBytes -= removed ? field.length : 0;
    return removed;
  }

  /** Removes the earliest expiration times and returns their fields. */
  List<byte[]> removeFirst(long count) {
    List<byte[]> fields = new ArrayList<>();
    byExpiry.visitRange(0, count, false, (field, expiresAt) -> fields.add(field));
    byExpiry.removeRange(0, count);
    for (byte[] field : fields) {
      nameBytes -= field.length;
    }
    return fields;
  }

  /** See {@link Value#footprint}. A large set stores each name twice, in leaves with free space. */
  long footprint() {
    if (size() == 0) {
      return 0; // a no-op command may create an empty table without triggering a recount
    }
    long bytes = contentBytes();
    return Leaf.OVERHEAD_BYTES + (size() <= COMPACT_FIELDS ? bytes : bytes * 9 / 4);
  }

  /** See {@link Value#tallyHeap}. */
  void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    byExpiry.tallyHeap(tally);
  }

  /** The bytes of the names and expiration times, independent of the encoding. */
  long contentBytes() {
    return nameBytes + FIELD_BYTES * size();
  }

  long bytesUpTo(long limit) {
    return byExpiry.bytesUpTo(limit);
  }

  ElementChunks capture() {
    return byExpiry.capture();
  }

  void emit(ElementVisitor visitor) {
    byExpiry.emit(visitor);
  }

  FieldExpirations copy() {
    return new FieldExpirations(byExpiry.copy(), nameBytes);
  }

  /** See {@link Value#reportCopies}. */
  void reportCopies(@Nullable LongConsumer listener) {
    byExpiry.reportCopies(listener);
  }
}
