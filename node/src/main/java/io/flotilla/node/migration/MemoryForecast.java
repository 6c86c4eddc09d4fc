package io.flotilla.node.migration;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.guards.HeapCapacity;
import io.flotilla.node.guards.ShardAllowance;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Setting;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.HeapLimits;
import io.flotilla.statemachine.apply.SlotMoves;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.metadata.SlotRanges;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/**
 * Follows the nodes' memory through planned moves of slots and replicas, and rejects those that do
 * not fit. Migrated data bypasses command admission, and a full heap would crash every replica.
 *
 * <p>Dry runs, new operations and the batches of a running one all use it, so they agree. Shards
 * are identified by their numbers. Not thread-safe.
 */
public final class MemoryForecast {
  /** Stands for the heap of a node that has not reported its limits. */
  private static final HeapCapacity UNKNOWN_HEAP = new HeapCapacity(Long.MAX_VALUE / 2, 0);

  /** The number and total size of some slots. */
  public record Slots(int count, long bytes) {
    static final Slots NONE = new Slots(0, 0);

    /** The sum of both. */
    public Slots plus(Slots other) {
      return new Slots(count + other.count, bytes + other.bytes);
    }
  }

  /**
   * A node's report.
   *
   * @param freeBytes the data that it can accept now
   * @param heap empty if its version does not report it
   */
  public record Report(long freeBytes, HeapLimits heap) {}

  private record Size(long bytes, boolean canEvict, boolean isCurrent) implements ShardSize {}

  private final MemorySettings settings;
  private final Map<String, Report> reports;
  private final Map<String, String> names = new HashMap<>();
  private final Map<String, Long> initialBytes = new HashMap<>();
  private final Map<Integer, Shard> shards = new TreeMap<>();
  private final Map<Integer, Slots> contents = new HashMap<>();
  private final long initialExcessBytes;

  /**
   * Starts from the cluster's current state.
   *
   * @param reports by node ID; a node without one is not checked
   */
  public MemoryForecast(
      MetadataState state, Map<String, Report> reports, ToLongFunction<Shard> bytesOf) {
    this.reports = reports;
    this.settings =
        ClusterSettings.memory(
            state.getSettingsList().stream()
                .collect(Collectors.toMap(Setting::getName, Setting::getValue)),
            state.getFeatureLevel());
    for (Shard shard : state.getShardsList()) {
      place(shard);
      add(shard.getNumber(), SlotRanges.ownedBy(shard, state).size(), bytesOf.applyAsLong(shard));
    }
    state.getNodesList().forEach(this::addNode);
    initialExcessBytes = excessBytes();
  }

  /** Adds a node before replicas move to it. */
  public void addNode(Node node) {
    names.put(node.getId(), node.getName());
    initialBytes.putIfAbsent(node.getId(), bytesOn(node.getId()));
  }

  /** Adds a shard, or changes its replicas or its preferred leader. */
  public void place(Shard shard) {
    shards.put(shard.getNumber(), shard);
  }

  /**
   * Moves slots from these shards to another one.
   *
   * @throws MoveException if a node lacks memory at any time of the move, or a cache would evict
   */
  public void moveSlots(Map<Integer, Slots> from, int to, long largestSlotBytes) {
    checkHeaps(from, to, largestSlotBytes);
    // A shard has a share of maxmemory from its first slot until its last one has left.
    from.values().forEach(slots -> add(to, slots.count(), 0));
    checkEviction();
    from.forEach((source, slots) -> {
      add(source, 0, -slots.bytes());
      add(to, 0, slots.bytes());
    });
    checkEviction();
    from.forEach((source, slots) -> add(source, -slots.count(), 0));
  }

  /** Like {@link #moveSlots}, for a forecast of heap bounds, on which eviction does not depend. */
  public void moveHeapBounds(Map<Integer, Slots> from, int to, long largestSlotBytes) {
    checkHeaps(from, to, largestSlotBytes);
    from.forEach((source, slots) -> {
      add(source, -slots.count(), -slots.bytes());
      add(to, slots.count(), slots.bytes());
    });
  }

  /**
   * Whether a node has memory for a replica of this shard. A tenth may be missing, because admitted
   * writes take a full node above its threshold, and an equal one must be able to replace it.
   */
  public boolean fitsReplica(String node, int shard) {
    return freeBytes(node, shard) >= contentOf(shard).bytes() / 10 * 9;
  }

