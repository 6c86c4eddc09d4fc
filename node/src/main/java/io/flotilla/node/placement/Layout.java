package io.flotilla.node.placement;

import io.flotilla.node.metadata.Formation;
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
import io.flotilla.statemachine.metadata.Steps;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** The cluster as it will be after the steps that are planned so far, and those steps. */
final class Layout {
  private final Survey survey;
  private final Map<String, Node> nodes = new LinkedHashMap<>();
  private final Map<Integer, Shard> shards = new TreeMap<>();
  private final Map<Integer, Double> weights = new HashMap<>();
  private final Map<Integer, Long> bytes = new HashMap<>();
  private final Map<String, Long> roomBytes;
  private final int[] owners = new int[HashSlot.COUNT];
  private final List<Step> steps = new ArrayList<>();
  private int nextNumber;

  Layout(MetadataState state, Survey survey) {
    this.survey = survey;
    this.roomBytes = new HashMap<>(survey.roomBytes());
    state.getNodesList().stream()
        .sorted(Comparator.comparing(Node::getName))
        .forEach(node -> nodes.put(node.getId(), node));
    for (Shard shard : state.getShardsList()) {
      put(shard);
      SlotRanges.ownedBy(shard, state).stream().forEach(slot -> count(slot, shard.getNumber(), 1));
    }
    nextNumber =
        1
            + Stream.concat(state.getShardsList().stream(), state.getRemovedShardsList().stream())
                .mapToInt(Shard::getNumber)
                .max()
                .orElseThrow();
  }

  private void count(int slot, int shard, int sign) {
    owners[slot] = shard;
    weights.merge(shard, sign * survey.weight(slot), Double::sum);
    bytes.merge(shard, sign * survey.bytes(slot), Long::sum);
  }

  private void put(Shard shard) {
    shards.put(shard.getNumber(), shard);
  }

  Survey survey() {
    return survey;
  }

  List<Step> steps() {
    return steps;
  }

  /** By name; new ones last. */
  List<Node> nodes() {
    return List.copyOf(nodes.values());
  }

  Node node(String id) {
    return Objects.requireNonNull(nodes.get(id));
  }

  boolean answers(String node) {
    return roomBytes.containsKey(node);
  }

  /** The nodes that may be given something. */
  List<String> usable() {
    return nodes.keySet().stream().filter(id -> answers(id) && !node(id).getDraining()).toList();
  }

  boolean hasRoom(String node, Shard shard) {
    return roomBytes.getOrDefault(node, 0L) > bytes(shard);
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

  /** How many of these nodes are in that one's zone. */
  long inZoneOf(String node, List<String> others) {
    return others.stream()
        .filter(other -> node(other).getZone().equals(node(node).getZone()))
        .count();
  }

  void join(Node node) {
    nodes.putIfAbsent(node.getId(), node);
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

  Shard addShard(String first, int replicas, RandomGenerator dice) {
    Shard shard =
        Formation.newShard(nextNumber++, List.of(first), dice)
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

  /** One of the two nodes may be empty. */
  void moveReplica(int number, String from, String to) {
    Shard shard = shard(number);
    ReplicaMove move =
        ReplicaMove.newBuilder().setShard(shard.getId()).setFrom(from).setTo(to).build();
    put(Steps.withReplicas(shard, Steps.replicasAfter(shard, move)));
    roomBytes.computeIfPresent(from, (node, room) -> room + bytes(shard));
    roomBytes.computeIfPresent(to, (node, room) -> room - bytes(shard));
    String what =
        from.isEmpty()
            ? " gets a replica on " + node(to).getName()
            : to.isEmpty()
                ? " drops its replica on " + node(from).getName()
                : " moves its replica from " + node(from).getName() + " to " + node(to).getName();
    add(
        Step.newBuilder().setMoveReplica(move).setBytesExpected(to.isEmpty() ? 0 : bytes(shard)),
        "shard " + number + what);
  }

  void moveSlots(int to, SlotSet slots) {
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
            .setBytesExpected(slots.stream().mapToLong(survey::bytes).sum()),
        "shard "
            + to
            + " gets "
            + (slots.size() == 1 ? "slot " + slots.first() : slots.size() + " slots"));
  }

  /** Who is to lead, by the shard's id; no step if it is so. */
  void prefer(Map<String, String> leaders) {
    PreferLeaders.Builder changes = PreferLeaders.newBuilder();
    List<String> words = new ArrayList<>();
    for (Shard shard : shards()) {
      String leader = leaders.getOrDefault(shard.getId(), shard.getPreferredLeader());
      if (!leader.equals(shard.getPreferredLeader())) {
        put(shard.toBuilder().setPreferredLeader(leader).build());
        changes.addPreferencesBuilder().setShard(shard.getId()).setNode(leader);
        words.add(node(leader).getName() + " is to lead shard " + shard.getNumber());
      }
    }
    if (!words.isEmpty()) {
      add(Step.newBuilder().setPreferLeaders(changes), String.join(", ", words));
    }
  }

  private void add(Step.Builder step, String what) {
    steps.add(step.setWhat(what).build());
  }
}
