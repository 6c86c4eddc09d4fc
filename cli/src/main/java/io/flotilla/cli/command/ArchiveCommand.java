package io.flotilla.cli.command;

import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code flotilla archive}: the parent of the commands for continuous backup. */
@Command(
    name = "archive",
    description = "Back up the cluster continuously, and recover its data as of an earlier time.",
    synopsisSubcommandLabel = "COMMAND")
public final class ArchiveCommand implements Runnable {
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public void run() {
    throw new ParameterException(
        spec.commandLine(),
        "Missing subcommand. Use one of: " + String.join(", ", spec.subcommands().keySet()) + ".");
  }
}
