package io.flotilla.node.proposal;

/** What divides a node's memory among its shards. Called on the shards' loops; never blocks. */
@FunctionalInterface
public interface MemoryShares {
  /** For a shard that has its nodes to itself. */
  MemoryShares UNDIVIDED = (shard, maxBytes) -> maxBytes;

  /** The bytes that a shard may take now, where each node may hold {@code maxBytes}. */
  long allowance(GroupId shard, long maxBytes);
}
