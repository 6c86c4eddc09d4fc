package io.flotilla.statemachine.rdb;

/**
 * RDB value types: the byte that precedes each value. Redis and Valkey agree up to 21 and diverge
 * above. Source: Redis, Valkey.
 */
final class RdbType {
  static final int STRING = 0;
  static final int LIST = 1;
  static final int SET = 2;
  static final int SORTED_SET = 3;
  static final int HASH = 4;
  static final int SORTED_SET_2 = 5;
  static final int MODULE = 6;
  static final int MODULE_2 = 7;
  static final int HASH_ZIPMAP = 9;
  static final int LIST_ZIPLIST = 10;
  static final int SET_INTSET = 11;
  static final int SORTED_SET_ZIPLIST = 12;
  static final int HASH_ZIPLIST = 13;
  static final int LIST_QUICKLIST = 14;
  static final int STREAM = 15;
  static final int HASH_LISTPACK = 16;
  static final int SORTED_SET_LISTPACK = 17;
  static final int LIST_QUICKLIST_2 = 18;
  static final int STREAM_2 = 19;
  static final int SET_LISTPACK = 20;
  static final int STREAM_3 = 21;

  /** Redis 7.4 release candidates: each field with its expiration time. */
  static final int HASH_TTLS_PRE_GA = 22;

  /** The same as a listpack. */
  static final int HASH_LISTPACK_TTLS_PRE_GA = 23;

  /** Redis 7.4: each field with its expiration time, relative to the earliest. */
  static final int HASH_TTLS = 24;

  /** Redis 7.4: a listpack of field, value and expiration time. */
  static final int HASH_LISTPACK_TTLS = 25;

  /** Redis 8.6: a stream with producer state. */
  static final int STREAM_4 = 26;

  /** Redis 8.8: the same, with pending entries that have no consumer. */
  static final int STREAM_5 = 27;

  /** Redis 8.8: an array, which Flotilla does not support. */
  static final int ARRAY = 28;

  /** Redis 8.10: a hash with a shared field template and its values in a listpack. */
  static final int HASH_TEMPLATE_LISTPACK = 30;

  /** The same, with the values stored individually. */
  static final int HASH_TEMPLATE = 32;

  /** Redis 8.10: the forms of those two that contain their template, as DUMP writes them. */
  static final int HASH_INLINE_TEMPLATE_LISTPACK = 29;

  static final int HASH_INLINE_TEMPLATE = 31;

  static final int BITMAP = 33;

  /** Redis 8.12: a listpack of member and expiration time. */
  static final int SET_LISTPACK_TTLS = 34;

  /** Redis 8.12: each member after its expiration time, relative to the earliest. */
  static final int SET_TTLS = 35;

  static final int RATE_LIMITER = 36;

  /** Flag above the byte range that marks Valkey types whose byte has another meaning in Redis. */
  private static final int VALKEY_FLAG = 0x100;

  /** Valkey 9.0: each field with its value and expiration time. */
  static final int VALKEY_HASH_TTLS = VALKEY_FLAG | 22;

  static final int VALKEY_PATH_HASH = VALKEY_FLAG | 23;

  private static final int LAST_IN_COMMON = STREAM_3;

  /** Valkey's own RDB versions start here, with Valkey 9.0; Redis's are lower. */
  static final int FIRST_VALKEY_VERSION = 80;

  private RdbType() {}

  /** Maps a type byte in a file or payload of this RDB version to its constant. */
  static int of(int typeByte, int version) {
    boolean isValkeys = version >= FIRST_VALKEY_VERSION && typeByte > LAST_IN_COMMON;
    return isValkeys ? VALKEY_FLAG | typeByte : typeByte;
  }
}
