package io.flotilla.node.tls;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.SignatureException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECKey;
import java.security.interfaces.RSAKey;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Parses PEM certificates and keys (RFC 7468) as written by OpenSSL, cert-manager and similar
 * tools.
 */
final class Pem {
  private static final Pattern LABEL = Pattern.compile("-----BEGIN ([A-Z0-9 ]{1,40})-----");

  /** The second group is absent if the block is incomplete. */
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN (TRUSTED |X509 )?CERTIFICATE-----(?:([^-]*)-----END)?");

  private static final Pattern KEY =
      Pattern.compile("-----BEGIN (RSA |EC )?PRIVATE KEY-----([^-]*)-----END");

  /** The curves on which the JDK can sign. */
  private static final Pattern SUPPORTED_CURVE = Pattern.compile("secp(256|384|521)r1");

  // DER encoding.
  private static final int SEQUENCE = 0x30;
  private static final int OCTETS = 0x04;
  private static final int LONG_LENGTH = 0x80;
  private static final byte[] VERSION_ZERO = {2, 1, 0};

  private Pem() {}

  /** A certificate, with the trust settings of its block. */
  record Block(X509Certificate certificate, TrustSettings trust) {}

  /** Returns the distinct certificates in the text, in order; there must be at least one. */
  static List<X509Certificate> certificates(String text) throws GeneralSecurityException {
    return blocks(text).stream().map(Block::certificate).distinct().toList();
  }

  /** Returns the certificate blocks in the text, in order; there must be at least one. */
  static List<Block> blocks(String text) throws GeneralSecurityException {
    List<Block> all = new ArrayList<>();
    for (Matcher block = CERTIFICATE.matcher(text); block.find(); ) {
      all.add(block(block.group(2), "TRUSTED ".equals(block.group(1)), all.size() + 1));
    }
    if (all.isEmpty()) {
      throw missing("certificate", text, "openssl x509 -inform DER");
    }
    return all;
  }

  private static Block block(@Nullable String base64, boolean hasTrust, int number)
      throws GeneralSecurityException {
    String name = "certificate " + number + " of the file";
    if (base64 == null) {
      throw new GeneralSecurityException(name + " has no END line; copy the file again");
    }
    byte[] der = bytes(base64);
    X509Certificate certificate;
    try {
      certificate =
          (X509Certificate)
              CertificateFactory.getInstance("X.509")
                  .generateCertificate(new ByteArrayInputStream(der));
    } catch (CertificateException e) {
      throw new GeneralSecurityException(
          name + " is damaged or of an unsupported kind; check it with `openssl x509 -text`", e);
    }
    int end = hasTrust ? Math.min(certificate.getEncoded().length, der.length) : der.length;
    return new Block(certificate, TrustSettings.parse(ByteBuffer.wrap(der, end, der.length - end)));
  }

  /** Returns the size of the tag and length of the DER value at this offset. */
  private static int headerBytes(byte[] der, int offset) {
    int length = der[offset + 1];
    return 2 + ((length & LONG_LENGTH) == 0 ? 0 : length & (LONG_LENGTH - 1));
  }

  /** Describes what a file contains instead of the expected block. */
  private static GeneralSecurityException missing(String expected, String text, String converter) {
    String labels =
        LABEL
            .matcher(text)
            .results()
            .map(label -> label.group(1))
            .distinct()
            .collect(Collectors.joining(", "));
    if (labels.isEmpty() && text.chars().anyMatch(c -> c < '\t')) {
      return new GeneralSecurityException(
          "the file is binary, but PEM format is required; convert DER with `"
              + converter
              + "`, or PKCS #12 with `openssl pkcs12 -nodes`");
    }
    return new GeneralSecurityException(
        "the file contains no "
            + expected
            + " in PEM format"
            + (labels.isEmpty() ? "" : ", only " + labels)
            + "; check the path");
  }

  /** Returns the private key in the text, or null if it does not match the given public key. */
  static @Nullable PrivateKey key(String text, PublicKey publicKey)
      throws GeneralSecurityException {
    Matcher block = KEY.matcher(text);
    if (!block.find()) {
      throw text.contains("ENCRYPTED")
          ? new GeneralSecurityException("the key has a passphrase; remove it with `openssl pkey`")
          : missing("private key", text, "openssl pkey -inform DER");
    }
    byte[] encoded = bytes(block.group(2));
    byte[] pkcs8 = block.group(1) == null ? encoded : toPkcs8(publicKey, encoded);
    try {
      PrivateKey key =
          KeyFactory.getInstance(publicKey.getAlgorithm())
              .generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
      return isKeyPair(key, publicKey) ? key : null;
    } catch (InvalidKeySpecException | InvalidKeyException | SignatureException e) {
      return null; // a key of another algorithm or curve
    }
  }

  private static boolean isKeyPair(PrivateKey key, PublicKey publicKey)
      throws GeneralSecurityException {
    if (key instanceof RSAKey rsa && publicKey instanceof RSAKey other) {
      return rsa.getModulus().equals(other.getModulus());
    }
    if (key instanceof ECKey ec && !SUPPORTED_CURVE.matcher(ec.getParams().toString()).find()) {
      throw new GeneralSecurityException(
          "the key's elliptic curve is not supported; use P-256, P-384 or P-521");
    }
    Signature signature =
        Signature.getInstance(key instanceof ECKey ? "SHA256withECDSA" : key.getAlgorithm());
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
      throw new GeneralSecurityException("the file contains invalid Base64; copy it again", e);
    }
  }

  /**
   * Wraps a traditional key in PKCS #8, the only format that the JDK reads, by prefixing the
   * algorithm identifier. The identifier is copied from the start of the public key.
   */
  private static byte[] toPkcs8(PublicKey publicKey, byte[] traditionalKey) {
    byte[] info = publicKey.getEncoded();
    int offset = headerBytes(info, 0);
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
