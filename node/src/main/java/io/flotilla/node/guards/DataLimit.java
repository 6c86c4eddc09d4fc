package io.flotilla.node.guards;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.MemoryShares;
import io.flotilla.node.proposal.ShardSize;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.metadata.NodeId;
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
 * The cluster's maxmemory, held against the bytes that the machines count: how much each shard may
 * take, and when writes are refused.
 *
 * <p>The limit is a node's, for all its replicas together, but only a shard's leader can evict. So
 * each leader works out what its shard may take on each of its nodes, and keeps to the least. That
 * is an equal part; and where the leader knows the sizes of all shards of that node, since it holds
 * them too, also what they leave unused, and less by what those that cannot evict take above their
 * parts. No message is needed for it, and a new leader comes to the same result.
 *
 * <p>Any thread.
 */
public final class DataLimit implements MemoryShares {
  private static final Logger log = LoggerFactory.getLogger(DataLimit.class);

  /**
   * What a cache's keys may take of the heap that is left for them, whatever maxmemory says.
   * Evicted keys are old objects, which the collector finds late; without room for them the guard
   * would refuse writes.
   */
  private static final int CACHE_PERCENT = 65;

  /** What is live in a node without replicas, and requests under way. */
  private static final long NODE_BYTES = 32 << 20;

  /** This part of the mark counts as left at the least: not all logs are full at once. */
  private static final int LEAST_PART = 4;

  /** By this part of the limit a node may be above it while it waits for leaders that evict. */
  private static final int TOLERATED_PART = 8;

