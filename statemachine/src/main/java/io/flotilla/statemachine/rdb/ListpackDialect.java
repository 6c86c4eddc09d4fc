package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.PackedVisitor;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.Value;

/**
 * The ways to write an <em>ambiguous</em> listpack element: one of 2^14 - 1, 2^21 - 1 or 2^28 - 1
 * bytes with its header. Its backward length starts with a padding byte before Redis 8.8 and Valkey
 * 9.1, and has none from those on. A server crashes when it reads the other form. Sources: pull
 * requests redis/redis 15151 and valkey-io/valkey 3601.
 */
public enum ListpackDialect {
  /** Pads every ambiguous element, as DUMP does below feature level 5. Every level reads it. */
  PADDED,

  /** Keeps ambiguous elements out of listpacks. A stream has no other encoding, and is padded. */
  PADDED_STREAMS,

  /** The same without the padding. The RDB version makes older servers reject such a stream. */
  UNPADDED_STREAMS;

  static final int MIN_AMBIGUOUS_BYTES = (1 << 14) - 1;

  private static final int LONG_STRING_HEADER_BYTES = 5;

  static boolean isAmbiguous(int packedBytes) {
    return packedBytes == MIN_AMBIGUOUS_BYTES
        || packedBytes == (1 << 21) - 1
        || packedBytes == (1 << 28) - 1;
  }

  /** Whether the value is a stream that no dialect can write for all servers. */
  public static boolean isAmbiguousStream(Value value) {
    return value instanceof StreamValue && hasAmbiguousElement(value);
  }

  /** Whether a hash, sorted set or stream has an ambiguous element. */
  static boolean hasAmbiguousElement(Value value) {
    if (value.bytesUpTo(MIN_AMBIGUOUS_BYTES) < MIN_AMBIGUOUS_BYTES - LONG_STRING_HEADER_BYTES) {
      return false;
    }
    boolean[] found = {false};
    PackedVisitor check = (array, at, length) -> found[0] |= isAmbiguous(length);
    switch (value) {
      case HashValue hash -> hash.forEachPacked(check);
      case SortedSetValue set ->
          set.forEach(
              (member, score) -> found[0] |= isAmbiguous(LONG_STRING_HEADER_BYTES + member.length));
      case StreamValue stream ->
          stream.visit(
              StreamId.MIN,
              StreamId.MAX,
              false,
              entry -> {
                entry.forEachPacked(check);
                return !found[0];
              });
      default -> throw new IllegalArgumentException("not a hash, sorted set or stream");
    }
    return found[0];
  }

  /** The lowest version that can hold the value in this dialect. */
  RdbVersion version(Value value) {
    return this == UNPADDED_STREAMS && isAmbiguousStream(value)
        ? RdbVersion.REDIS_8_8
        : RdbVersion.of(value);
  }
}
