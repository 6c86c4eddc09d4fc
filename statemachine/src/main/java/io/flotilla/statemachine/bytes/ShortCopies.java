package io.flotilla.statemachine.bytes;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Copies runs of a few bytes, for which a call to {@link System#arraycopy} costs more than the
 * copy.
 */
public final class ShortCopies {
  /** The most bytes that are copied as words. */
  public static final int MAX_BYTES = 3 * Long.BYTES;

  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private ShortCopies() {}

  /**
   * Copies a run of any length. May overwrite the target beyond the run's end. In one array, the
   * run must end before its copy starts.
   */
  public static void append(byte[] source, int from, byte[] target, int to, int length) {
    if (length <= MAX_BYTES
        && from <= source.length - MAX_BYTES
        && to <= target.length - MAX_BYTES) {
      LONG.set(target, to, (long) LONG.get(source, from));
      if (length > Long.BYTES) {
        LONG.set(target, to + Long.BYTES, (long) LONG.get(source, from + Long.BYTES));
        LONG.set(target, to + 2 * Long.BYTES, (long) LONG.get(source, from + 2 * Long.BYTES));
      }
    } else {
      System.arraycopy(source, from, target, to, length);
    }
  }
}
