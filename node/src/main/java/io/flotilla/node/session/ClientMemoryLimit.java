package io.flotilla.node.session;

import java.util.function.LongSupplier;

/**
 * Redis's maxmemory-clients: the memory limit for all clients of a node together.
 *
 * @param amount bytes, or percent of maxmemory; 0 for no limit
 */
public record ClientMemoryLimit(long amount, boolean isPercent) {
  static final ClientMemoryLimit NONE = new ClientMemoryLimit(0, false);

  /** Lower limits are raised to this, as in Redis. */
  private static final long MIN_BYTES = 128 << 10;

  /** Parses the output of {@link #toString}. */
  public static ClientMemoryLimit parse(String text) {
    return new ClientMemoryLimit(Long.parseLong(text.replace("%", "")), text.endsWith("%"));
  }

  /** The limit in bytes; {@link Long#MAX_VALUE} if there is none. */
  long bytes(LongSupplier maxMemory) {
    long bytes = isPercent ? (long) (maxMemory.getAsLong() * (amount / 100.0)) : amount;
    return bytes == 0 ? Long.MAX_VALUE : Math.max(MIN_BYTES, bytes);
  }

  @Override
  public String toString() {
    return amount + (isPercent ? "%" : "");
  }
}
