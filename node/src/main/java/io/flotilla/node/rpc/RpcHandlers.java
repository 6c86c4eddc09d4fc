package io.flotilla.node.rpc;

import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Helpers that run a gRPC method body and respond with its result or an error status. */
public final class RpcHandlers {
  private static final Logger log = LoggerFactory.getLogger(RpcHandlers.class);

  private static final long RESPONSE_MARGIN_NANOS = 1_000_000_000;

  /** Timeout of a call whose request does not specify one. */
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(60);

  private RpcHandlers() {}

  public static <R> void respond(String selfId, StreamObserver<R> observer, Callable<R> body) {
    R value;
    try {
      value = body.call();
    } catch (Exception e) {
      fail(selfId, observer, e);
      return;
    }
    observer.onNext(value);
    observer.onCompleted();
  }

  public static void fail(String selfId, StreamObserver<?> observer, Exception e) {
    if (e instanceof InterruptedException) {
      Thread.currentThread().interrupt();
    }
    Throwable cause = RpcErrors.unwrap(e);
    if (!(cause instanceof AdminException) && !(cause instanceof io.grpc.StatusRuntimeException)) {
      log.debug("admin call failed", cause);
    }
    observer.onError(RpcErrors.status(e, selfId));
  }

  /** Returns the time left until the caller's deadline, capped at {@code max}. */
  public static Duration timeout(Duration max) {
    Deadline deadline = Context.current().getDeadline();
    if (deadline == null) {
      return max;
    }
    long left = Math.max(1, deadline.timeRemaining(TimeUnit.NANOSECONDS));
    return left < max.toNanos() ? Duration.ofNanos(left) : max;
  }

  /**
   * Same, for downstream calls: expires slightly before the caller's deadline, leaving time to
   * report which node did not respond.
   */
  public static Duration downstreamTimeout(Duration max) {
    long totalNanos = timeout(max).toNanos();
    return Duration.ofNanos(totalNanos - Math.min(totalNanos / 10, RESPONSE_MARGIN_NANOS));
  }

  /** Returns the requested timeout, capped by the caller's deadline; 0 selects the default. */
  public static Duration requestedTimeout(int millis) {
    return timeout(millis == 0 ? DEFAULT_TIMEOUT : Duration.ofMillis(millis));
  }
}
