package io.flotilla.node.archive;

import io.flotilla.node.archive.store.TimedCall;
import io.flotilla.node.archive.store.TransientStoreException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;

/**
 * Runs each call to a store on a daemon thread, so that the caller can give up on one that never
 * returns, as on a hung NFS mount. Such a call keeps its thread, so the threads are limited, and
 * further calls fail at once. Thread-safe.
 */
final class StoreCalls {
  /** About twice the calls that a node makes at once. */
  static final int MAX_CALLS_PER_STORE = 16;

  /** Leaves room to move to another store while several are hung. */
  private static final int MAX_CALLS = 4 * MAX_CALLS_PER_STORE;

  /** The URL of each running call. Guarded by itself. */
  private final List<String> running = new ArrayList<>();

  /** A call to a store. */
  interface Call<T> {
    T run() throws IOException;
  }

  <T> T call(String url, Duration timeout, Call<T> call) throws IOException {
    FutureTask<T> task = new FutureTask<>(call::run);
    start(url, task);
    try {
      return TimedCall.await(task, timeout, url);
    } catch (TimeoutException e) {
      throw new TransientStoreException(
          url + " did not respond within " + timeout.toSeconds() + " s", /* reply= */ false);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException known
          ? known
          : new IOException(url + " failed: " + e.getCause(), e);
    }
  }

  /** Starts a call without waiting for it. */
  void start(String url, Runnable call) throws IOException {
    synchronized (running) {
      if (running.size() >= MAX_CALLS
          || Collections.frequency(running, url) >= MAX_CALLS_PER_STORE) {
        throw new TransientStoreException(
            url + " does not respond: too many earlier calls have not returned",
            /* reply= */ false);
      }
      running.add(url);
    }
    Thread.ofPlatform().daemon().name("flotilla-archive-store").start(() -> run(url, call));
  }

  private void run(String url, Runnable call) {
    try {
      call.run();
    } finally {
      synchronized (running) {
        running.remove(url);
      }
    }
  }
}
