package io.flotilla.cli.follow;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.redis.Connector;
import io.flotilla.cli.redis.RedisConnection;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.cli.redis.WriteProbe;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.follow.LeaveReport;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import io.flotilla.proto.migration.MigrationState;
import io.flotilla.proto.migration.ReplicaAnnouncement;
import io.flotilla.proto.migration.ReplicationIds;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * One run of {@code flotilla leave}. The cluster's metadata has all of its progress, in a {@link
 * MigrationState}.
 *
 * <p>Invariant: at most one side accepts writes. The cluster rejects them until RESUMED. A run
 * promotes the target only on a connection that it named before it stored PROMOTING, and an undo
 * closes such connections after it has read that state, so a delayed promotion has no effect.
 */
public final class Leave implements AutoCloseable {
  private static final int STANDBY_LEVEL = 7;
  private static final String REJECTED = "unexpected_error_replies";

  private final RedisSource redis;
  private final Standby standby;
  private final Supplier<AdminSession> anyNode;
  private final Function<HostPort, AdminSession> oneNode;
  private final FollowTarget cluster;
  private final LeaveOptions options;
  private final FollowProgress progress;
  private final LeaveReport.Builder report;
  private final Promotion promotion;
  private final EarlierLeave earlier;
  private boolean changed;

  /** How many of its masters' commands the target had rejected before this run attached it. */
  private long rejectedBeforeCopy;

  /** The same before the comparison. */
  private long rejectedBefore;

  public Leave(
      CliContext context,
      Connector connector,
      Supplier<AdminSession> anyNode,
      Function<HostPort, AdminSession> oneNode,
      LeaveOptions options) {
    this.redis = new RedisSource(connector);
    this.standby = new Standby(redis, options.link());
    this.anyNode = anyNode;
    this.oneNode = oneNode;
    this.cluster = new FollowTarget(anyNode);
    this.options = options;
    this.progress = new FollowProgress(context);
    this.report = LeaveReport.newBuilder().setTarget(connector.url().toString());
    this.promotion = new Promotion(standby, options, report);
    this.earlier =
        new EarlierLeave(cluster, standby, promotion, options, report.getTarget(), progress);
  }

  /** Leaves the cluster, or returns the findings that prevent it. */
  public LeaveReport run(boolean checkOnly) {
    try {
      LiveMigration latest = latest();
      if (earlier.isFinished(latest, checkOnly)) {
        return report.setState(LeaveReports.LEFT).setMigrationId(latest.getId()).build();
      }
      check();
      if (checkOnly || report.getBlockersCount() > 0) {
        return report
            .setState(report.getBlockersCount() > 0 ? FollowReports.BLOCKED : FollowReports.CHECKED)
            .build();
      }
      changed = true;
      leave(attach());
      return report.setState(LeaveReports.LEFT).build();
    } catch (IOException | CliException e) {
      throw failure(e);
    }
  }

  /**
   * Makes the target a replica that only this cluster can overwrite, and only with its later state.
   */
  public LeaveReport keepStandby() {
    try {
      if (cluster.status().getFeatureLevel() < STANDBY_LEVEL) {
        throw refused(
            "old-level", "A standby needs feature level 7. Run `flotilla upgrade finalize`.");
      }
      LiveMigration latest = latest();
      if (EarlierLeave.stopsWrites(latest)) {
        throw refused(
            "cluster-left",
            "The cluster has stopped its writes for this target, which may have newer data. To come back with it, first run `flotilla follow %s --cut-over --keep-databases --replace-migration %s`."
                .formatted(report.getTarget(), latest.getId()));
      }
      requireNoTakeover(latest);
      check();
      if (report.getBlockersCount() > 0) {
        return report.setState(FollowReports.BLOCKED).build();
      }
      changed = true;
      attach();
      protectStandby();
      return report.setState(LeaveReports.STANDBY).build();
    } catch (IOException | CliException e) {
      throw failure(e);
    }
  }

  /** The way back from a takeover has {@code --replace}, which needs the cut-over before it. */
  private void requireNoTakeover(LiveMigration latest) throws IOException {
    ServerInfo server = standby.info();
    if (server.isMaster()
        && ReplicationIds.isOfAnyCluster(server.text("master_replid2"))
        && !Standby.isEmpty(server)
        && !Standby.hasEarlierState(server, cluster.fullStatus(), latest)
        && standby.probeWrite().outcome() != WriteProbe.Outcome.REFUSES) {
      throw refused(
          "target-took-over",
          "The target has been promoted and still accepts writes, so it may have the only current data. To keep it, first run `flotilla follow %s --cut-over --keep-databases`. To discard it, first run this command with --undo --replace instead of --standby."
              .formatted(report.getTarget()));
    }
  }

