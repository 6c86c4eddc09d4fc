package io.flotilla.node.session;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A source of pushes that other threads or nodes produce, and that a session's replies must not
 * overtake. Called on the connection's loop.
 */
public interface PushSource {
  /** Queues the pushes that have reached this node. Called before requests and replies. */
  void queuePending();

  /**
   * Starts fetching the pushes that were caused before the current request arrived.
   *
   * @return completes on any thread, within a bounded time, when they have reached this node; null
   *     if they already have
   */
  @Nullable CompletableFuture<?> fetchEarlier();
}
