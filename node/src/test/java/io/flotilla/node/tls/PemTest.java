package io.flotilla.node.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PublicKey;
import java.util.Base64;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Keys come in many formats, depending on the tool; an invalid one must produce a clear error. */
final class PemTest {
  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "genrsa -out n.key 2048",
        "genrsa -traditional -out n.key 2048",
        "ecparam -name prime256v1 -genkey -out n.key",
        "ecparam -name secp384r1 -genkey -out n.key",
        "genpkey -algorithm ed25519 -out n.key"
      })
  void readsKeyAndChainFromOneCrlfFile(String keygenArgs) throws Exception {
    Authority authority = new Authority(directory);
    authority.openssl(keygenArgs);
    authority.sign("n");
    String all = (text("n.key") + text("n.crt") + text("ca.crt")).replace("\n", "\r\n");

    assertThat(Pem.certificates(all)).hasSize(2);
    PublicKey publicKey = Pem.certificates(all).getFirst().getPublicKey();
    assertThat(Pem.key(all, publicKey)).isNotNull();
    assertThat(Pem.key(text("ca.key"), publicKey)).isNull();
  }

  @Test
  void invalidFileErrorsNameProblem() throws Exception {
    new Authority(directory)
        .openssl("pkey -in ca.key -aes256 -passout pass:secret -out locked.key");
    PublicKey publicKey = Pem.certificates(text("ca.crt")).getFirst().getPublicKey();

    assertThatThrownBy(() -> Pem.key(text("locked.key"), publicKey))
        .hasMessageContaining("has a passphrase");
    assertThatThrownBy(() -> Pem.key(text("ca.crt"), publicKey))
        .hasMessageContaining("no private key");
    assertThatThrownBy(() -> Pem.certificates(text("ca.key")))
        .hasMessageContaining("no certificate");
  }

  @Test
  void readsPkcs7Bundle() throws Exception {
    new Authority(directory).openssl("crl2pkcs7 -nocrl -certfile ca.crt -out ca.p7b");

    assertThat(Pem.certificates(text("ca.p7b"))).isEqualTo(Pem.certificates(text("ca.crt")));
  }

  @ParameterizedTest
  @ValueSource(strings = {"30", "300c300a06", "020101", "30053003020101", "3003800101", "0000"})
  void damagedTrustSettingsAreRejected(String settings) throws Exception {
    new Authority(directory).openssl("x509 -in ca.crt -outform DER -out ca.der");
    HexFormat hex = HexFormat.of();
    byte[] der =
        hex.parseHex(hex.formatHex(Files.readAllBytes(directory.resolve("ca.der"))) + settings);
    String block =
        "-----BEGIN TRUSTED CERTIFICATE-----\n%s\n-----END TRUSTED CERTIFICATE-----\n"
            .formatted(Base64.getMimeEncoder().encodeToString(der));

    assertThatThrownBy(() -> Pem.certificates(block))
        .hasMessageContaining("certificate 1 of the file is damaged");
  }

  private String text(String file) throws IOException {
    return Files.readString(directory.resolve(file));
  }
}
