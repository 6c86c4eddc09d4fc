package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.local.NodeProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Runs the node executable, which knows the file formats, on a stopped node's data directory. */
final class OfflineNodeTask {
  /** The node's exit code for an invalid configuration. */
  private static final int NODE_EXIT_BAD_CONFIG = 78;

  private static final int NODE_EXIT_REJECTED = 73;
  private static final int NODE_EXIT_DRY_RUN = 64;

  private OfflineNodeTask() {}

  /** Returns the CLI's exit code. Without a file, the settings come from the environment. */
  static int run(CliContext context, @Nullable Path config, List<String> flags) {
    List<String> command =
        new ArrayList<>(List.of(NodeProcess.launcher(context).toString(), "node"));
    command.addAll(flags);
    if (config != null) {
      command.addAll(List.of("--config", context.workingDirectory().resolve(config).toString()));
    }
    try {
      int code = new ProcessBuilder(command).inheritIO().start().waitFor();
      ExitCode exitCode =
          switch (code) {
            case 0 -> ExitCode.OK;
            case NODE_EXIT_DRY_RUN, NODE_EXIT_REJECTED -> ExitCode.REFUSED;
            case NODE_EXIT_BAD_CONFIG -> ExitCode.USAGE;
            default -> ExitCode.LOCAL_FAILURE;
          };
      return exitCode.number();
    } catch (IOException e) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE,
          "cannot-start",
          command.getFirst() + " could not be started: " + e.getMessage() + ".",
          e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return ExitCode.LOCAL_FAILURE.number();
    }
  }
}
