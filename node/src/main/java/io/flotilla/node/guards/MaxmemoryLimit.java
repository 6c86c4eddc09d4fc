package io.flotilla.node.guards;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.hooks.ShardMemoryQuotas;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Enforces the cluster's maxmemory against the bytes counted by the state machines: computes each
 * shard's allowance and decides when writes are rejected.
 *
 * <p>The limit applies per node, to all of its replicas together, but only a shard's leader can
 * evict. Each leader therefore computes its shard's allowance on every node that holds the shard,
 * and uses the minimum. The allowance is an equal share of the limit. If the leader also holds all
 * other shards of that node, and so knows their sizes, it adds what they leave unused and subtracts
 * the excess of those that cannot evict. This needs no messages, and a new leader computes the same
 * result.
 *
 * <p>Thread-safe.
 */
public final class MaxmemoryLimit implements ShardMemoryQuotas {
  private static final Logger log = LoggerFactory.getLogger(MaxmemoryLimit.class);

  /** A node may exceed the limit by 1/N while it waits for leaders to evict. */
  private static final int OVERSHOOT_DIVISOR = 8;

  /** The placement derived from one view; {@code held} maps each node to its shards. */
  private record Layout(
      ClusterView view,
      MemorySettings settings,
      Map<NodeId, List<GroupId>> held,
      Map<GroupId, List<NodeId>> replicas) {
    static Layout of(ClusterView view) {
      Map<NodeId, List<GroupId>> held = new HashMap<>();
      Map<GroupId, List<NodeId>> replicas = new HashMap<>();
      for (ClusterView.Shard shard : view.shards()) {
        replicas.put(shard.group(), shard.replicas());
        if (shard.slots().isEmpty()) {
          continue; // A shard without slots has no keys, so it must not reduce the others'
          // allowance.
        }
        shard
            .replicas()
            .forEach(
                node -> held.computeIfAbsent(node, first -> new ArrayList<>()).add(shard.group()));
      }
      return new Layout(
          view,
          ClusterSettings.memory(view.settings().values(), view.featureLevel()),
          held,
          replicas);
    }

    List<GroupId> on(NodeId node) {
      return held.getOrDefault(node, List.of());
    }
  }

  private final NodeId self;
  private final Supplier<ClusterView> views;
  private final Function<GroupId, @Nullable ShardSize> sizes;
  private final ToLongFunction<NodeId> heapThresholdBytes;
  private final ToLongFunction<NodeId> regionBytes;
  private final long logBytes;
  private volatile long warnedMaxBytes;
  private volatile Layout last = Layout.of(ClusterView.EMPTY);

  /**
   * Creates the limit for one node.
   *
   * @param sizes the sizes of the local replicas; null for a shard with no open replica
   * @param heapThresholdBytes a node's maximum live heap
   * @param regionBytes the size of a node's G1 regions
   * @param logBytes the maximum heap usage of each replica's log
   */
  public MaxmemoryLimit(
      NodeId self,
      Supplier<ClusterView> views,
      Function<GroupId, @Nullable ShardSize> sizes,
      ToLongFunction<NodeId> heapThresholdBytes,
      ToLongFunction<NodeId> regionBytes,
      long logBytes) {
    this.self = self;
    this.views = views;
    this.sizes = sizes;
    this.heapThresholdBytes = heapThresholdBytes;
    this.regionBytes = regionBytes;
    this.logBytes = logBytes;
  }

  @SuppressWarnings("ReferenceEquality") // views are immutable
  private Layout layout() {
    ClusterView view = views.get();
    Layout layout = last;
    if (layout.view() != view) {
      layout = Layout.of(view);
      last = layout;
    }
    return layout;
  }

  /** Returns the cluster's maxmemory, or 0 if unlimited. */
  public long maxBytes() {
    return layout().settings().maxBytes();
  }

  /** Returns the slot-owning shards that have a replica on the node. */
  List<GroupId> shardsOn(NodeId node) {
    return layout().on(node);
  }

  List<NodeId> replicasOf(GroupId shard) {
    return layout().replicas().getOrDefault(shard, List.of());
  }

