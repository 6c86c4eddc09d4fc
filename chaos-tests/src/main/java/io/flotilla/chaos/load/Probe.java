package io.flotilla.chaos.load;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/** Repeats a request on a platform thread, which no storm of virtual threads delays. */
public final class Probe<R> {
  private static final Duration PAUSE = Duration.ofMillis(50);

  private final CompletableFuture<List<Operation<String, R>>> history;
  private volatile boolean stopping;

  /** Starts the probe. The request must have a timeout. */
  public Probe(String name, Supplier<Completion<R>> request) {
    history =
        CompletableFuture.supplyAsync(
            () -> repeat(name, request),
            task -> Thread.ofPlatform().name(name).daemon(true).start(task));
  }

  private List<Operation<String, R>> repeat(String name, Supplier<Completion<R>> request) {
    List<Operation<String, R>> operations = new ArrayList<>();
    do {
      long invokedNanos = System.nanoTime();
      Completion<R> completion = request.get();
      long completedNanos =
          completion instanceof Completion.Info<R> ? Operation.NEVER : System.nanoTime();
      operations.add(
          new Operation<>(operations.size(), name, completion, invokedNanos, completedNanos));
      LockSupport.parkNanos(PAUSE.toNanos());
    } while (!stopping);
    return operations;
  }

  /** Waits for the current request, and returns all. */
  public List<Operation<String, R>> stop() {
    stopping = true;
    return history.join();
  }
}
