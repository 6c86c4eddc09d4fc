package io.flotilla.cli.cert;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.io.IOException;
import java.math.BigInteger;
import java.net.IDN;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.AuthorityKeyIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.SubjectKeyIdentifier;
import org.bouncycastle.cert.X509CertificateHolder;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateHolder;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.util.IPAddress;

/** A CA that issues node or client certificates. */
final class CertificateAuthority {
  /** Makes a new certificate valid on hosts whose clocks are behind. */
  private static final Duration BACKDATING = Duration.ofHours(1);

  /** RFC 5280 allows positive serial numbers of up to 20 bytes. */
  private static final int SERIAL_BITS = 159;

  /** The last label is not a number, which would be a mistyped IP address. */
  private static final Pattern DNS_NAME =
      Pattern.compile("(?=.{1,253}$)(\\*\\.)?([\\w-]{1,63}\\.)*(?!\\d+$)[\\w-]{1,63}");

  private static final SecureRandom RANDOM = new SecureRandom();

  /** A certificate and its private key. */
  record Credential(X509Certificate certificate, PrivateKey key) {}

  private final Credential own;

  private CertificateAuthority(Credential own) {
    this.own = own;
  }

  /** Creates a self-signed CA. A random suffix tells it apart from a CA that it replaces. */
  static Credential create(String name, KeyType keyType, Instant now, Duration lifetime)
      throws GeneralSecurityException, IOException {
    KeyPair keys = keyType.generate();
    X500Name subject = subject(name + " " + HexFormat.of().toHexDigits(RANDOM.nextInt()));
    X509v3CertificateBuilder builder =
        builder(subject, subject, keys.getPublic(), now, now.plus(lifetime))
            .addExtension(Extension.basicConstraints, true, new BasicConstraints(0))
            .addExtension(
                Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign));
    return new Credential(sign(builder, keys.getPrivate()), keys.getPrivate());
  }

  /** Loads a CA. While a CA is being replaced, its certificate file holds the other one too. */
  static CertificateAuthority load(Path certificateFile, Path keyFile, Instant now) {
    List<X509Certificate> certificates = CertificateFile.read(certificateFile, "bad-ca");
    PrivateKey key = readKey(keyFile);
    X509Certificate certificate =
        certificates.stream()
            .filter(c -> c.getBasicConstraints() >= 0 && isKeyPair(key, c.getPublicKey()))
            .findFirst()
            .orElseThrow(() ->
                badCa(
                    keyFile
                        + " is not the key of a CA certificate in "
                        + certificateFile
                        + ". Restore the matching files."));
    Instant expires = certificate.getNotAfter().toInstant();
    if (!expires.isAfter(now)) {
      throw badCa(
          "The CA in "
              + certificateFile
              + " expired at "
              + expires
              + ". Run `flotilla cert create-ca` with a new --certs-dir.");
    }
    return new CertificateAuthority(new Credential(certificate, key));
  }

  private static PrivateKey readKey(Path file) {
    return PrivateKeyFile.read(
        file,
        problem ->
            badCa("Cannot read the CA key " + file + ": " + problem + ". Restore the file."));
  }

  private static boolean isKeyPair(PrivateKey key, PublicKey publicKey) {
    try {
      Signature signature = Signature.getInstance(signatureAlgorithm(key));
      signature.initSign(key);
      byte[] signed = signature.sign();
      signature.initVerify(publicKey);
      return signature.verify(signed);
    } catch (GeneralSecurityException e) {
      return false; // the keys have different algorithms
    }
  }

  private static CliException badCa(String message) {
    return new CliException(ExitCode.USAGE, "bad-ca", message);
  }

  /**
   * Issues a certificate that expires no later than the CA.
   *
   * @param hosts the names and addresses of a node; empty for a client, which cannot be a server
   */
  Credential issue(String name, List<String> hosts, KeyType keyType, Instant now, Duration lifetime)
      throws GeneralSecurityException, IOException {
    GeneralName[] names =
        hosts.stream().map(CertificateAuthority::hostName).distinct().toArray(GeneralName[]::new);
    KeyPair keys = keyType.generate();
    X509CertificateHolder issuer = new JcaX509CertificateHolder(own.certificate());
    Instant requested = now.plus(lifetime);
    Instant limit = own.certificate().getNotAfter().toInstant();
    Instant expires = requested.isBefore(limit) ? requested : limit;
    KeyPurposeId[] purposes =
        hosts.isEmpty()
            ? new KeyPurposeId[] {KeyPurposeId.id_kp_clientAuth}
            : new KeyPurposeId[] {KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth};
    int usage = KeyUsage.digitalSignature | (keyType == KeyType.RSA ? KeyUsage.keyEncipherment : 0);
    X509v3CertificateBuilder builder =
        builder(issuer.getSubject(), subject(name), keys.getPublic(), now, expires)
            .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
            .addExtension(Extension.keyUsage, true, new KeyUsage(usage))
            .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes));
    SubjectKeyIdentifier issuerKey = SubjectKeyIdentifier.fromExtensions(issuer.getExtensions());
    if (issuerKey != null) {
      builder.addExtension(
          Extension.authorityKeyIdentifier,
          false,
          new AuthorityKeyIdentifier(issuerKey.getKeyIdentifier()));
    }
    if (names.length > 0) {
      builder.addExtension(Extension.subjectAlternativeName, false, new GeneralNames(names));
    }
    return new Credential(sign(builder, own.key()), keys.getPrivate());
  }

  static GeneralName hostName(String host) {
    String address = host.replaceFirst("^\\[(.*)]$", "$1");
    if (IPAddress.isValid(address)) {
      if (address.matches("[0.:]+")) {
        throw badHost(host, "Give the addresses that clients connect to, not a listen wildcard.");
      }
      return new GeneralName(GeneralName.iPAddress, address);
    }
    String advice = "Give each name or address as its own argument, without a port or scheme.";
    try {
      String name = IDN.toASCII(host).replaceFirst("\\.$", "");
      if (DNS_NAME.matcher(name).matches()) {
        return new GeneralName(GeneralName.dNSName, name);
      }
    } catch (IllegalArgumentException e) {
      advice = "Check its length and its characters.";
    }
    throw badHost(host, advice);
  }

  private static CliException badHost(String host, String advice) {
    return new CliException(
        ExitCode.USAGE, "bad-host", "\"" + host + "\" is not a valid host. " + advice);
  }

  private static X500Name subject(String commonName) {
    return new X500NameBuilder()
        .addRDN(BCStyle.O, "Flotilla")
        .addRDN(BCStyle.CN, commonName)
        .build();
  }

  private static X509v3CertificateBuilder builder(
      X500Name issuer, X500Name subject, PublicKey key, Instant now, Instant expires)
      throws GeneralSecurityException, IOException {
    return new JcaX509v3CertificateBuilder(
            issuer,
            new BigInteger(SERIAL_BITS, RANDOM).setBit(0),
            Date.from(now.minus(BACKDATING)),
            Date.from(expires),
            subject,
            key)
        .addExtension(
            Extension.subjectKeyIdentifier,
            false,
            new JcaX509ExtensionUtils().createSubjectKeyIdentifier(key));
  }

  private static X509Certificate sign(X509v3CertificateBuilder builder, PrivateKey key)
      throws GeneralSecurityException, IOException {
    try {
      return CertificateFile.decode(
          builder
              .build(new JcaContentSignerBuilder(signatureAlgorithm(key)).build(key))
              .getEncoded());
    } catch (OperatorCreationException e) {
      throw new GeneralSecurityException(e);
    }
  }

  private static String signatureAlgorithm(PrivateKey key) {
    return switch (key.getAlgorithm()) {
      case "RSA" -> "SHA256withRSA";
      case "EC" -> "SHA256withECDSA";
      default -> "Ed25519";
    };
  }
}
