package io.flotilla.node.session;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.LocalShard;
import org.jspecify.annotations.Nullable;

/** Looks up the shards that have a replica on this node. Thread-safe. */
public interface ShardLookup {
  /** The replica of this group, or null if this node has no running one. */
  @Nullable LocalShard local(GroupId group);
}
