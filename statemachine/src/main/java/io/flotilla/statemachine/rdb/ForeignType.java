package io.flotilla.statemachine.rdb;

import org.jspecify.annotations.Nullable;

/** The data types of Redis and Valkey that Flotilla lacks, but can name and skip. */
enum ForeignType {
  ARRAY("an array", "Redis 8.8"),
  BITMAP("a compressed bitmap", "Redis 8.12"),
  RATE_LIMITER("a GCRA rate limiter", "Redis 8.12"),
  PATH_HASH("a path hash", "Valkey 9.2");

  private static final int ARRAY_NUMBER = 1;
  private static final int ARRAY_FLOAT = 2;

  final String description;
  final String firstServer;

  ForeignType(String description, String firstServer) {
    this.description = description;
    this.firstServer = firstServer;
  }

  /** Maps a constant of {@link RdbType}, or returns null for any other type. */
  static @Nullable ForeignType of(int type) {
    return switch (type) {
      case RdbType.ARRAY -> ARRAY;
      case RdbType.BITMAP -> BITMAP;
      case RdbType.RATE_LIMITER -> RATE_LIMITER;
      case RdbType.VALKEY_PATH_HASH -> PATH_HASH;
      default -> null;
    };
  }

  /** Reads past a value of this type. */
  void skip(RdbSource source) {
    switch (this) {
      case ARRAY -> skipArray(source);
      case BITMAP -> {
        source.length(); // the length as a string
        source.string();
      }
      case RATE_LIMITER -> source.length();
      case PATH_HASH -> skipPathHash(source);
    }
  }

  private static void skipArray(RdbSource source) {
    long elements = source.count();
    if (source.length() != 0) {
      source.length(); // the next insert index
    }
    for (; elements > 0; elements--) {
      source.length();
      switch ((int) source.length()) {
        case ARRAY_NUMBER, ARRAY_FLOAT -> source.raw(Long.BYTES);
        default -> source.string();
      }
    }
  }

  private static void skipPathHash(RdbSource source) {
    for (long paths = source.count(); paths > 0; paths--) {
      source.string();
      for (long fields = source.count(); fields > 0; fields--) {
        source.string();
        source.string();
      }
    }
  }
}
