package io.flotilla.node.tls;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.config.NodeConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import javax.net.ssl.SSLContext;
import org.opentest4j.TestAbortedException;

/** A test CA that signs certificates with OpenSSL, so that tests read realistic files. */
public final class Authority {
  private final Path directory;

  /** Creates a CA; skips the test if OpenSSL is not installed. */
  public Authority(Path directory) throws Exception {
    this.directory = Files.createDirectories(directory);
    openssl("ecparam -name prime256v1 -genkey -out ca.key");
    openssl("req -x509 -key ca.key -out ca.crt -subj /CN=" + directory.getFileName());
    Files.writeString(directory.resolve("names"), "subjectAltName=IP:127.0.0.1\n");
  }

  /** Returns one of its files: ca.crt, NAME.crt or NAME.key. */
  public Path file(String name) {
    return directory.resolve(name);
  }

  /** Creates a key and a certificate with this name. */
  public Authority issue(String name) throws Exception {
    openssl("ecparam -name prime256v1 -genkey -out " + name + ".key");
    sign(name);
    return this;
  }

  /** Creates a key and a certificate, signed by the named certificate, with these extensions. */
  void issue(String name, String issuer, String extensions) throws Exception {
    Files.writeString(file("extensions"), extensions + "\n");
    openssl("ecparam -name prime256v1 -genkey -out " + name + ".key");
    openssl("req -new -key %1$s.key -out %1$s.csr -subj /CN=%1$s".formatted(name));
    openssl(
        "x509 -req -in %1$s.csr -CA %2$s.crt -CAkey %2$s.key -extfile extensions -out %1$s.crt"
                .formatted(name, issuer)
            + " -CAcreateserial");
  }

  void sign(String name) throws Exception {
    openssl("req -new -key %1$s.key -out request -subj /CN=%1$s".formatted(name));
    openssl(
        "x509 -req -in request -CA ca.crt -CAkey ca.key -CAcreateserial -extfile names -out "
            + name
            + ".crt");
  }

  void openssl(String args) throws Exception {
    Process process;
    try {
      process =
          new ProcessBuilder(("openssl " + args).split(" ", -1))
              .directory(directory.toFile())
              .redirectErrorStream(true)
              .start();
    } catch (IOException e) {
      throw new TestAbortedException("openssl is not installed", e);
    }
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
  }

  /**
   * Returns the context of a client that presents the named certificate and trusts the given CA.
   */
  public SSLContext client(String name, Authority trusted) throws Exception {

    return new Certificates(
            NodeConfig.parse(
                name,
                "{node: {name: n, directory: d}, tls: {certificate-file: %s, key-file: %s, ca-file: %s}}"
                    .formatted(file(name + ".crt"), file(name + ".key"), trusted.file("ca.crt"))),
            InstantSource.system())
        .current()
        .forNodes();
  }
}
