package io.flotilla.node.peer;

import io.flotilla.node.timing.MajorityClock.Reading;
import java.nio.ByteBuffer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The bodies of PING and PONG: the sender's {@code nanoTime}, and space for the responder's clocks.
 * Older versions send only the former, and return every ping unchanged.
 */
final class PingFrames {
  private static final int BYTES = 3 * Long.BYTES;

  /** The response to the ping of that {@code nanoTime}. */
  record Pong(long sentNanos, Reading reading) {}

  private PingFrames() {}

  static byte[] ping(long nowNanos) {
    return encode(nowNanos, Reading.EMPTY);
  }

  /** Returns the response to a ping. */
  static byte[] pong(ByteBuffer ping, Supplier<Reading> clocks) {
    if (ping.remaining() == BYTES) {
      return encode(ping.getLong(), clocks.get());
    }
    byte[] unchanged = new byte[ping.remaining()];
    ping.get(unchanged);
    return unchanged;
  }

  /** Returns null for a pong that only keeps a slow link open. */
  static @Nullable Pong decode(ByteBuffer pong) {
    return pong.remaining() == BYTES
        ? new Pong(pong.getLong(), new Reading(pong.getLong(), pong.getLong()))
        : null;
  }

  private static byte[] encode(long sentNanos, Reading reading) {
    return ByteBuffer.allocate(BYTES)
        .putLong(sentNanos)
        .putLong(reading.wallMillis())
        .putLong(reading.confirmedMillis())
        .array();
  }
}
