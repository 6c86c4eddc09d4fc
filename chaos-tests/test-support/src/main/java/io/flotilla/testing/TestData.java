package io.flotilla.testing;

import static java.util.Objects.requireNonNull;

import java.nio.file.Path;

/**
 * Recordings and test suites of other projects, which are not in this repository. The tests that
 * need them are skipped unless an environment variable names their directory.
 */
public final class TestData {
  public static final String VARIABLE = "FLOTILLA_TEST_DATA";

  private TestData() {}

  /** Returns a file or directory of the data. */
  public static Path path(String name) {
    return Path.of(requireNonNull(System.getenv(VARIABLE), VARIABLE + " is not set"), name);
  }
}
