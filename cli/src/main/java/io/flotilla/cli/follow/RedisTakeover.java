package io.flotilla.cli.follow;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.redis.Connector;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.cli.redis.WriteProbe;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.follow.LeaveReport;
import io.flotilla.proto.migration.ReplicationIds;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Promotes a Redis standby whose cluster is unreachable. Erases nothing, and can be repeated. */
public final class RedisTakeover {
  /** A cluster that takes longer to respond counts as unreachable. */
  private static final long CLUSTER_WAIT_SECONDS = 3;

  private final Standby standby;
  private final Promotion promotion;
  private final boolean acceptsWritableCluster;
  private final LeaveReport.Builder report;

  private RedisTakeover(RedisSource redis, LeaveOptions options) {
    this.standby = new Standby(redis, options.link());
    this.report = LeaveReport.newBuilder().setTarget(redis.connector().url().toString());
    this.acceptsWritableCluster = options.accepted().contains("writable-cluster");
    this.promotion = new Promotion(standby, options, report);
  }

  public static LeaveReport run(
      Connector connector, Supplier<AdminSession> cluster, LeaveOptions options) {
    ClusterStatus status;
    try {
      status =
          CompletableFuture.supplyAsync(() -> statusOf(cluster), Thread::startVirtualThread)
              .completeOnTimeout(
                  ClusterStatus.getDefaultInstance(), CLUSTER_WAIT_SECONDS, TimeUnit.SECONDS)
              .join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof CliException refusal ? refusal : e;
    }
    try (RedisSource redis = new RedisSource(connector)) {
      return new RedisTakeover(redis, options).takeOver(status);
    } catch (IOException e) {
      throw Abandonment.unreachable(e);
    }
  }

  private static ClusterStatus statusOf(Supplier<AdminSession> sessions) {
    try (FollowTarget cluster = new FollowTarget(sessions)) {
      return cluster.fullStatus();
    } catch (IOException unreachable) {
      return ClusterStatus.getDefaultInstance();
    } catch (CliException e) {
      if (e.exitCode() == ExitCode.REFUSED) { // It has responded, as to a wrong token.
        throw e;
      }
      return ClusterStatus.getDefaultInstance();
    }
  }

  private LeaveReport takeOver(ClusterStatus status) throws IOException {
    ServerInfo server = standby.info();
    if (standby.isMonitored().orElse(false)) {
      throw refused("sentinel", TargetCheck.SENTINEL);
    }
    boolean isClusterWritable =
        isServing(status) && status.getMigration().getReadOnlyDatabases() == 0;
    if (!server.isMaster()) {
      requireWholeState(server, status);
      if (isClusterWritable && !acceptsWritableCluster) {
        throw refused(
            "writable-cluster",
            "A cluster responds and accepts writes. If the clients use it, it has newer data than the target: run this command with --standby --replace instead. If it is empty or has returned after a takeover, add --accept writable-cluster.");
      }
      standby.liftRefusal();
      standby.connection().call("REPLICAOF", "NO", "ONE");
      describeLastPoint(server);
    } else if (Standby.isEmpty(server)
        && !ReplicationIds.isOfAnyCluster(server.text("master_replid2"))) {
      throw refused("no-standby", "The target is no standby, but an empty master.");
    } else if (ReplicationIds.isOfAnyCluster(server.text("master_replid2"))) {
      liftRefusalOfCutOver(status);
    } else if (standby.probeWrite().outcome() == WriteProbe.Outcome.REFUSES) {
      throw refused("no-standby", "The target is no standby, but a master that refuses writes.");
    } else {
      promotion.warn("The target was already a master, and the origin of its data is unknown.");
    }
    promotion.complete();
    if (isClusterWritable) {
      promotion.warn("The cluster that responds at the given endpoints accepts writes too.");
    }
    return report.setState(LeaveReports.TAKEN_OVER).setKeys(standby.info().totalKeys()).build();
  }

  /** The clients have gone back to a cluster since the earlier takeover. */
  private void liftRefusalOfCutOver(ClusterStatus status) throws IOException {
    if (WriteRefusal.isInForce(standby.connection())) {
      if (isServing(status) && !acceptsWritableCluster) {
        throw refused(
            "writable-cluster",
            "A cut-over has stopped the target's writes, and a cluster responds, which may have newer data. See `flotilla status`. If it is another, empty cluster, add --accept writable-cluster.");
      }
      promotion.warn("A cut-over had stopped the target's writes, so it lacks all later ones.");
      standby.liftRefusal();
    }
  }

  private static boolean isServing(ClusterStatus status) {
    return status.getHealth() == Health.HEALTH_OK || status.getHealth() == Health.HEALTH_DEGRADED;
  }

  /** Redis keeps its data until a whole file has arrived, and erases it if that fails to load. */
  private static void requireWholeState(ServerInfo server, ClusterStatus status) {
    String stream = server.text("master_replid");
    if (isServing(status) && ReplicationIds.isOf(status.getClusterId(), stream)) {
      throw refused(
          "cluster-reachable",
          "The cluster still responds. To switch without a loss, omit --take-over.");
    }
    if (server.number("loading") == 1) {
      throw refused(
          "loading", "The target is loading a file. Repeat this command when it is done.");
    }
    if (isLinked(server) && !ReplicationIds.isOfAnyCluster(stream)) {
      throw refused("no-standby", "The target replicates a server that is not a current Flotilla.");
    }
    if (Standby.isEmpty(server) && !knowsItsStream(server)) {
      throw refused("no-standby", "The target has not loaded any of the cluster's data.");
    }
  }

  private static boolean isLinked(ServerInfo server) {
    return server.text("master_link_status").equals("up");
  }

  /** After a failed load, the ID remains but the offsets differ. */
  private static boolean knowsItsStream(ServerInfo server) {
    return ReplicationIds.isOfAnyCluster(server.text("master_replid"))
        && (isLinked(server) || server.number("slave_repl_offset") == server.replicationOffset());
  }

  private void describeLastPoint(ServerInfo server) {
    String silence =
        server.text(
            isLinked(server) ? "master_last_io_seconds_ago" : "master_link_down_since_seconds");
    if (knowsItsStream(server)) {
      report.setLastOffset(server.replicationOffset());
    }
    if (silence.matches("\\d{1,9}")) { // It is -1 if there has been no link since the start.
      report.setLastContactMillis(System.currentTimeMillis() - 1000 * Long.parseLong(silence));
    }
  }

  private static CliException refused(String reason, String message) {
    return new CliException(ExitCode.REFUSED, reason, message);
  }
}
