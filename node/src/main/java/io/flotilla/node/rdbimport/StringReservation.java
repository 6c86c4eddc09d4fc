package io.flotilla.node.rdbimport;

import java.util.function.LongPredicate;

/** The heap that an import has reserved for the long strings of the key that it is loading. */
final class StringReservation {
  private final LongPredicate heap;
  private long heldBytes;

  /** The part of {@link #heldBytes} for the last string's compressed form or outgrown buffer. */
  private long bufferBytes;

  StringReservation(LongPredicate heap) {
    this.heap = heap;
  }

  /** Reserves the memory for reading a string, or ends the import. */
  void add(long length) {
    releaseBuffer();
    if (!heap.test(2 * length)) {
      throw new ImportException(
          ImportException.Kind.KEY_REFUSED,
          "reading a string of " + length + " bytes needs twice as much free heap: raise -Xmx");
    }
    heldBytes += 2 * length;
    bufferBytes = length;
  }

  void releaseBuffer() {
    release(bufferBytes);
  }

  void releaseAll() {
    release(heldBytes);
  }

  private void release(long bytes) {
    if (bytes > 0) {
      boolean unused = heap.test(-bytes);
      heldBytes -= bytes;
      bufferBytes = 0;
    }
  }
}
