package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.follow.Blocker;
import io.flotilla.cli.follow.Confirmation;
import io.flotilla.cli.follow.DatabaseMapping;
import io.flotilla.cli.follow.FollowOptions;
import io.flotilla.cli.follow.FollowReports;
import io.flotilla.cli.follow.Migration;
import io.flotilla.proto.follow.FollowReport;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code flotilla follow}: holds the options of a {@link Migration}. */
@Command(
    name = "follow",
    description = {
      "Copy a running Redis (5 to 8), Valkey or Redis Cluster, and keep the copy current.",
      "Runs until it is stopped; the same command resumes. Clients must not write to Flotilla before --cut-over has succeeded.",
      "With --cut-over, exits with 0 if all keys are equal, 10 if all but the skipped ones are, 5 if keys differ, or 11 if it stopped partway."
    })
public final class FollowCommand extends ClusterCommand {
  /** Longer than a node waits for a shard's leader. */
  static final Duration RPC_TIMEOUT = Duration.ofSeconds(30);

  private static final Duration DEFAULT_MAX_PAUSE = Duration.ofSeconds(5);

  @Mixin private SourceOptions source = new SourceOptions();

  @Option(
      names = "--cut-over",
      description =
          "Compare every key, make the source refuse writes, copy the last changes and exit. Takes over from a running `flotilla follow` with the same checkpoint.")
  private boolean cutOver;

  @Option(
      names = "--confirm",
      description = "After the comparison, keep following, and cut over when you type yes.")
  private boolean confirm;

  @Option(
      names = "--confirm-command",
      paramLabel = "COMMAND",
      description =
          "After the comparison, keep following while this shell command runs, and cut over if it exits with 0.")
  private @Nullable String confirmCommand;

  @Option(
      names = "--accept",
      paramLabel = "FINDING",
      split = "\\s*,\\s*",
      splitSynopsisLabel = ",",
      description = "Proceed despite these blocking findings: ${COMPLETION-CANDIDATES}.")
  private List<Blocker> accepted = new ArrayList<>();

  @Option(
      names = "--max-pause",
      paramLabel = "TIME",
      description =
          "Abort the cut-over and allow writes again if it is not complete this long after stopping them. Default: 5s.")
  private @Nullable Duration maxPause;

  @Option(
      names = "--writes-stopped",
      description =
          "Cut over without CONFIG SET, because you stop the writers of the copied databases: before you confirm, or else before this command.")
  private boolean writesStopped;

  @Option(
      names = "--check",
      description =
          "Check both sides and print the compatibility report without copying anything. Exits with 1 if a finding blocks the cut-over.")
  private boolean checkOnly;

  @Option(
      names = "--database",
      paramLabel = "N",
      description = "Copy only this database, into database 0. Repeatable.")
  private List<Long> databases = new ArrayList<>();

  @Option(names = "--all-databases", description = "Merge all databases into database 0.")
  private boolean allDatabases;

  @Option(
      names = "--keep-databases",
      description =
          "Copy databases 0 to 15 under their own numbers, for clients of the plain port.")
  private boolean keepDatabases;

  @Option(
      names = "--alias",
      paramLabel = "NAME",
      description =
          "Copy this alias of a search index, from a source that cannot list them (before Redis 8.10). Repeatable.")
  private List<String> aliases = new ArrayList<>();

  @Option(
      names = "--replace",
      description =
          "Start even if the cluster is not empty. Its keys, function libraries and search indexes are overwritten, or deleted if the source does not have them.")
  private boolean replace;

  @Option(
      names = "--replace-migration",
      paramLabel = "ID",
      description =
          "Like --replace, in a cluster that has had a migration. `flotilla status` shows that migration's ID.")
  private String replaceMigration = "";

  @Option(
      names = "--skip-invalid",
      description = "Continue although some data, such as vector sets, cannot be copied exactly.")
  private boolean skipInvalid;

  @Option(
      names = "--skip-memory-check",
      description = "Start although the source uses more memory than the cluster has.")
  private boolean skipMemoryCheck;

  @Option(
      names = "--checkpoint",
      paramLabel = "PATH",
      description =
          "File that records progress and the cut-over. Default: flotilla-follow.checkpoint.")
  private Path checkpoint = Path.of("flotilla-follow.checkpoint");

  public FollowCommand(CliContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    ImportCommand.checkDatabaseOptions(databases, allDatabases, keepDatabases);
    if (checkOnly && cutOver) {
      throw badOptions("--check and --cut-over cannot be used together.");
    }
    if (!cutOver && (maxPause != null || confirm || confirmCommand != null)) {
      throw badOptions("--max-pause, --confirm and --confirm-command need --cut-over.");
    }
    if (writesStopped && !cutOver && !checkOnly) {
      throw badOptions("--writes-stopped needs --cut-over or --check.");
    }
    Confirmation confirmation = confirmation(context, confirm, confirmCommand);
    databases = source.databases(databases, allDatabases || keepDatabases);
    FollowOptions options =
        new FollowOptions(
            new DatabaseMapping(databases, allDatabases, keepDatabases),
            List.copyOf(aliases),
            cutOver,
            maxPause == null ? DEFAULT_MAX_PAUSE : maxPause,
            writesStopped,
            replace,
            replaceMigration,
            skipInvalid,
            skipMemoryCheck,
            Set.copyOf(accepted),
            confirmation);
    FollowReport report;
    try (Migration migration =
        new Migration(
            context,
            source.connector(context),
            () -> connection.open(context, RPC_TIMEOUT),
            options,
            context.workingDirectory().resolve(checkpoint))) {
      report = checkOnly ? migration.check() : migration.run();
    }
    ViewCommands.show(context, output, report, views -> FollowReports.format(report));
    if (checkOnly && report.getCompatibility().getBlockersCount() > 0) {
      return ExitCode.REFUSED.number();
    }
    return (report.getSkippedCount() > 0 ? ExitCode.ITEMS_SKIPPED : ExitCode.OK).number();
  }

  static Confirmation confirmation(
      CliContext context, boolean confirm, @Nullable String confirmCommand) {
    if (confirmCommand == null) {
      return confirm ? Confirmation.prompt(System.in) : Confirmation.NONE;
    }
    if (confirm) {
      throw badOptions("--confirm and --confirm-command cannot be used together.");
    }
    if (confirmCommand.isBlank()) { // An unset shell variable must not confirm.
      throw badOptions("--confirm-command is empty.");
    }
    return Confirmation.command(confirmCommand, context.workingDirectory());
  }

  static CliException badOptions(String message) {
    return new CliException(ExitCode.USAGE, "bad-options", message);
  }
}
