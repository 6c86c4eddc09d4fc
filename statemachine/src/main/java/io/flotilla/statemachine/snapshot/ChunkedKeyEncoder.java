package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.datatypes.ElementChunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.KeyspaceWalk;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.function.IntSupplier;

/**
 * Incremental encoder for a key whose value is too large to encode in one step. It captures the
 * value and emits exactly the bytes of {@link KeyCodec#encode}, split into fragments at arbitrary
 * offsets.
 *
 * <p>A fragment ends with the value chunk that fills it. An element that is longer than a fragment
 * is queued without copying and spans several fragments.
 */
final class ChunkedKeyEncoder {
  /** Bytes encoded per step: about 100 µs on the shard loop. */
  static final int FRAGMENT_BYTES = 64 * 1024;

  private final byte[] header;
  private final ElementChunks chunks;
  private final ArrayDeque<Slice> pending = new ArrayDeque<>();
  private boolean started;
  private int chunk;

  /** Bytes of an element that does not fit in a fragment. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Slice(byte[] array, int from, int length) {}

  ChunkedKeyEncoder(byte[] key, Value value, long expiresAtMillis, long version) {
    this.header = KeyCodec.header(key, value, expiresAtMillis, version);
    this.chunks = value.capture();
  }

  /** Whether nothing has been encoded yet. */
  boolean isFirst() {
    return !started;
  }

  /** Encodes the next fragment. */
  void next(ByteSink sink) {
    int full = sink.size() + FRAGMENT_BYTES;
    if (!started) {
      started = true;
      sink.raw(header, 0, header.length);
    }
    FragmentWriter writer = new FragmentWriter(sink);
    while (sink.size() < full && !isDone()) {
      Slice slice = pending.poll();
      if (slice == null) {
        chunks.emit(chunk++, writer);
      } else {
        int taken = Math.min(slice.length, full - sink.size());
        sink.raw(slice.array, slice.from, taken);
        if (taken < slice.length) {
          pending.addFirst(new Slice(slice.array, slice.from + taken, slice.length - taken));
        }
      }
    }
  }

  /** Whether everything has been encoded. */
  boolean isDone() {
    return pending.isEmpty() && chunk == chunks.count() && started;
  }

  /**
   * Returns this key as a large value of a walk. Closing it discards whatever is not yet encoded.
   *
   * @param step encodes and consumes the next fragment, and returns its size
   */
  KeyspaceWalk.LargeValue asLargeValue(IntSupplier step) {
    return new KeyspaceWalk.LargeValue() {
      @Override
      public int next() {
        return step.getAsInt();
      }

      @Override
      public boolean isDone() {
        return ChunkedKeyEncoder.this.isDone();
      }

      @Override
      public long unsharedBytes() {
        return header.length + chunks.unsharedBytes();
      }

      @Override
      public void close() {
        chunks.close();
        pending.clear();
      }
    };
  }

  private final class FragmentWriter implements ElementVisitor {
    private final ByteSink sink;

    FragmentWriter(ByteSink sink) {
      this.sink = sink;
    }

    @Override
    public void element(byte[] array, int from, int length) {
      if (length <= FRAGMENT_BYTES && pending.isEmpty()) {
        sink.block(array, from, length);
      } else {
        ByteSink lengthBytes = new ByteSink(5);
        lengthBytes.varint(length);
        pending.add(new Slice(lengthBytes.array(), 0, lengthBytes.size()));
        pending.add(new Slice(array, from, length));
      }
    }

    @Override
    public void score(double score) {
      if (pending.isEmpty()) {
        ValueCodec.score(score, sink);
      } else {
        ByteSink bytes = new ByteSink(Long.BYTES);
        ValueCodec.score(score, bytes);
        pending.add(new Slice(bytes.array(), 0, bytes.size()));
      }
    }

    @Override
    public void stringChunk(byte[] array, int from, int length) {
      if (pending.isEmpty()) {
        sink.raw(array, from, length);
      } else {
        pending.add(new Slice(Arrays.copyOfRange(array, from, from + length), 0, length));
      }
    }
  }
}
