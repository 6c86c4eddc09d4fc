package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.follow.Abandonment;
import io.flotilla.cli.follow.ClusterTakeover;
import io.flotilla.cli.output.MigrationText;
import io.flotilla.proto.admin.MigrationStatus;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code flotilla migration}: changes the cluster's side of a migration, without the source. */
@Command(
    name = "migration",
    description = "Manage the migration that `flotilla follow` or `flotilla leave` started.")
public final class MigrationCommand {

  /** {@code flotilla migration take-over}. */
  @Command(
      name = "take-over",
      description = {
        "Promote this standby cluster while its source is unreachable.",
        "Prints the time up to which it has the source's writes. Refuses during a scan of all keys, or if the source still responds."
      })
  public static final class TakeOver extends ClusterCommand {
    public TakeOver(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      MigrationStatus ended = ClusterTakeover.run(() -> connection.open(context));
      ViewCommands.show(
          context,
          output,
          ended,
          views ->
              MigrationText.of(ended)
                  + "Switch the clients to this cluster. If the source returns, it accepts writes again, so keep clients away until it follows this cluster.\n");
      return ExitCode.OK.number();
    }
  }

  /** {@code flotilla migration abandon}. */
  @Command(
      name = "abandon",
      description = {
        "End the migration without a cut-over, and accept client writes.",
        "A running `flotilla follow` stops. The copied keys are kept, and the source is not changed."
      })
  public static final class Abandon extends ClusterCommand {
    @Option(
        names = "--force",
        description =
            "After `flotilla leave`, accept writes although its target may do so too. Use it if the target is permanently down.")
    private boolean force;

    public Abandon(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      MigrationStatus abandoned = Abandonment.run(() -> connection.open(context), force);
      ViewCommands.show(
          context,
          output,
          abandoned,
          views ->
              MigrationText.of(abandoned)
                  + (!abandoned.getState().equals("abandoned")
                      ? ""
                      : "Flotilla accepts writes. It keeps the copied keys, which may be incomplete or out of date.\n"));
      return ExitCode.OK.number();
    }
  }
}
