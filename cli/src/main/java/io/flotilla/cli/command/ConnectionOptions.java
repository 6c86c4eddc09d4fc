package io.flotilla.cli.command;

import io.flotilla.cli.cert.CertificateFile;
import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.local.ClusterFiles;
import io.flotilla.cli.local.LocalCluster;
import io.flotilla.cli.local.LocalClusterPlan;
import io.flotilla.cli.local.NodePlan;
import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.TlsChannelCredentials;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Endpoint, authentication and timeout options shared by all cluster commands. */
final class ConnectionOptions {
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);

  @Option(
      names = {"-e", "--endpoint"},
      hideParamSyntax = true,
      split = ClusterCommand.COMMA,
      paramLabel = "HOST:PORT",
      description =
          "Admin endpoint of any node. Repeatable or comma-separated; the first node to respond is used."
              + " Default: FLOTILLA_ENDPOINTS (comma-separated), the cluster in --dir, or"
              + " the node of /etc/flotilla/node.yaml.")
  private List<HostPort> endpoints = new ArrayList<>();

  @Option(
      names = "--token",
      paramLabel = "TOKEN",
      description =
          "Admin token. Default: FLOTILLA_TOKEN; the file in FLOTILLA_SET_ADMIN_TOKEN_FILE or"
              + " FLOTILLA_TOKEN_FILE; or the token of the nodes in --dir or /etc/flotilla, if they are"
              + " the ones addressed.")
  private @Nullable String token;

  @Option(
      names = "--timeout",
      paramLabel = "TIME",
      description =
          "Request timeout, for example 500ms, 10s or 2m. The default depends on the command.")
  private @Nullable Duration timeout;

  @Option(
      names = "--dir",
      paramLabel = "DIR",
      description =
          "Directory that `flotilla up` or `flotilla prepare` created. Default: FLOTILLA_DIR,"
              + " or .flotilla.")
  private @Nullable String directory;

  @Option(
      names = "--cacert",
      paramLabel = "FILE",
      description =
          "Connect with TLS and verify nodes against the CA certificates in this PEM"
              + " file. Default: FLOTILLA_CACERT, the CA of the nodes in --dir or /etc/flotilla if they require TLS, or no TLS.")
  private @Nullable String caFile;

  private List<HostPort> argument = List.of();

  /** Opens a session with the first node that responds. */
  AdminSession open(CliContext context) {
    return open(context, DEFAULT_TIMEOUT);
  }

  /** Opens a session with the first node that responds, using a different default timeout. */
  AdminSession open(CliContext context, Duration defaultTimeout) {
    return AdminSession.open(
        endpoints(context), token(context), timeout(defaultTimeout), channels(context));
  }

  /** Opens a session with a specific node. */
  AdminSession open(CliContext context, HostPort endpoint, Duration defaultTimeout) {
    return AdminSession.open(
        List.of(endpoint), token(context), timeout(defaultTimeout), channels(context));
  }

  /** Opens a session with a node of any cluster, which gets no other cluster's token. */
  AdminSession openArgument(CliContext context, HostPort endpoint, Duration defaultTimeout) {
    argument = List.of(endpoint);
    return open(context, endpoint, defaultTimeout);
  }

  private Function<HostPort, ManagedChannel> channels(CliContext context) {
    return channels(context, caFile, files(context));
  }

  private static String caFile(CliContext context, @Nullable String option, ClusterFiles files) {
    String file =
        option == null ? context.environment().getOrDefault("FLOTILLA_CACERT", "") : option;
    return file.isBlank() ? files.caFile(context.environment()) : file;
  }

  /** Uses the CA of the option, the environment or the nodes' files, in that order. */
  static Function<HostPort, ManagedChannel> channels(
      CliContext context, @Nullable String caFile, ClusterFiles files) {
    String file = caFile(context, caFile, files);
    if (file.isBlank()) {
      return context.channels();
    }
    try {
      byte[] pem =
          CertificateFile.encode(
              CertificateFile.readServerAuthorities(
                  context.workingDirectory().resolve(file.strip()), "bad-cacert"));
      ChannelCredentials tls =
          TlsChannelCredentials.newBuilder().trustManager(new ByteArrayInputStream(pem)).build();
      return endpoint -> CliContext.channel(endpoint, tls);
    } catch (IOException | InvalidPathException e) {
      throw new CliException(
          ExitCode.USAGE, "bad-cacert", "Cannot read a PEM certificate from " + file + ".", e);
    }
  }

  Duration timeout(Duration defaultTimeout) {
    return timeout == null ? defaultTimeout : timeout;
  }

  String token(CliContext context) {
    return token(context, token, files(context), isLocalCluster(context));
  }

  /**
   * Returns the token of the option, the environment or the nodes' files.
   *
   * @param prefersFiles for a local cluster, whose token a user has no reason to export
   */
  static String token(
      CliContext context, @Nullable String option, ClusterFiles files, boolean prefersFiles) {
    Map<String, String> environment = context.environment();
    String raw =
        Optional.ofNullable(option)
            .or(() -> firstLine(context, prefersFiles ? "FLOTILLA_SET_ADMIN_TOKEN_FILE" : ""))
            .or(() -> prefersFiles ? readableToken(files) : Optional.empty())
            .or(() -> Optional.ofNullable(environment.get("FLOTILLA_TOKEN")))
            .or(() -> firstLine(context, "FLOTILLA_SET_ADMIN_TOKEN_FILE"))
            .or(() -> firstLine(context, "FLOTILLA_TOKEN_FILE"))
            .orElseGet(files::token);
    // A token read from a file saved on Windows may have a leading BOM and a trailing CR.
    String cleaned = raw.replace("\ufeff", "").strip();
    if (!cleaned.chars().allMatch(c -> c >= ' ' && c < 0x7f)) {
      throw new CliException(
          ExitCode.USAGE,
          "bad-token",
          "Invalid admin token: it must contain only printable ASCII characters.");
    }
    return cleaned;
  }

  private static Optional<String> readableToken(ClusterFiles files) {
    try {
      return Optional.of(files.token()).filter(token -> !token.isEmpty());
    } catch (CliException e) {
      return Optional.empty();
    }
  }

  /** Reads the file that a variable names. Without it, the node reports that it needs a token. */
  private static Optional<String> firstLine(CliContext context, String variable) {
    String file = context.environment().getOrDefault(variable, "").strip();
    try (Stream<String> lines =
        file.isEmpty() ? Stream.empty() : Files.lines(context.workingDirectory().resolve(file))) {
      return lines.findFirst();
    } catch (IOException | UncheckedIOException | InvalidPathException e) {
      return Optional.empty();
    }
  }

  /** Returns the local cluster of {@code flotilla up}, which may not exist. */
  LocalCluster localCluster(CliContext context) {
    return LocalCluster.at(LocalCluster.directory(context, directory));
  }

  /**
   * Returns the endpoints from the options, the environment or the local cluster, in that order.
   */
  List<HostPort> endpoints(CliContext context) {
    List<HostPort> named = namedEndpoints(context);
    if (!named.isEmpty()) {
      return named;
    }
    LocalClusterPlan plan = localCluster(context).read();
    if (plan != null) {
      return plan.nodes().stream().map(NodePlan::adminEndpoint).toList();
    }
    ClusterFiles files = files(context);
    if (files.nodes().isEmpty()) {
      throw new CliException(
          ExitCode.UNREACHABLE,
          "no-cluster-named",
          "No endpoint specified and no local cluster found in "
              + LocalCluster.directory(context, directory)
              + ". Set an admin endpoint with --endpoint HOST:PORT or FLOTILLA_ENDPOINTS, or"
              + " run `flotilla up`.");
    }
    return files.endpoints(!caFile(context, caFile, files).isBlank());
  }

  private List<HostPort> namedEndpoints(CliContext context) {
    if (!argument.isEmpty()) {
      return argument;
    }
    if (!endpoints.isEmpty() || directory != null) {
      return endpoints;
    }
    try {
      return HostPort.parseList(context.environment().getOrDefault("FLOTILLA_ENDPOINTS", ""));
    } catch (IllegalArgumentException e) {
      throw new CliException(
          ExitCode.USAGE, "bad-endpoints", "FLOTILLA_ENDPOINTS: " + e.getMessage() + ".", e);
    }
  }

  boolean hasTimeout() {
    return timeout != null;
  }

  private boolean isLocalCluster(CliContext context) {
    return namedEndpoints(context).isEmpty() && localCluster(context).read() != null;
  }

  /** Returns this host's files of the cluster that the command addresses. */
  private ClusterFiles files(CliContext context) {
    Path path = LocalCluster.directory(context, directory);
    boolean isNamed = directory != null || context.environment().containsKey("FLOTILLA_DIR");
    // Another account could otherwise make this one send any file as the token, to any host.
    Supplier<ClusterFiles> inDirectory =
        () -> isNamed || isOwn(path) ? ClusterFiles.inDirectory(path) : ClusterFiles.NONE;
    Path nodeFile = context.nodeFile();
    Supplier<ClusterFiles> installed =
        () -> nodeFile == null ? ClusterFiles.NONE : ClusterFiles.of(List.of(nodeFile));
    List<HostPort> named = namedEndpoints(context);
    if (named.isEmpty() || directory != null) {
      ClusterFiles local = inDirectory.get();
      return isNamed || !local.nodes().isEmpty() || isLocalCluster(context)
          ? local
          : installed.get();
    }
    return ifAt(named, inDirectory).or(() -> ifAt(named, installed)).orElse(ClusterFiles.NONE);
  }

  private static boolean isOwn(Path path) {
    try {
      String owner = Files.getOwner(path, LinkOption.NOFOLLOW_LINKS).getName();
      // A user without a name appears as a question mark, and its files have a numeric owner.
      return owner.replaceFirst("^\\d+$", "?").equals(System.getProperty("user.name"));
    } catch (IOException e) {
      return false;
    }
  }

  /** Files that are unusable must not fail a command for another cluster. */
  private static Optional<ClusterFiles> ifAt(List<HostPort> named, Supplier<ClusterFiles> files) {
    try {
      return Optional.of(files.get()).filter(each -> each.includes(named));
    } catch (CliException e) {
      return Optional.empty();
    }
  }
}
