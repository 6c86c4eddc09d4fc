package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.ids.ShardId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The owners of the slots, as of one view of the cluster. Immutable, and possibly stale. */
public interface Placement {
  /** The shard that owns a slot; null if none does. */
  @Nullable ShardId owner(int slot);

  /** The shards that own slots. */
  List<ShardId> shards();

  /** All shards, including those without slots. */
  List<ShardId> allShards();

  /** The cluster's feature level. */
  int featureLevel();

  /** The number of slots that have an owner. */
  int assignedSlots();

  /**
   * Whether a shard must not receive a command with keys of several slots: while slots move, and
   * while a single shard rehearses a split.
   */
  boolean separatesSlots();

  /** Whether scripts in database 0 may use keys of any slot without declaring them. */
  boolean allowsUndeclaredKeys();
}
