package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.MigrationText;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.proto.follow.FollowCheckpoint;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import io.flotilla.proto.migration.MigrationState;
import java.io.IOException;
import java.util.List;

/**
 * Decides what a run may do, given the cluster's latest migration, which is empty if there is none.
 *
 * <p>{@code --replace} stays on the command line of a script or container, so it cannot be consent
 * to erase data that appeared after its first use. {@code --replace-migration} names an ID, which
 * the new migration replaces.
 */
record RecordedMigration(LiveMigration latest, RedisSource source, FollowOptions options) {
  private static final String CLUSTER_PREFIX = "cluster:";

  boolean exists() {
    return !latest.getId().isEmpty();
  }

  /** Whether the operator has consented to start over. */
  boolean isReplaced() {
    return exists() && MigrationState.consentId(latest).equals(options.replaceMigration());
  }

  /** Whether the checkpoint belongs to this migration, which has not ended. */
  boolean isInProgress(FollowCheckpoint checkpoint) {
    return isCopying() && latest.getId().equals(checkpoint.getMigrationId());
  }

  boolean isCopying() {
    return latest.getState() == State.STATE_COPYING;
  }

  /** A checkpoint's positions let the {@link Follower} detect a source that has lost its data. */
  boolean canResumeFrom(FollowCheckpoint checkpoint) {
    return exists()
        ? isInProgress(checkpoint) && checkpoint.getPositionsCount() > 0
        : checkpoint.getMigrationId().isEmpty();
  }

  boolean canResumeWithoutCheckpoint() {
    return !isReplaced()
        && copiesSameMasters()
        && latest.getDatabaseOptions().equals(options.databases().options());
  }

  /** Whether the cluster's data is only a copy of what the source's processes still have. */
  private boolean copiesSameMasters() {
    List<String> runIds = runIds(source);
    return isCopying() && !runIds.contains("") && runIds.equals(latest.getSourceRunIdsList());
  }

  /** Identifies the source's data: by its processes, or by the ID of a Flotilla cluster. */
  static List<String> runIds(RedisSource source) {
    ServerInfo first = source.masters().getFirst();
    return first.isFlotilla()
        ? List.of(CLUSTER_PREFIX + first.text("master_replid"))
        : source.masters().stream().map(ServerInfo::runId).sorted().toList();
  }

  /** Throws if another server has taken the address of a Flotilla source. */
  void requireSameCluster() {
    if (isCopying()
        && latest.getSourceRunIdsList().stream().anyMatch(id -> id.startsWith(CLUSTER_PREFIX))
        && !copiesSameMasters()) {
      throw refused(
          "source-replaced",
          "Another cluster has taken the source's address, so this one may have the only copy. Its keys were kept. To use them, run `flotilla migration take-over`. To erase them, pass --replace-migration "
              + latest.getId()
              + ".");
    }
  }

  /** Whether a new migration may erase the cluster's data. */
  boolean allowsOverwriting() {
    return isReplaced() || (options.replace() && (!exists() || copiesSameMasters()));
  }

  /** {@code --replace} covers the previous copy, but not databases that clients could write to. */
  boolean addsDatabases() {
    return exists()
        && allowsOverwriting()
        && !isReplaced()
        && options.databases().targetCount() > latest.getDatabases();
  }

  long countAddedKeys(FollowTarget target) throws IOException {
    return addsDatabases() ? target.countKeys(options.databases(), latest.getDatabases()) : 0;
  }

  void requireNoAddedKeys(long keys) {
    if (keys > 0) {
      throw refused(
          "target-not-empty",
          "The cluster has clients' keys in databases that the migration has not copied so far. To overwrite them and delete whatever the source does not have, pass --replace-migration "
              + latest.getId()
              + ".");
    }
  }

  /** Throws unless a new migration may start in a cluster with this data. */
  void requireConsent(long keys, int definitions) {
    boolean sameUrl = latest.getSource().equals(source.connector().url().toString());
    boolean repeated =
        sameUrl
            && (latest.getState() == State.STATE_CUT_OVER
                || latest.getState() == State.STATE_TAKEN_OVER);
    if (allowsOverwriting() || (keys + definitions == 0 && !isCopying() && !repeated)) {
      return;
    }
    String data =
        "(keys: " + keys + ", function libraries and search indexes: " + definitions + ")";
    String consent =
        " To overwrite the cluster's data and delete whatever the source does not have, pass "
            + (exists() ? "--replace-migration " + MigrationState.consentId(latest) : "--replace")
            + ".";
    throw switch (latest.getState()) {
      case STATE_COPYING ->
          refused(
              "other-migration",
              "The cluster is the target of a migration from "
                  + latest.getSource()
                  + " with "
                  + latest.getDatabaseOptions()
                  + " "
                  + data
                  + "."
                  + (sameUrl && !copiesSameMasters()
                      ? " The source may have restarted or failed over since, and lost data."
                      : "")
                  + " To keep the copy and accept writes, run `flotilla migration abandon`."
                  + consent);
      case STATE_CUT_OVER ->
          refused(
              "already-cut-over",
              "The cut-over from "
                  + latest.getSource()
                  + " is complete, so Flotilla may have newer data "
                  + data
                  + "."
                  + (sameUrl ? WriteRefusal.warningIfAbsent(source) : "")
                  + consent);
      case STATE_TAKEN_OVER ->
          refused(
              "already-cut-over",
              "The cluster has taken over from "
                  + latest.getSource()
                  + ", so it may have newer data "
                  + data
                  + "."
                  + consent);
      case STATE_LEAVING, STATE_PROMOTING, STATE_LEFT, STATE_RESUMED ->
          refused(
              "target-not-empty",
              "The cluster is not empty "
                  + data
                  + (latest.getState() == State.STATE_LEFT
                      ? ". It was left for "
                          + MigrationText.peer(latest.getSource())
                          + ", and has had no writes since."
                      : ", and `flotilla leave` has not moved its data to "
                          + MigrationText.peer(latest.getSource())
                          + ".")
                  + consent);
      case STATE_STARTING, STATE_ABANDONED ->
          refused(
              "target-not-empty",
              "The cluster is not empty "
                  + data
                  + ", and clients may have written to it before or after the unfinished migration from "
                  + latest.getSource()
                  + "."
                  + consent);
      case STATE_UNSPECIFIED, UNRECOGNIZED ->
          refused(
              "target-not-empty",
              "The cluster is not empty "
                  + data
                  + ". To resume a migration, name its --checkpoint."
                  + consent);
    };
  }

  /** Throws if a cut-over has stopped the source, with the commands that undo that. */
  void requireWritableSource() throws IOException {
    try {
      WriteRefusal.requireAbsent(source);
    } catch (CliException e) {
      List<String> undo = latest.getUndoCommandsList();
      if (!e.reason().equals("already-cut-over") || undo.isEmpty()) {
        throw e;
      }
      throw isCopying()
          ? refused(
              "cut-over-incomplete",
              "The cut-over from "
                  + latest.getSource()
                  + " is not complete, and neither side accepts writes."
                  + MigrationText.commands(
                      "Unless it is still running, restore writes at the source, and then repeat this command:",
                      undo))
          : refused(
              e.reason(),
              e.userMessage()
                  + MigrationText.commands(
                      "Flotilla accepts writes. To return to "
                          + latest.getSource()
                          + " instead, run:",
                      undo));
    }
  }

  private static CliException refused(String reason, String message) {
    return new CliException(ExitCode.REFUSED, reason, message);
  }
}
