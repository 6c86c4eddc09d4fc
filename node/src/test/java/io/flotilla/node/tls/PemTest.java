package io.flotilla.node.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PublicKey;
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

  private String text(String file) throws IOException {
    return Files.readString(directory.resolve(file));
  }
}
