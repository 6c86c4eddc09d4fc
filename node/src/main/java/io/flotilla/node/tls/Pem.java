package io.flotilla.node.tls;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.SignatureException;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses PEM certificates and keys (RFC 7468) as written by OpenSSL, cert-manager and similar
 * tools.
 */
final class Pem {
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN CERTIFICATE-----([^-]*)-----END");
  private static final Pattern KEY =
      Pattern.compile("-----BEGIN (RSA |EC )?PRIVATE KEY-----([^-]*)-----END");

  // DER encoding.
  private static final int SEQUENCE = 0x30;
  private static final int OCTETS = 0x04;
  private static final int LONG_LENGTH = 0x80;
  private static final byte[] VERSION_ZERO = {2, 1, 0};

  private Pem() {}

  /** Returns all certificates in the text; there must be at least one. */
  static List<Certificate> certificates(String text) throws GeneralSecurityException {
    List<Certificate> all = new ArrayList<>();
    for (Matcher block = CERTIFICATE.matcher(text); block.find(); ) {
      all.add(
          CertificateFactory.getInstance("X.509")
              .generateCertificate(new ByteArrayInputStream(bytes(block.group(1)))));
    }
    if (all.isEmpty()) {
      throw new GeneralSecurityException("the file contains no certificate in PEM format");
    }
    return all;
  }

  /** Returns the private key in the text, which must match the given public key. */
  static PrivateKey key(String text, PublicKey publicKey) throws GeneralSecurityException {
    Matcher block = KEY.matcher(text);
    if (!block.find()) {
      throw new GeneralSecurityException(
          text.contains("ENCRYPTED")
              ? "the key has a passphrase; remove it with `openssl pkey`"
              : "the file contains no private key in PEM format");
    }
    byte[] encoded = bytes(block.group(2));
    byte[] pkcs8 = block.group(1) == null ? encoded : toPkcs8(publicKey, encoded);
    String mismatch = "the private key does not match the certificate";
    try {
      PrivateKey key =
          KeyFactory.getInstance(publicKey.getAlgorithm())
              .generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
      if (!isKeyPair(key, publicKey)) {
        throw new GeneralSecurityException(mismatch);
      }
      return key;
    } catch (InvalidKeySpecException | SignatureException e) {
      throw new GeneralSecurityException(mismatch, e);
    }
  }

  private static boolean isKeyPair(PrivateKey key, PublicKey publicKey)
      throws GeneralSecurityException {
    Signature signature =
        Signature.getInstance(
            switch (key.getAlgorithm()) {
              case "RSA" -> "SHA256withRSA";
              case "EC" -> "SHA256withECDSA";
              default -> key.getAlgorithm();
            });
    byte[] data = publicKey.getEncoded();
    signature.initSign(key);
    signature.update(data);
    byte[] signed = signature.sign();
    signature.initVerify(publicKey);
    signature.update(data);
    return signature.verify(signed);
  }

  private static byte[] bytes(String base64) throws GeneralSecurityException {
    try {
      return Base64.getMimeDecoder().decode(base64);
    } catch (IllegalArgumentException e) {
      throw new GeneralSecurityException("the file contains invalid Base64", e);
    }
  }

  /**
   * Wraps a traditional key in PKCS #8, the only format that the JDK reads, by prefixing the
   * algorithm identifier. The identifier is copied from the start of the public key.
   */
  private static byte[] toPkcs8(PublicKey publicKey, byte[] traditionalKey) {
    byte[] info = publicKey.getEncoded();
    int offset = 2 + ((info[1] & LONG_LENGTH) == 0 ? 0 : info[1] & (LONG_LENGTH - 1));
    byte[] algorithm = Arrays.copyOfRange(info, offset, offset + 2 + info[offset + 1]);
    return der(SEQUENCE, VERSION_ZERO, algorithm, der(OCTETS, traditionalKey));
  }

  private static byte[] der(int tag, byte[]... parts) {
    int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(tag);
    if (length > 0xff) {
      out.write(LONG_LENGTH + 2);
      out.write(length >> 8);
    } else if (length >= LONG_LENGTH) {
      out.write(LONG_LENGTH + 1);
    }
    out.write(length);
    Arrays.stream(parts).forEach(out::writeBytes);
    return out.toByteArray();
  }
}
