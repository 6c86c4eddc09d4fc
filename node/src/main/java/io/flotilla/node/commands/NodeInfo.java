package io.flotilla.node.commands;

import io.flotilla.node.backup.Persistence;
import io.flotilla.node.psync.RedisReplicas;
import io.flotilla.proto.admin.SearchIndexStatus;
import io.flotilla.statemachine.apply.DatabaseSize;
import io.flotilla.statemachine.apply.ScriptCounts;
import io.flotilla.statemachine.apply.ShardStats;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The node state and operations that node commands need. Thread-safe and non-blocking; returned
 * values may be slightly stale.
 */
public interface NodeInfo {
  /** Returns this node's ID. */
  NodeId self();

  /** Returns the Flotilla version. */
  String version();

  /** Returns the process start time in Unix milliseconds. */
  long startedMillis();

  /** Returns the path of the node's configuration file, or an empty string if there is none. */
  String configFile();

  /** Whether any local replica is still replaying its log or loading a snapshot. */
  boolean isLoading();

  /** Whether this node has a replica of every shard, each with a leader and links to a quorum. */
  boolean isInQuorumOfAllShards();

  /**
   * Returns a node's health as seen from this node. A node is loading until all of its replicas
   * have caught up.
   */
  Health health(NodeId node);

  /**
   * Returns the number of entries a node is known to have applied, summed over its shards. Reported
   * as Redis's replication offset.
   */
  long offset(NodeId node);

  /** Returns the followers of the shards that this node leads; a node appears once per shard. */
  List<Follower> followers();

  /**
   * Returns the time of the last message from another node in Unix milliseconds, or 0 if there was
   * none.
   */
  long lastContactMillis(NodeId node);

  /** The connections to other nodes, for CLUSTER LINKS. */
  List<Link> links();

  /** The number of frames that this node has sent over those links. */
  long messagesSent();

  /** The number of frames that it has received over them. */
  long messagesReceived();

  /**
   * Requests current values for {@link #replicas} and {@link #processUsage}. Completes when they
   * have arrived.
   */
  CompletableFuture<?> refresh();

  /**
   * Resets the shards' expired-key, hit and miss counters. Completes when {@link #replicas}
   * reflects the reset on all shards.
   */
  CompletableFuture<?> resetCounts();

  /** Returns the local replicas, ordered by shard number. */
  List<Replica> replicas();

  /** Each search index, summed over this node's replicas. */
  List<SearchIndexStatus> searchIndexes();

  /** Returns the memory statistics for INFO. */
  Memory memory();

  /** Returns the process's usage at the last {@link #refresh}. */
  ProcessUsage processUsage();

  /**
   * Returns the counts of the replica that caches the most scripts; loaded scripts are present in
   * every shard. Followers may be behind, so they count only if the node leads no shard.
   */
  ScriptCounts scripts();

  /** Returns the log and snapshot statistics of all local Raft groups. */
  Storage storage();

  /** Pauses or resumes the removal of expired keys in the shards that this node leads. */
  void pauseSweeps(boolean paused);

  /**
   * Changes cluster-wide settings.
   *
   * @param done called on any thread, with null once the change is committed or else with the
   *     failure
   */
  void changeSettings(Map<String, String> changes, Consumer<@Nullable SettingsFailure> done);

  /** Stops the node gracefully, at the request of the client with this address. */
  void shutDown(String client);

  /** The RDB export and the background jobs. */
  Persistence persistence();

  /** The replication streams that this node serves. */
  RedisReplicas redisReplicas();

  /** A node's health, as named in CLUSTER SHARDS. */
  enum Health {
    ONLINE,
    LOADING,
    FAIL
  }

  /**
   * A follower as seen by its leader.
   *
   * @param missingEntries the number of entries that the leader has applied and the follower is not
   *     known to have
   * @param silentMillis the time since its last response
   */
  record Follower(NodeId node, long missingEntries, long silentMillis) {}

  /**
   * Disk usage and snapshot status.
   *
   * @param snapshots the number written since the process started
   * @param writing whether one is being written
   * @param lastMillis how long the last one took; -1 before the first
   * @param lastFailed whether the last attempt failed
   */
  record Storage(
      long logBytes,
      long snapshotBytes,
      long snapshots,
      boolean writing,
      long lastMillis,
      boolean lastFailed) {
    public static final Storage NONE = new Storage(0, 0, 0, false, -1, false);
  }

  /**
   * A connection to another node.
   *
   * @param outgoing whether this node opened it
   * @param sendBufferBytes the bytes queued for sending
   */
  record Link(NodeId node, boolean outgoing, long createdMillis, long sendBufferBytes) {}

  /**
   * A shard's replica on this node.
   *
   * @param number the shard number
   * @param leading whether it is the leader
   * @param term its current Raft term
   * @param committedIndex the highest index that it knows to be committed
   * @param appliedIndex the last index that it has applied
   * @param usedBytes its part of {@link Memory#used}; null if an earlier release reported it
   */
  record Replica(
      ShardId shard,
      int number,
      boolean leading,
      long term,
      long committedIndex,
      long appliedIndex,
      ShardStats stats,
      @Nullable Long usedBytes) {
    Replica with(ShardStats other) {
      return new Replica(
          shard, number, leading, term, committedIndex, appliedIndex, other, usedBytes);
    }

    /** Returns the number of keys in all databases. */
    public long keys() {
      return stats.databases().stream().mapToLong(DatabaseSize::keys).sum();
    }
  }

  /**
   * Memory statistics in bytes.
   *
   * @param used the size of the local replicas' keys, as accounted by their state machines
   * @param peak the highest usage so far
   * @param resident the resident size reported by the OS
   * @param max the cluster's maxmemory; 0 if unlimited
   * @param live the live heap after the last garbage collection; 0 before the first
   * @param rejectThreshold the live heap size above which writes are rejected
   * @param full whether writes are being rejected
   */
  record Memory(
      long used,
      long peak,
      long resident,
      long max,
      long live,
      long rejectThreshold,
      boolean full) {
    /** Returns these statistics with another size of the keys. */
    Memory withUsed(long bytes) {
      return new Memory(bytes, Math.max(peak, bytes), resident, max, live, rejectThreshold, full);
    }

    /** Returns the size of the keys plus all other live data. */
    long needed() {
      return Math.max(1, Math.max(used, live));
    }
  }
}
