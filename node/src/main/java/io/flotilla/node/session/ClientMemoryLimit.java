package io.flotilla.node.session;

import java.util.function.LongSupplier;

/**
 * Redis's maxmemory-clients: what all clients of a node may hold together.
 *
 * @param amount bytes, or percent of maxmemory; 0 for no bound
 */
public record ClientMemoryLimit(long amount, boolean isPercent) {
  static final ClientMemoryLimit NONE = new ClientMemoryLimit(0, false);

  /** A lower limit counts as this, as in Redis. */
  private static final long MIN_BYTES = 128 << 10;

  /** The limit that {@link #toString} has written. */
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
