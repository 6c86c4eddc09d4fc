package io.flotilla.cli;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;

/**
 * Training workload for the CLI's AOT startup cache (bin/lib/aot.sh). It plans and starts a cluster
 * whose nodes exit immediately, then requests the status of a running node.
 *
 * <p>The node's own training run invokes it with a scratch directory and a node address:
 *
 * <pre>
 *   java -XX:AOTCacheOutput=FILE -Dflotilla.launcher=/usr/bin/true … io.flotilla.cli.CliAotTrainingRun DIRECTORY HOST:PORT
 * </pre>
 */
public final class CliAotTrainingRun {
  /** Far from the usual cluster ports, because {@code up} checks that its ports are free. */
  private static final String PORT = "58000";

  private CliAotTrainingRun() {}

  /** Runs the training. Exits with 0 if the node responded. */
  public static void main(String[] arguments) {
    CliContext context = CliContext.ofProcess();
    int upExitCode =
        Flotilla.commandLine(context)
            .execute("up", "--dir", arguments[0], "--port", PORT, "--timeout", "1s");
    int statusExitCode =
        Flotilla.commandLine(context).execute("status", "--endpoint", arguments[1]);
    context.out().flush();
    context.err().flush();
    System.exit(
        upExitCode == ExitCode.LOCAL_FAILURE.number() && statusExitCode == ExitCode.OK.number()
            ? ExitCode.OK.number()
            : statusExitCode);
  }
}
