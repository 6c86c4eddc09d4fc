package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;

/** The RDB versions that Flotilla writes. Redis rejects a version above its own. */
public enum RdbVersion {
  /** Valkey also reads this one. */
  REDIS_7_0(10, "7.0"),
  REDIS_7_4(12, "7.4"),
  REDIS_8_8(14, "8.8");

  public final int number;

  /** The first Redis release that reads it. */
  public final String oldestRedis;

  RdbVersion(int number, String oldestRedis) {
    this.number = number;
    this.oldestRedis = oldestRedis;
  }

  /** The lowest version that can hold the value. */
  public static RdbVersion of(Value value) {
    return switch (value) {
      case StringValue string -> REDIS_7_0;
      case ListValue list -> REDIS_7_0;
      case SetValue set -> REDIS_7_0;
      case SortedSetValue set -> REDIS_7_0;
      case ModuleValue module -> REDIS_7_0;
      case HashValue hash -> hash.expiringFields() > 0 ? REDIS_7_4 : REDIS_7_0;
      case StreamValue stream -> stream.hasRedis8State() ? REDIS_8_8 : REDIS_7_0;
    };
  }
}
