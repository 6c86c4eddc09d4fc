package io.flotilla.statemachine.datatypes;

import java.util.function.LongSupplier;

/**
 * Point-in-time capture of a value's elements, in order, in chunks of a few KB. A snapshot encodes
 * it incrementally while the value keeps changing.
 *
 * <p>Creation takes time proportional to the number of chunks. The chunks are shared with the value
 * and copied on write, so the extra memory is proportional to the writes made in the meantime.
 *
 * <p>Read it once, from the first chunk to the last, on the value's thread. A caller that stops
 * early must call {@link #close}.
 */
public interface ElementChunks {
  /** The number of chunks. No chunk is empty. */
  int count();

  /** Emits the elements of one chunk, 0 to {@link #count} − 1, in order. */
  void emit(int chunk, ElementVisitor visitor);

  /**
   * Estimates the captured bytes that the value does not share, because it copied or dropped them.
   */
  long unsharedBytes();

  /** Releases a capture that was not read to the end, so the value no longer has to preserve it. */
  void close();

  /** Emits the elements of all chunks in order. */
  default void emitAll(ElementVisitor visitor) {
    for (int chunk = 0; chunk < count(); chunk++) {
      emit(chunk, visitor);
    }
  }

  /** Concatenation of two captures. */
  record Concatenated(ElementChunks first, ElementChunks second) implements ElementChunks {
    @Override
    public int count() {
      return first.count() + second.count();
    }

    @Override
    public void emit(int chunk, ElementVisitor visitor) {
      int firstCount = first.count();
      if (chunk < firstCount) {
        first.emit(chunk, visitor);
      } else {
        second.emit(chunk - firstCount, visitor);
      }
    }

    @Override
    public long unsharedBytes() {
      return first.unsharedBytes() + second.unsharedBytes();
    }

    @Override
    public void close() {
      first.close();
      second.close();
    }
  }

  /** Capture backed by leaves that the value copies on write. */
  final class Leaves implements ElementChunks {
    private final Leaf[] leaves;
    private final Decoder decoder;
    private final LongSupplier unsharedBytes;

    /** Decodes the elements of a leaf. */
    interface Decoder {
      void emit(Leaf leaf, ElementVisitor visitor);
    }

    Leaves(LeafSequence sequence, Decoder decoder) {
      this(sequence.capture(), sequence.trackUnsharedBytes(), decoder);
    }

    private Leaves(Leaf[] leaves, LongSupplier unsharedBytes, Decoder decoder) {
      this.unsharedBytes = unsharedBytes;
      this.leaves = leaves;
      this.decoder = decoder;
    }

    /** Wraps a single unshared leaf. */
    static Leaves of(Leaf leaf, Decoder decoder) {
      return new Leaves(new Leaf[] {leaf}, leaf::footprint, decoder);
    }

    @Override
    public int count() {
      return leaves.length;
    }

    @Override
    public void emit(int chunk, ElementVisitor visitor) {
      decoder.emit(leaves[chunk], visitor);
    }

    @Override
    public long unsharedBytes() {
      return unsharedBytes.getAsLong();
    }

    @Override
    public void close() {
      // the capture already revoked the value's ownership of these leaves; nothing to release
    }
  }
}
