package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.SipHash;
import java.util.ArrayList;
import java.util.List;

/**
 * The deadlines of a hash's fields, in Unix milliseconds: a sorted set of field names by deadline.
 *
 * <p>A snapshot does not keep the encoding of that set, so the footprint is computed from the names
 * alone.
 */
final class FieldExpirations {
  /** Above this many fields the set has certainly left its compact encoding. */
  private static final int COMPACT_FIELDS = EncodingLimits.DEFAULT.zsetMaxListpackEntries();

  /** What one field takes in a compact set beside its name: a tag and the score. */
  private static final int FIELD_BYTES = 11;

  private final SortedSetValue byDeadline;
  private long nameBytes;

  FieldExpirations(SipHash hash) {
    this(SortedSetValue.empty(hash, false), 0);
  }

  private FieldExpirations(SortedSetValue byDeadline, long nameBytes) {
    this.byDeadline = byDeadline;
    this.nameBytes = nameBytes;
  }

  long size() {
    return byDeadline.size();
  }

  /** The deadline of a field, or −1. */
  long of(byte[] field) {
    double deadline = byDeadline.score(field);
    return Double.isNaN(deadline) ? -1 : (long) deadline;
  }

  /** The earliest deadline, or −1. */
  long first() {
    long[] first = {-1};
    if (size() > 0) {
      byDeadline.visitRange(0, 1, false, (field, deadline) -> first[0] = (long) deadline);
    }
    return first[0];
  }

  /** How many fields have a deadline at or before this time. */
  long due(long nowMillis) {
    return byDeadline.membersBelow((double) nowMillis, true);
  }

  void put(byte[] field, long deadlineMillis) {
    long before = size();
    byDeadline.put(field, (double) deadlineMillis, EncodingLimits.DEFAULT);
    nameBytes += (size() - before) * field.length;
  }

  /** Removes a field's deadline; returns whether it had one. */
  boolean remove(byte[] field) {
    boolean removed = byDeadline.remove(field);
    nameBytes -= removed ? field.length : 0;
    return removed;
  }

  /** Removes the earliest deadlines and returns their fields. */
  List<byte[]> removeFirst(long count) {
    List<byte[]> fields = new ArrayList<>();
    byDeadline.visitRange(0, count, false, (field, deadline) -> fields.add(field));
    byDeadline.removeRange(0, count);
    for (byte[] field : fields) {
      nameBytes -= field.length;
    }
    return fields;
  }

  /** See {@link Value#footprint}. A large set holds each name twice, in leaves with room. */
  long footprint() {
    if (size() == 0) {
      return 0; // commands that change nothing may create an empty table, and nobody recounts then
    }
    long bytes = contentBytes();
    return Leaf.AROUND_BYTES + (size() <= COMPACT_FIELDS ? bytes : bytes * 9 / 4);
  }

  /** The bytes of the names and deadlines, whatever the encoding. */
  long contentBytes() {
    return nameBytes + FIELD_BYTES * size();
  }

  long bytesUpTo(long limit) {
    return byDeadline.bytesUpTo(limit);
  }

  Chunks capture() {
    return byDeadline.capture();
  }

  void show(ElementVisitor visitor) {
    byDeadline.show(visitor);
  }

  FieldExpirations copy() {
    return new FieldExpirations(byDeadline.copy(), nameBytes);
  }
}
