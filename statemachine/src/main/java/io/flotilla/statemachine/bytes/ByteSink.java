package io.flotilla.statemachine.bytes;

import java.util.Arrays;

/** Growable output buffer with the primitive encodings used by log entries and snapshots. */
public final class ByteSink {
  private byte[] bytes;
  private int size;

  /** Creates an empty sink with this capacity. */
  public ByteSink(int capacity) {
    bytes = new byte[capacity];
  }

  /** The number of bytes written. */
  public int size() {
    return size;
  }

  /** The backing array, valid from 0 to {@link #size}. */
  public byte[] array() {
    return bytes;
  }

  /** Returns a copy of the written bytes. */
  public byte[] toByteArray() {
    return Arrays.copyOf(bytes, size);
  }

  /** Discards the contents and keeps the capacity. */
  public void clear() {
    size = 0;
  }

  /** Writes one byte. */
  public ByteSink u8(int value) {
    ensureCapacity(1);
    bytes[size++] = (byte) value;
    return this;
  }

  /** Writes four bytes, big-endian. */
  public ByteSink u32(int value) {
    ensureCapacity(4);
    for (int shift = 24; shift >= 0; shift -= 8) {
      bytes[size++] = (byte) (value >>> shift);
    }
    return this;
  }

  /** Writes eight bytes, big-endian. */
  public ByteSink u64(long value) {
    ensureCapacity(8);
    for (int shift = 56; shift >= 0; shift -= 8) {
      bytes[size++] = (byte) (value >>> shift);
    }
    return this;
  }

  /** Writes an unsigned varint: one to ten bytes, seven bits per byte, low bits first. */
  public ByteSink varint(long value) {
    if (bytes.length - size < 10) {
      ensureCapacity(varintBytes(value)); // A sink of the exact size must not grow.
    }
    long rest = value;
    while ((rest & ~0x7fL) != 0) {
      bytes[size++] = (byte) (rest | 0x80);
      rest >>>= 7;
    }
    bytes[size++] = (byte) rest;
    return this;
  }

  /** The bytes that {@link #varint} writes. */
  public static int varintBytes(long value) {
    return Math.ceilDiv(Long.SIZE - Long.numberOfLeadingZeros(value | 1), 7);
  }

  /** Writes a signed number as a zigzag varint, so that small magnitudes are short. */
  public ByteSink signed(long value) {
    return varint((value << 1) ^ (value >> 63));
  }

  /** Writes bytes prefixed with their length as a varint. */
  public ByteSink block(byte[] block) {
    return block(block, 0, block.length);
  }

  /** Writes part of an array prefixed with its length as a varint. */
  public ByteSink block(byte[] block, int from, int length) {
    varint(length);
    return raw(block, from, length);
  }

  /** Writes part of an array without a prefix. */
  public ByteSink raw(byte[] raw, int from, int length) {
    ensureCapacity(length);
    System.arraycopy(raw, from, bytes, size, length);
    size += length;
    return this;
  }

  /** Like {@link #raw}, for runs that are mostly a few bytes long. */
  public ByteSink shortRaw(byte[] raw, int from, int length) {
    ensureCapacity(length);
    ShortCopies.append(raw, from, bytes, size, length);
    size += length;
    return this;
  }

  /** Includes bytes that the caller has written to the {@link #array}, or drops the last ones. */
  public void extendTo(int newSize) {
    size = newSize;
  }

  /** Makes room for this many further bytes. */
  public void ensureCapacity(int extraBytes) {
    if (extraBytes > bytes.length - size) {
      grow(extraBytes);
    }
  }

  private void grow(int extraBytes) {
    if (size + extraBytes < 0) {
      throw new IllegalStateException(
          "buffer of " + size + " + " + extraBytes + " bytes exceeds the maximum array size");
    }
    bytes =
        Arrays.copyOf(
            bytes,
            (int) Math.min(Integer.MAX_VALUE - 8, Math.max(size + extraBytes, bytes.length * 2L)));
  }
}
