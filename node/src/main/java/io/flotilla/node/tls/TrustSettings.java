package io.flotilla.node.tls;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Set;

/**
 * The uses for which a TRUSTED CERTIFICATE block trusts or rejects its certificate. As in OpenSSL,
 * a list of trusted uses excludes all others.
 *
 * @param trusted object identifiers, DER in hexadecimal; empty if the uses are not limited
 */
record TrustSettings(Set<String> trusted, Set<String> rejected) {
  /** What a CA vouches for. */
  enum Use {
    SERVER_AUTH("2b06010505070301"),
    CLIENT_AUTH("2b06010505070302");

    private final String identifier;

    Use(String identifier) {
      this.identifier = identifier;
    }
  }

  private static final String ANY_USE = "551d2500";
  private static final byte TRUSTED_TAG = 0x30;
  private static final byte REJECTED_TAG = (byte) 0xa0;
  private static final int LONG_LENGTH = 0x80;

  /** Parses the bytes that follow the certificate in its block, if there are any. */
  static TrustSettings parse(ByteBuffer der) throws GeneralSecurityException {
    Set<String> trusted = new HashSet<>();
    Set<String> rejected = new HashSet<>();
    try {
      ByteBuffer fields = der.hasRemaining() ? nextValue(der) : der;
      while (fields.hasRemaining()) {
        byte tag = fields.get(fields.position());
        ByteBuffer uses = nextValue(fields);
        while ((tag == TRUSTED_TAG || tag == REJECTED_TAG) && uses.hasRemaining()) {
          ByteBuffer use = nextValue(uses);
          byte[] identifier = new byte[use.remaining()];
          use.get(identifier);
          (tag == TRUSTED_TAG ? trusted : rejected).add(HexFormat.of().formatHex(identifier));
        }
      }
    } catch (BufferUnderflowException | IndexOutOfBoundsException e) {
      throw new GeneralSecurityException(
          "a certificate has damaged trust settings; copy the file again", e);
    }
    return new TrustSettings(trusted, rejected);
  }

  /** Consumes one DER value and returns its content. */
  private static ByteBuffer nextValue(ByteBuffer der) {
    der.get(); // the tag
    int length = der.get() & 0xff;
    if (length >= LONG_LENGTH) {
      int bytes = length - LONG_LENGTH;
      length = 0;
      for (int i = 0; i < bytes; i++) {
        length = (length << 8) | (der.get() & 0xff);
      }
    }
    ByteBuffer content = der.slice(der.position(), length);
    der.position(der.position() + length);
    return content;
  }

  boolean allows(Use use) {
    return !includes(rejected, use) && (trusted.isEmpty() || includes(trusted, use));
  }

  private static boolean includes(Set<String> uses, Use use) {
    return uses.contains(use.identifier) || uses.contains(ANY_USE);
  }
}
