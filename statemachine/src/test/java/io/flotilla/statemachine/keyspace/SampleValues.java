package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.PackedValue.Format;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.Random;
import java.util.stream.LongStream;

/** Random values in every format that can be packed. */
final class SampleValues {
  static final SipHash HASH = new SipHash(7, 11);

  private SampleValues() {}

  /** Returns a value of about this many bytes. */
  static Value of(Format format, int length, Random random) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    byte[] name = Ascii.bytes("name");
    return switch (format) {
      case STRING -> StringValue.of(bytes);
      case STRING_CHANGED_IN_PLACE -> StringValue.changedInPlace(bytes);
      case HASH -> {
        HashValue hash = HashValue.empty(HASH);
        hash.restore(name, bytes);
        yield hash;
      }
      case LIST -> {
        ListValue list = ListValue.empty();
        list.restore(name);
        list.restore(bytes);
        yield list;
      }
      case SET -> {
        SetValue set = SetValue.empty(HASH, SetValue.Form.SMALL);
        set.restore(bytes);
        yield set;
      }
      case INTEGER_SET -> {
        long first = 1L << random.nextInt(40);
        yield SetValue.ofIntegers(
            HASH, LongStream.rangeClosed(first, first + length / 8).toArray());
      }
      case SORTED_SET -> {
        SortedSetValue set = SortedSetValue.empty(HASH, false);
        set.restore(bytes, random.nextDouble());
        yield set;
      }
    };
  }
}
