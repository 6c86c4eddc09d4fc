package io.flotilla.statemachine.bytes;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads the encodings that {@link ByteSink} writes. Malformed input always throws {@link
 * CorruptException}.
 *
 * <p>The input may arrive in chunks split at any offset. The next chunk is then requested when the
 * current one is exhausted, and {@link #remaining} covers only the current chunk.
 */
public final class ByteSource {
  private ByteBuffer buffer;
  private final @Nullable Supplier<ByteBuffer> nextChunk;
  private int totalBytes = Integer.MAX_VALUE;
  private boolean ownsChunks;

  /** Reads from the buffer's position to its limit; the buffer's own position does not move. */
  public ByteSource(ByteBuffer buffer) {
    this.buffer = buffer.duplicate();
    this.nextChunk = null;
  }

  /** Reads chunks, starting with this one. The supplier throws if there are no more. */
  public ByteSource(byte[] first, Supplier<byte[]> nextChunk) {
    this(ByteBuffer.wrap(first), () -> ByteBuffer.wrap(nextChunk.get()));
  }

  private ByteSource(ByteBuffer first, Supplier<ByteBuffer> nextChunk) {
    this.buffer = first;
    this.nextChunk = nextChunk;
  }

  /** Reads these bytes. */
  public ByteSource(byte[] bytes) {
    this(ByteBuffer.wrap(bytes));
  }

  /**
   * Reads a ByteString without copying, however many chunks it has. It does not retain the chunks
   * that it has read, so a large input and its decoded form need not fit in the heap together.
   */
  public static ByteSource of(ByteString bytes) {
    Queue<ByteBuffer> chunks = new ArrayDeque<>(bytes.asReadOnlyByteBufferList());
    return new ByteSource(
        ByteBuffer.allocate(0),
        () -> {
          if (chunks.isEmpty()) {
            throw new CorruptException("unexpected end of input");
          }
          return chunks.remove();
        });
  }

  /** Sets the size of all chunks together, which no count or length can exceed. */
  public ByteSource withTotalBytes(int bytes) {
    totalBytes = bytes;
    return this;
  }

  /** Lets {@link #raw} return a chunk itself, if it is exactly the requested bytes. */
  public ByteSource withOwnedChunks() {
    ownsChunks = true;
    return this;
  }

  /** Whether this many bytes could remain. */
  public boolean mayHave(long bytes) {
    return bytes <= (nextChunk == null ? remaining() : totalBytes);
  }

  /** Thrown when the input is corrupt. */
  public static class CorruptException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** Creates the exception with this message. */
    public CorruptException(String message) {
      super(message);
    }
  }

  /** The number of bytes left; for chunked input, in the current chunk only. */
  public int remaining() {
    return buffer.remaining();
  }

  /** Reads one byte, 0 to 255. */
  public int u8() {
    if (!buffer.hasRemaining()) {
      refill();
    }
    return buffer.get() & 0xff;
  }

  /** Reads four bytes, big-endian. */
  public int u32() {
    if (buffer.remaining() < Integer.BYTES) {
      return ByteBuffer.wrap(raw(Integer.BYTES)).getInt();
    }
    return buffer.getInt();
  }

  /** Reads eight bytes, big-endian. */
  public long u64() {
    if (buffer.remaining() < Long.BYTES) {
      return ByteBuffer.wrap(raw(Long.BYTES)).getLong();
    }
    return buffer.getLong();
  }

  /** Reads an unsigned varint. */
  public long varint() {
    long value = 0;
    for (int shift = 0; shift < 64; shift += 7) {
      int next = u8();
      value |= (next & 0x7fL) << shift;
      if (next < 0x80) {
        return value;
      }
    }
    throw new CorruptException("varint is longer than ten bytes");
  }

  /**
   * Reads a count of items of at least this many bytes each, and checks it against the remaining
   * input. For chunked input the count is only checked against the maximum array size, because
   * chunks are verified separately.
   */
  public int count(int minBytesEach) {
    long value = varint();
    if (value < 0
        || value > Math.min(totalBytes, Integer.MAX_VALUE - 8)
        || (nextChunk == null && value * minBytesEach > remaining())) {
      throw new CorruptException("invalid count " + value + " with " + remaining() + " bytes left");
    }
    return (int) value;
  }

  /** Reads a signed varint. */
  public long signed() {
    long value = varint();
    return (value >>> 1) ^ -(value & 1);
  }

  /** Reads length-prefixed bytes. */
  public byte[] block() {
    return raw(count(1));
  }

  /** Passes a {@link #block}, which may span chunks. */
  public void skipBlock() {
    int left = count(1);
    while (left > buffer.remaining()) {
      left -= buffer.remaining();
      skip(buffer.remaining());
      refill();
    }
    skip(left);
  }

  /** Reads this many bytes. */
  public byte[] raw(int length) {
    if (nextChunk == null && length > buffer.remaining()) {
      throw new CorruptException(length + " bytes expected, " + buffer.remaining() + " left");
    }
    if (ownsChunks && length > 0 && !buffer.hasRemaining()) {
      refill();
      if (buffer.array().length == length) {
        return buffer.position(length).array();
      }
    }
    byte[] raw = new byte[length];
    int at = Math.min(length, buffer.remaining());
    buffer.get(raw, 0, at);
    while (at < length) {
      refill();
      int taken = Math.min(length - at, buffer.remaining());
      buffer.get(raw, at, taken);
      at += taken;
    }
    return raw;
  }

  /** Passes this many bytes, which must be {@link #remaining}. */
  public void skip(int length) {
    buffer.position(buffer.position() + length);
  }

  /** Reads this many bytes to the end of the sink. */
  public void copyTo(ByteSink sink, int length) {
    if (length <= buffer.remaining() && buffer.hasArray()) {
      int at = buffer.position();
      sink.shortRaw(buffer.array(), buffer.arrayOffset() + at, length);
      buffer.position(at + length);
    } else {
      sink.raw(raw(length), 0, length);
    }
  }

  /** Reads a {@link #block} that is an integer in the format of {@link Integers}. */
  public long decimal() {
    int length = count(1);
    if (length == 0 || length > buffer.remaining() || !buffer.hasArray()) {
      return Integers.parseStrict(raw(length));
    }
    int from = buffer.arrayOffset() + buffer.position();
    buffer.position(buffer.position() + length);
    return Integers.parseStrict(buffer.array(), from, from + length);
  }

  /** Throws if any input remains. */
  public void end() {
    if (buffer.hasRemaining()) {
      throw new CorruptException(buffer.remaining() + " trailing bytes");
    }
  }

  /** Advances to the next non-empty chunk. */
  private void refill() {
    if (nextChunk == null) {
      throw new CorruptException("unexpected end of input");
    }
    do {
      buffer = nextChunk.get();
    } while (!buffer.hasRemaining());
  }
}
