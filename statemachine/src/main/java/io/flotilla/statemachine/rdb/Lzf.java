package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.ShortCopies;

/**
 * LZF decompressor for the long strings that Redis compresses.
 *
 * <pre>
 *   000nnnnn  n + 1 literal bytes
 *   nnnooooo oooooooo           copy n + 2 bytes from o + 1 back
 *   111ooooo nnnnnnnn oooooooo  copy n + 9 bytes from o + 1 back
 * </pre>
 *
 * <p>Source: M. Lehmann's description of liblzf. Flotilla never compresses, because RDB readers
 * also accept plain strings.
 */
final class Lzf {
  private static final int LONG_MATCH_MARKER = 7;

  /** Three bytes expand to at most 264. A larger claimed length is rejected before allocating. */
  private static final long MAX_EXPANSION = 88;

  private Lzf() {}

  /** Decompresses the input, which must expand to exactly {@code length} bytes. */
  static byte[] expand(byte[] in, int length) {
    return expand(in, 0, in.length, length);
  }

  /** The same for a range of an array. */
  static byte[] expand(byte[] in, int start, int end, int length) {
    check(length <= MAX_EXPANSION * (end - start));
    byte[] out = new byte[length];
    int at = start;
    int to = 0;
    while (at < end) {
      int head = in[at++] & 0xff;
      int count = head >>> 5;
      if (count == 0) {
        count = head + 1;
        check(count <= end - at && count <= length - to);
        ShortCopies.append(in, at, out, to, count);
        at += count;
      } else {
        check(at < end);
        if (count == LONG_MATCH_MARKER) {
          count += in[at++] & 0xff;
          check(at < end);
        }
        count += 2;
        int from = to - ((head & 0x1f) << 8) - (in[at++] & 0xff) - 1;
        check(from >= 0 && count <= length - to);
        if (to - from >= count) {
          ShortCopies.append(out, from, out, to, count);
        } else {
          repeat(out, from, to, count);
        }
      }
      to += count;
    }
    check(to == length);
    return out;
  }

  /** Copies byte by byte, because the ranges overlap. */
  private static void repeat(byte[] out, int from, int to, int count) {
    for (int i = 0; i < count; i++) {
      out[to + i] = out[from + i];
    }
  }

  private static void check(boolean condition) {
    if (!condition) {
      throw new CorruptException("a compressed string is not what it says");
    }
  }
}
