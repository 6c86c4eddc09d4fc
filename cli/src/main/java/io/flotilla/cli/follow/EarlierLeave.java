package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.redis.RedisConnection;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.cli.redis.WriteProbe;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import io.flotilla.proto.migration.MigrationState;
import java.io.IOException;
import java.util.regex.Pattern;

/**
 * Completes or undoes an earlier run of {@link Leave}. The target's role proves nothing, because
 * Redis takes it from its configuration and its data from its disk. Only its history does.
 */
final class EarlierLeave {
  /** The client name of the connection on which a run promotes the target. */
  static final String PROMOTER = "flotilla-leave";

  private static final Pattern PROMOTER_ID =
      Pattern.compile("(?m)^id=(\\d+) .* name=" + PROMOTER + " ");

  private final FollowTarget cluster;
  private final Standby standby;
  private final Promotion promotion;
  private final LeaveOptions options;
  private final String url;
  private final FollowProgress progress;
  private boolean changed;

  EarlierLeave(
      FollowTarget cluster,
      Standby standby,
      Promotion promotion,
      LeaveOptions options,
      String url,
      FollowProgress progress) {
    this.cluster = cluster;
    this.standby = standby;
    this.promotion = promotion;
    this.options = options;
    this.url = url;
    this.progress = progress;
  }

  static boolean stopsWrites(LiveMigration migration) {
    return MigrationState.of(migration).writer() == MigrationState.Writer.NOBODY;
  }

  /** Whether this object has changed either side. */
  boolean hasChanged() {
    return changed;
  }

  /** Completes that run if it has promoted the target, and otherwise undoes it. */
  boolean isFinished(LiveMigration latest, boolean checkOnly) throws IOException {
    if (!stopsWrites(latest)) {
      return false;
    }
    ServerInfo server = standby.info();
    ClusterStatus status = cluster.fullStatus();
    boolean isReplica = standby.belongsTo(server, status);
    if (isReplica
        && (latest.getState() == State.STATE_LEAVING
            || Standby.hasEarlierState(server, status, latest))) {
      if (!checkOnly) {
        resumeWithoutDemotion(latest);
      }
      return false;
    }
    // A server that has restarted from an older file can have the same master_replid2.
    boolean isSameProcess = latest.getSourceRunIdsList().contains(server.runId());
    boolean isPromoted =
        latest.getState() == State.STATE_LEFT
            ? (server.isMaster() || isReplica) && (isSameProcess || !hasLostItsData(server))
            : latest.getState() == State.STATE_PROMOTING
                && server.isMaster()
                && isSameProcess
                && server.text("master_replid2").equals(latest.getReplicationId());
    if (!isPromoted && hasLostItsData(server)) {
      throw refused(
          "target-changed",
          "The target is empty, so the cluster may have the only copy. To accept writes in the cluster again, run `flotilla leave "
              + url
              + " --undo --replace`.");
    }
    if (!isPromoted) {
      throw refused(
          "target-changed",
          "The target has restarted or changed its role since the cluster stopped writes, and may have newer data. To use it, run `flotilla leave %s --take-over`. To erase it, run `flotilla leave %<s --undo --replace`."
              .formatted(url));
    }
    if (!isSameProcess) {
      promotion.warn(
          "The target has restarted since its promotion, so it has only the writes that it had saved.");
    }
    if (!checkOnly) {
      complete(latest, server);
    }
    return true;
  }

  private boolean hasLostItsData(ServerInfo server) throws IOException {
    return Standby.isEmpty(server) && cluster.keyCounts().stream().anyMatch(keys -> keys > 0);
  }

