package io.flotilla.bench;

/** Times an operation that runs once. */
final class Stopwatch {
  private Stopwatch() {}

  static double seconds(Runnable work) {
    long begin = System.nanoTime();
    work.run();
    return (System.nanoTime() - begin) / 1e9;
  }
}
