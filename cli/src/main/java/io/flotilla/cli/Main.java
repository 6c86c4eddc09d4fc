package io.flotilla.cli;

import io.flotilla.cli.client.CliContext;
import java.util.logging.Level;
import java.util.logging.Logger;

/** Entry point of the CLI. */
public final class Main {
  /**
   * gRPC's logger, silenced because the CLI reports failures itself. Stored in a field because the
   * JDK holds loggers weakly.
   */
  private static final Logger GRPC = Logger.getLogger("io.grpc");

  private Main() {}

  /** Runs one command and exits with its {@code ExitCode}. */
  public static void main(String[] args) {
    GRPC.setLevel(Level.OFF);
    CliContext context = CliContext.ofProcess();
    int exitCode = Flotilla.commandLine(context).execute(args);
    context.out().flush();
    context.err().flush();
    System.exit(exitCode);
  }
}