  private void protectStandby() throws IOException {
    standby.liftRefusal();
    if (!standby.announce(ReplicaAnnouncement.STANDBY) || !standby.saveConfiguration()) {
      HostPort master = Standby.master(standby.info());
      report.addWarnings(
          "The target could not rewrite its configuration. Add both `replicaof %s %s` and `%s %s` to it."
              .formatted(
                  master.host(),
                  master.port(),
                  ReplicaAnnouncement.SETTING,
                  ReplicaAnnouncement.parse("")
                      .with(ReplicaAnnouncement.STANDBY, standby.modules())));
    }
  }

  /** Lets the cluster accept writes, once the target cannot. */
  public LeaveReport undo() {
    try {
      earlier.undo(latest());
      return report.setState(LeaveReports.RESUMED).build();
    } catch (IOException | CliException e) {
      throw failure(e);
    }
  }

  /** Returns the cluster's record, unless it belongs to another unfinished migration. */
  private LiveMigration latest() throws IOException {
    if (cluster.status().getFeatureLevel() < MigrationState.LEAVING.featureLevel()) {
      throw refused("old-level", "Leaving needs feature level 6. Run `flotilla upgrade finalize`.");
    }
    LiveMigration latest = cluster.migration();
    if (latest.getState() == State.STATE_STARTING || latest.getState() == State.STATE_COPYING) {
      throw refused(
          "migration-target",
          "The cluster is the target of a migration from "
              + latest.getSource()
              + ". Finish it, or run `flotilla migration abandon`.");
    }
    if (MigrationState.isStoppedByCutOver(latest)) {
      throw refused(
          "other-target",
          "A cut-over to another cluster has stopped writes. See `flotilla status`.");
    }
    if (EarlierLeave.stopsWrites(latest) && !latest.getSource().equals(report.getTarget())) {
      throw refused(
          "other-target",
          "The cluster has been left for " + latest.getSource() + ". Give that URL.");
    }
    return latest;
  }

  private LiveMigration latestWithWrites() throws IOException {
    LiveMigration latest = latest();
    if (EarlierLeave.stopsWrites(latest)) {
      throw refused("already-running", "Another `flotilla leave` has stopped writes.");
    }
    return latest;
  }

  private void check() throws IOException {
    ServerInfo server = standby.info();
    ClusterStatus status = cluster.fullStatus();
    Optional<Standby.Link> link = Standby.link(server, status);
    if (link.isPresent()) {
      check(link.get().replica());
      return;
    }
    standby.address(server, status);
    TargetCheck check = newCheck(status);
    if (report.getBlockersCount() == 0) {
      // A server that cannot load the file has lost its own data by the time it finds out.
      BackupReport backup =
          cluster.survey(
              step -> progress.status("Checking the cluster's data: " + step.getKeys() + " keys"));
      redis.disconnect(); // That can exceed the target's idle timeout.
      check = newCheck(status);
      check.checkTypes(TargetCheck.requirements(backup));
      check.checkMemory(backup.getBytes());
    }
  }

  private TargetCheck newCheck(ClusterStatus status) throws IOException {
    TargetCheck check = new TargetCheck(cluster, standby, options, report);
    check.checkServer();
    check.checkReplaceable(standby.info(), status, latest());
    return check;
  }

  private TargetCheck check(RedisReplica attached) throws IOException {
    TargetCheck check = new TargetCheck(cluster, standby, options, report);
    check.checkServer();
    check.checkTypes(attached.getRequirementsList());
    ServerInfo server = standby.info();
    check.checkMemory(server.number("used_memory") - server.number("mem_not_counted_for_evict"));
    return check;
  }

  private Standby.Link attach() throws IOException {
    ServerInfo server = standby.info();
    ClusterStatus status = cluster.fullStatus();
    if (Standby.link(server, status).isEmpty()) {
      HostPort address = standby.address(server, status);
      ReplicaAnnouncement before = standby.announcement();
      // Another run or a client may have changed the target since the checks.
      TargetCheck check = newCheck(status);
      LiveMigration latest = latestWithWrites();
      standby.attach(
          address,
          status.getClusterId(),
          paused -> {
            requireNoBlockers();
            check.checkReplaceable(paused, status, latest);
            requireNoBlockers();
            rejectedBeforeCopy = paused.number(REJECTED);
          });
      progress.event(
          server.product() + " at " + server.address() + " is now a replica of " + address + ".");
      if (before != null && before.role().equals(ReplicaAnnouncement.STANDBY)) {
        standby.awaitLink(cluster, progress);
        standby.announce(before.role());
      }
    }
    return standby.awaitLink(cluster, progress);
  }

