package io.flotilla.node.rpc;

import io.flotilla.node.metadata.RetryBudget;
import io.grpc.Channel;
import io.grpc.ConnectivityState;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import java.time.Duration;
import java.util.Collections;
import java.util.List;

/** The connection to one admin port, and the waits for it. Thread-safe. */
final class NodeChannel {
  /** The interval between connection attempts while a caller waits. */
  private static final Duration ATTEMPT_PERIOD = Duration.ofMillis(250);

  /** For this long after a failed wait, a command with a call per shard does not repeat it. */
  private static final Duration PRESUMED_DOWN = Duration.ofSeconds(10);

  private final ManagedChannel channel;
  private volatile long presumedDownUntilNanos = System.nanoTime();

  NodeChannel(ManagedChannel channel) {
    this.channel = channel;
  }

  /** Resolves and connects now unless it is connected, because gRPC's backoff grows to minutes. */
  Channel connect() {
    ConnectivityState state = channel.getState(true);
    if (state == ConnectivityState.TRANSIENT_FAILURE || state == ConnectivityState.CONNECTING) {
      channel.resetConnectBackoff();
    }
    return channel;
  }

  /** Like {@link #await}, but makes only one attempt if a recent wait has failed. */
  void awaitReconnection(Duration limit) {
    boolean presumedDown = System.nanoTime() - presumedDownUntilNanos < 0;
    boolean connected = await(presumedDown ? oneAttemptWithin(limit) : limit);
    presumedDownUntilNanos = System.nanoTime() + (connected ? 0 : PRESUMED_DOWN.toNanos());
  }

  /**
   * Returns whether it connected within the limit. Ends early if the caller's call is cancelled.
   */
  boolean await(Duration limit) {
    RetryBudget budget = new RetryBudget(limit);
    do {
      Channel unused = connect();
      if (new RetryBudget(oneAttemptWithin(budget.remaining()))
          .retryUntil(() -> channel.getState(false) == ConnectivityState.READY)) {
        return true;
      }
    } while (!budget.remaining().isZero()
        && !Context.current().isCancelled()
        && !Thread.currentThread().isInterrupted());
    return false;
  }

  private static Duration oneAttemptWithin(Duration limit) {
    return Collections.min(List.of(ATTEMPT_PERIOD, limit));
  }

  /**
   * Makes later calls open a new connection; those in flight continue. A host that has vanished
   * never closes the old one.
   */
  void dropConnection() {
    channel.enterIdle();
  }

  /** Makes the next call wait for a new attempt, instead of failing because of an earlier one. */
  void clearFailure() {
    if (channel.getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
      dropConnection();
    }
  }

  void close() {
    channel.shutdownNow();
  }
}
