package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.datatypes.StreamProducers;
import io.flotilla.statemachine.datatypes.StringValue;

/**
 * The RDB versions and value types that a DUMP payload may have. RESTORE runs in the log, so a
 * feature level accepts the same set forever.
 */
public enum PayloadFormats {
  /** What Redis up to 7.4 and Valkey up to 8 write. */
  UP_TO_REDIS_7_4,

  /** Also what Redis up to 8.8 and Valkey 9 write. */
  UP_TO_REDIS_8_8,

  /** Also strings of up to 512 MiB, and idempotent IDs in the order of their recording. */
  WITH_LONGER_STRINGS,

  /** Any version, the types of Redis up to 8.12, and every {@link ListpackDialect}. */
  ANY_VERSION;

  private static final int VERSION_REDIS_8_8 = 14;

  int maxStringBytes() {
    return compareTo(WITH_LONGER_STRINGS) >= 0
        ? StringValue.MAX_LENGTH
        : StringValue.LEVEL_3_MAX_LENGTH;
  }

  /** The order that a stream's idempotent IDs have at the same feature level. */
  public StreamProducers.Order producerOrder() {
    return compareTo(WITH_LONGER_STRINGS) >= 0
        ? StreamProducers.Order.AS_RECORDED
        : StreamProducers.Order.BY_ID;
  }

  boolean hasVersion(int version) {
    return switch (this) {
      case UP_TO_REDIS_7_4 -> version <= RdbVersion.REDIS_7_4.number;
      case UP_TO_REDIS_8_8, WITH_LONGER_STRINGS ->
          version <= VERSION_REDIS_8_8 || version == RdbType.FIRST_VALKEY_VERSION;
      case ANY_VERSION -> true;
    };
  }

  /** Whether a payload may have this type, one of the constants of {@link RdbType}. */
  boolean hasType(int type) {
    return switch (this) {
      case UP_TO_REDIS_7_4 ->
          type <= RdbType.STREAM_3
              || type == RdbType.HASH_TTLS
              || type == RdbType.HASH_LISTPACK_TTLS;
      case UP_TO_REDIS_8_8, WITH_LONGER_STRINGS ->
          type <= RdbType.STREAM_5 || type == RdbType.VALKEY_HASH_TTLS;
      case ANY_VERSION ->
          WITH_LONGER_STRINGS.hasType(type)
              || type == RdbType.HASH_INLINE_TEMPLATE_LISTPACK
              || type == RdbType.HASH_INLINE_TEMPLATE
              || (type >= RdbType.BITMAP && type <= RdbType.RATE_LIMITER)
              || type == RdbType.VALKEY_PATH_HASH;
    };
  }
}
