package io.flotilla.cli;

import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.TlsChannelCredentials;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Where the cluster is, who asks, and how patient one is: the same options on every command. */
final class ConnectionOptions {
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);

  @Option(
      names = {"-e", "--endpoint"},
      paramLabel = "HOST:PORT",
      description =
          "An admin endpoint of any node; may be repeated, and the first node to answer is used."
              + " Default: FLOTILLA_ENDPOINTS (separated by commas), else the cluster of `flotilla up` in --dir.")
  private List<HostPort> endpoints = new ArrayList<>();

  @Option(
      names = "--token",
      paramLabel = "TOKEN",
      description =
          "The admin token, where one is configured. Default: FLOTILLA_TOKEN, else what is in the file that"
              + " FLOTILLA_SET_ADMIN_TOKEN_FILE names, as in a node's container.")
  private @Nullable String token;

  @Option(
      names = "--timeout",
      paramLabel = "TIME",
      description =
          "How long to wait for an answer: 500ms, 10s, 2m. Default: what the command needs.")
  private @Nullable Duration timeout;

  @Option(
      names = "--dir",
      paramLabel = "DIR",
      description =
          "The directory of a cluster of `flotilla up`. Default: FLOTILLA_DIR, else .flotilla.")
  private @Nullable String directory;

  @Option(
      names = "--cacert",
      paramLabel = "FILE",
      description =
          "Speak TLS, to nodes whose certificates an authority in this PEM file has signed. Default: FLOTILLA_CACERT,"
              + " else no TLS.")
  private @Nullable String authorities;

  /** A session with the first node that answers. */
  AdminSession open(Context context) {
    return open(context, DEFAULT_TIMEOUT);
  }

  /** The same, for a command that needs another time by default. */
  AdminSession open(Context context, Duration defaultTimeout) {
    return AdminSession.open(
        endpoints(context), token(context), timeout(defaultTimeout), channels(context));
  }

  /** A session with just this node. */
  AdminSession open(Context context, HostPort endpoint, Duration defaultTimeout) {
    return AdminSession.open(
        List.of(endpoint), token(context), timeout(defaultTimeout), channels(context));
  }

  private Function<HostPort, ManagedChannel> channels(Context context) {
    String file =
        authorities == null
            ? context.environment().getOrDefault("FLOTILLA_CACERT", "")
            : authorities;
    if (file.isBlank()) {
      return context.channels();
    }
    try {
      String text = Files.readString(context.workingDirectory().resolve(file.strip()));
      byte[] pem = text.replace("\ufeff", "").getBytes(StandardCharsets.UTF_8);
      if (CertificateFactory.getInstance("X.509")
          .generateCertificates(new ByteArrayInputStream(pem))
          .isEmpty()) {
        throw new CertificateException("there is none in it");
      }
      ChannelCredentials tls =
          TlsChannelCredentials.newBuilder().trustManager(new ByteArrayInputStream(pem)).build();
      return endpoint -> Context.channel(endpoint, tls);
    } catch (IOException | InvalidPathException | CertificateException e) {
      throw new CliException(
          ExitCode.USAGE, "bad-cacert", "No certificate in PEM can be read from " + file + ".", e);
    }
  }

  Duration timeout(Duration defaultTimeout) {
    return timeout == null ? defaultTimeout : timeout;
  }

  String token(Context context) {
    String typed = token == null ? context.environment().get("FLOTILLA_TOKEN") : token;
    if (typed == null) {
      typed = tokenOfNode(context);
    }
    // Out of a file that was saved on Windows it may have a mark before it, and a CR behind.
    String said = typed.replace("\ufeff", "").strip();
    if (!said.chars().allMatch(c -> c >= ' ' && c < 0x7f)) {
      throw new CliException(
          ExitCode.USAGE,
          "bad-token",
          "The token has more than letters, digits and signs of ASCII; no cluster has such a one.");
    }
    return said;
  }

  /** The token of a node whose settings stand in the same variables, as in its container. */
  private static String tokenOfNode(Context context) {
    String file = context.environment().getOrDefault("FLOTILLA_SET_ADMIN_TOKEN_FILE", "");
    if (file.isBlank()) {
      return "";
    }
    try (Stream<String> lines = Files.lines(context.workingDirectory().resolve(file.strip()))) {
      return lines.findFirst().orElse("");
    } catch (IOException | UncheckedIOException | InvalidPathException e) {
      return ""; // then the node says that it wants one
    }
  }

  /** The cluster of {@code flotilla up}, which need not exist. */
  LocalCluster localCluster(Context context) {
    return LocalCluster.at(LocalCluster.directory(context, directory));
  }

  /** Where to look: options, then the environment, then the local cluster. */
  List<HostPort> endpoints(Context context) {
    if (!endpoints.isEmpty()) {
      return endpoints;
    }
    String named = context.environment().getOrDefault("FLOTILLA_ENDPOINTS", "");
    if (!named.isBlank() && directory == null) {
      try {
        return HostPort.parseList(named);
      } catch (IllegalArgumentException e) {
        throw new CliException(
            ExitCode.USAGE, "bad-endpoints", "FLOTILLA_ENDPOINTS: " + e.getMessage() + ".", e);
      }
    }
    ClusterPlan plan = localCluster(context).read();
    if (plan == null) {
      throw new CliException(
          ExitCode.UNREACHABLE,
          "no-cluster-named",
          "No cluster is named, and there is none of `flotilla up` in "
              + LocalCluster.directory(context, directory)
              + ". Name an admin endpoint by --endpoint HOST:PORT or FLOTILLA_ENDPOINTS.");
    }
    return plan.nodes().stream().map(NodePlan::adminEndpoint).toList();
  }
}
