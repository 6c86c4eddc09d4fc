package io.flotilla.cli.command;

import io.flotilla.cli.cert.CertificateFile;
import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.local.InstalledNode;
import io.flotilla.cli.local.LocalCluster;
import io.flotilla.cli.local.LocalClusterPlan;
import io.flotilla.cli.local.LocalTls;
import io.flotilla.cli.local.NodePlan;
import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.TlsChannelCredentials;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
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
              + " Default: FLOTILLA_ENDPOINTS (comma-separated), the local cluster in --dir, or"
              + " the node of /etc/flotilla/node.yaml.")
  private List<HostPort> endpoints = new ArrayList<>();

  @Option(
      names = "--token",
      paramLabel = "TOKEN",
      description =
          "Admin token, if the cluster requires one. Default: FLOTILLA_TOKEN, or the"
              + " contents of the file named by FLOTILLA_SET_ADMIN_TOKEN_FILE (as in a node's"
              + " container).")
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
          "Directory of a local cluster created by `flotilla up`. Default: FLOTILLA_DIR,"
              + " or .flotilla.")
  private @Nullable String directory;

  @Option(
      names = "--cacert",
      paramLabel = "FILE",
      description =
          "Connect with TLS and verify nodes against the CA certificates in this PEM"
              + " file. Default: FLOTILLA_CACERT, the CA of a local cluster that requires TLS, or no TLS.")
  private @Nullable String caFile;

  private boolean endpointInArguments;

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

  /** Opens a session with a node of any cluster, which must not get the installed node's token. */
  AdminSession openArgument(CliContext context, HostPort endpoint, Duration defaultTimeout) {
    endpointInArguments = true;
    return open(context, endpoint, defaultTimeout);
  }

  private Function<HostPort, ManagedChannel> channels(CliContext context) {
    boolean local =
        endpoints.isEmpty()
            && (directory != null
                || context.environment().getOrDefault("FLOTILLA_ENDPOINTS", "").isBlank());
    InstalledNode installed = installedNode(context);
    return installed != null
        ? channels(context, caFile(context, installed), null)
        : channels(context, caFile, local ? localCluster(context) : null);
  }

  /** Uses the CA of the option, the environment or the local cluster, in that order. */
  static Function<HostPort, ManagedChannel> channels(
      CliContext context, @Nullable String caFile, @Nullable LocalCluster local) {
    String file =
        caFile == null ? context.environment().getOrDefault("FLOTILLA_CACERT", "") : caFile;
    if (file.isBlank() && local != null) {
      file = LocalTls.caFile(local, context.environment());
    }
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
    String raw = token == null ? context.environment().get("FLOTILLA_TOKEN") : token;
    if (raw == null) {
      raw = tokenOfNode(context);
    }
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

  /**
   * Reads the token file of a node configured by the same environment, as in its container, or of
   * the installed node.
   */
  private String tokenOfNode(CliContext context) {
    String file = context.environment().getOrDefault("FLOTILLA_SET_ADMIN_TOKEN_FILE", "");
    if (file.isBlank()) {
      InstalledNode installed = installedNode(context);
      return installed == null ? "" : installed.token();
    }
    try (Stream<String> lines = Files.lines(context.workingDirectory().resolve(file.strip()))) {
      return lines.findFirst().orElse("");
    } catch (IOException | UncheckedIOException | InvalidPathException e) {
      return ""; // the node will report that a token is required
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
    if (!endpoints.isEmpty()) {
      return endpoints;
    }
    String configured = context.environment().getOrDefault("FLOTILLA_ENDPOINTS", "");
    if (!configured.isBlank() && directory == null) {
      try {
        return HostPort.parseList(configured);
      } catch (IllegalArgumentException e) {
        throw new CliException(
            ExitCode.USAGE, "bad-endpoints", "FLOTILLA_ENDPOINTS: " + e.getMessage() + ".", e);
      }
    }
    InstalledNode installed = installedNode(context);
    if (installed != null) {
      return List.of(installed.adminEndpoint(!caFile(context, installed).isBlank()));
    }
    LocalClusterPlan plan = localCluster(context).read();
    if (plan == null) {
      throw new CliException(
          ExitCode.UNREACHABLE,
          "no-cluster-named",
          "No endpoint specified and no local cluster found in "
              + LocalCluster.directory(context, directory)
              + ". Set an admin endpoint with --endpoint HOST:PORT or FLOTILLA_ENDPOINTS, or"
              + " run `flotilla up`.");
    }
    return plan.nodes().stream().map(NodePlan::adminEndpoint).toList();
  }

  boolean hasTimeout() {
    return timeout != null;
  }

  /** Returns this host's node, unless anything else names a cluster. */
  private @Nullable InstalledNode installedNode(CliContext context) {
    Path file = context.nodeFile();
    boolean named =
        !endpoints.isEmpty()
            || endpointInArguments
            || directory != null
            || context.environment().containsKey("FLOTILLA_DIR")
            || !context.environment().getOrDefault("FLOTILLA_ENDPOINTS", "").isBlank();
    return file == null || named || localCluster(context).read() != null
        ? null
        : InstalledNode.find(file);
  }

  private String caFile(CliContext context, InstalledNode installed) {
    String given =
        caFile == null ? context.environment().getOrDefault("FLOTILLA_CACERT", "") : caFile;
    return given.isBlank() ? installed.caFile() : given;
  }
}
