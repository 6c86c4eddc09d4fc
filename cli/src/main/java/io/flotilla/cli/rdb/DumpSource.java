package io.flotilla.cli.rdb;

import java.nio.ByteBuffer;

/** Source of dump bytes to send to a node. */
public interface DumpSource {
  /** Reads up to {@code maxBytes} bytes at the given offset. Returns an empty buffer at the end. */
  ByteBuffer read(long offset, int maxBytes);

  /** Returns the size in bytes, or 0 if unknown. */
  long size();

  /** Signals that nothing before this offset will be read again. */
  default void discardBefore(long offset) {}
}
