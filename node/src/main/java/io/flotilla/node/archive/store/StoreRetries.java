package io.flotilla.node.archive.store;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Repeats calls after a {@link TransientStoreException}, with exponential backoff. Thread-safe. */
public final class StoreRetries {
  private static final long FIRST_BACKOFF_MILLIS = 500;
  private static final long MAX_BACKOFF_MILLIS = 15_000;

  /** Concurrent calls fail together, and need only one warning. */
  private static final Duration WARNING_INTERVAL = Duration.ofSeconds(30);

  /** A call that can be repeated. */
  public interface Call<T> {
    T run() throws IOException;
  }

  /** Blocks between two attempts. */
  public interface Sleeper {
    void sleep(Duration time) throws InterruptedException;
  }

  private final Duration limit;
  private final Consumer<String> warnings;
  private final LongSupplier nanoTime;
  private final Sleeper sleeper;
  private long nextWarningNanos;
  private volatile String problem = "";

  /** Each call may fail for as long as the limit. The calling threads issue the warnings. */
  public StoreRetries(Duration limit, Consumer<String> warnings) {
    this(limit, warnings, System::nanoTime, Thread::sleep);
  }

  public StoreRetries(
      Duration limit, Consumer<String> warnings, LongSupplier nanoTime, Sleeper sleeper) {
    this.limit = limit;
    this.warnings = warnings;
    this.nanoTime = nanoTime;
    this.sleeper = sleeper;
    this.nextWarningNanos = nanoTime.getAsLong();
  }

  public <T> T call(Call<T> call) throws IOException {
    long startNanos = nanoTime.getAsLong();
    try {
      for (long millis = FIRST_BACKOFF_MILLIS;
          ;
          millis = Math.min(2 * millis, MAX_BACKOFF_MILLIS)) {
        try {
          return call.run();
        } catch (TransientStoreException e) {
          if (nanoTime.getAsLong() - startNanos >= limit.toNanos()) {
            throw new IOException(
                e.getMessage() + "; gave up after " + limit.toMinutes() + " minutes", e);
          }
          warn(e);
        }
        sleeper.sleep(Duration.ofMillis(ThreadLocalRandom.current().nextLong(millis / 2, millis)));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while waiting for the archive");
    } finally {
      problem = "";
    }
  }

  /** Why a call is being repeated; empty if a call has ended since the last failure. */
  public String problem() {
    return problem;
  }

  private synchronized void warn(TransientStoreException failure) {
    String warning =
        failure.getMessage() + "; retrying for up to " + limit.toMinutes() + " minutes";
    problem = warning;
    if (nanoTime.getAsLong() - nextWarningNanos >= 0) {
      nextWarningNanos = nanoTime.getAsLong() + WARNING_INTERVAL.toNanos();
      warnings.accept(warning);
    }
  }
}
