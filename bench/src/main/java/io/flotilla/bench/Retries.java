package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import java.util.function.Supplier;

/** Repeats failed rounds. An overloaded host causes elections, whose redirects invalidate one. */
final class Retries {
  private static final int MAX_ATTEMPTS = 5;

  private final Runnable awaitHealthy;
  private int count;

  Retries(Runnable awaitHealthy) {
    this.awaitHealthy = awaitHealthy;
  }

  <T> T get(Supplier<T> round) {
    for (int attempt = 1; attempt < MAX_ATTEMPTS; attempt++) {
      try {
        return round.get();
      } catch (BenchException e) {
        System.out.println("repeating a round: " + e.getMessage());
        count++;
        awaitHealthy.run();
      }
    }
    return round.get();
  }

  void run(Runnable warmUp) {
    var unused =
        get(() -> {
          warmUp.run();
          return true;
        });
  }

  /** Returns the number of repetitions so far. */
  int count() {
    return count;
  }
}