  /** What follows from one view: {@code held} are the shards of each node. */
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
          continue; // No key is evicted for the sake of a shard that cannot have any.
        }
        shard
            .replicas()
            .forEach(
                node -> held.computeIfAbsent(node, first -> new ArrayList<>()).add(shard.group()));
      }
      return new Layout(
          view, MemorySettings.of(view.settings().values(), view.featureLevel()), held, replicas);
    }

    List<GroupId> on(NodeId node) {
      return held.getOrDefault(node, List.of());
    }
  }

  private final NodeId self;
  private final Supplier<ClusterView> views;
  private final Function<GroupId, @Nullable ShardSize> sizes;
  private final ToLongFunction<NodeId> heapMarkBytes;
  private final long logBytes;
  private volatile long warnedOfBytes;
  private volatile Layout last = Layout.of(ClusterView.EMPTY);

  /**
   * The limit as one node sees it.
   *
   * @param sizes of this node's replicas; null for a shard of which none is open
   * @param heapMarkBytes how much of a node's heap may be live
   * @param logBytes how much of each replica's log may be in the heap
   */
  public DataLimit(
      NodeId self,
      Supplier<ClusterView> views,
      Function<GroupId, @Nullable ShardSize> sizes,
      ToLongFunction<NodeId> heapMarkBytes,
      long logBytes) {
    this.self = self;
    this.views = views;
    this.sizes = sizes;
    this.heapMarkBytes = heapMarkBytes;
    this.logBytes = logBytes;
  }

  @SuppressWarnings("ReferenceEquality") // a view never changes
  private Layout layout() {
    ClusterView view = views.get();
    Layout layout = last;
    if (layout.view() != view) {
      layout = Layout.of(view);
      last = layout;
    }
    return layout;
  }

  /** The cluster's maxmemory; 0 if there is none. */
  public long maxBytes() {
    return layout().settings().maxBytes();
  }

  /** The shards with slots of which the node holds a replica. */
  List<GroupId> shardsOn(NodeId node) {
    return layout().on(node);
  }

  List<NodeId> replicasOf(GroupId shard) {
    return layout().replicas().getOrDefault(shard, List.of());
  }

  private long maxCacheBytes(Layout layout, NodeId node) {
    return heapForKeys(layout, node) / 100 * CACHE_PERCENT;
  }

  private long heapForKeys(Layout layout, NodeId node) {
    long markBytes = heapMarkBytes.applyAsLong(node);
    return heapForKeys(markBytes, logBytes * layout.on(node).size());
  }

  private static long heapForKeys(long markBytes, long reservedBytes) {
    return Math.max(markBytes - NODE_BYTES - reservedBytes, markBytes / LEAST_PART);
  }

  /**
   * How much data a node with this mark and this many shards takes before it refuses writes. Many
   * logs are seldom all full, so they get a bounded reserve; the measured heap covers the rest.
   */
  long admissibleBytes(long markBytes, int shards) {
    long maxReserve = Math.max(logBytes, markBytes / LEAST_PART);
    return heapForKeys(markBytes, Math.min(logBytes * shards, maxReserve));
  }

  /** Whether eviction keeps the keys well within the heap. */
  public boolean isBoundedCache() {
    Layout layout = layout();
    long max = maxCacheBytes(layout, self);
    return layout.settings().evicts() && usedBytes() <= max + max / TOLERATED_PART;
  }

  /** How many bytes of keys this node can take at once, beside its own. */
  public long roomBytes() {
    long room = heapRoomBytes();
    return maxBytes() == 0 || evicts() ? room : Math.clamp(maxBytes() - usedBytes(), 0, room);
  }

  /** Whether keys go when others need their room. */
  public boolean evicts() {
    return layout().settings().evicts();
  }

  /** What the keys and the logs leave of the heap. */
  long heapRoomBytes() {
    long markBytes = heapMarkBytes.applyAsLong(self);
    return Math.max(0, admissibleBytes(markBytes, shardsOn(self).size()) - usedBytes());
  }

  /** What the keys of all replicas of this node take. */
  public long usedBytes() {
    long used = 0;
    for (GroupId shard : layout().on(self)) {
      ShardSize size = sizes.apply(shard);
      used += size == null ? 0 : size.bytes();
    }
    return used;
  }

  /**
   * Whether writes are to be refused: the node is above the limit, and eviction will not bring it
   * back.
   */
  public boolean isFull() {
    Layout layout = layout();
    long max = layout.settings().maxBytes();
    if (max == 0) {
      return false;
    }
    List<GroupId> own = layout.on(self);
    long used = 0;
    long staying = 0;
    boolean crowded = false;
    for (GroupId shard : own) {
      ShardSize size = sizes.apply(shard);
      if (size != null && size.isCurrent()) {
        long bytes = size.bytes();
        used += bytes;
        if (!size.canEvict()) {
          staying += bytes;
          crowded |= bytes > max / own.size(); // leaders that do not hold it make no room for it
        }
      }
    }
    return staying > max || (crowded && used - max > max / TOLERATED_PART);
  }

  @Override
  public long allowance(GroupId shard, long maxBytes) {
    Layout layout = layout();
    long max = Math.min(maxBytes, maxCacheBytes(layout, self));
    for (NodeId node : replicasOf(shard)) {
      max = Math.min(max, maxCacheBytes(layout, node));
    }
    if (max < maxBytes && warnedOfBytes != maxBytes) {
      warnedOfBytes = maxBytes;
      log.warn(
          "maxmemory is {} MiB, but keys are evicted above {} MiB: the heap (-Xmx) has no room for more",
          maxBytes >> 20,
          max >> 20);
    }
    long least = max;
    for (List<GroupId> held : layout.held().values()) {
      if (held.contains(shard)) {
        boolean allKnown = layout.on(self).containsAll(held);
        least = Math.min(least, allKnown ? allowanceAmong(held, shard, max) : max / held.size());
      }
    }
    return least;
  }

  private long allowanceAmong(List<GroupId> held, GroupId shard, long max) {
    long equalPart = max / held.size();
    long unused = max;
    long divisible = max;
    int sharers = held.size();
    for (GroupId other : held) {
      ShardSize size = other.equals(shard) ? null : sizes.apply(other);
      if (size != null
          && size.isCurrent()) { // no key goes for the sake of a size that is long past
        long bytes = size.bytes();
        unused -= bytes;
        if (bytes > equalPart && !size.canEvict()) {
          divisible -= bytes;
          sharers--;
        }
      }
    }
    return Math.max(0, Math.max(unused, divisible / sharers));
  }
}
