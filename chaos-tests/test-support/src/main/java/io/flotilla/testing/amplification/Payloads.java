package io.flotilla.testing.amplification;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/** Payloads for RESTORE and LOADCHUNK that are much smaller than their values. */
final class Payloads {
  private static final char STRING = 0;
  private static final char LIST = 1;
  private static final char FUNCTION = 0xf5;
  private static final char LZF = 0xc3;
  private static final char LENGTH_32 = 0x80;
  private static final String VERSION = "\n\0";
  private static final long CRC_POLYNOMIAL = 0x95ac9329ac4bc9b5L;

  /** The LZF back reference that repeats the last byte {@link #RUN_BYTES} times. */
  private static final String RUN = "" + (char) 0xe0 + (char) 0xff + (char) 0;

  private static final int RUN_BYTES = 264;

  private Payloads() {}

  /** A payload of about this size for a string that is 88 times as long. */
  static String compressedString(int bytes) {
    return sealed(STRING + compressed("a", bytes));
  }

  /** A list of this many empty strings, each of which takes one byte. */
  static String emptyElements(int count) {
    return sealed(LIST + length(count) + "\0".repeat(count));
  }

  /** A payload for a function library. */
  static String library(String text) {
    return sealed(FUNCTION + length(text.length()) + text);
  }

  /** A payload of about this size for a library whose text is 88 times as long. */
  static String compressedLibrary(int bytes) {
    return sealed(FUNCTION + compressed("#!lua name=padded\n ", bytes));
  }

  /** The first chunk of a Bloom filter with one layer of this size. */
  static String bloomHeader(long bytes) {
    ByteBuffer header = ByteBuffer.allocate(73).order(ByteOrder.LITTLE_ENDIAN);
    header.putLong(0).putInt(1).putInt(5).putInt(2);
    header.putLong(bytes).putLong(bytes * Byte.SIZE).putLong(0);
    header.putDouble(0.02).putDouble(8).putInt(6).putLong(bytes);
    return new String(header.array(), StandardCharsets.ISO_8859_1);
  }

  /** The first chunk of a cuckoo filter with one layer of this size, a power of two. */
  static String cuckooHeader(long bytes) {
    ByteBuffer header = ByteBuffer.allocate(38).order(ByteOrder.LITTLE_ENDIAN);
    header.putLong(0).putLong(bytes).putLong(0).putLong(1);
    header.putShort((short) 1).putShort((short) 20).putShort((short) 1);
    return new String(header.array(), StandardCharsets.ISO_8859_1);
  }

  /** A literal of at most 32 bytes, followed by repetitions of its last byte. */
  private static String compressed(String literal, int bytes) {
    int runs = bytes / RUN.length();
    String body = (char) (literal.length() - 1) + literal + RUN.repeat(runs);
    return LZF + length(body.length()) + length(literal.length() + runs * RUN_BYTES) + body;
  }

  private static String length(int length) {
    StringBuilder bytes = new StringBuilder().append(LENGTH_32);
    for (int shift = Integer.SIZE - Byte.SIZE; shift >= 0; shift -= Byte.SIZE) {
      bytes.append((char) ((length >>> shift) & 0xff));
    }
    return bytes.toString();
  }

  private static String sealed(String value) {
    StringBuilder payload = new StringBuilder(value).append(VERSION);
    long crc = 0;
    for (int i = 0; i < payload.length(); i++) {
      crc ^= payload.charAt(i);
      for (int bit = 0; bit < Byte.SIZE; bit++) {
        crc = (crc >>> 1) ^ (-(crc & 1) & CRC_POLYNOMIAL);
      }
    }
    for (int shift = 0; shift < Long.SIZE; shift += Byte.SIZE) {
      payload.append((char) ((crc >>> shift) & 0xff));
    }
    return payload.toString();
  }
}
