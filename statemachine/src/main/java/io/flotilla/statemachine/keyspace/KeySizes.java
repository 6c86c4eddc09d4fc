package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import java.util.Arrays;
import java.util.List;
import java.util.StringJoiner;

/** The distribution of a database's keys by type and length, as INFO reports it. Immutable. */
public final class KeySizes {
  public static final KeySizes NONE = new KeySizes(new long[SizeClass.COUNT]);

  private static final List<String> UNITS = List.of("", "K", "M", "G");

  /** By {@link SizeClass}. */
  private final long[] counts;

  KeySizes(long[] counts) {
    this.counts = counts;
  }

  /** Reads what {@link #write} has written. */
  public static KeySizes read(ByteSource in) {
    long[] counts = new long[in.count(1)];
    Arrays.setAll(counts, sizeClass -> in.signed());
    return new KeySizes(Arrays.copyOf(counts, SizeClass.COUNT));
  }

  public void write(ByteSink out) {
    out.varint(counts.length);
    Arrays.stream(counts).forEach(out::signed);
  }

  public KeySizes plus(KeySizes other) {
    long[] sums = new long[counts.length];
    Arrays.setAll(sums, sizeClass -> counts[sizeClass] + other.counts[sizeClass]);
    return new KeySizes(sums);
  }

  /** The number of hashes in which a field has a TTL. */
  public long withFieldTtls() {
    return Arrays.stream(counts, SizeClass.HASH_WITH_TTLS, SizeClass.STREAM).sum();
  }

  /** Returns a database's lines of the keysizes section. */
  public String lines(int database) {
    String prefix = "db" + database + "_distrib_";
    return line(prefix + "strings_sizes", SizeClass.STRING)
        + line(prefix + "lists_items", SizeClass.LIST)
        + line(prefix + "sets_items", SizeClass.SET)
        + line(prefix + "zsets_items", SizeClass.SORTED_SET)
        + line(prefix + "hashes_items", SizeClass.HASH, SizeClass.HASH_WITH_TTLS);
  }

  private String line(String name, int... types) {
    StringJoiner line = new StringJoiner(",", name + ":", "\r\n").setEmptyValue("");
    for (int magnitude = 0; magnitude < SizeClass.MAGNITUDES; magnitude++) {
      long keys = 0;
      for (int type : types) {
        keys += counts[type + magnitude];
      }
      if (keys != 0) {
        int power = magnitude - 1;
        line.add((power < 0 ? "0" : (1 << (power % 10)) + UNITS.get(power / 10)) + "=" + keys);
      }
    }
    return line.toString();
  }
}
