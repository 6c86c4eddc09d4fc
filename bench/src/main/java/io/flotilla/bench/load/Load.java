package io.flotilla.bench.load;

import java.util.Locale;

/**
 * A client workload; one row of the results table.
 *
 * @param kind the commands to send
 * @param clients the number of connections
 * @param pipeline the pipeline depth per connection
 * @param keys the number of keys, chosen uniformly
 */
public record Load(Kind kind, int clients, int pipeline, int keys, int valueBytes) {
  /** Default value size. */
  public static final int VALUE_BYTES = 64;

  public Load(Kind kind, int clients, int pipeline, int keys) {
    this(kind, clients, pipeline, keys, VALUE_BYTES);
  }

  /** Returns the key name that redis-benchmark uses for this number. */
  public static String key(long number) {
    return String.format(Locale.ROOT, "key:%012d", number);
  }

  /** The commands to send. */
  public enum Kind {
    SET,
    GET,
    /** Alternating GET and SET within each pipeline. */
    MIXED,
    /** SET followed by WAIT 1. The pair counts as one command. */
    SET_AND_WAIT,
    /** PUBLISH, with the keys as channels. */
    PUBLISH
  }

  @Override
  public String toString() {
    return kind + " c=" + clients + " P=" + pipeline;
  }
}
