package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.PackedValue;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;

/**
 * Encodes a value's type and the binary order of magnitude of its length as one small number. Keys
 * are counted by this number for {@link KeySizes}. Nodes exchange it, so the encoding is fixed.
 */
final class SizeClass {
  /** One magnitude for the length 0, and one for each power of two up to 2³⁰. */
  static final int MAGNITUDES = 32;

  static final int STRING = 0;
  static final int LIST = MAGNITUDES;
  static final int SET = 2 * MAGNITUDES;
  static final int SORTED_SET = 3 * MAGNITUDES;
  static final int HASH = 4 * MAGNITUDES;
  static final int HASH_WITH_TTLS = 5 * MAGNITUDES;

  /** As in Redis, streams and module values are not counted by length. */
  static final int STREAM = 6 * MAGNITUDES;

  static final int COUNT = STREAM + 1;

  /** The magnitude of 1 MiB. */
  private static final int LONG_MAGNITUDE = 21;

  /** The capacities within one magnitude: 8 to 16 eighths of its least length. */
  private static final int CAPACITIES = 9;

  /**
   * From {@link #COUNT} up to here, long strings that change in place are classed by capacity. Each
   * class is followed by that of the paged values of twice the size, which need space for one copy
   * instead of two. These classes never leave the node.
   */
  static final int LOCAL_COUNT = COUNT + 2 * (MAGNITUDES - LONG_MAGNITUDE) * CAPACITIES;

  private SizeClass() {}

  static int of(Value value) {
    if (value instanceof StringValue string) {
      int magnitude = magnitude(string.length());
      if (magnitude < LONG_MAGNITUDE || !string.isChangedInPlace()) {
        return STRING + magnitude;
      }
      return local(string.length());
    }
    return switch (value) {
      case ListValue list -> LIST + magnitude(list.size());
      case SetValue set -> SET + magnitude(set.size());
      case SortedSetValue set -> SORTED_SET + magnitude(set.size());
      case HashValue hash ->
          (hash.firstExpiresAtMillis() == Expirable.NEVER ? HASH : HASH_WITH_TTLS)
              + magnitude(hash.size());
      case ModuleValue module when magnitude(module.pagedBytes() / 2) >= LONG_MAGNITUDE ->
          local((int) (module.pagedBytes() / 2)) + 1;
      default -> STREAM;
    };
  }

  private static int local(int length) {
    int magnitude = magnitude(length);
    int eighths = Math.ceilDiv(length, eighthOf(magnitude));
    return COUNT + 2 * ((magnitude - LONG_MAGNITUDE) * CAPACITIES + eighths - 8);
  }

  /** The class of a packed value with this many bytes or elements. */
  static int of(PackedValue.Format format, int length) {
    int type =
        switch (format) {
          case STRING, STRING_CHANGED_IN_PLACE -> STRING;
          case LIST -> LIST;
          case SET, INTEGER_SET -> SET;
          case SORTED_SET -> SORTED_SET;
          case HASH -> HASH;
        };
    return type + magnitude(length);
  }

  private static int magnitude(long length) {
    return Math.min(MAGNITUDES - 1, Long.SIZE - Long.numberOfLeadingZeros(length));
  }

  /** The class under which other nodes know the keys of a local one. */
  static int sharedOfLocal(int localClass) {
    return (localClass - COUNT) % 2 == 0 ? STRING + magnitudeOfLocal(localClass) : STREAM;
  }

  private static int magnitudeOfLocal(int localClass) {
    return LONG_MAGNITUDE + (localClass - COUNT) / 2 / CAPACITIES;
  }

  static long capacityOfLocal(int localClass) {
    return (8L + (localClass - COUNT) / 2 % CAPACITIES) * eighthOf(magnitudeOfLocal(localClass));
  }

  private static int eighthOf(int magnitude) {
    return (1 << (magnitude - 1)) / 8;
  }
}
