package io.flotilla.cli.client;

import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import java.io.PrintWriter;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A command's access to its environment. Tests substitute their own.
 *
 * @param out standard output, for results
 * @param err standard error, for everything else
 * @param environment the environment variables
 * @param workingDirectory the base for relative paths
 * @param terminal the capabilities of standard output
 * @param channels creates a channel to an admin endpoint without connecting
 * @param nodeFile where a package installs the settings of this host's node; null to look for none
 */
public record CliContext(
    PrintWriter out,
    PrintWriter err,
    Map<String, String> environment,
    Path workingDirectory,
    Terminal terminal,
    Function<HostPort, ManagedChannel> channels,
    @Nullable Path nodeFile) {

  /** Far more than the digests of a thousand shards need. A larger response indicates a bug. */
  private static final int MAX_RESPONSE_BYTES = 64 << 20;

  /** Creates a context that ignores an installed node. */
  public CliContext(
      PrintWriter out,
      PrintWriter err,
      Map<String, String> environment,
      Path workingDirectory,
      Terminal terminal,
      Function<HostPort, ManagedChannel> channels) {
    this(out, err, environment, workingDirectory, terminal, channels, null);
  }

  /** Returns the context of this process. */
  public static CliContext ofProcess() {
    return new CliContext(
        new PrintWriter(System.out, true, StandardCharsets.UTF_8),
        new PrintWriter(System.err, true, StandardCharsets.UTF_8),
        System.getenv(),
        Path.of("").toAbsolutePath(),
        Terminal.detect(System.getenv()),
        endpoint -> channel(endpoint, InsecureChannelCredentials.create()),
        Path.of("/etc/flotilla/node.yaml"));
  }

  public static ManagedChannel channel(HostPort endpoint, ChannelCredentials credentials) {
    return Grpc.newChannelBuilder(target(endpoint), credentials)
        .maxInboundMessageSize(MAX_RESPONSE_BYTES)
        .build();
  }

  /**
   * Returns the gRPC target for an endpoint. gRPC accepts only valid DNS names, so other names that
   * the host can resolve, such as Docker Compose's flotilla_a, are resolved here.
   */
  public static String target(HostPort endpoint) {
    if (URI.create("//" + endpoint).getHost() != null) {
      return endpoint.toString();
    }
    try {
      String address = InetAddress.getByName(endpoint.host()).getHostAddress();
      return new HostPort(address, endpoint.port()).toString();
    } catch (UnknownHostException e) {
      throw new CliException(
          ExitCode.UNREACHABLE, "unreachable", "Cannot resolve host " + endpoint.host() + ".", e);
    }
  }
}
