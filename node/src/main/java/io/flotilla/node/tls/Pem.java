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

/** Certificates and keys as OpenSSL, cert-manager and their kin write them (RFC 7468). */
final class Pem {
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN CERTIFICATE-----([^-]*)-----END");
  private static final Pattern KEY =
      Pattern.compile("-----BEGIN (RSA |EC )?PRIVATE KEY-----([^-]*)-----END");

  // Of DER.
  private static final int SEQUENCE = 0x30;
  private static final int OCTETS = 0x04;
  private static final int LONG_LENGTH = 0x80;
  private static final byte[] VERSION_ZERO = {2, 1, 0};

  private Pem() {}

  /** All that stand in the text, at least one. */
  static List<Certificate> certificates(String text) throws GeneralSecurityException {
    List<Certificate> all = new ArrayList<>();
    for (Matcher block = CERTIFICATE.matcher(text); block.find(); ) {
      all.add(
          CertificateFactory.getInstance("X.509")
              .generateCertificate(new ByteArrayInputStream(bytes(block.group(1)))));
    }
    if (all.isEmpty()) {
      throw new GeneralSecurityException("there is no certificate in PEM in it");
    }
    return all;
  }

  /** The key in the text, if it is the other half of this one. */
  static PrivateKey key(String text, PublicKey half) throws GeneralSecurityException {
    Matcher block = KEY.matcher(text);
    if (!block.find()) {
      throw new GeneralSecurityException(
          text.contains("ENCRYPTED")
              ? "the key has a passphrase; `openssl pkey` writes it without"
              : "there is no private key in PEM in it");
    }
    byte[] written = bytes(block.group(2));
    byte[] pkcs8 = block.group(1) == null ? written : withAlgorithmOf(half, written);
    String another = "it is not the key of the certificate";
    try {
      PrivateKey key =
          KeyFactory.getInstance(half.getAlgorithm())
              .generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
      if (!fit(key, half)) {
        throw new GeneralSecurityException(another);
      }
      return key;
    } catch (InvalidKeySpecException | SignatureException e) {
      throw new GeneralSecurityException(another, e);
    }
  }

  private static boolean fit(PrivateKey key, PublicKey half) throws GeneralSecurityException {
    Signature signature =
        Signature.getInstance(
            switch (key.getAlgorithm()) {
              case "RSA" -> "SHA256withRSA";
              case "EC" -> "SHA256withECDSA";
              default -> key.getAlgorithm();
            });
    byte[] anything = half.getEncoded();
    signature.initSign(key);
    signature.update(anything);
    byte[] signed = signature.sign();
    signature.initVerify(half);
    signature.update(anything);
    return signature.verify(signed);
  }

  private static byte[] bytes(String base64) throws GeneralSecurityException {
    try {
      return Base64.getMimeDecoder().decode(base64);
    } catch (IllegalArgumentException e) {
      throw new GeneralSecurityException("it is damaged", e);
    }
  }

  /**
   * The JDK reads PKCS #8 only, which is an older key behind the name of its algorithm. A public
   * key begins with that name.
   */
  private static byte[] withAlgorithmOf(PublicKey half, byte[] olderKey) {
    byte[] info = half.getEncoded();
    int at = 2 + ((info[1] & LONG_LENGTH) == 0 ? 0 : info[1] & (LONG_LENGTH - 1));
    byte[] algorithm = Arrays.copyOfRange(info, at, at + 2 + info[at + 1]);
    return der(SEQUENCE, VERSION_ZERO, algorithm, der(OCTETS, olderKey));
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
