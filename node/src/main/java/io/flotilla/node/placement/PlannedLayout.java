package io.flotilla.node.placement;

import io.flotilla.node.metadata.BootstrapPlan;
import io.flotilla.node.metadata.LeaderZone;
import io.flotilla.node.migration.MemoryForecast;
import io.flotilla.node.migration.MemoryForecast.Slots;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.PreferLeaders;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.Step;
import io.flotilla.proto.metadata.Step.ReplicaMove;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.metadata.SlotRanges;
import io.flotilla.statemachine.metadata.TopologySteps;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntToLongFunction;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** The steps planned so far and the cluster layout that results from them. */
final class PlannedLayout {
  private final ClusterLoad clusterLoad;
  private final Map<String, Node> nodes = new LinkedHashMap<>();
  private final Map<Integer, Shard> shards = new TreeMap<>();
  private final Map<Integer, Double> weights = new HashMap<>();
  private final Map<Integer, Long> bytes = new HashMap<>();
  private final Map<String, Long> freeBytes;
  private final int[] owners = new int[HashSlot.COUNT];
  private final List<Step> steps = new ArrayList<>();

  /** By counted sizes, which maxmemory limits. */
  private final MemoryForecast memory;

  /** By heap bounds, which admit each batch of slots once the plan runs. */
  private final MemoryForecast heap;

  private final Set<String> excludedFromLeading;
  private LeaderZone leaderZone;
  private int nextNumber;

  PlannedLayout(MetadataState state, ClusterLoad clusterLoad) {
    this.clusterLoad = clusterLoad;
    this.freeBytes = new HashMap<>(clusterLoad.freeBytes());
    state.getNodesList().stream()
        .sorted(Comparator.comparing(Node::getName))
        .forEach(node -> nodes.put(node.getId(), node));
    for (Shard shard : state.getShardsList()) {
      shards.put(shard.getNumber(), shard);
      SlotRanges.ownedBy(shard, state).stream().forEach(slot -> count(slot, shard.getNumber(), 1));
    }
    leaderZone = LeaderZone.of(state);
    excludedFromLeading = leaderZone.excludedNodes(state.getShardsList());
    memory = new MemoryForecast(state, clusterLoad.reports(), this::bytes);
    heap =
        new MemoryForecast(
            state,
            clusterLoad.heapReports(),
            shard ->
                SlotRanges.ownedBy(shard, state).stream().mapToLong(clusterLoad::heapBytes).sum());
    nextNumber =
        1
            + Stream.concat(state.getShardsList().stream(), state.getRemovedShardsList().stream())
                .mapToInt(Shard::getNumber)
                .max()
                .orElseThrow();
  }

  private void count(int slot, int shard, int sign) {
    owners[slot] = shard;
    weights.merge(shard, sign * clusterLoad.weight(slot), Double::sum);
    bytes.merge(shard, sign * clusterLoad.bytes(slot), Long::sum);
  }

  private void put(Shard shard) {
    memory.place(shard);
    heap.place(shard);
    shards.put(shard.getNumber(), shard);
  }

  ClusterLoad clusterLoad() {
    return clusterLoad;
  }

  List<Step> steps() {
    return steps;
  }

  /** Returns the nodes sorted by name, with new ones last. */
  List<Node> nodes() {
    return List.copyOf(nodes.values());
  }

  Node node(String id) {
    return Objects.requireNonNull(nodes.get(id));
  }

  boolean isReachable(String node) {
    return freeBytes.containsKey(node);
  }

  /** Returns the nodes that may receive replicas. */
  List<String> usable() {
    return nodes.keySet().stream()
        .filter(id -> isReachable(id) && !node(id).getDraining())
        .toList();
  }

  /** Returns the nodes that may receive leaderships. A plan never ends a zone's fallback early. */
  List<String> usableAsLeaders() {
    return usable().stream().filter(id -> !excludedFromLeading.contains(id)).toList();
  }

  LeaderZone leaderZone() {
    return leaderZone;
  }

  boolean hasCapacity(String node, Shard shard) {
    return freeBytes.getOrDefault(node, 0L) > bytes(shard)
        && heap.fitsReplica(node, shard.getNumber());
  }

  List<Shard> shards() {
    return List.copyOf(shards.values());
  }

  Shard shard(int number) {
    return Objects.requireNonNull(shards.get(number));
  }

  double weight(Shard shard) {
    return weights.getOrDefault(shard.getNumber(), 0.0);
  }

  private long bytes(Shard shard) {
    return bytes.getOrDefault(shard.getNumber(), 0L);
  }

  int owner(int slot) {
    return owners[slot];
  }

  /** Returns how many of {@code others} are in the same zone as {@code node}. */
  long inZoneOf(String node, List<String> others) {
    return others.stream()
        .filter(other -> node(other).getZone().equals(node(node).getZone()))
        .count();
  }

