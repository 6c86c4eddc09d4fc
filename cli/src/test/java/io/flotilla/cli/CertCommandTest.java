package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.cert.CertificateFile;
import io.flotilla.cli.cert.CertificateReport;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.Terminal;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code flotilla cert}. {@code TlsClusterTest} runs a cluster with its files. */
@Tag("slow")
final class CertCommandTest {
  @TempDir private Path directory = Path.of("");

  private String cert(ExitCode expected, String args) {
    StringWriter output = new StringWriter();
    CliContext context =
        new CliContext(
            new PrintWriter(output),
            new PrintWriter(output),
            Map.of(),
            directory,
            Terminal.PLAIN,
            endpoint -> {
              throw new AssertionError("needs no cluster");
            });
    int exitCode = Flotilla.commandLine(context).execute(("cert " + args).split(" ", -1));
    assertThat(exitCode).as(output.toString()).isEqualTo(expected.number());
    return output.toString();
  }

  private String cert(String args) {
    return cert(ExitCode.OK, args);
  }

  private Path file(String name) {
    return directory.resolve("certs").resolve(name);
  }

  private X509Certificate certificate(String name) {
    return CertificateFile.read(file(name + ".crt"), "").getFirst();
  }

  private String mode(String name) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file(name)));
  }

  @ParameterizedTest
  @ValueSource(strings = {"ec", "rsa"})
  void nodesAndClientsHaveSeparateAuthorities(String keyType) throws Exception {
    cert("create-ca --key-type " + keyType);
    assertThat(cert("create-node n1 db1.example 10.0.0.1 [::1] *.db.example flotilla_a"))
        .contains("key-file: " + file("node.n1.key"), "nodes: required");
    assertThat(cert("create-client shop --key-type " + keyType))
        .contains("client-ca-file: " + file("client-ca.crt"), "--cert " + file("client.shop.crt"));

    certificate("node.n1").verify(certificate("ca").getPublicKey());
    certificate("client.shop").verify(certificate("client-ca").getPublicKey());
    assertThat(certificate("ca").getPublicKey())
        .isNotEqualTo(certificate("client-ca").getPublicKey());
    assertThat(cert("list"))
        .containsPattern("certs/ca.crt +ca +valid")
        .containsPattern("client.shop.crt +client +valid")
        .containsPattern("node.n1.crt +node +valid")
        .contains("db1.example,10.0.0.1,0:0:0:0:0:0:0:1,*.db.example,flotilla_a");
    assertThat(mode("")).isEqualTo("rwx------");
    for (String name : List.of("ca", "client-ca", "node.n1", "client.shop")) {
      assertThat(mode(name + ".key")).isEqualTo("rw-------");
      assertThat(mode(name + ".crt")).isEqualTo("rw-r--r--");
    }
  }

  @Test
  void filesAreReplacedOnlyOnRequestAndACaNever() {
    cert("create-ca");
    cert("create-node n1 localhost");
    X509Certificate ca = certificate("ca");
    X509Certificate node = certificate("node.n1");

    assertThat(cert(ExitCode.USAGE, "create-ca")).contains("already exists");
    assertThat(cert(ExitCode.USAGE, "create-node n1 localhost")).contains("--overwrite");
    assertThat(certificate("node.n1")).isEqualTo(node);
    cert("create-node n1 localhost --overwrite");
    assertThat(certificate("node.n1")).isNotEqualTo(node);
    assertThat(certificate("ca")).isEqualTo(ca);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          create-node n1                          | HOST
          create-node n1 db1:6379                 | without a port
          create-node n1 db1,db2                  | as its own argument
          create-node n1 10.0.0.256               | not a valid host
          create-node n1 0.0.0.0                  | listen wildcard
          create-node ../n1 db1                   | not a valid name
          create-client shop --days 0             | --days must be between
          create-client shop --certs-dir absent   | flotilla cert create-ca
          list certs/ca.key                       | it contains none
          list --certs-dir absent                 | no such file or directory
          """)
  void badInputCreatesNothing(String args, String message) throws IOException {
    cert("create-ca");

    assertThat(cert(ExitCode.USAGE, args)).contains(message);
    try (Stream<Path> files = Files.walk(directory)) {
      assertThat(files.filter(Files::isRegularFile)).hasSize(4);
    }
  }

  @Test
  void caIsFoundByItsKey() throws Exception {
    cert("create-ca");
    X509Certificate ca = certificate("ca");
    Files.write(file("ca.crt"), CertificateFile.encode(List.of(certificate("client-ca"))));
    assertThat(cert(ExitCode.USAGE, "create-node n1 db1")).contains("is not the key of a CA");

    Files.write(file("ca.crt"), CertificateFile.encode(List.of(certificate("client-ca"), ca)));
    cert("create-node n1 db1");
    certificate("node.n1").verify(ca.getPublicKey());
  }

  @Test
  void certificateExpiresWithItsCa() throws Exception {
    cert("create-ca --days 10");

    assertThat(cert("create-node n1 db1 -o json")).contains("\"state\" : \"expiring\"");
    assertThat(certificate("node.n1").getNotAfter()).isEqualTo(certificate("ca").getNotAfter());
    Instant later = Instant.now().plus(Duration.ofDays(11));
    assertThat(new CertificateReport(List.of(file("node.n1.crt")), later).json().toString())
        .contains("\"state\":\"expired\"");
  }

  @ParameterizedTest
  @ValueSource(strings = {"ISO-8859-1", "UTF-16"})
  void readsTrustedBlocksAndAnyEncoding(Charset charset) throws IOException {
    cert("create-ca");
    String pem = Files.readString(file("ca.crt"), StandardCharsets.US_ASCII);
    String saved = "# Zoë\r\n" + pem.replace("CERTIFICATE", "TRUSTED CERTIFICATE");
    Files.write(file("saved.crt"), saved.getBytes(charset));

    assertThat(certificate("saved")).isEqualTo(certificate("ca"));
  }

  private void save(String name, String label, byte[] der) throws IOException {
    Files.writeString(
        file(name),
        "-----BEGIN %1$s-----\n%2$s\n-----END %1$s-----\n"
            .formatted(label, Base64.getMimeEncoder().encodeToString(der)));
  }

  /** The settings are those of {@code openssl x509 -addtrust} and {@code -addreject}. */
  @ParameterizedTest
  @CsvSource({
    "no settings, '', true",
    "trusts serverAuth, 300c300a06082b06010505070301, true",
    "rejects emailProtection, 300ca00a06082b06010505070304, true",
    "trusts emailProtection, 300c300a06082b06010505070304, false",
    "rejects serverAuth, 300ca00a06082b06010505070301, false"
  })
  void cacertFollowsTrustSettings(String name, String settings, boolean trusted) throws Exception {
    cert("create-ca");
    HexFormat hex = HexFormat.of();
    X509Certificate ca = certificate("ca");
    save("t.crt", "TRUSTED CERTIFICATE", hex.parseHex(hex.formatHex(ca.getEncoded()) + settings));
    Files.write(
        file("t.crt"), Files.readAllBytes(file("client-ca.crt")), StandardOpenOption.APPEND);

    assertThat(CertificateFile.readServerAuthorities(file("t.crt"), "").contains(ca))
        .as(name)
        .isEqualTo(trusted);
  }

  @Test
  void cacertMayBePkcs7() throws Exception {
    cert("create-ca");
    List<X509Certificate> both = List.of(certificate("ca"), certificate("client-ca"));
    CertificateFactory factory = CertificateFactory.getInstance("X.509");
    save("ca.p7b", "PKCS7", factory.generateCertPath(both).getEncoded("PKCS7"));

    assertThat(CertificateFile.readServerAuthorities(file("ca.p7b"), "")).hasSameElementsAs(both);
  }
}
