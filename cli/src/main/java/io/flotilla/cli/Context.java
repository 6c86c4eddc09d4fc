package io.flotilla.cli;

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

/**
 * What a command may touch of the world outside it; a test gives it another one.
 *
 * @param out standard output: results
 * @param err standard error: everything that is not a result
 * @param environment the environment variables
 * @param workingDirectory what relative paths start from
 * @param terminal what standard output leads to
 * @param channels opens a channel to an admin endpoint, without connecting yet
 */
record Context(
    PrintWriter out,
    PrintWriter err,
    Map<String, String> environment,
    Path workingDirectory,
    Terminal terminal,
    Function<HostPort, ManagedChannel> channels) {

  /** A page of digests of a thousand shards is far below; more is a fault. */
  private static final int MAX_ANSWER_BYTES = 64 << 20;

  /** The world as this process finds it. */
  static Context ofProcess() {
    return new Context(
        new PrintWriter(System.out, true, StandardCharsets.UTF_8),
        new PrintWriter(System.err, true, StandardCharsets.UTF_8),
        System.getenv(),
        Path.of("").toAbsolutePath(),
        Terminal.detect(System.getenv()),
        endpoint -> channel(endpoint, InsecureChannelCredentials.create()));
  }

  static ManagedChannel channel(HostPort endpoint, ChannelCredentials credentials) {
    return Grpc.newChannelBuilder(target(endpoint), credentials)
        .maxInboundMessageSize(MAX_ANSWER_BYTES)
        .build();
  }

  /**
   * What gRPC is to be told to connect to. It takes names as the DNS allows them; others that the
   * machine knows, such as flotilla_a of Docker Compose, are looked up here.
   */
  static String target(HostPort endpoint) {
    if (URI.create("//" + endpoint).getHost() != null) {
      return endpoint.toString();
    }
    try {
      String address = InetAddress.getByName(endpoint.host()).getHostAddress();
      return new HostPort(address, endpoint.port()).toString();
    } catch (UnknownHostException e) {
      throw new CliException(
          ExitCode.UNREACHABLE, "unreachable", "The host " + endpoint.host() + " is not known.", e);
    }
  }
}
