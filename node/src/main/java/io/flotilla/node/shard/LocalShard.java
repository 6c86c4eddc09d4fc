package io.flotilla.node.shard;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.apply.ServedSlots;
import org.jspecify.annotations.Nullable;

/**
 * Entry point through which connections write to and read from a shard that has a replica on this
 * node.
 *
 * <p>It accepts requests whether or not this replica is the leader. A request that cannot be served
 * here fails with a leader hint ({@code Failure.NotLeader}); only a plain client's node then sends
 * it to the leader.
 */
public interface LocalShard {
  /** The shard's Raft group. */
  GroupId group();

  /**
   * Creates the strand for a connection served by the given loop. Called on that loop, once per
   * connection and shard.
   */
  Strand strand(ConnectionLoop loop, ConnectionListener listener);

  /**
   * Whether this replica is the leader and has applied an entry of its own term. The result may be
   * stale immediately.
   */
  boolean isLeading();

  /** The local replica's current term. A leader with a lower term has been deposed. */
  long term();

  /**
   * The number of replicas other than the leader known to have the acknowledged entry at this index
   * on disk. Exact on the leader; elsewhere, the minimum that any acknowledgment guarantees.
   */
  int replicasPersisted(long index);

  /**
   * The number of other replicas known to have applied the entry at this index. Queries the rest,
   * so that a later call is more accurate.
   */
  int replicasApplied(long index);

  /** Whether this replica has applied everything that was acknowledged before it was opened. */
  boolean hasCaughtUp();

  /**
   * Signals that a client is about to read from this replica, which should be notified of commits
   * immediately from now on.
   */
  void expectReplicaReads();

  /**
   * Approximate bytes used on a replica by this node's clients that are blocked on the shard's
   * keys.
   */
  long blockedBytes();

  /** The leader, as far as the local replica knows. */
  @Nullable LeaderHint leader();

  /** The slots that the local replica serves, as of the last applied entry. */
  ServedSlots slots();
}