  private void leave(Standby.Link link) throws IOException {
    String id = link.replica().getReplicationId();
    rejectedBefore = standby.info().number(REJECTED);
    // A node's advertised address may be unreachable from here, as behind a tunnel.
    HostPort endpoint =
        cluster.status().getAnsweredBy().equals(link.node().getNodeId())
            ? cluster.endpoint()
            : HostPort.of(link.node().getAdmin());
    try (FollowTarget node = new FollowTarget(() -> oneNode.apply(endpoint))) {
      ReplicaComparison comparison = new ReplicaComparison(redis, cluster, () -> catchUp(node, id));
      progress.event("Comparing the keys.");
      comparison.scan(progress);
      options.confirmation().await(progress, () -> Pause.of(Pause.RETRY));
      redis.disconnect();
      TargetCheck check = check(catchUp(node, id));
      requireNoBlockers();
      RedisConnection promoter = standby.connection();
      promoter.call("CLIENT", "SETNAME", EarlierLeave.PROMOTER);
      standby.liftRefusal();
      LiveMigration previous = latestWithWrites();
      WritePause pause =
          new WritePause(anyNode, previous, report.getTarget(), standby.info(), progress);
      catchUp(node, id);
      Stopwatch paused = new Stopwatch();
      LiveMigration promoting =
          pause.run(
              cluster,
              options.maxPause(),
              () -> {
                check.checkTypes(catchUp(node, id).getRequirementsList());
                comparison.compareLibraries().ifPresent(check::couldNotCheck);
                requireNoBlockers();
                comparison.finish();
                requireComparedIfRejected(comparison);
              });
      promote(promoter);
      report
          .setPausedMillis(Math.max(1, paused.elapsed().toMillis()))
          .setEqualKeys(comparison.equalKeys())
          .setUncomparedKeys(comparison.uncomparedKeys())
          .setMigrationId(promoting.getId());
      try {
        if (latest().equals(promoting)) {
          cluster.putMigration(MigrationClaim.ended(promoting, State.STATE_LEFT).build());
        }
      } catch (IOException | CliException e) {
        report.addWarnings(
            "The cluster has not recorded the promotion. Repeat this command when it is available.");
      }
      promotion.complete();
    }
  }

  /** An earlier rejection is harmless only if every key has been found equal. */
  private void requireComparedIfRejected(ReplicaComparison comparison) {
    if (rejectedBefore > rejectedBeforeCopy && comparison.uncomparedKeys() > 0) {
      throw new CliException(
          ExitCode.DIVERGED,
          "write-rejected",
          "The target has rejected a replicated write, and "
              + comparison.uncomparedKeys()
              + " keys could not be compared."
              + ReplicaComparison.COPY_AGAIN);
    }
  }

  /** The target's own offset is checked too, because it may be the replica of a replica. */
  private RedisReplica catchUp(FollowTarget node, String id) throws IOException {
    RedisReplica replica = node.awaitReplica(id);
    Stopwatch waiting = new Stopwatch();
    while (true) {
      ServerInfo server = standby.info();
      if (server.isMaster()
          || !server.text("master_replid").equals(id)
          || waiting.exceeds(Duration.ofMinutes(1))) {
        throw new IOException("the target has stopped replicating, or has started again");
      }
      if (server.number(REJECTED) > rejectedBefore) {
        throw new CliException(
            ExitCode.DIVERGED,
            "write-rejected",
            "The target has rejected a replicated write. Its log names the command.");
      }
      if (server.replicationOffset() >= replica.getAcknowledgedOffset()) {
        return replica;
      }
      Pause.of(Pause.RETRY);
    }
  }

  private void promote(RedisConnection promoter) throws IOException {
    try {
      promoter.call("REPLICAOF", "NO", "ONE");
    } catch (IOException | CliException e) {
      redis.disconnect();
      try {
        if (earlier.isFinished(latest(), false)) {
          return;
        }
      } catch (IOException | CliException unknown) {
        e.addSuppressed(unknown);
        throw WritePause.undecided(e);
      }
      throw e;
    }
  }

  private void requireNoBlockers() {
    if (report.getBlockersCount() > 0) {
      throw refused("blocked", LeaveReports.blockers(report.build()));
    }
  }

  /** The exit codes 1 to 3 promise that nothing was changed. */
  private CliException failure(Exception cause) {
    CliException failure =
        cause instanceof CliException known
            ? known
            : new CliException(
                ExitCode.UNREACHABLE, "unreachable", "Failed: " + cause.getMessage() + ".", cause);
    if (!(changed || earlier.hasChanged()) || failure.reason().equals(WritePause.UNDECIDED)) {
      return failure;
    }
    return new CliException(
        failure.exitCode() == ExitCode.DIVERGED ? ExitCode.DIVERGED : ExitCode.PARTIALLY_APPLIED,
        failure.reason(),
        failure.userMessage()
            + (promotion.hasBegun()
                ? "\nThe target has been promoted, and Flotilla rejects writes."
                : "\nThis run has not completed a promotion.")
            + " The command can be repeated.",
        failure);
  }

  private static CliException refused(String reason, String message) {
    return new CliException(ExitCode.REFUSED, reason, message);
  }

  @Override
  public void close() {
    progress.clear();
    redis.close();
    cluster.close();
  }
}
