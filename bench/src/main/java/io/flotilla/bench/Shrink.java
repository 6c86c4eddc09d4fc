package io.flotilla.bench;

import picocli.CommandLine.Option;

/** The option that shortens a benchmark whose duration depends on the size of its data. */
final class Shrink {
  @Option(
      names = "--shrink",
      paramLabel = "N",
      description = "Divide the amount of data by N. Default: 1.")
  private int divisor;

  /** Returns the reduced size, which is at least 1. */
  int apply(int size) {
    return Math.max(1, size / Math.max(1, divisor));
  }
}