  private void complete(LiveMigration latest, ServerInfo server) throws IOException {
    changed = true;
    if (!server.isMaster()) {
      RedisConnection promoter = standby.connection();
      promoter.call("CLIENT", "SETNAME", PROMOTER);
      if (!cluster.migration().equals(latest)) {
        throw refused("already-running", "Another command has undone `flotilla leave`.");
      }
      promoter.call("REPLICAOF", "NO", "ONE");
      progress.event("The target had become a replica again, and has been promoted with its data.");
    }
    if (latest.getState() == State.STATE_PROMOTING) {
      cluster.putMigration(MigrationClaim.ended(latest, State.STATE_LEFT).build());
    }
    promotion.complete();
  }

  private void resumeWithoutDemotion(LiveMigration latest) throws IOException {
    if (MigrationState.of(latest).peerMayHaveOnlyCopy() && !isStillStandby(latest)) {
      throw refused("already-running", "Another `flotilla leave` has promoted the target.");
    }
    resume(latest);
    progress.event("An earlier run has not promoted the target. Flotilla accepts writes again.");
  }

  /** Lets the cluster accept writes, once the target cannot and has none that would be lost. */
  void undo(LiveMigration latest) throws IOException {
    if (MigrationState.of(latest).peerMayHaveOnlyCopy()
        ? !isStillStandby(latest)
        : mayHaveTakenOver(latest)) {
      demote(latest);
    }
    if (stopsWrites(latest)) {
      resume(latest);
    } else if (latest.getState() == State.STATE_RESUMED) {
      cluster.putMigration(latest); // An earlier run may not have waited for every shard.
    }
  }

  /** First prevents a delayed promotion. */
  private boolean isStillStandby(LiveMigration latest) throws IOException {
    RedisConnection connection = standby.connection();
    String clients = connection.call("CLIENT", "LIST", "TYPE", "normal").text();
    for (String id : PROMOTER_ID.matcher(clients).results().map(each -> each.group(1)).toList()) {
      connection.call("CLIENT", "KILL", "ID", id);
    }
    ServerInfo server = standby.info();
    ClusterStatus status = cluster.fullStatus();
    return standby.belongsTo(server, status) && Standby.hasEarlierState(server, status, latest);
  }

  /** The cluster has promoted nothing, so a target that is down does not keep it read-only. */
  private boolean mayHaveTakenOver(LiveMigration latest) throws IOException {
    ClusterStatus status = cluster.fullStatus();
    try {
      ServerInfo server = standby.info();
      return server.isMaster()
          ? standby.probeWrite().outcome() != WriteProbe.Outcome.REFUSES
          : !Standby.isEmpty(server) && !Standby.hasEarlierState(server, status, latest);
    } catch (IOException | CliException e) {
      promotion.warn("It is unknown whether the target accepts writes: " + e.getMessage());
      return false;
    }
  }

  private void demote(LiveMigration latest) throws IOException {
    ClusterStatus status = cluster.fullStatus();
    HostPort address = standby.address(standby.info(), status);
    standby.attach(
        address,
        status.getClusterId(),
        server -> {
          if (!options.replace() && !Standby.hasEarlierState(server, status, latest)) {
            throw refused(
                "target-changed",
                "The target may have received writes since its promotion, or keys have expired there. To discard the changes, add --replace. To keep them, "
                    + (server.isMaster()
                        ? "run"
                        : "promote it with --take-over instead of --undo, and then run")
                    + " `flotilla follow "
                    + url
                    + " --cut-over --keep-databases "
                    + (latest.getId().isEmpty()
                        ? "--replace"
                        : "--replace-migration " + MigrationState.consentId(latest))
                    + "`.");
          }
          changed = true;
        });
    progress.event(
        "The target is a replica of "
            + address
            + " again. To keep it one after a restart, repeat this command with --standby instead of --undo.");
  }

  private void resume(LiveMigration latest) throws IOException {
    changed = true;
    cluster.putMigration(MigrationClaim.ended(latest, State.STATE_RESUMED).build());
  }

  private static CliException refused(String reason, String message) {
    return new CliException(ExitCode.REFUSED, reason, message);
  }
}
