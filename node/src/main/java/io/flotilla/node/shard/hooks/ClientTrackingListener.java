package io.flotilla.node.shard.hooks;

import io.flotilla.node.consensus.GroupId;
import java.util.List;

/** The shards' interface to client-side caching on this node. Called on any shard loop. */
public interface ClientTrackingListener {
  /** Client ID that represents another node's client or the shard itself. */
  long NO_CLIENT = 0;

  /** The kind of access to a key. */
  enum Use {
    /** Read by a client that caches the reply. */
    READ,
    /** Modified by the client. */
    WRITTEN,
    /** Modified by the client's script. As in Redis, BCAST reports this even with NOLOOP. */
    WRITTEN_BY_SCRIPT,
    /** Expired or evicted; not caused by a client. */
    EXPIRED
  }

  /** A key and how it was accessed. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record KeyUse(Use use, byte[] key) {}

  /** Whether any client has tracking enabled. */
  boolean hasTrackingClients();

  /**
   * Reports the key accesses of one command, transaction or script, in order.
   *
   * @param asLeader whether this node proposed it
   */
  void keysAccessed(GroupId shard, boolean asLeader, long client, List<KeyUse> uses);

  /**
   * Reports that any key of the shard may have changed, or may change unnoticed from now on.
   *
   * @param asLeader whether this node was the shard's leader until now
   */
  void invalidateAll(GroupId shard, boolean asLeader);
}
