package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.local.NodeProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * {@code flotilla unsafe-recover}: rewrites a stopped node's data directory so that it can serve
 * after permanent loss of quorum. Delegates to the node executable, which knows the file formats.
 */
@Command(
    name = "unsafe-recover",
    description = {
      "Recover from permanent loss of quorum by making one surviving node serve"
          + " alone. May lose data.",
      "Run this on the surviving node's host while the node is stopped. Without"
          + " --yes, it only reports what may be lost. The node must have a replica of"
          + " every shard, and no other node may be reachable. If there is no such node, or"
          + " a backup is newer, restore the backup into a new cluster instead.",
      "Acknowledged writes that never reached this node are lost. The lost nodes must"
          + " never start again: destroy their disks. After recovery, start the node and"
          + " use `flotilla node replace` to replace each lost node with an empty one.",
      "Exits with 0 on success, or 1 if nothing was changed."
    })
public final class UnsafeRecoverCommand implements Callable<Integer> {
  /** The node's exit code for an invalid configuration. */
  private static final int NODE_EXIT_BAD_CONFIG = 78;

  private static final int NODE_EXIT_REJECTED = 73;
  private static final int NODE_EXIT_DRY_RUN = 64;

  private final CliContext context;

  @Option(
      names = "--config",
      paramLabel = "FILE",
      description =
          "The node's configuration file, as for `flotilla node`. Default: settings from"
              + " the environment.")
  private @Nullable Path config;

  @Option(
      names = "--yes",
      description = "Perform the recovery. Without this option, nothing is changed.")
  private boolean yes;

  public UnsafeRecoverCommand(CliContext context) {
    this.context = context;
  }

  @Override
  public Integer call() {
    List<String> command = new ArrayList<>();
    command.add(NodeProcess.launcher(context).toString());
    command.addAll(List.of("node", "--unsafe-recover"));
    if (config != null) {
      command.addAll(List.of("--config", context.workingDirectory().resolve(config).toString()));
    }
    if (yes) {
      command.add("--yes");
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
