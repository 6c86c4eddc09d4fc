package io.flotilla.bench.server;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A cluster that starts with one shard, and has default settings, plain ports and GC logs. */
public final class FlotillaReplicaSet implements ReplicaSet {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final FlotillaTarget cluster;
  private final GcLogs gcLogs;
  private long terms;

  /** Starts the nodes and waits until the cluster is healthy. */
  public FlotillaReplicaSet(Workspace workspace, int nodes) {
    this(workspace, nodes, null);
  }

  /** The same with another build's {@code bin/flotilla}, or with this one's if that is null. */
  public FlotillaReplicaSet(Workspace workspace, int nodes, @Nullable Path launcher) {
    gcLogs = new GcLogs(workspace.directory("gc"));
    cluster = FlotillaTarget.prepareOneShard(workspace, nodes, gcLogs.jvmFlag());
    cluster.setLauncher(launcher);
    try {
      cluster.upPlain();
      cluster.awaitHealthy();
      terms = currentTerms();
    } catch (RuntimeException e) {
      cluster.close();
      throw e;
    }
  }

  public List<ProcessHandle> processes() {
    return cluster.processes();
  }

  /** Runs a command of the CLI, which must succeed. */
  public void flotilla(String... args) {
    cluster.flotilla(args);
  }

  @Override
  public List<Integer> ports() {
    return cluster.plainPortsFrom(cluster.leaderOf(0));
  }

  @Override
  public ProcessHandle leader() {
    return cluster.process(cluster.leaderOf(0));
  }

  @Override
  public Map<String, Double> newEvents() {
    long before = terms;
    terms = currentTerms();
    GcLogs.Pauses pauses = gcLogs.readNew();
    Map<String, Double> events = new LinkedHashMap<>();
    events.put("elections", (double) (terms - before));
    events.put("longest_gc_pause_millis", pauses.longestMillis());
    events.put("full_collections", (double) pauses.fullCollections());
    return events;
  }

  private long currentTerms() {
    ClusterStatus status = cluster.status();
    return status.getMetadata().getTerm()
        + status.getShardsList().stream().mapToLong(shard -> shard.getGroup().getTerm()).sum();
  }

  /** The time is that of {@code flotilla up}, which returns when the replica has caught up. */
  @Override
  public Duration restartReplica() {
    kill(follower());
    long startNanos = System.nanoTime();
    cluster.up();
    return Duration.ofNanos(System.nanoTime() - startNanos);
  }

  /** Kills the leader, and starts it again once another node leads. */
  public void failOver() {
    int leader = cluster.leaderOf(0);
    kill(leader);
    Workspace.await("another node leads", TIMEOUT, () -> cluster.leaderOf(0) != leader);
    cluster.up();
  }

  /** Kills a follower, and replaces it with a node that has an empty data directory. */
  public void replaceFollower() {
    int node = follower();
    String name = "n" + (node + 1);
    kill(node);
    cluster.discardData(node);
    try {
      cluster.up();
    } catch (BenchException e) {
      // With an empty node, `up` fails and names the next command.
      if (!String.valueOf(e.getMessage()).contains("flotilla node replace " + name)) {
        throw e;
      }
    }
    cluster.flotilla("node", "replace", name);
  }

  /** Waits until {@code flotilla status} would report a healthy cluster. */
  public void awaitHealthy() {
    Workspace.await(
        "the cluster is healthy",
        TIMEOUT,
        () -> {
          Workspace.pause(Duration.ofMillis(200));
          return cluster.status().getHealth() == Health.HEALTH_OK;
        });
  }

  private int follower() {
    return (cluster.leaderOf(0) + 1) % cluster.nodes();
  }

  private void kill(int node) {
    ProcessHandle process = cluster.process(node);
    process.destroyForcibly();
    Workspace.awaitExit(process, TIMEOUT);
  }

  @Override
  public void close() {
    try (cluster) {
      cluster.flotilla("down", "--force", "--timeout", "1s");
    }
  }
}
