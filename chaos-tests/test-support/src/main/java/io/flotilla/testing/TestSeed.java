package io.flotilla.testing;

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

  /** Rejects a malformed value, which {@link Long#getLong} would replace with the default. */
  static long parse(String text) {
    if (!text.matches("[0-9]{1,18}")) {
      throw new IllegalArgumentException(
          "-D" + PROPERTY + " must be a whole number of at most 18 digits, not \"" + text + "\"");
    }
    return Long.parseLong(text);
  }
}
