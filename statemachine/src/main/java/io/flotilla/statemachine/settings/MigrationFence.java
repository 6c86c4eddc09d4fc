package io.flotilla.statemachine.settings;

import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.migration.MigrationState;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.reply.Reply;
import java.util.Map;

/**
 * Reserves databases for one run of {@code flotilla follow}, or stops writes for {@code flotilla
 * leave}. A shard checks it when it applies a write, so a node with stale metadata admits neither a
 * client during the migration nor the migration after its end.
 *
 * <p>Shards receive and store it with their settings. It is not among the metadata's settings, so
 * CONFIG and backups do not see it.
 *
 * @param run the only run that may write; 0 if no migration is in progress
 * @param databases the number of reserved databases, starting at database 0
 * @param left whether the data is moving to a Redis server, or has moved
 */
public record MigrationFence(int run, int databases, boolean left) {
  public static final MigrationFence NONE = new MigrationFence(0, 0);

  /** The reply to a client's write. Some clients match Redis's first sentence. */
  public static final Reply.Error READ_ONLY =
      new Reply.Error(
          "READONLY You can't write against a read only replica. This cluster is the target of a"
              + " migration: finish it with 'flotilla follow --cut-over', or run 'flotilla migration"
              + " abandon'");

  /** Takes the place of {@link #READ_ONLY} in a cluster that has been left. */
  public static final Reply.Error LEFT =
      new Reply.Error(
          "READONLY You can't write against a read only replica. This cluster has been left for a"
              + " Redis server, which 'flotilla status' names: write there, or run 'flotilla leave"
              + " --undo'");

  /** The reply to any item of another run. */
  public static final Reply.Error STALE_RUN =
      new Reply.Error("ERR the migration has ended, or another process has taken it over");

  private static final String RUN = "live-migration-run";
  private static final String DATABASES = "live-migration-databases";
  private static final String HAS_LEFT = "live-migration-left";

  public MigrationFence(int run, int databases) {
    this(run, databases, false);
  }

  public static MigrationFence of(LiveMigration migration) {
    return switch (MigrationState.of(migration).writer()) {
      case MIGRATION -> new MigrationFence(migration.getRun(), migration.getDatabases());
      case NOBODY -> new MigrationFence(migration.getRun(), migration.getDatabases(), true);
      case CLIENTS -> NONE;
    };
  }

  /** Reads what {@link #addTo} has stored. */
  public static MigrationFence in(Map<String, String> shardSettings) {
    return new MigrationFence(
        Integer.parseInt(shardSettings.getOrDefault(RUN, "0")),
        Integer.parseInt(shardSettings.getOrDefault(DATABASES, "0")),
        shardSettings.containsKey(HAS_LEFT));
  }

  public void addTo(Map<String, String> shardSettings) {
    if (isActive()) {
      shardSettings.put(RUN, Integer.toString(run));
      shardSettings.put(DATABASES, Integer.toString(databases));
    }
    if (left) {
      shardSettings.put(HAS_LEFT, "yes");
    }
  }

  /** Returns the reply to a client's write that this fence covers. */
  public Reply.Error rejection() {
    return left ? LEFT : READ_ONLY;
  }

  public static boolean isRejection(Reply.Error error) {
    return error.equals(READ_ONLY) || error.equals(LEFT);
  }

  public boolean isActive() {
    return run != 0;
  }

  /**
   * Whether a command with a valid number of arguments may change a reserved database. A script
   * does not count; its calls do.
   */
  public boolean covers(Command command, byte[][] argv, int selected) {
    if (!isActive() || !command.has(CommandFlag.WRITE)) {
      return false;
    }
    return switch (command.coverage()) {
      case ALL_DATABASES -> true;
      case NAMED_DATABASES ->
          reserves(DatabaseArguments.parse(argv[1])) || reserves(DatabaseArguments.parse(argv[2]));
      default ->
          reserves(DatabaseArguments.destination(command, argv, selected))
              || (reserves(selected) && !command.fullName().equals("copy"));
    };
  }

  private boolean reserves(int database) {
    return database != DatabaseArguments.INVALID && database < databases;
  }
}
