package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.util.Arrays;
import java.util.function.Consumer;

/**
 * Stream entries as a snapshot stores them: {@link StreamBlock blocks}, each preceded by its length
 * as a varint. An import sends a large stream to its shard in this form.
 *
 * <p>Any client can send such bytes, so the reader checks every length and element, and uses
 * nothing of a block's header but its ID.
 */
public final class StreamBlockSequence {
  /** The longest block. Only an oversized last entry makes a block longer than 64 KiB. */
  private static final int MAX_BLOCK_BYTES = 128 * 1024;

  private static final int LONG_STRING_TAG = 0xf0;
  private static final int LAST_INTEGER_TAG = 0xf4;

  /** Receives the entries of a sequence. */
  @FunctionalInterface
  public interface EntryVisitor {
    /**
     * Receives an entry as {@link StreamBuilder#add} takes it.
     *
     * @param sharedBytes the size of the field names that the entry shares with its block
     */
    void entry(long ms, long seq, byte[] array, int[] offsets, int pairs, int sharedBytes);
  }

  private final byte[] array;
  private int at;

  /** The end of the current block. */
  private int end;

  private StreamBlockSequence(byte[] array) {
    this.array = array;
  }

  /**
   * Writes all entries of a stream, in order, as sequences of about this size. The entries of an
   * overlong block go to the other consumer instead.
   */
  public static void write(
      StreamValue stream, int bytes, Consumer<byte[]> sequences, Consumer<StreamEntry> others) {
    ByteSink sequence = new ByteSink(bytes);
    for (Leaf block : stream.blocks.all()) {
      boolean fits = block.length() <= MAX_BLOCK_BYTES;
      if (sequence.size() > 0 && (!fits || sequence.size() + block.length() > bytes)) {
        sequences.accept(sequence.toByteArray());
        sequence.clear();
      }
      if (fits) {
        sequence.block(block.array, block.start, block.length());
      } else {
        for (StreamBlock.Cursor entry = new StreamBlock.Cursor(block); entry.next(); ) {
          others.accept(entry);
        }
      }
    }
    if (sequence.size() > 0) {
      sequences.accept(sequence.toByteArray());
    }
  }

  /**
   * Visits the entries of a sequence. The order of their IDs is not checked.
   *
   * @throws CorruptException if the bytes are malformed, possibly after some entries
   */
  public static void read(byte[] sequence, EntryVisitor visitor) {
    StreamBlockSequence reader = new StreamBlockSequence(sequence);
    while (reader.at < sequence.length) {
      reader.block(visitor);
    }
  }

  private void block(EntryVisitor visitor) {
    end = array.length;
    long length = varint();
    check(length > StreamBlock.HEADER_BYTES && length <= Math.min(MAX_BLOCK_BYTES, end - at));
    end = at + (int) length;
    StreamId id = StreamBlock.id(array, at);
    at += StreamBlock.HEADER_BYTES;
    int[] shared = new int[2 * pairs()];
    int fieldsAt = at;
    elements(shared, 0, 2);
    int sharedBytes = at - fieldsAt;
    do {
      entry(id, shared, sharedBytes, visitor);
    } while (at < end);
  }

  private void entry(StreamId blockId, int[] shared, int sharedBytes, EntryVisitor visitor) {
    long bits = varint();
    long msDelta = bits >>> StreamBlock.FLAG_BITS;
    long seq = (bits & StreamBlock.HAS_SEQ) != 0 ? varint() : 0;
    boolean own = (bits & StreamBlock.OWN_FIELDS) != 0;
    int[] offsets = own ? new int[2 * pairs()] : shared;
    elements(offsets, own ? 0 : 1, own ? 1 : 2);
    visitor.entry(
        blockId.ms() + msDelta,
        seq + (msDelta == 0 ? blockId.seq() : 0),
        array,
        offsets,
        offsets.length / 2,
        own ? 0 : sharedBytes);
  }

  private int pairs() {
    long pairs = varint();
    check(pairs > 0 && pairs <= (end - at) / 2);
    return (int) pairs;
  }

  private void elements(int[] offsets, int from, int step) {
    for (int i = from; i < offsets.length; i += step) {
      offsets[i] = at;
      at += elementLength();
    }
  }

  /** Validates the next element and returns its packed length. */
  private int elementLength() {
    check(at < end);
    int tag = array[at] & 0xff;
    int lengthBytes = tag == LONG_STRING_TAG ? Integer.BYTES : tag >= 0xe0 ? 1 : 0;
    check(tag <= LAST_INTEGER_TAG && lengthBytes < end - at);
    int length = PackedElement.length(array, at);
    check(length > lengthBytes && length <= end - at);
    if (!PackedElement.isCanonical(array, at, length)) {
      byte[] canonical = PackedElement.of(PackedElement.bytes(array, at));
      check(Arrays.equals(array, at, at + length, canonical, 0, canonical.length));
    }
    return length;
  }

  private long varint() {
    long value = 0;
    for (int shift = 0; ; shift += 7) {
      check(at < end && shift < Long.SIZE);
      byte next = array[at++];
      value |= (next & 0x7fL) << shift;
      if (next >= 0) {
        return value;
      }
    }
  }

  private static void check(boolean condition) {
    if (!condition) {
      throw new CorruptException("malformed stream block");
    }
  }
}
