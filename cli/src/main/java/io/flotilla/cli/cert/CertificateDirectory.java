package io.flotilla.cli.cert;

import io.flotilla.cli.cert.CertificateAuthority.Credential;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.PendingFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The directory in which {@code flotilla cert} keeps certificates and keys.
 *
 * <p>It has two CAs, because nodes accept every certificate from their CA as a node. With only one,
 * a client could connect to the Raft port.
 */
public final class CertificateDirectory {
  public static final int CA_DAYS = 3650;

  /** The longest lifetime that macOS and iOS accept for a server's certificate. */
  public static final int CERTIFICATE_DAYS = 824;

  /** Part of a file name, and within X.509's limit of 64 characters for a common name. */
  private static final Pattern NAME = Pattern.compile("\\w[\\w.@-]{0,63}");

  /** The files of one certificate. */
  public record Pair(Path certificate, Path key) {}

  private final Path directory;
  private final Instant now;

  public CertificateDirectory(Path directory, Instant now) {
    this.directory = directory;
    this.now = now;
  }

  public Pair nodeCa() {
    return pair("ca");
  }

  public Pair clientCa() {
    return pair("client-ca");
  }

  /** Returns the first of n1, n2 and so on that has no certificate. */
  public String unusedNodeName() {
    int number = 1;
    while (Files.exists(pair("node.n" + number).certificate())) {
      number++;
    }
    return "n" + number;
  }

  /** Fails unless a certificate can name this host. */
  public static void requireValidHost(String host) {
    var unused = CertificateAuthority.hostName(host);
  }

  private Pair pair(String name) {
    return new Pair(directory.resolve(name + ".crt"), directory.resolve(name + ".key"));
  }

  /** Creates both CAs. They are never replaced, because their certificates would stop working. */
  public void createAuthorities(KeyType keyType, Duration lifetime)
      throws GeneralSecurityException, IOException {
    for (Pair ca : List.of(nodeCa(), clientCa())) {
      for (Path file : List.of(ca.certificate(), ca.key())) {
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
          throw new CliException(
              ExitCode.USAGE,
              "file-exists",
              file + " already exists. To create new CAs, choose another --certs-dir.");
        }
      }
    }
    try {
      if (!Files.isDirectory(directory)) {
        Files.createDirectories(
            directory,
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      }
    } catch (IOException e) {
      throw PendingFile.unwritable(directory, e);
    }
    write(nodeCa(), CertificateAuthority.create("Node CA", keyType, now, lifetime), false);
    write(clientCa(), CertificateAuthority.create("Client CA", keyType, now, lifetime), false);
  }

  /** Creates the certificate of a node with these hosts, or of a client if there are none. */
  public Pair issue(
      String name, List<String> hosts, KeyType keyType, Duration lifetime, boolean overwrite)
      throws GeneralSecurityException, IOException {
    if (!NAME.matcher(name).matches()) {
      throw new CliException(
          ExitCode.USAGE,
          "bad-name",
          "\"" + name + "\" is not a valid name. Use up to 64 letters, digits and . _ - @.");
    }
    Pair ca = hosts.isEmpty() ? clientCa() : nodeCa();
    if (Files.notExists(ca.certificate())) {
      throw new CliException(
          ExitCode.USAGE,
          "no-ca",
          ca.certificate() + " does not exist. Run `flotilla cert create-ca`, or set --certs-dir.");
    }
    Pair files = pair((hosts.isEmpty() ? "client." : "node.") + name);
    write(
        files,
        CertificateAuthority.load(ca.certificate(), ca.key(), now)
            .issue(name, hosts, keyType, now, lifetime),
        overwrite);
    return files;
  }

  /** Renames the files only when both are complete, so that a full disk keeps the old pair. */
  private static void write(Pair files, Credential credential, boolean overwrite) {
    try (PendingFile certificate = new PendingFile(files.certificate(), overwrite);
        PendingFile key = new PendingFile(files.key(), overwrite)) {
      String keyPem = CertificateFile.block("PRIVATE KEY", credential.key().getEncoded());
      key.write(out -> out.write(keyPem.getBytes(StandardCharsets.US_ASCII)));
      certificate.write(
          out -> out.write(CertificateFile.encode(List.of(credential.certificate()))));
      certificate.makePublic();
      key.commit();
      certificate.commit();
    }
  }

  /** Returns the certificate files, sorted by name; there is at least one. */
  public List<Path> certificateFiles() {
    String problem = "it has no .crt files";
    try (Stream<Path> entries = Files.list(directory)) {
      List<Path> files = entries.filter(f -> f.toString().endsWith(".crt")).sorted().toList();
      if (!files.isEmpty()) {
        return files;
      }
    } catch (IOException e) {
      problem = PendingFile.describe(e);
    }
    throw new CliException(
        ExitCode.USAGE,
        "no-certificates",
        "Cannot list the certificates in "
            + directory
            + ": "
            + problem
            + ". Name the files, set --certs-dir, or run `flotilla cert create-ca`.");
  }
}
