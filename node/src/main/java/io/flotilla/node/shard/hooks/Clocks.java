package io.flotilla.node.shard.hooks;

import java.util.function.LongSupplier;

/**
 * A node's two clocks: a monotonic clock for timeouts and a wall clock. Decisions about data use
 * the cluster's time instead of the latter.
 *
 * @param nanoTime like {@link System#nanoTime}
 * @param wallMillis Unix milliseconds; may jump forward or backward
 */
public record Clocks(LongSupplier nanoTime, LongSupplier wallMillis) {
  /** The system clocks. */
  public static final Clocks SYSTEM = new Clocks(System::nanoTime, System::currentTimeMillis);
}
