package io.flotilla.statemachine.scripting.values;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * An immutable byte string. It wraps the given array without copying, so the array must not be
 * modified afterward; keyspace values and replies are shared the same way.
 *
 * <p>Its hash determines a key's position in a table, and therefore the order of {@code pairs}. It
 * is the hash of Redis's Lua, computed over all bytes.
 */
@SuppressWarnings("ReferenceEquality") // fast path for the same object
public final class LuaString implements Comparable<LuaString> {
  /** The empty string. */
  public static final LuaString EMPTY = constant(new byte[0]);

  /** The size of a string, excluding its bytes. */
  public static final int OVERHEAD_BYTES = 48;

  /** Mark epoch of strings that outlive an invocation and may be read by several concurrently. */
  private static final int SHARED = -1;

  private final byte[] bytes;
  private int hash;
  private int markEpoch;

  private LuaString(byte[] bytes) {
    this.bytes = bytes;
  }

  /**
   * Creates a constant that belongs to a compiled script or a library; no invocation is charged for
   * it.
   */
  public static LuaString constant(byte[] bytes) {
    LuaString text = new LuaString(bytes);
    text.markEpoch = SHARED;
    text.hash();
    return text;
  }

  /** Creates a constant from Latin-1 text. */
  public static LuaString constant(String text) {
    return constant(Ascii.bytes(text));
  }

  /**
   * Marks the string for this epoch (a positive number) and returns whether it was unmarked. Always
   * false for constants.
   */
  public boolean mark(int epoch) {
    if (markEpoch == SHARED || markEpoch == epoch) {
      return false;
    }
    markEpoch = epoch;
    return true;
  }

  /** Wraps these bytes without copying. The string belongs to one script invocation. */
  public static LuaString of(byte[] bytes) {
    return new LuaString(bytes);
  }

  /** Creates a string from Latin-1 text. */
  public static LuaString of(String text) {
    return new LuaString(Ascii.bytes(text));
  }

  /** The number of bytes. */
  public int length() {
    return bytes.length;
  }

  /** The unsigned byte at a zero-based index. */
  public int byteAt(int index) {
    return bytes[index] & 0xff;
  }

  /** The backing array, which must not be modified. */
  public byte[] bytes() {
    return bytes;
  }

  /** Lua's string hash, which mixes in each byte from last to first. */
  public int hash() {
    int h = hash;
    if (h == 0) {
      h = bytes.length;
      for (int i = bytes.length - 1; i >= 0; i--) {
        h ^= (h << 5) + (h >>> 2) + (bytes[i] & 0xff);
      }
      hash = h;
    }
    return h;
  }

  /** Whether the bytes are equal. The caller must charge for long strings. */
  public boolean contentEquals(LuaString other) {
    return this == other
        || (bytes.length == other.bytes.length
            && (hash == other.hash || hash == 0 || other.hash == 0) // hashing is the slower way
            && Arrays.equals(bytes, other.bytes));
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof LuaString string && contentEquals(string);
  }

  @Override
  public int hashCode() {
    return hash();
  }

  /** Compares bytes as unsigned values. */
  @Override
  public int compareTo(LuaString other) {
    return Arrays.compareUnsigned(bytes, other.bytes);
  }

  /** The bytes as Latin-1. */
  @Override
  public String toString() {
    return Ascii.text(bytes);
  }
}
