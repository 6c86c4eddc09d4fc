package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.MigrationText;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.proto.follow.FollowCheckpoint;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import io.flotilla.proto.migration.MigrationState;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Records this run in the cluster's metadata, which makes it the only writer of the copied
 * databases. Below feature level 4, nothing is recorded. {@link MigrationState} has the states.
 *
 * <p>The change to CUT_OVER decides the cut-over. Invariant: the checkpoint has {@code cut_over}
 * while that change may take effect, so that {@link WriteRefusal} never makes both sides writable.
 */
final class MigrationClaim implements CopyPoint.Recorder {
  private final RedisSource source;
  private final FollowTarget target;
  private final FollowOptions options;
  private final CheckpointFile checkpoint;
  private final FollowProgress progress;
  private final int run = new SecureRandom().nextInt(1, Integer.MAX_VALUE);

  /** The last revision that this run has stored. */
  private @Nullable LiveMigration stored;

  /** Whether a later revision of this run may have been stored. */
  private boolean isUncertain;

  MigrationClaim(
      RedisSource source,
      FollowTarget target,
      FollowOptions options,
      CheckpointFile checkpoint,
      FollowProgress progress) {
    this.source = source;
    this.target = target;
    this.options = options;
    this.checkpoint = checkpoint;
    this.progress = progress;
  }

  /** Copies the outcome of an interrupted cut-over from the cluster into the checkpoint. */
  void recover() throws IOException {
    FollowCheckpoint saved = checkpoint.get();
    if (saved.getMigrationId().isEmpty()
        || (!saved.getCutOver() && saved.getRefusingCount() == 0)) {
      return;
    }
    LiveMigration latest;
    try {
      latest = target.migration();
    } catch (IOException | CliException e) {
      if (saved.getCutOver()) {
        throw undecided(
            WriteRefusal.undoCommands(saved.getRefusingList(), source.connector().url()), e);
      }
      return; // The source must accept writes again even if Flotilla is down.
    }
    boolean complete = hasReplacedSource(latest);
    if (latest.getId().equals(saved.getMigrationId())) {
      if (latest.getState() == State.STATE_COPYING) {
        store(next(latest).setRun(run)); // A delayed change to CUT_OVER now fails.
      }
      checkpoint.update(state -> state.setCutOver(complete));
    } else if (complete && latest.getSource().equals(saved.getSource())) {
      checkpoint.update(state -> state.setCutOver(true));
    }
  }

  private static boolean hasReplacedSource(LiveMigration migration) {
    return migration.getState() == State.STATE_CUT_OVER
        || migration.getState() == State.STATE_TAKEN_OVER;
  }

  /** Starts or takes over the migration that {@link Preflight} has chosen. */
  void begin(FollowCheckpoint from) throws IOException {
    if (from.getMigrationId().isEmpty()) {
      progress.event(
          "Warning: below feature level 4, Flotilla accepts client writes during a migration, and the migration deletes them. Keep all clients at the source, or run `flotilla upgrade finalize` and restart this command.");
      return;
    }
    RecordedMigration recorded = new RecordedMigration(target.migration(), source, options);
    try {
      recordStart(from, recorded);
    } catch (IOException e) {
      throw new CliException(
          ExitCode.PARTIALLY_APPLIED,
          "start-unknown",
          "Nothing was copied, but Flotilla may have recorded the migration and reject client writes. When the cluster is available, run the command again, or allow writes with `flotilla migration abandon`.\nCause: "
              + e.getMessage(),
          e);
    }
    target.writeAs(run);
    progress.event(
        "Flotilla rejects client writes until the cut-over, or until `flotilla migration abandon`.");
  }

  private void recordStart(FollowCheckpoint from, RecordedMigration recorded) throws IOException {
    LiveMigration.Builder claim =
        next(recorded.latest())
            .setRun(run)
            .setState(State.STATE_COPYING)
            .setSource(from.getSource())
            .clearSourceRunIds()
            .addAllSourceRunIds(RecordedMigration.runIds(source))
            .clearUndoCommands();
    if (claim.getId().equals(from.getMigrationId())) {
      if (from.getPositionsCount() == 0 && !recorded.canResumeWithoutCheckpoint()) {
        requireConsent(recorded); // The source has restarted since the checks.
      }
      store(claim); // This fails if the migration has ended since the checks.
    } else {
      claim
          .setId(from.getMigrationId())
          .setDatabases(options.databases().targetCount())
          .setDatabaseOptions(from.getDatabases())
          .setStartedMillis(System.currentTimeMillis())
          .clearEndedMillis()
          .clearCopiedUntilMillis()
          .clearScanning()
          .clearUncopied()
          .clearReplicationId();
      boolean resumesAfterUpgrade = !recorded.exists() && from.getPositionsCount() > 0;
      if (recorded.addsDatabases()) {
        startWithMoreDatabases(claim, recorded);
      } else if (recorded.allowsOverwriting() || resumesAfterUpgrade) {
        store(claim);
      } else {
        startEmpty(claim, recorded);
      }
    }
  }

