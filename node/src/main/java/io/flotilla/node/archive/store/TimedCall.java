package io.flotilla.node.archive.store;

import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Waits for a call to a store that runs on another thread. */
public final class TimedCall {
  private TimedCall() {}

  /** Returns the call's result. A call that has not ended when this returns is interrupted. */
  public static <T> T await(Future<T> call, Duration timeout, String url)
      throws InterruptedIOException, ExecutionException, TimeoutException {
    try {
      return call.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while waiting for the archive " + url);
    } finally {
      call.cancel(true);
    }
  }
}
