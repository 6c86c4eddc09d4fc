package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;

/**
 * Encodes one value for another shard: {@code footprint:varint expiresAt+1:varint value}. Unlike a
 * DUMP payload, it preserves the encoding, the order of elements and every field.
 */
public final class TransferCodec {
  /** A value with its expiration time in Unix milliseconds, or {@link Expirable#NEVER}. */
  public record Decoded(Value value, long expiresAtMillis) {}

  private TransferCodec() {}

  public static byte[] encode(Value value, long expiresAtMillis) {
    ByteSink sink =
        new ByteSink(256).varint(value.footprint()).varint(expiresAtMillis - Expirable.NEVER);
    ValueCodec.encode(value, sink);
    return sink.toByteArray();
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