  /** Rejects a move if a node of the destination lacks memory for it. */
  void checkHeaps(Map<Integer, Slots> from, int to, long largestSlotBytes) {
    long batchBytes = Math.max(largestSlotBytes, ordinaryBatchBytes());
    long all = from.values().stream().mapToLong(Slots::bytes).sum();
    for (String node : requireNonNull(shards.get(to)).getReplicasList()) {
      long own =
          shardsOn(node).stream()
              .mapToLong(shard -> from.getOrDefault(shard, Slots.NONE).bytes())
              .sum();
      // A node with both shards stores one batch twice. Eviction bounds all other keys of a cache.
      long needed =
          settings.evicts() ? Math.min(all, batchBytes) : all - own + Math.min(own, batchBytes);
      long free = freeBytes(node, to);
      if (needed > free) {
        throw new MoveException(
            "no-memory",
            "node %s of shard %d has %d MiB free, but the slots need %d MiB there"
                    .formatted(names.get(node), to, free >> 20, mebibytes(needed))
                + (own > 0 && largestSlotBytes > free
                    ? ", because a slot or database is stored twice while it moves: delete keys, or raise maxmemory or -Xmx"
                    : ""));
      }
    }
  }

  /**
   * Rejects the layout so far if a cache would evict more than 1/64 of maxmemory because of it.
   *
   * @throws MoveException if so
   */
  public void checkEviction() {
    long evictedBytes = excessBytes() - initialExcessBytes;
    if (evictedBytes > toleratedBytes()) {
      throw new MoveException(
          "no-memory",
          "the change would evict about "
              + mebibytes(evictedBytes)
              + " MiB of keys, because shards would exceed their share of the nodes' memory:"
              + " delete keys, or raise maxmemory or -Xmx");
    }
  }

  /** The size of a batch that has no larger slot. */
  long ordinaryBatchBytes() {
    return settings.maxBytes() == 0
        ? SlotMover.BATCH_BYTES
        : Math.min(SlotMover.BATCH_BYTES, toleratedBytes());
  }

  private long toleratedBytes() {
    return settings.maxBytes() / SlotMoves.BATCHES_IN_MAXMEMORY;
  }

  /** The node's free memory once it also reserves heap for the log of this shard. */
  private long freeBytes(String node, int destination) {
    Report report = reports.get(node);
    if (report == null) {
      return Long.MAX_VALUE;
    }
    List<Integer> held = shardsOn(node);
    long used = bytesOn(node);
    long free = report.freeBytes() - (used - initialBytes.getOrDefault(node, 0L));
    int logs = held.size() + (held.contains(destination) ? 0 : 1);
    return Math.max(0, Math.min(free, heapOf(node).admissibleBytes(logs) - used));
  }

  /** The total by which the shards of a cache exceed their allowances. */
  private long excessBytes() {
    if (!settings.evicts()) {
      return 0;
    }
    Map<String, List<Integer>> held = new HashMap<>();
    long excess = 0;
    for (Shard shard : shards.values()) {
      if (contentOf(shard.getNumber()).count() == 0 || shard.getReplicasCount() == 0) {
        continue;
      }
      long max = settings.maxBytes();
      List<List<Integer>> ofReplicas = new ArrayList<>();
      for (String node : shard.getReplicasList()) {
        ofReplicas.add(held.computeIfAbsent(node, this::shardsOn));
        max = Math.min(max, heapOf(node).cacheBytes(ofReplicas.getLast().size()));
      }
      int leader = Math.max(0, shard.getReplicasList().indexOf(shard.getPreferredLeader()));
      long allowance =
          ShardAllowance.of(
              shard.getNumber(),
              max,
              ofReplicas,
              ofReplicas.get(leader),
              other -> new Size(contentOf(other).bytes(), true, true));
      excess += Math.max(0, contentOf(shard.getNumber()).bytes() - allowance);
    }
    return excess;
  }

  private HeapCapacity heapOf(String node) {
    Report report = reports.get(node);
    return report == null || report.heap().getThresholdBytes() == 0
        ? UNKNOWN_HEAP
        : new HeapCapacity(report.heap().getThresholdBytes(), report.heap().getLogBytes());
  }

  /** The node's shards that own slots. */
  private List<Integer> shardsOn(String node) {
    return shards.values().stream()
        .filter(shard -> shard.getReplicasList().contains(node))
        .map(Shard::getNumber)
        .filter(shard -> contentOf(shard).count() > 0)
        .toList();
  }

  private long bytesOn(String node) {
    return shardsOn(node).stream().mapToLong(shard -> contentOf(shard).bytes()).sum();
  }

  private Slots contentOf(int shard) {
    return contents.getOrDefault(shard, Slots.NONE);
  }

  private void add(int shard, int slots, long bytes) {
    contents.merge(shard, new Slots(slots, bytes), Slots::plus);
  }

  private static long mebibytes(long bytes) {
    return Math.ceilDiv(bytes, 1L << 20);
  }
}
