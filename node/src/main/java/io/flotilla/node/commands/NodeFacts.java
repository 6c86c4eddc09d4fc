package io.flotilla.node.commands;

import io.flotilla.statemachine.apply.ScriptCounts;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.metadata.ShardId;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What the node's commands ask of, and may do to, the rest of the node. Any thread; nothing blocks,
 * and what is told may be a moment old.
 */
public interface NodeFacts {
  /** This node. */
  NodeId self();

  /** Flotilla's own version. */
  String version();

  /** When the process began, Unix milliseconds. */
  long startedMillis();

  /** The file of the node's settings; empty if there is none. */
  String configFile();

  /** Whether a replica of this node still replays its log or loads a snapshot. */
  boolean isLoading();

  /** How a node looks from here; it is loading until each of its replicas has caught up. */
  Health health(NodeId node);

  /** The entries that a node is known to have applied, summed over its shards: Redis's offset. */
  long offset(NodeId node);

  /** The other replicas of the shards that this node leads: a node is there once for each. */
  List<Follower> followers();

  /** When another node was last heard of, Unix milliseconds; 0 if never. */
  long lastHeardMillis(NodeId node);

  /** The connections to other nodes, for CLUSTER LINKS. */
  List<Link> links();

  /**
   * Asks the shards' loops for the numbers that {@link #replicas} tells, which are else a moment
   * old; done when they are there.
   */
  CompletableFuture<?> refresh();

  /**
   * Lets the shards count expired keys, hits and misses from zero; done when all do, and {@link
   * #replicas} tells it.
   */
  CompletableFuture<?> resetCounts();

  /** The replicas on this node, by the shards' numbers. */
  List<Replica> replicas();

  /** Memory, as INFO shows it. */
  Memory memory();

  /** Of the replica that keeps most scripts: those that were loaded are in every shard. */
  ScriptCounts scripts();

  /** Logs and snapshots of all groups of this node. */
  Storage storage();

  /** While held, the shards that this node leads do not remove their expired keys. */
  void holdSweeps(boolean held);

  /**
   * Changes settings that the whole cluster shares.
   *
   * @param done is told null when the change is committed, else what is wrong; on any thread
   */
  void changeSettings(Map<String, String> changes, Consumer<@Nullable SettingsFailure> done);

  /**
   * Stops the node's process, soon.
   *
   * @param client the address of who has asked, for the log
   * @param drain whether leaderships are handed over and replies awaited first
   */
  void shutDown(String client, boolean drain);

  /** How a node looks, by the words of CLUSTER SHARDS. */
  enum Health {
    ONLINE,
    LOADING,
    FAIL
  }

  /**
   * A replica as its leader sees it.
   *
   * @param missingEntries how many of the entries that the leader has applied it is not known to
   *     hold
   * @param silentMillis the time since its last answer
   */
  record Follower(NodeId node, long missingEntries, long silentMillis) {}

  /**
   * What is on disk, and how snapshots go.
   *
   * @param snapshots how many were written since the process began
   * @param writing whether one is being written
   * @param lastMillis how long the last one took; -1 before the first
   * @param lastFailed whether the last attempt has failed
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
   * @param sendBufferBytes what waits to be sent
   */
  record Link(NodeId node, boolean outgoing, long createdMillis, long sendBufferBytes) {}

  /**
   * A shard's replica on this node.
   *
   * @param number the shard's number
   * @param leading whether it leads
   * @param term the Raft term that it is in
   * @param committedIndex the highest index that it knows to be committed
   * @param appliedIndex the last index that it has applied
   * @param keys how many keys it holds
   * @param keysWithDeadline how many of them expire
   * @param changesSinceSnapshot how many changes of keys its last snapshot does not have
   * @param expiredKeys how many keys have expired since the process began, or {@link #resetCounts}
   * @param evictedKeys how many were evicted since then
   * @param keyspaceHits how many keys the reads that it answered have found since then
   * @param keyspaceMisses how many they have not found
   * @param machineTimeMillis its machine time
   * @param meanDeadlineMillis about when the keys that expire do so, on average
   */
  record Replica(
      ShardId shard,
      int number,
      boolean leading,
      long term,
      long committedIndex,
      long appliedIndex,
      long keys,
      long keysWithDeadline,
      long changesSinceSnapshot,
      long expiredKeys,
      long evictedKeys,
      long keyspaceHits,
      long keyspaceMisses,
      long machineTimeMillis,
      long meanDeadlineMillis) {}

  /**
   * Memory in bytes.
   *
   * @param used what the keys of its replicas take, as their machines count
   * @param peak the most that was taken
   * @param resident what the operating system counts
   * @param max the cluster's maxmemory; 0 if there is none
   * @param live what the last collection has left of the heap; 0 before the first
   * @param mark what must not be live before writes are refused
   * @param full whether writes are refused
   */
  record Memory(long used, long peak, long resident, long max, long live, long mark, boolean full) {
    /** The keys and all else that is live. */
    long needed() {
      return Math.max(1, Math.max(used, live));
    }
  }
}