  private long maxCacheBytes(Layout layout, NodeId node) {
    int shards = layout.on(node).size();
    HeapCapacity capacity = capacityOf(node);
    long nodeRegionBytes = regionBytes.applyAsLong(node);
    long heapBytes = total(size -> size.heapBytes(nodeRegionBytes));
    // An almost empty replica says little about the keys to come.
    return heapBytes <= capacity.cacheBytes(shards)
        ? capacity.cacheBytes(shards)
        : capacity.cacheBytes(shards, (double) usedBytes() / heapBytes);
  }

  /** Returns the capacity of this node's heap. */
  public HeapCapacity capacity() {
    return capacityOf(self);
  }

  private HeapCapacity capacityOf(NodeId node) {
    return new HeapCapacity(heapThresholdBytes.applyAsLong(node), logBytes);
  }

  /** See {@link HeapCapacity#admissibleBytes}. */
  long admissibleBytes(long thresholdBytes, int shards) {
    return new HeapCapacity(thresholdBytes, logBytes).admissibleBytes(shards);
  }

  /** Whether eviction keeps the keys well within the heap. */
  public boolean isBoundedCache() {
    Layout layout = layout();
    long max = maxCacheBytes(layout, self);
    return layout.settings().evicts() && usedBytes() <= max + max / OVERSHOOT_DIVISOR;
  }

  /** Returns how many more bytes of keys this node can accept at once. */
  public long freeBytes() {
    long free = freeHeapBytes();
    return maxBytes() == 0 || evicts() ? free : Math.clamp(maxBytes() - usedBytes(), 0, free);
  }

  /** Whether the eviction policy removes keys to free memory. */
  public boolean evicts() {
    return layout().settings().evicts();
  }

  /** Returns the heap left after keys and logs. */
  public long freeHeapBytes() {
    long thresholdBytes = heapThresholdBytes.applyAsLong(self);
    return Math.max(0, admissibleBytes(thresholdBytes, shardsOn(self).size()) - heapBytes());
  }

  /** Returns the total size of the keys in all local replicas, as maxmemory counts it. */
  public long usedBytes() {
    return total(ShardSize::bytes);
  }

  /** Returns the most heap that those keys take. */
  long heapBytes() {
    return total(ShardSize::heapBytes);
  }

  private long total(ToLongFunction<ShardSize> measure) {
    long used = 0;
    for (GroupId shard : layout().on(self)) {
      ShardSize size = sizes.apply(shard);
      used += size == null ? 0 : measure.applyAsLong(size);
    }
    return used;
  }

  @Override
  public boolean isFull() {
    Layout layout = layout();
    long max = layout.settings().maxBytes();
    if (max == 0) {
      return false;
    }
    List<GroupId> localShards = layout.on(self);
    long used = 0;
    long unevictable = 0;
    boolean overShare = false;
    for (GroupId shard : localShards) {
      ShardSize size = sizes.apply(shard);
      if (size != null && size.isCurrent()) {
        long bytes = size.chargedBytes();
        used += bytes;
        if (!size.canEvict()) {
          unevictable += bytes;
          overShare |=
              bytes
                  > max
                      / localShards
                          .size(); // leaders that do not hold this shard do not evict to compensate
        }
      }
    }
    return unevictable > max || (overShare && used - max > max / OVERSHOOT_DIVISOR);
  }

  @Override
  public long quotaBytes(GroupId shard, long maxBytes) {
    Layout layout = layout();
    long max = Math.min(maxBytes, maxCacheBytes(layout, self));
    for (NodeId node : replicasOf(shard)) {
      max = Math.min(max, maxCacheBytes(layout, node));
    }
    if (max < maxBytes && warnedMaxBytes != maxBytes) {
      warnedMaxBytes = maxBytes;
      log.warn(
          "the heap is too small for maxmemory, so keys are evicted at a lower limit:"
              + " maxmemoryMiB={} limitMiB={}. Raise -Xmx or lower maxmemory",
          maxBytes >> 20,
          max >> 20);
    }
    return ShardAllowance.of(shard, max, layout.held().values(), layout.on(self), sizes);
  }
}
