package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.local.NodeProcess;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/**
 * {@code flotilla train}. The launcher implements it, because only the launcher knows the JVM
 * flags, and calls the CLI only if there are more arguments, such as {@code --help}.
 */
@Command(
    name = "train",
    description = {
      "Create the startup caches for this host's JDK.",
      "Requires JDK 25 or later and takes about 30 seconds. The caches are stored in the"
          + " distribution, so run this as the user who owns it. Running nodes are not affected.",
      "Exits with 0 on success, or 70 if no caches were created."
    })
public final class TrainCommand implements Callable<Integer> {
  private final CliContext context;

  public TrainCommand(CliContext context) {
    this.context = context;
  }

  @Override
  public Integer call() throws InterruptedException {
    String launcher = NodeProcess.launcher(context).toString();
    try {
      return new ProcessBuilder(launcher, "train").inheritIO().start().waitFor();
    } catch (IOException e) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE,
          "cannot-start",
          launcher + " could not be started: " + e.getMessage() + ".",
          e);
    }
  }
}
