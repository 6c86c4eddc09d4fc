package io.flotilla.testing;

import java.util.stream.LongStream;

/**
 * The seed of all randomized tests: {@code -Dtests.seed}, or 1.
 *
 * <p>The default is fixed so that a commit gets the same inputs on every machine. {@code bin/test
 * --seed random} tries new ones.
 */
public final class TestSeed {
  private static final String PROPERTY = "tests.seed";

  private TestSeed() {}

  /** Returns the seed of this run. */
  public static long get() {
    return parse(System.getProperty(PROPERTY, "1"));
  }

  /**
   * Returns the seeds 1 to {@code limit} for the search of an injected bug, starting with those
   * that are known to expose one. The others are needed only after the simulation has changed.
   */
  public static LongStream searchOrder(int limit, long... known) {
    return LongStream.concat(LongStream.of(known), LongStream.rangeClosed(1, limit));
  }

  /** Rejects a malformed value, which {@link Long#getLong} would replace with the default. */
  static long parse(String text) {
    if (!text.matches("[0-9]{1,18}")) {
      throw new IllegalArgumentException(
          "-D" + PROPERTY + " must be a whole number of at most 18 digits, not \"" + text + "\"");
    }
    return Long.parseLong(text);
  }
}
