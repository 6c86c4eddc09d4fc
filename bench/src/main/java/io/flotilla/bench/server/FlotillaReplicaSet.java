package io.flotilla.bench.server;

import io.flotilla.proto.admin.ClusterStatus;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A cluster that starts with one shard, and has default settings, plain ports and GC logs. */
public final class FlotillaReplicaSet implements ReplicaSet {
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

  @Override
  public void close() {
    try (cluster) {
      cluster.flotilla("down", "--force", "--timeout", "1s");
    }
  }
}
