package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import java.nio.file.Path;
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
    return OfflineNodeTask.run(
        context, config, yes ? List.of("--unsafe-recover", "--yes") : List.of("--unsafe-recover"));
  }
}
