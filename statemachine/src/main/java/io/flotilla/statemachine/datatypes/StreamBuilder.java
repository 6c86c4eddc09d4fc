package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import java.util.Arrays;

/**
 * Builds a stream from entries in ID order, one whole block at a time and without allocating for
 * each entry.
 *
 * <p>Invariant: the blocks are byte for byte those that {@link StreamValue#add} would build.
 */
public final class StreamBuilder {
  private final StreamValue stream = StreamValue.empty();
  private final EncodingLimits limits;

  /** The open block, whose header is filled in when it is full. */
  private final ByteSink block = new ByteSink(2 * StreamBlock.HEADER_BYTES);

  private StreamId blockId = StreamId.MIN;
  private int blockEntries;
  private int blockWeight;
  private int blockPairs;
  private int fieldsAt;
  private long lastMs;
  private long lastSeq;
  private boolean lastHasBlockFields;

  /** Creates a builder whose blocks are filled to these limits. */
  public StreamBuilder(EncodingLimits limits) {
    this.limits = limits;
  }

  /** Whether the ID is greater than those of all entries so far, and than 0-0. */
  public boolean accepts(long ms, long seq) {
    return StreamId.compare(ms, seq, lastMs, lastSeq) > 0;
  }

  /**
   * Adds an entry with an ID that this builder {@link #accepts} and with at least one field.
   *
   * @param array holds the {@link PackedElement packed} fields and values in canonical form
   * @param offsets their offsets in the array, alternating
   * @return whether the field names were stored, instead of being shared with earlier entries
   */
  public boolean add(long ms, long seq, byte[] array, int[] offsets, int pairs) {
    if (blockEntries > 0 && isFull(ms, array, offsets, pairs)) {
      endBlock();
    }
    boolean first = blockEntries == 0;
    if (first) {
      startBlock(new StreamId(ms, seq), array, offsets, pairs);
    }
    boolean same = first || hasBlockFields(array, offsets, pairs);
    blockWeight += StreamBlock.writeEntryHead(block, blockId, ms, seq, pairs, same);
    copy(array, offsets, pairs, same ? 1 : 0, same ? 2 : 1);
    blockEntries++;
    lastMs = ms;
    lastSeq = seq;
    lastHasBlockFields = same;
    return first || !same;
  }

  /**
   * Like {@link #add}, but faster, for an entry with the same fields as the previous one.
   *
   * @param maxBytes at least the unpacked length of its fields and values
   */
  public boolean addWithSameFields(long ms, long seq, byte[] array, int[] offsets, long maxBytes) {
    if (!lastHasBlockFields
        || StreamBlock.isFull(blockWeight, blockEntries, 0, ms - blockId.ms(), maxBytes, limits)) {
      return add(ms, seq, array, offsets, offsets.length / 2);
    }
    blockWeight += StreamBlock.writeEntryHead(block, blockId, ms, seq, blockPairs, true);
    copy(array, offsets, blockPairs, 1, 2);
    blockEntries++;
    lastMs = ms;
    lastSeq = seq;
    return false;
  }

  /**
   * Adds all entries of a Redis node if it is a valid {@link UniformStreamNode} that starts a
   * block. Otherwise adds none and returns false.
   */
  public boolean tryAddNode(StreamId id, byte[] listpack) {
    if (blockEntries > 0 && blockEntries == limits.streamNodeMaxEntries()) {
      endBlock();
    }
    if (blockEntries > 0 || !accepts(id.ms(), id.seq())) {
      return false;
    }
    Leaf full = new UniformStreamNode(id, listpack, block).convert(limits);
    block.clear();
    lastHasBlockFields = false;
    if (full != null) {
      stream.restore(full);
      lastMs = StreamBlock.newest(full).ms();
      lastSeq = StreamBlock.newest(full).seq();
    }
    return full != null;
  }

  /** Approximately the {@link Value#footprint} of the stream so far. */
  public long footprint() {
    return stream.footprint() + block.size();
  }

  /** Returns the stream. The builder cannot be used afterward. */
  public StreamValue build() {
    if (blockEntries > 0) {
      endBlock();
    }
    stream.setMetadata(new StreamId(lastMs, lastSeq), stream.size(), StreamId.MIN);
    return stream;
  }

  private boolean isFull(long ms, byte[] array, int[] offsets, int pairs) {
    long bytes = 0;
    for (int i = 0; i < 2 * pairs; i++) {
      bytes += PackedElement.unpackedLength(array, offsets[i]);
    }
    return StreamBlock.isFull(blockWeight, blockEntries, 0, ms - blockId.ms(), bytes, limits);
  }

  private void startBlock(StreamId id, byte[] array, int[] offsets, int pairs) {
    block.raw(new byte[StreamBlock.HEADER_BYTES], 0, StreamBlock.HEADER_BYTES).varint(pairs);
    blockId = id;
    blockPairs = pairs;
    blockWeight = StreamBlock.headerWeight(pairs);
    fieldsAt = block.size();
    copy(array, offsets, pairs, 0, 2);
  }

  private boolean hasBlockFields(byte[] array, int[] offsets, int pairs) {
    if (pairs != blockPairs) {
      return false;
    }
    byte[] fields = block.array();
    int at = fieldsAt;
    for (int i = 0; i < pairs; i++) {
      int from = offsets[2 * i];
      int length = PackedElement.length(array, from);
      if (length > block.size() - at
          || !Arrays.equals(fields, at, at + length, array, from, from + length)) {
        return false;
      }
      at += length;
    }
    return true;
  }

  private void copy(byte[] array, int[] offsets, int pairs, int from, int step) {
    for (int i = from; i < 2 * pairs; i += step) {
      int length = PackedElement.length(array, offsets[i]);
      block.shortRaw(array, offsets[i], length);
      blockWeight += StreamBlock.weight(length);
    }
  }

  private void endBlock() {
    Leaf leaf = Leaf.of(block.toByteArray(), blockEntries);
    StreamBlock.setHeader(leaf, blockId, new StreamId(lastMs, lastSeq), blockWeight);
    stream.restore(leaf);
    block.clear();
    blockEntries = 0;
  }
}
