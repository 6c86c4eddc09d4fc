package io.flotilla.node.tls;

import io.flotilla.proto.pem.PemCertificate;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.SignatureException;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECKey;
import java.security.interfaces.RSAKey;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.jspecify.annotations.Nullable;

/**
 * Parses PEM certificates and keys (RFC 7468) as written by OpenSSL, cert-manager and similar
 * tools.
 */
final class Pem {
  private static final Pattern LABEL = Pattern.compile("-----BEGIN ([A-Z0-9 ]{1,40})-----");

  private static final Pattern KEY =
      Pattern.compile("-----BEGIN (RSA |EC )?PRIVATE KEY-----([^-]*)-----END");

  /** The curves on which the JDK can sign. */
  private static final Pattern SUPPORTED_CURVE = Pattern.compile("secp(256|384|521)r1");

  private Pem() {}

  /** Returns the distinct certificates in the text, in order; there must be at least one. */
  static List<X509Certificate> certificates(String text) throws GeneralSecurityException {
    return blocks(text).stream().map(PemCertificate::certificate).distinct().toList();
  }

  /** Returns the certificate blocks in the text, in order; there must be at least one. */
  static List<PemCertificate> blocks(String text) throws GeneralSecurityException {
    List<PemCertificate> all = PemCertificate.parseAll(text);
    if (all.isEmpty()) {
      throw missing("certificate", text, "openssl x509 -inform DER");
    }
    return all;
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
   * algorithm identifier. The identifier is copied from the public key.
   */
  private static byte[] toPkcs8(PublicKey publicKey, byte[] traditionalKey)
      throws GeneralSecurityException {
    try {
      var algorithm = SubjectPublicKeyInfo.getInstance(publicKey.getEncoded()).getAlgorithm();
      return new PrivateKeyInfo(algorithm, traditionalKey).getEncoded();
    } catch (IOException e) {
      throw new GeneralSecurityException("cannot convert the key; use `openssl pkey`", e);
    }
  }
}
