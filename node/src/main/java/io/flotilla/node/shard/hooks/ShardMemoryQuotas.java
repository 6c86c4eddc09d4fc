package io.flotilla.node.shard.hooks;

import io.flotilla.node.consensus.GroupId;

/** Divides a node's memory among its shards. Called on the shard loops; never blocks. */
@FunctionalInterface
public interface ShardMemoryQuotas {
  /** Quota for a shard that does not share its nodes with other shards. */
  ShardMemoryQuotas UNDIVIDED = (shard, maxBytes) -> maxBytes;

  /** The bytes that the shard may currently use, given a per-node limit of {@code maxBytes}. */
  long quotaBytes(GroupId shard, long maxBytes);

  /** Whether the node exceeds its limit, and eviction cannot bring it back under. */
  default boolean isFull() {
    return false;
  }
}
