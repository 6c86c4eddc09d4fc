package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/**
 * Encodes one value for another shard: {@code footprint:varint expiresAt+1:varint value}. Unlike a
 * DUMP payload, it preserves the encoding, the order of elements and every field.
 */
public final class TransferCodec {
  /** A value with its expiration time in Unix milliseconds, or {@link Expirable#NEVER}. */
  public record Decoded(Value value, long expiresAtMillis) {}

  private TransferCodec() {}

  public static byte[] encode(Value value, long expiresAtMillis) {
    return encode(value, expiresAtMillis, bytes -> {});
  }

  /** Reports the payload's size before it allocates that, and needs no other memory. */
  public static byte[] encode(Value value, long expiresAtMillis, LongConsumer reserve) {
    ByteSink header =
        new ByteSink(32).varint(value.footprint()).varint(expiresAtMillis - Expirable.NEVER);
    ValueCodec.header(value, header);
    byte[] start = header.toByteArray();
    Size elements = new Size(value instanceof StringValue);
    value.emit(elements);
    long bytes = start.length + elements.bytes;
    reserve.accept(bytes);
    ByteSink sink = new ByteSink(Math.toIntExact(bytes));
    sink.raw(start, 0, start.length);
    value.emit(new ValueCodec.Elements(sink, value instanceof StringValue));
    return sink.size() == sink.array().length ? sink.array() : sink.toByteArray();
  }

  /** Counts what {@link ValueCodec.Elements} writes. */
  private static final class Size implements ElementVisitor {
    private final boolean ofString;
    long bytes;

    Size(boolean ofString) {
      this.ofString = ofString;
    }

    @Override
    public void element(byte[] array, int from, int length) {
      bytes += length + (ofString ? 0L : ByteSink.varintBytes(length));
    }

    @Override
    public void score(double score) {
      bytes += Double.BYTES;
    }

    @Override
    public void stringChunk(byte[] array, int from, int length) {
      bytes += length;
    }
  }

  /** Visits the members in the payload of a set or sorted set, without building the value. */
  public static void forEachMember(byte[] payload, Consumer<byte[]> visitor) {
    ByteSource source = new ByteSource(payload);
    source.varint();
    source.varint();
    ValueCodec.forEachMember(source, visitor);
  }

  /** The memory that decoding takes. */
  public static long footprint(byte[] payload) {
    return new ByteSource(payload).varint();
  }

  public static Decoded decode(byte[] payload, SipHash hash) {
    ByteSource source = new ByteSource(payload);
    source.varint();
    long expiresAtMillis = source.varint() + Expirable.NEVER;
    return new Decoded(ValueCodec.decode(source, hash), expiresAtMillis);
  }
}