  /** A client can write after the checks, so the data is counted again once none can. */
  private void startEmpty(LiveMigration.Builder claim, RecordedMigration previous)
      throws IOException {
    requireConsent(previous);
    LiveMigration starting = store(claim.setState(State.STATE_STARTING));
    if (target.countKeys(options.databases()) + target.countDefinitions(source, options) > 0) {
      store(ended(starting, State.STATE_ABANDONED));
      throw new CliException(
          ExitCode.REFUSED,
          "target-not-empty",
          "A client wrote to the cluster while the migration started. Nothing was copied.");
    }
    store(next(starting).setState(State.STATE_COPYING));
  }

  private void startWithMoreDatabases(LiveMigration.Builder claim, RecordedMigration previous)
      throws IOException {
    previous.requireNoAddedKeys(previous.countAddedKeys(target));
    LiveMigration starting = store(claim.setState(State.STATE_STARTING));
    long keys = previous.countAddedKeys(target);
    store(
        keys == 0
            ? next(starting).setState(State.STATE_COPYING)
            : previous.latest().toBuilder().setRevision(starting.getRevision() + 1));
    previous.requireNoAddedKeys(keys);
  }

  private void requireConsent(RecordedMigration recorded) throws IOException {
    recorded.requireConsent(
        target.countKeys(options.databases()), target.countDefinitions(source, options));
  }

  /** Stores the undo commands, for an operator who loses the checkpoint during the pause. */
  void prepareCutOver(List<String> undoCommands) throws IOException {
    update(record -> record.clearUndoCommands().addAllUndoCommands(undoCommands));
  }

  @Override
  public void recordScan() throws IOException {
    if (stored != null && (isUncertain || !stored.getScanning())) {
      update(record -> record.setScanning(true));
    }
  }

  @Override
  public void recordPoint(long millis, long problems) throws IOException {
    update(record -> record.setScanning(false).setCopiedUntilMillis(millis).setUncopied(problems));
  }

  /** Changes this run's record, also after a change with an unknown outcome. */
  private void update(UnaryOperator<LiveMigration.Builder> change) throws IOException {
    while (stored != null) {
      try {
        isUncertain = true;
        store(change.apply(next(stored)));
        isUncertain = false;
        return;
      } catch (CliException e) {
        LiveMigration latest = isConflict(e) ? target.migration() : null;
        if (latest == null || latest.getRun() != run || latest.getState() != State.STATE_COPYING) {
          throw e;
        }
        stored = latest;
      }
    }
  }

  /** Whether another change of the record has won. */
  static boolean isConflict(CliException failure) {
    return failure.reason().equals("migration-changed");
  }

  /** Lets clients write. Call it after {@link WriteRefusal#commit}, which a rejection reverts. */
  void complete() {
    LiveMigration copying = stored;
    if (copying == null) {
      return;
    }
    List<String> undoCommands = copying.getUndoCommandsList();
    Exception signal = new InterruptedException("the command was stopped");
    ShutdownHook hook =
        ShutdownHook.add(
            "undecided-cut-over",
            () -> progress.event(undecided(undoCommands, signal).userMessage()));
    try {
      store(ended(copying, State.STATE_CUT_OVER));
    } catch (IOException | CliException e) {
      if (e instanceof CliException rejected && isConflict(rejected)) {
        boolean complete = wasCompletedByAnother(copying);
        checkpoint.update(state -> state.setCutOver(complete));
        throw rejected;
      }
      throw undecided(undoCommands, e);
    } finally {
      hook.remove();
    }
  }

  /** If so, that process relies on the source's refusal of writes. */
  private boolean wasCompletedByAnother(LiveMigration own) {
    try {
      LiveMigration latest = target.migration();
      return hasReplacedSource(latest)
          && (latest.getId().equals(own.getId()) || latest.getSource().equals(own.getSource()));
    } catch (IOException | CliException e) {
      throw undecided(own.getUndoCommandsList(), e);
    }
  }

  private static CliException undecided(List<String> undoCommands, Exception cause) {
    return new CliException(
        ExitCode.PARTIALLY_APPLIED,
        "cut-over-unknown",
        "Cannot confirm that Flotilla has recorded the cut-over. Run the command again when the cluster is available.\nCause: "
            + cause.getMessage()
            + MigrationText.commands(
                "If no client has switched, you can instead let the source accept writes:",
                undoCommands),
        cause);
  }

  private LiveMigration store(LiveMigration.Builder change) throws IOException {
    LiveMigration next = change.build();
    target.putMigration(next);
    stored = next;
    return next;
  }

  static LiveMigration.Builder next(LiveMigration current) {
    return current.toBuilder().setRevision(current.getRevision() + 1);
  }

  static LiveMigration.Builder ended(LiveMigration current, State outcome) {
    return next(current).setState(outcome).setEndedMillis(System.currentTimeMillis());
  }
}
