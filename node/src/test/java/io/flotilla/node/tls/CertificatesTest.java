package io.flotilla.node.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.NodeConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Loads certificate files as CAs and tools deliver them. With {@code tls.nodes}, loading includes a
 * mutual handshake, so files that load are also known to work.
 */
@Tag("slow")
final class CertificatesTest {
  private static final String CA = "basicConstraints=critical,CA:true";
  private static final String NODE = "extendedKeyUsage=serverAuth,clientAuth";

  @TempDir Path directory;
  private Authority ca;
  private Duration clockOffset = Duration.ZERO;

  @BeforeEach
  void createCa() throws Exception {
    ca = new Authority(directory);
    ca.issue("n", "ca", NODE);
  }

  private Certificates load(String certificate, String key, String authorities, String mode)
      throws ConfigException {
    String yaml =
        "{node: {name: n, directory: d}, tls: {certificate-file: %s, key-file: %s, ca-file: %s, %s}}"
            .formatted(ca.file(certificate), ca.file(key), ca.file(authorities), mode);
    return new Certificates(
        NodeConfig.parse("n.yaml", yaml), () -> Instant.now().plus(clockOffset));
  }

  private Certificates load(String certificate, String key, String authorities)
      throws ConfigException {
    return load(certificate, key, authorities, "nodes: accepted");
  }

