package io.flotilla.statemachine.datatypes;

import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.function.ObjIntConsumer;

/**
 * Copies of those blocks of a long byte array that writes have touched. They hold the old bytes for
 * a {@link Checkpoint}, or the new bytes of a {@link Value#draft}.
 */
public final class CopiedBlocks {
  /** The length of a block. Its offset is a multiple of this. */
  public static final int BLOCK_BYTES = 256;

  /** A block with its array header, tree node and key. */
  static final int BLOCK_FOOTPRINT = BLOCK_BYTES + 72;

  private final TreeMap<Integer, byte[]> byOffset = new TreeMap<>();
  private final IntFunction<byte[]> source;

  /** The block that was copied or found last, which saves sequential writes a search. */
  private int lastOffset = -1;

  /** Creates it without blocks. The function returns a copy of the block at an offset. */
  public CopiedBlocks(IntFunction<byte[]> source) {
    this.source = source;
  }

  /**
   * Copies the blocks from {@code from} to {@code to}, exclusive, that have no copy yet. Returns
   * the memory of the new copies.
   */
  public long copy(int from, int to) {
    long before = footprint();
    for (int offset = blockOffset(from); offset < to && from < to; offset += BLOCK_BYTES) {
      if (offset != lastOffset) {
        byOffset.computeIfAbsent(offset, source::apply);
        lastOffset = offset;
      }
    }
    return footprint() - before;
  }

  /** Visits each block with its offset. */
  public void forEach(ObjIntConsumer<byte[]> visitor) {
    byOffset.forEach((offset, block) -> visitor.accept(block, offset));
  }

  /** Writes to the copies instead of the array. */
  void write(int from, byte[] bytes) {
    copy(from, from + bytes.length);
    overlapping(from, bytes.length)
        .forEach((offset, block) -> copyOverlap(bytes, from, block, offset));
  }

  /** Overwrites a range of the array, which was read at this offset, with the copies. */
  public void applyTo(byte[] range, int from) {
    overlapping(from, range.length)
        .forEach((offset, block) -> copyOverlap(block, offset, range, from));
  }

  long footprint() {
    return (long) BLOCK_FOOTPRINT * byOffset.size();
  }

  private Map<Integer, byte[]> overlapping(int from, int length) {
    return byOffset.subMap(blockOffset(from), from + length);
  }

  private static int blockOffset(int at) {
    return at & -BLOCK_BYTES;
  }

  /** Copies the bytes that two ranges at these offsets have in common. */
  private static void copyOverlap(byte[] from, int fromOffset, byte[] to, int toOffset) {
    int start = Math.max(fromOffset, toOffset);
    int end = Math.min(fromOffset + from.length, toOffset + to.length);
    if (start < end) {
      System.arraycopy(from, start - fromOffset, to, start - toOffset, end - start);
    }
  }
}
