package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.Arrays;

/**
 * A string buffer, like {@code luaL_Buffer}. Charges the budget for memory and copying before it
 * grows, so appended bytes need no further charge.
 */
public final class LuaBuffer {
  /** Maximum string length. */
  private static final int MAX_LENGTH = Integer.MAX_VALUE - 64;

  private final Budget budget;
  private byte[] bytes;
  private int length;

  LuaBuffer(Budget budget, long capacity) {
    this.budget = budget;
    charge(capacity);
    bytes = new byte[(int) capacity];
  }

  private void charge(long capacity) {
    if (capacity > MAX_LENGTH) {
      throw new LuaError("resulting string too large");
    }
    budget.chargeStepsForBytes(capacity);
    budget.chargeLibraryBytes(capacity + LuaString.OVERHEAD_BYTES);
  }

  private void ensureCapacity(int extraBytes) {
    long needed = (long) length + extraBytes;
    if (needed > bytes.length) {
      long capacity = Math.max(needed, Math.min(MAX_LENGTH, bytes.length * 2L));
      charge(capacity);
      bytes = Arrays.copyOf(bytes, (int) capacity);
    }
  }

  /** Appends one byte. */
  public LuaBuffer add(int b) {
    if (length == bytes.length) {
      ensureCapacity(1);
    }
    bytes[length++] = (byte) b;
    return this;
  }

  /** Appends a string. */
  public LuaBuffer add(LuaString text) {
    return add(text.bytes(), 0, text.length());
  }

  /** Appends Latin-1 text. */
  public LuaBuffer add(String text) {
    byte[] added = Ascii.bytes(text);
    return add(added, 0, added.length);
  }

  /** Appends a range of an array. */
  public LuaBuffer add(byte[] from, int start, int count) {
    ensureCapacity(count);
    System.arraycopy(from, start, bytes, length, count);
    length += count;
    return this;
  }

  /** Appends a string {@code count} times, doubling the appended range with each copy. */
  public void repeat(LuaString text, int count) {
    int start = length;
    long end = start + (long) count * text.length();
    if (count > 0) {
      add(text);
    }
    while (length < end) {
      add(bytes, start, (int) Math.min(length - start, end - length));
    }
  }

  /** The number of bytes so far. */
  public int length() {
    return length;
  }

  /** Returns the string. Nothing may be appended afterward. */
  public LuaString toLuaString() {
    return LuaString.of(length == bytes.length ? bytes : Arrays.copyOf(bytes, length));
  }
}
