package io.flotilla.node.proposal;

/** What a replica takes of its node's memory, as of its last entry. Any thread. */
public interface ShardSize {
  /** The bytes that its machine counts. */
  long bytes();

  /** Whether it has keys that may be evicted. */
  boolean canEvict();

  /** Whether this is the shard's size by now, and not one that it had long ago. */
  boolean isCurrent();
}
