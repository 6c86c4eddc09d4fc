package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.Terminal;
import io.grpc.BindableService;
import io.grpc.Server;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** Serves fake admin services in process, and runs command lines that can reach only those. */
final class InProcessNetwork implements AutoCloseable {
  private final String prefix = UUID.randomUUID() + "/";
  private final List<Server> servers = new ArrayList<>();

  /** Serves the service at an endpoint of the form {@code host:port}. */
  void serve(String endpoint, BindableService service, ServerInterceptor... interceptors)
      throws IOException {
    servers.add(
        InProcessServerBuilder.forName(prefix + endpoint)
            .addService(ServerInterceptors.intercept(service, interceptors))
            .build()
            .start());
  }

  /** Serves several services at one endpoint. */
  void serve(String endpoint, List<BindableService> services) throws IOException {
    InProcessServerBuilder server = InProcessServerBuilder.forName(prefix + endpoint);
    services.forEach(server::addService);
    servers.add(server.build().start());
  }

  /** Runs a command line in the directory and returns its exit code. */
  int execute(
      Writer out, Writer err, Map<String, String> environment, Path directory, String... args) {
    CliContext context =
        new CliContext(
            new PrintWriter(out),
            new PrintWriter(err),
            environment,
            directory,
            Terminal.PLAIN,
            endpoint -> InProcessChannelBuilder.forName(prefix + endpoint).build(),
            directory.resolve("etc/node.yaml"));
    return Flotilla.commandLine(context).execute(args);
  }

  @Override
  public void close() {
    servers.forEach(Server::shutdownNow);
  }

  /** Runs a command line at the endpoint, checks its exit code, and returns all of its output. */
  String run(String endpoint, Path directory, int exitCode, String line) {
    StringWriter out = new StringWriter();
    assertThat(
            execute(out, out, Map.of("FLOTILLA_ENDPOINTS", endpoint), directory, line.split(" ")))
        .as("%s", out)
        .isEqualTo(exitCode);
    return out.toString();
  }
}
