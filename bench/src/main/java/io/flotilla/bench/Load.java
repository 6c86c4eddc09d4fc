package io.flotilla.bench;

import java.util.Locale;

/**
 * What clients do: one row of the table.
 *
 * @param kind which commands
 * @param clients how many connections
 * @param pipeline how many commands a connection sends before it waits
 * @param keys how many keys there are, drawn evenly
 */
record Load(Kind kind, int clients, int pipeline, int keys, int valueBytes) {
  /** Values are of this many bytes, unless a load says otherwise. */
  static final int VALUE_BYTES = 64;

  Load(Kind kind, int clients, int pipeline, int keys) {
    this(kind, clients, pipeline, keys, VALUE_BYTES);
  }

  /** As redis-benchmark names the key of this number. */
  static String key(long number) {
    return String.format(Locale.ROOT, "key:%012d", number);
  }

  /** Which commands. */
  enum Kind {
    SET,
    GET,
    /** GET and SET in turn within each pipeline. */
    MIXED,
    /** Each SET with a WAIT 1 behind it; the two count as one command. */
    SET_AND_WAIT
  }

  @Override
  public String toString() {
    return kind + " c=" + clients + " P=" + pipeline;
  }
}
