package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import org.jspecify.annotations.Nullable;

/**
 * Converts the most common kind of Redis stream node to a {@link StreamBlock} in one pass: a {@link
 * PlainListpack} with the maximum number of entries, none deleted and all with the node's fields.
 */
final class UniformStreamNode {
  private static final int SAME_FIELDS = 2;

  /** An entry's flags and the two parts of its ID. */
  private static final int HEAD_ELEMENTS = 3;

  /** An element is less than this many times as long as its listpack entry. */
  private static final int MAX_UNPACKED_RATIO = 3;

  private final StreamId id;
  private final PlainListpack node;
  private final ByteSink block;
  private int pairs;
  private int entries;
  private long lastMs;
  private long lastSeq;
  private int longestEntryBytes;

  /** The buffer is overwritten. */
  UniformStreamNode(StreamId id, byte[] listpack, ByteSink buffer) {
    this.id = id;
    this.node = new PlainListpack(listpack);
    this.block = buffer;
    this.lastMs = id.ms();
    this.lastSeq = id.seq();
  }

  /** Returns the full block that these entries would make, or null for any other node. */
  @Nullable Leaf convert(EncodingLimits limits) {
    long announced = node.number();
    if (announced <= 0 || announced != limits.streamNodeMaxEntries() || node.number() != 0) {
      return null;
    }
    int weight = node.bytes.length - (node.at - PlainListpack.HEADER_BYTES);
    if (!copyFields()) {
      return null;
    }
    long fieldBytes = node.at;
    while (node.hasNext()) {
      if (!copyEntry()) {
        return null;
      }
    }
    long maxBytes = MAX_UNPACKED_RATIO * (fieldBytes + longestEntryBytes);
    if (!node.isComplete()
        || entries != announced
        || StreamBlock.isFull(weight, entries - 1, 0, lastMs - id.ms(), maxBytes, limits)) {
      return null;
    }
    Leaf leaf = Leaf.of(block.toByteArray(), entries);
    StreamBlock.setHeader(leaf, id, new StreamId(lastMs, lastSeq), weight);
    return leaf;
  }

  private boolean copyFields() {
    long fields = node.number();
    if (fields <= 0 || fields > node.bytes.length) {
      return false;
    }
    pairs = (int) fields;
    block.clear();
    block.raw(new byte[StreamBlock.HEADER_BYTES], 0, StreamBlock.HEADER_BYTES).varint(pairs);
    copyElements();
    return node.number() == 0;
  }

  private boolean copyEntry() {
    int from = node.at;
    long flags = node.number();
    long ms = id.ms() + node.number();
    long seq = id.seq() + node.number();
    int order = StreamId.compare(ms, seq, lastMs, lastSeq);
    if (flags != SAME_FIELDS || (entries == 0 ? order != 0 : order <= 0)) {
      return false;
    }
    StreamBlock.writeEntryId(block, id, ms, seq, /* same= */ true);
    copyElements();
    entries++;
    lastMs = ms;
    lastSeq = seq;
    longestEntryBytes = Math.max(longestEntryBytes, node.at - from);
    return node.number() == (long) pairs + HEAD_ELEMENTS;
  }

  private void copyElements() {
    for (int i = 0; i < pairs; i++) {
      int from = node.at;
      block.shortRaw(node.bytes, from, node.next());
    }
  }
}
