package io.flotilla.cli.local;

import io.flotilla.cli.cert.CertificateDirectory;
import io.flotilla.cli.cert.KeyType;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.output.PendingFile;
import io.flotilla.proto.text.AdminTokens;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.bouncycastle.util.IPAddress;

/**
 * The directory of {@code flotilla prepare}. A later node is a copy of the first, with its own
 * name, zone, addresses and certificate.
 *
 * <pre>
 *   certs/    the directory of `flotilla cert`, with the keys of the CAs
 *   HOST/     all that one node needs; it appears complete or not at all
 * </pre>
 */
public record PreparedCluster(Path directory) {
  public static final int DEFAULT_PORT = 6379;

  private static final String SETTINGS = "node.yaml";
  private static final String PASSWORD = "password";
  private static final String CERTIFICATE = "node.crt";
  private static final String KEY = "node.key";

  /** The distance between a node's client, Raft, peer, admin and HTTP ports. */
  private static final int PORT_STRIDE = 10_000;

  /** Returns the settings of the first node, in which only the ports of the addresses matter. */
  public static Map<String, String> firstSettings(int port, boolean plain) {
    Map<String, Integer> ports = new LinkedHashMap<>();
    NodePlan.portNames().forEach(name -> ports.put(name, port + ports.size() * PORT_STRIDE));
    if (plain) {
      ports.put("plain", port + 1);
      ports.put("sentinel", port + 2 * PORT_STRIDE + 1);
    }
    Map<String, String> settings = new LinkedHashMap<>();
    settings.put("node.name", "");
    settings.put("node.zone", "");
    settings.put("node.directory", "/var/lib/flotilla");
    ports.forEach((name, each) -> settings.put("listen." + name, "0.0.0.0:" + each));
    settings.put("client.password-file", PASSWORD);
    if (plain) {
      settings.put("sentinel.password-file", PASSWORD);
    }
    settings.put("admin.token-file", AdminTokens.FILE_NAME);
    settings.put("admin.second-token-file", "second.token");
    settings.put("admin.operators-file", "operators");
    settings.put("tls.certificate-file", CERTIFICATE);
    settings.put("tls.key-file", KEY);
    settings.put("tls.ca-file", "ca.crt");
    settings.put("tls.clients", "required");
    settings.put("tls.nodes", "required");
    settings.put("tls.http", "true");
    return settings;
  }

  /** Returns the nodes in the order of their creation. */
  public List<NodeFile> nodes() {
    if (!Files.isDirectory(directory.resolve("certs"))) {
      return List.of();
    }
    return list(directory).stream()
        .filter(each -> !String.valueOf(each.getFileName()).startsWith("."))
        .map(each -> each.resolve(SETTINGS))
        .filter(Files::exists)
        .map(NodeFile::read)
        .sorted(
            Comparator.comparingInt((NodeFile node) -> nameOf(node).length())
                .thenComparing(PreparedCluster::nameOf))
        .toList();
  }

  public Optional<NodeFile> node(String host) {
    return Optional.of(directory.resolve(host).resolve(SETTINGS))
        .filter(Files::exists)
        .map(NodeFile::read);
  }

  public static String nameOf(NodeFile node) {
    return node.get("node.name");
  }

  public static String zoneOf(NodeFile node) {
    return node.get("node.zone");
  }

  public static HostPort adminOf(NodeFile node) {
    return node.adminEndpoint(true);
  }

  /**
   * Writes a node's directory.
   *
   * @param firstSettings used only if this is the first node
   */
  public NodeFile add(String host, String zone, Map<String, String> firstSettings)
      throws GeneralSecurityException {
    Optional<NodeFile> first = nodes().stream().findFirst();
    CertificateDirectory certs =
        new CertificateDirectory(directory.resolve("certs"), Instant.now());
    try {
      if (Files.notExists(certs.nodeCa().certificate()) && first.isEmpty()) {
        certs.createAuthorities(KeyType.EC, Duration.ofDays(CertificateDirectory.CA_DAYS));
      }
      // Nodes are found by their directories, and the token of a running cluster would be lost.
      String name = certs.unusedNodeName();
      if (first.isEmpty() && !name.equals("n1")) {
        throw new CliException(
            ExitCode.USAGE,
            "no-nodes",
            directory
                + " has nodes' certificates but none of their directories. Restore one of them, or"
                + " choose another --dir for a new cluster.");
      }
      CertificateDirectory.Pair pair =
          certs.issue(
              name,
              List.of(host, "127.0.0.1"),
              KeyType.EC,
              Duration.ofDays(CertificateDirectory.CERTIFICATE_DAYS),
              false);
      Path next = Files.createTempDirectory(directory, ".node-");
      if (first.isPresent()) {
        copySharedFiles(first.get(), next);
      } else {
        createSharedFiles(certs, next);
      }
      Files.copy(pair.certificate(), next.resolve(CERTIFICATE));
      Files.copy(pair.key(), next.resolve(KEY));
      Map<String, String> template = first.map(NodeFile::settings).orElse(firstSettings);
      Files.writeString(next.resolve(SETTINGS), yaml(template, name, host, zone));
      Files.move(next, directory.resolve(host));
      return node(host).orElseThrow();
    } catch (IOException e) {
      throw PendingFile.unwritable(directory.resolve(host), e);
    }
  }

  private static void createSharedFiles(CertificateDirectory certs, Path to) throws IOException {
    SecretFiles.write(to.resolve(AdminTokens.FILE_NAME), SecretFiles.generate());
    SecretFiles.write(to.resolve(PASSWORD), SecretFiles.generate());
    Files.copy(certs.nodeCa().certificate(), to.resolve("ca.crt"));
    try (InputStream script = PreparedCluster.class.getResourceAsStream("install")) {
      Files.copy(Objects.requireNonNull(script), to.resolve("install"));
    }
    Files.setPosixFilePermissions(
        to.resolve("install"), PosixFilePermissions.fromString("rwx------"));
  }

  private static void copySharedFiles(NodeFile from, Path to) throws IOException {
    for (Path file : list(from.file().resolveSibling(""))) {
      String name = String.valueOf(file.getFileName());
      if (Files.isRegularFile(file) && !List.of(SETTINGS, CERTIFICATE, KEY).contains(name)) {
        Files.copy(file, to.resolve(name));
      }
    }
  }

  /** A host's own name often resolves to loopback there, so a named node listens everywhere. */
  private static String yaml(Map<String, String> template, String name, String host, String zone) {
    Map<String, String> settings = new LinkedHashMap<>(template);
    settings.put("node.name", name);
    settings.put("node.zone", zone);
    settings.values().remove("");
    template.forEach((key, value) -> {
      if (key.startsWith("listen.")) {
        String advertise = key.replace("listen.", "advertise.");
        int port = HostPort.parse(value).port();
        String address = new HostPort(host, port).toString();
        settings.put(key, IPAddress.isValid(host) ? address : "0.0.0.0:" + port);
        settings.compute(advertise, (any, old) -> IPAddress.isValid(host) ? null : address);
      }
    });
    StringBuilder yaml =
        new StringBuilder("# Written by `flotilla prepare`; safe to edit. Files are beside it.\n");
    settings.forEach((key, value) ->
        yaml.append(key).append(": ").append(LocalClusterPlan.quoted(value)).append('\n'));
    return yaml.toString();
  }

  private static List<Path> list(Path parent) {
    try (Stream<Path> entries = Files.list(parent)) {
      return entries.toList();
    } catch (IOException e) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE,
          "cannot-read",
          "Cannot read " + parent + ": " + PendingFile.describe(e) + ".",
          e);
    }
  }
}
