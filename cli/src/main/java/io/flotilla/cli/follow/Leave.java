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
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.follow.LeaveReport;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/**
 * One run of {@code flotilla leave}. The cluster's metadata has all of its progress.
 *
 * <pre>
 *   LEAVING ── the last write has arrived ──▶ PROMOTING ── REPLICAOF NO ONE ──▶ LEFT
 *      └──────────────────────────────────────────┴─── the target is a replica ───┴──▶ RESUMED
 * </pre>
 *
 * <p>Invariant: at most one side accepts writes. The cluster rejects them until RESUMED. A run
 * promotes the target only on a connection that it named before it stored PROMOTING, and an undo
 * closes such connections after it has read that state, so a delayed promotion has no effect.
 */
public final class Leave implements AutoCloseable {
  private static final int FEATURE_LEVEL = 6;
  private static final String REJECTED = "unexpected_error_replies";
  private static final String PROMOTER = "flotilla-leave";
  private static final Pattern PROMOTER_ID =
      Pattern.compile("(?m)^id=(\\d+) .* name=" + PROMOTER + " ");

  /** Ends a CLIENT PAUSE if this process is killed. */
  private static final String UNDO_PAUSE_MILLIS = "10000";

  private final RedisSource redis;
  private final Standby standby;
  private final Supplier<AdminSession> anyNode;
  private final Function<HostPort, AdminSession> oneNode;
  private final FollowTarget cluster;
  private final LeaveOptions options;
  private final FollowProgress progress;
  private final LeaveReport.Builder report;
  private boolean changed;

  /** How many of its masters' commands the target had rejected before the comparison. */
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
  }

  /** Leaves the cluster, or returns the findings that prevent it. */
  public LeaveReport run(boolean checkOnly) {
    try {
      LiveMigration latest = latest();
      if (isFinished(latest, checkOnly)) {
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

  /** Lets the cluster accept writes, once the target cannot. */
  public LeaveReport undo() {
    try {
      resume(latest(), /* mayDemote= */ true);
      return report.setState(LeaveReports.RESUMED).build();
    } catch (IOException | CliException e) {
      throw failure(e);
    }
  }

  /** Returns the cluster's record, unless it belongs to another unfinished migration. */
  private LiveMigration latest() throws IOException {
    if (cluster.status().getFeatureLevel() < FEATURE_LEVEL) {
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
    if (stopsWrites(latest) && !latest.getSource().equals(report.getTarget())) {
      throw refused(
          "other-target",
          "The cluster has been left for " + latest.getSource() + ". Give that URL.");
    }
    return latest;
  }

  private LiveMigration latestWithWrites() throws IOException {
    LiveMigration latest = latest();
    if (stopsWrites(latest)) {
      throw refused("already-running", "Another `flotilla leave` has stopped writes.");
    }
    return latest;
  }

  private static boolean stopsWrites(LiveMigration migration) {
    return switch (migration.getState()) {
      case STATE_LEAVING, STATE_PROMOTING, STATE_LEFT -> true;
      default -> false;
    };
  }

  /** Completes an interrupted run if it has promoted the target, and otherwise undoes it. */
  private boolean isFinished(LiveMigration latest, boolean checkOnly) throws IOException {
    if (!stopsWrites(latest)) {
      return false;
    }
    if (latest.getState() != State.STATE_LEAVING) {
      ServerInfo server = standby.info();
      if (server.isMaster() && latest.getState() == State.STATE_LEFT) {
        return true;
      }
      // A server that has restarted from an older file can have the same master_replid2.
      if (server.isMaster()
          && latest.getSourceRunIdsList().contains(server.runId())
          && server.text("master_replid2").equals(latest.getReplicationId())) {
        if (!checkOnly) {
          cluster.putMigration(MigrationClaim.ended(latest, State.STATE_LEFT).build());
        }
        return true;
      }
      if (server.isMaster() || !standby.belongsTo(server, cluster.fullStatus())) {
        throw refused(
            "target-changed",
            "The target has restarted or changed its role since the cluster stopped writes. If it has all data, use it. Otherwise run this command with --undo --replace.");
      }
    }
    if (!checkOnly) {
      resume(latest, /* mayDemote= */ false);
      progress.event("An earlier run has not promoted the target. Flotilla accepts writes again.");
    }
    return false;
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
    if (!standby.belongsTo(standby.info(), status)) {
      check.checkEmpty();
    }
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
      newCheck(status); // Another run or a client may have changed the target since the checks.
      requireNoBlockers();
      latestWithWrites();
      standby.attach(address);
      progress.event(
          server.product() + " at " + server.address() + " is now a replica of " + address + ".");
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
      promoter.call("CLIENT", "SETNAME", PROMOTER);
      if (WriteRefusal.isInForce(promoter)) { // from the cut-over that brought the data here
        promoter.call("CONFIG", "SET", WriteRefusal.MIN_REPLICAS, "0");
      }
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
                requireNoBlockers();
                comparison.finish();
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
        if (isFinished(latest(), false)) {
          return;
        }
      } catch (IOException | CliException unknown) {
        e.addSuppressed(unknown);
        throw WritePause.undecided(e);
      }
      throw e;
    }
  }

  private void resume(LiveMigration latest, boolean mayDemote) throws IOException {
    if (latest.getState() == State.STATE_PROMOTING || latest.getState() == State.STATE_LEFT) {
      RedisConnection connection = standby.connection();
      String clients = connection.call("CLIENT", "LIST", "TYPE", "normal").text();
      for (String id : PROMOTER_ID.matcher(clients).results().map(each -> each.group(1)).toList()) {
        connection.call("CLIENT", "KILL", "ID", id);
      }
      ClusterStatus status = cluster.fullStatus();
      if (!standby.belongsTo(standby.info(), status)) {
        if (!mayDemote) {
          throw refused("already-running", "Another `flotilla leave` has promoted the target.");
        }
        demote(latest, standby.address(standby.info(), status));
      }
    }
    if (stopsWrites(latest)) {
      changed = true;
      cluster.putMigration(MigrationClaim.ended(latest, State.STATE_RESUMED).build());
    } else if (latest.getState() == State.STATE_RESUMED) {
      cluster.putMigration(latest); // An earlier run may not have waited for every shard.
    }
  }

  /** The pause keeps a client from writing between the check and REPLICAOF. */
  private void demote(LiveMigration latest, HostPort address) throws IOException {
    standby.connection().call("CLIENT", "PAUSE", UNDO_PAUSE_MILLIS, "WRITE");
    try {
      ServerInfo server = standby.info();
      boolean unchanged =
          server.isMaster()
              && server.text("master_replid2").equals(latest.getReplicationId())
              && server.replicationOffset() < server.number("second_repl_offset");
      if (!unchanged && !options.replace()) {
        throw refused(
            "target-changed",
            "The target may have received writes since its promotion, or keys have expired there. To discard the changes, add --replace. To keep them, run `flotilla follow "
                + report.getTarget()
                + " --cut-over --keep-databases --replace-migration "
                + latest.getId()
                + "`.");
      }
      standby.attach(address);
      changed = true;
      progress.event("The target is a replica of " + address + " again.");
    } finally {
      standby.connection().call("CLIENT", "UNPAUSE");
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
    if (!changed || failure.reason().equals(WritePause.UNDECIDED)) {
      return failure;
    }
    return new CliException(
        failure.exitCode() == ExitCode.DIVERGED ? ExitCode.DIVERGED : ExitCode.PARTIALLY_APPLIED,
        failure.reason(),
        failure.userMessage()
            + "\nThis run has not promoted the target. The command can be repeated.",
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