  void join(Node node) {
    memory.addNode(node);
    heap.addNode(node);
    nodes.putIfAbsent(node.getId(), node);
    leaderZone = LeaderZone.of(leaderZone.name(), nodes.values());
    add(Step.newBuilder().setJoin(node), node.getName() + " joins");
  }

  void promote(String node) {
    nodes.put(node, node(node).toBuilder().setMetadataVoter(true).build());
    add(
        Step.newBuilder().setPromote(node),
        node(node).getName() + " gets a vote in the metadata group");
  }

  void retire(String node) {
    add(Step.newBuilder().setRetire(node), node(node).getName() + " leaves");
    nodes.remove(node);
  }

  Shard addShard(String first, int replicas, RandomGenerator random) {
    Shard shard =
        BootstrapPlan.newShard(nextNumber++, List.of(first), random)
            .setMissingReplicas(replicas - 1)
            .build();
    put(shard);
    add(
        Step.newBuilder().setAddShard(shard),
        "shard " + shard.getNumber() + " begins on " + node(first).getName());
    return shard;
  }

  void removeShard(Shard shard) {
    shards.remove(shard.getNumber());
    add(Step.newBuilder().setRemoveShard(shard.getId()), "shard " + shard.getNumber() + " ends");
  }

  /**
   * Plans a replica move. An empty {@code from} adds a replica; an empty {@code to} removes one.
   */
  void moveReplica(int number, String from, String to) {
    Shard shard = shard(number);
    ReplicaMove move =
        ReplicaMove.newBuilder().setShard(shard.getId()).setFrom(from).setTo(to).build();
    put(TopologySteps.withReplicas(shard, TopologySteps.replicasAfter(shard, move)));
    freeBytes.computeIfPresent(from, (node, free) -> free + bytes(shard));
    freeBytes.computeIfPresent(to, (node, free) -> free - bytes(shard));
    String description =
        from.isEmpty()
            ? " gets a replica on " + node(to).getName()
            : to.isEmpty()
                ? " drops its replica on " + node(from).getName()
                : " moves its replica from " + node(from).getName() + " to " + node(to).getName();
    add(
        Step.newBuilder().setMoveReplica(move).setBytesExpected(to.isEmpty() ? 0 : bytes(shard)),
        "shard " + number + description);
  }

  /** Rejects the layout if a cache would have to evict keys to fit it. */
  void checkEviction() {
    memory.checkEviction();
  }

  /** Plans a slot move, or rejects it for lack of memory. */
  void moveSlots(int to, SlotSet slots) {
    memory.moveSlots(
        byOwner(slots, clusterLoad::bytes),
        to,
        slots.stream().mapToLong(clusterLoad::bytes).max().orElse(0));
    heap.moveHeapBounds(
        byOwner(slots, clusterLoad::heapBytes),
        to,
        slots.stream().mapToLong(clusterLoad::heapBytes).max().orElse(0));
    slots.stream()
        .forEach(slot -> {
          count(slot, owners[slot], -1);
          count(slot, to, 1);
        });
    add(
        Step.newBuilder()
            .setMoveSlots(
                MoveSlots.newBuilder()
                    .setToShard(shard(to).getId())
                    .addAllSlots(SlotRanges.of(slots)))
            .setBytesExpected(slots.stream().mapToLong(clusterLoad::bytes).sum()),
        "shard "
            + to
            + " gets "
            + (slots.size() == 1 ? "slot " + slots.first() : slots.size() + " slots"));
  }

  private Map<Integer, Slots> byOwner(SlotSet slots, IntToLongFunction size) {
    Map<Integer, Slots> from = new HashMap<>();
    slots.stream()
        .forEach(
            slot -> from.merge(owners[slot], new Slots(1, size.applyAsLong(slot)), Slots::plus));
    return from;
  }

  /** Plans the preferred leaders, given by shard id; adds no step if nothing changes. */
  void prefer(Map<String, String> leaders) {
    PreferLeaders.Builder changes = PreferLeaders.newBuilder();
    List<String> descriptions = new ArrayList<>();
    for (Shard shard : shards()) {
      String leader = leaders.getOrDefault(shard.getId(), shard.getPreferredLeader());
      if (!leader.equals(shard.getPreferredLeader())) {
        put(shard.toBuilder().setPreferredLeader(leader).build());
        changes.addPreferencesBuilder().setShard(shard.getId()).setNode(leader);
        descriptions.add(node(leader).getName() + " is to lead shard " + shard.getNumber());
      }
    }
    if (!descriptions.isEmpty()) {
      add(Step.newBuilder().setPreferLeaders(changes), String.join(", ", descriptions));
    }
  }

  private void add(Step.Builder step, String description) {
    steps.add(step.setWhat(description).build());
  }
}
