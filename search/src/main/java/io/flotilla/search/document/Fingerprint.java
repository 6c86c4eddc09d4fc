package io.flotilla.search.document;

import io.flotilla.statemachine.bytes.SipHash;
import java.nio.ByteBuffer;
import org.apache.lucene.util.BytesRef;

/** A 128-bit hash, which shows whether a value differs from the indexed one. */
public record Fingerprint(long high, long low) {
  private static final SipHash HIGH = new SipHash(1, 2);
  private static final SipHash LOW = new SipHash(3, 4);

  /** Hashes these bytes. */
  public static Fingerprint of(BytesRef input) {
    return new Fingerprint(
        HIGH.hash(input.bytes, input.offset, input.length),
        LOW.hash(input.bytes, input.offset, input.length));
  }

  /** Reverses {@link #encode}. */
  public static Fingerprint decode(BytesRef encoded) {
    ByteBuffer in = ByteBuffer.wrap(encoded.bytes, encoded.offset, encoded.length);
    return new Fingerprint(in.getLong(), in.getLong());
  }

  /** The stored form. */
  public byte[] encode() {
    return ByteBuffer.allocate(2 * Long.BYTES).putLong(high).putLong(low).array();
  }
}