  private void concatenate(String target, String names) throws IOException {
    StringBuilder text = new StringBuilder();
    for (String name : names.split(" ", -1)) {
      text.append(Files.readString(ca.file(name + ".crt")));
    }
    Files.writeString(ca.file(target), text);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "leaf middle",
        "leaf ca middle",
        "leaf leaf middle ca",
        "leaf middle middle",
        "ca middle leaf",
        "leaf middle cross",
        "leaf cross other middle"
      })
  void chainLoadsInAnyOrder(String order) throws Exception {
    ca.issue("middle", "ca", CA);
    ca.issue("leaf", "middle", NODE);
    ca.openssl("req -x509 -key n.key -out other.crt -subj /CN=other");
    Files.writeString(ca.file("extensions"), CA);
    ca.openssl(
        "x509 -req -in middle.csr -CA other.crt -CAkey n.key -CAcreateserial -extfile extensions"
            + " -out cross.crt");
    concatenate("chain", order);

    assertThat(load("chain", "leaf.key", "ca.crt").current().expires())
        .isEqualTo(
            Pem.certificates(Files.readString(ca.file("leaf.crt")))
                .getFirst()
                .getNotAfter()
                .toInstant());
  }

  @Test
  void trustedCertificateBlocksAreRead() throws Exception {
    ca.openssl(
        "x509 -in ca.crt -addtrust clientAuth -addtrust serverAuth -setalias root -out trusted-ca.crt");
    ca.openssl("x509 -in n.crt -trustout -out trusted-leaf.crt");
    ca.openssl("req -x509 -key n.key -out other.crt -subj /CN=other");
    concatenate("authorities", "other trusted-ca");
    concatenate("chain", "trusted-leaf ca");

    load("chain", "n.key", "authorities");
  }

  @ParameterizedTest
  @CsvSource({
    "-addtrust anyExtendedKeyUsage, true, true",
    "-addreject emailProtection, true, true",
    "-addtrust clientAuth, false, true",
    "-addreject serverAuth, false, true",
    "-addtrust serverAuth, false, false",
    "-addtrust emailProtection, false, false",
    "-addtrust anyExtendedKeyUsage -addreject clientAuth, false, false",
    "-addreject anyExtendedKeyUsage, false, false"
  })
  void authorityIsTrustedOnlyForItsUses(String settings, boolean nodes, boolean clients)
      throws Exception {
    ca.openssl("x509 -in ca.crt -setalias " + "a".repeat(300) + " " + settings + " -out ca2.crt");
    String asClientCa =
        "clients: required, auth-clients: yes, client-ca-file: " + ca.file("ca2.crt");

    assertTrusted(nodes, () -> load("n.crt", "n.key", "ca2.crt"));
    assertTrusted(clients, () -> load("n.crt", "n.key", "ca.crt", asClientCa));
  }

  private static void assertTrusted(boolean trusted, ThrowingCallable load) {
    if (trusted) {
      assertThatCode(load).doesNotThrowAnyException();
    } else {
      assertThatThrownBy(load).hasMessageContaining("trust settings of every certificate exclude");
    }
  }

  @Test
  void excludedAuthorityDoesNotAffectTheOthers() throws Exception {
    ca.openssl("req -x509 -key n.key -out other.crt -subj /CN=other");
    ca.openssl("x509 -in other.crt -addreject serverAuth -out rejected-other.crt");
    ca.openssl("x509 -in ca.crt -addtrust emailProtection -out email-ca.crt");
    concatenate("usable", "rejected-other ca");
    concatenate("unusable", "other email-ca");

    load("n.crt", "n.key", "usable");
    assertThatThrownBy(() -> load("n.crt", "n.key", "unusable"))
        .hasMessageContaining("not signed by a CA in tls.ca-file");
  }

  @ParameterizedTest
  @ValueSource(strings = {"RSA", "RSA-PSS", "ed25519", "EC -pkeyopt ec_paramgen_curve:secp521r1"})
  void keyAlgorithmServesBetweenNodes(String algorithm) throws Exception {
    ca.openssl("genpkey -algorithm " + algorithm + " -out k.key");
    ca.sign("k");

    load("k.crt", "k.key", "ca.crt");
  }

  @Test
  void textAroundBlocksMayHaveAnyEncoding() throws Exception {
    for (String name : new String[] {"n.crt", "n.key"}) {
      String text = "# Zoë\n" + Files.readString(ca.file(name));
      Files.writeString(ca.file(name), text, StandardCharsets.ISO_8859_1);
    }
    Files.writeString(
        ca.file("ca.crt"), Files.readString(ca.file("ca.crt")), StandardCharsets.UTF_16);

    load("n.crt", "n.key", "ca.crt");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          n.der   | n.key   | tls.certificate-file: the file is binary, but PEM format is required
          n.p12   | n.p12   | tls.certificate-file: the file is binary, but PEM format is required
          n.crt   | key.der | tls.key-file: the file is binary, but PEM format is required
          n.csr   | n.key   | no certificate in PEM format, only CERTIFICATE REQUEST
          cut.crt | n.key   | certificate 2 of the file has no END line
          n.crt   | ca.key  | tls.key-file: the private key does not match the certificate
          k.crt   | k.key   | elliptic curve is not supported
          n.crt   | absent  | tls.key-file names a file that cannot be read: it does not exist
          """)
  void unusableFileIsNamedWithTheCause(String certificate, String key, String message)
      throws Exception {
    ca.openssl("x509 -in n.crt -outform DER -out n.der");
    ca.openssl("pkey -in n.key -outform DER -out key.der");
    ca.openssl("pkcs12 -export -in n.crt -inkey n.key -passout pass: -out n.p12");
    ca.openssl("ecparam -name secp256k1 -genkey -out k.key");
    ca.sign("k");
    String pem = Files.readString(ca.file("n.crt"));
    Files.writeString(ca.file("cut.crt"), pem + pem.substring(0, 100));

    assertThatThrownBy(() -> load(certificate, key, "ca.crt"))
        .hasMessageContaining(message)
        .hasMessageNotContaining("Exception");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          extendedKeyUsage=serverAuth  | lacks clientAuth,
          extendedKeyUsage=clientAuth  | lacks serverAuth,
          extendedKeyUsage=codeSigning | lacks serverAuth and clientAuth
          keyUsage=keyAgreement        | lacks digitalSignature
          1.2.3.4=critical,ASN1:NULL   | critical extension
          """)
  void certificateThatPeersRejectIsRefusedOnlyBetweenNodes(String extension, String reason)
      throws Exception {
    ca.issue("bad", "ca", extension);

    assertThatThrownBy(() -> load("bad.crt", "bad.key", "ca.crt"))
        .hasMessageContaining("tls.certificate-file: other nodes would reject this certificate")
        .hasMessageContaining(reason);
    load("bad.crt", "bad.key", "ca.crt", "clients: required");
  }

  @Test
  void certificateWithoutPathToTheCaIsRefused() throws Exception {
    ca.issue("middle", "ca", CA);
    ca.issue("leaf", "middle", NODE);

    assertThatThrownBy(() -> load("leaf.crt", "leaf.key", "ca.crt"))
        .hasMessageContaining("not signed by a CA in tls.ca-file (its issuer is CN=middle)");
  }

  @Test
  void weakKeyIsRefused() throws Exception {
    ca.openssl("genrsa -out weak.key 768");
    ca.sign("weak");

    assertThatThrownBy(() -> load("weak.crt", "weak.key", "ca.crt"))
        .hasMessageContaining("other nodes would reject this certificate");
  }

  @Test
  void selfSignedCertificateCanBeItsOwnCa() throws Exception {
    load("ca.crt", "ca.key", "ca.crt");
  }

  @Test
  void expiredCertificateIsRefusedOnlyBetweenNodes() throws Exception {
    clockOffset = Duration.ofDays(31);

    assertThatThrownBy(() -> load("n.crt", "n.key", "ca.crt"))
        .hasMessageContaining("the certificate CN=n expired at");
    load("n.crt", "n.key", "ca.crt", "clients: required");
  }

  @Test
  void expiredCertificateThatPeersTrustDirectlyStillServes() throws Exception {
    ca.openssl("x509 -req -in n.csr -signkey n.key -days 0 -out self.crt");
    clockOffset = Duration.ofDays(1);

    load("self.crt", "n.key", "self.crt");
  }

  @Test
  void reloadKeepsTheOldCertificateUntilTheNewOneIsUsable() throws Exception {
    Certificates certificates = load("n.crt", "n.key", "ca.crt");
    Certificates.Contexts old = certificates.current();

    ca.issue("n", "ca", "extendedKeyUsage=serverAuth");
    certificates.reloadIfChanged();
    assertThat(certificates.current()).isSameAs(old);

    ca.issue("n", "ca", NODE);
    clockOffset = Duration.ofDays(-1);
    certificates.reloadIfChanged();
    assertThat(certificates.current()).as("not valid yet").isSameAs(old);

    clockOffset = Duration.ZERO;
    certificates.reloadIfChanged();
    assertThat(certificates.current()).isNotSameAs(old);
  }
}
