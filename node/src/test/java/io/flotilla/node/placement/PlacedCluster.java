package io.flotilla.node.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.metadata.BootstrapPlan;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.migration.MigrationRpc;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.LocalGroups.LeaderView;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.BeginMigration;
import io.flotilla.proto.metadata.DecideMigration;
import io.flotilla.proto.metadata.EndMigration;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataInvariants;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import io.flotilla.statemachine.metadata.SlotRanges;
import io.flotilla.statemachine.metadata.TopologySteps;
import io.flotilla.statemachine.settings.ClusterSetting;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.function.IntToLongFunction;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Simulated cluster that runs the real metadata state machine, plan executors, replica reconcilers
 * and supervisors over groups modeled only by their membership. Fails if a voter loses its replica
 * or a node becomes a voter without one.
 */
final class PlacedCluster implements MigrationRpc, PlacementRpc {
  static final GroupId METADATA = new GroupId(new UUID(0, 0));

  final Random random;
  final SlotOperations operations = new SlotOperations(this, () -> this.millis);
  final Map<String, Member> members = new LinkedHashMap<>();
  final Map<GroupId, LeaderView> groups = new LinkedHashMap<>();
  final Set<String> lagging = new HashSet<>();
  final Set<Integer> shardsWithTransactions = new HashSet<>();
  IntToLongFunction slotBytes = slot -> 0;

  /** The heap that a slot takes for each counted byte; 0 for nodes that do not report that. */
  int heapFactor;

  /**
   * On average one in this many calls fails, before or after taking effect; 0 disables failures.
   */
  int failEvery;

  private final Map<GroupId, String> leaders = new HashMap<>();
  private final List<MetadataState> history = new ArrayList<>();
  private MetadataStateMachine machine = new MetadataStateMachine();
  private long index;
  private long millis;
  private int lag;

  /** Creates one node for each letter of {@code zones}; the letter is its zone. */
  PlacedCluster(long seed, String zones, int shards, int replicas) {
    random = new Random(seed);
    List<Node> nodes = zones.chars().mapToObj(zone -> start(Character.toString(zone))).toList();
    change(
        MetadataEntry.newBuilder()
            .setFormCluster(BootstrapPlan.plan(nodes, shards, replicas, random).getCluster())
            .build());
    form(METADATA, ids(Node::getMetadataVoter), ids(node -> !node.getMetadataVoter()));
    metadata()
        .getShardsList()
        .forEach(
            shard -> form(ClusterViewBuilder.group(shard), shard.getReplicasList(), List.of()));
  }

  List<String> ids(Predicate<Node> filter) {
    return metadata().getNodesList().stream().filter(filter).map(Node::getId).toList();
  }

  private void form(GroupId group, List<String> voters, List<String> listeners) {
    groups.put(group, new LeaderView(group, 1, voters, listeners));
    Stream.concat(voters.stream(), listeners.stream()).forEach(id -> member(id).held.add(group));
  }

  Node start(String zone) {
    Endpoint at = Endpoint.newBuilder().setHost("h").setPort(1).build();
    Node node =
        Node.newBuilder()
            .setId("%040x".formatted(members.size() + 1))
            .setName("n" + (members.size() + 1))
            .setZone(zone)
            .setFeatureLevel(FeatureLevel.NEWEST)
            .setClient(at)
            .setRaft(at)
            .setPeer(at)
            .setAdmin(at)
            .setHttp(at)
            .build();
    members.put(node.getId(), new Member(node));
    return node;
  }

  Member member(String id) {
    return Objects.requireNonNull(members.get(id));
  }

  Member member(int number) {
    return member("%040x".formatted(number));
  }

  LeaderView group(GroupId id) {
    return Objects.requireNonNull(groups.get(id));
  }

  TopologyPlanner planner(Measure by) {
    return new TopologyPlanner(
        metadata(),
        survey(members.values().stream().map(each -> each.node).toList(), by),
        by,
        random);
  }

  TopologyPlanner planner() {
    return planner(Measure.MEASURE_SLOTS);
  }

  void set(ClusterSetting<?> setting, String value) {
    change(
        MetadataEntry.newBuilder()
            .setPutSetting(PutSetting.newBuilder().setName(setting.name()).setValue(value))
            .build());
  }

  Operation last() {
    return metadata().getOperationsList().getLast();
  }

  /** Starts a plan and runs it to completion. */
  void run(Reshaping plan) {
    operations.begin(plan);
    advance(6 * plan.getStepsCount());
    assertThat(last().getState()).as("%s", last()).isEqualTo(Operation.State.STATE_DONE);
  }

  /** Advances time; each live node ticks once per second. */
  void advance(int seconds) {
    for (int second = 0; second < seconds; second++) {
      millis += 1000;
      for (Member each : members.values()) {
        if (each.alive && hasQuorum(METADATA)) {
          runTick(new ReplicaReconciler(operations, each)::tick);
          runTick(new PlanExecutor(operations, each, this, shard -> true)::tick);
          each.supervisor.tick(Duration.ofSeconds(1));
        }
      }
      TopologySteps.running(metadata().getOperationsList())
          .filter(Operation::hasMoveSlots)
          .ifPresent(this::moveSlots);
    }
  }

  /** While faults are enabled, a node may start from arbitrarily stale metadata. */
  private void runTick(Runnable task) {
    lag = failEvery > 0 && random.nextInt(4) == 0 ? random.nextInt(history.size()) : 0;
    try {
      task.run();
    } catch (MoveException e) {
      assertThat(e.reason()).isEqualTo("fault");
    }
    lag = 0;
  }

  private void moveSlots(Operation operation) {
    for (Shard from : metadata().getShardsList()) {
      String id = "batch " + index;
      SlotSet slots =
          SlotRanges.ownedBy(from, metadata()).where(SlotOperations.slotsOf(operation)::has);
      change(
          MetadataEntry.newBuilder()
              .setBeginMigration(
                  BeginMigration.newBuilder()
                      .setId(id)
                      .setOperation(operation.getNumber())
                      .addAllSlots(SlotRanges.of(slots))
                      .setFromShard(from.getId())
                      .setToShard(operation.getMoveSlots().getToShard()))
              .build());
      change(
          MetadataEntry.newBuilder()
              .setDecideMigration(
                  DecideMigration.newBuilder()
                      .setId(id)
                      .setCommit(true)
                      .setNowMillis(millis)
                      .setBytes(slots.stream().mapToLong(slotBytes).sum()))
              .build());
      change(
          MetadataEntry.newBuilder().setEndMigration(EndMigration.newBuilder().setId(id)).build());
    }
  }

  private boolean hasQuorum(GroupId group) {
    List<String> voters = group(group).voters();
    return 2 * voters.stream().filter(id -> member(id).alive).count() > voters.size();
  }

  private void mayFail(Runnable effect) {
    boolean fails = failEvery > 0 && random.nextInt(failEvery) == 0;
    if (!fails || random.nextBoolean()) {
      effect.run();
    }
    if (fails) {
      throw new MoveException("fault", "no response");
    }
  }

  /** Asserts that the metadata, the groups and the data directories agree. */
  void assertConverged() {
    assertThat(TopologySteps.running(metadata().getOperationsList())).isEmpty();
    assertThat(group(METADATA).voters())
        .containsExactlyInAnyOrderElementsOf(ids(Node::getMetadataVoter))
        .hasSizeGreaterThanOrEqualTo(BootstrapPlan.metadataVoters(metadata().getNodesCount()));
    assertThat(group(METADATA).listeners())
        .containsExactlyInAnyOrderElementsOf(ids(node -> !node.getMetadataVoter()));
    for (Shard shard : metadata().getShardsList()) {
      assertThat(group(ClusterViewBuilder.group(shard)).voters())
          .containsExactlyInAnyOrderElementsOf(shard.getReplicasList());
    }
    for (Shard shard :
        Stream.concat(
                metadata().getShardsList().stream(), metadata().getRemovedShardsList().stream())
            .toList()) {
      assertThat(ids(node -> member(node.getId()).held.contains(ClusterViewBuilder.group(shard))))
          .containsExactlyInAnyOrderElementsOf(shard.getReplicasList());
    }
  }

  @Override
  public MetadataState metadata() {
    return history.get(history.size() - 1 - lag);
  }

  @Override
  public ApplyResult change(MetadataEntry entry) {
    lag = 0;
    MetadataState before = machine.state();
    ApplyResult result = machine.apply(++index, entry);
    if (!machine.state().equals(before)) {
      MetadataInvariants.checkStep(before, machine.state());
      machine = MetadataStateMachine.of(machine.state());
      ApplyResult unused = machine.apply(++index, entry); // a caller that gets no response retries
      history.add(machine.state());
    }
    return result;
  }

  @Override
  public MoveStanding step(Shard shard, MoveStep step, Duration timeout) {
    throw new UnsupportedOperationException();
  }

  @Override
  public Map<String, WeighResponse> weigh(List<Node> nodes, SlotSet slots) {
    return Map.of();
  }

  @Override
  public List<SurveyResponse> survey(List<Node> nodes, Measure by) {
    SurveyResponse.Builder slots = SurveyResponse.newBuilder();
    IntStream.range(0, HashSlot.COUNT)
        .mapToLong(slotBytes)
        .forEach(bytes -> slots.addBytes(bytes).addKeys(bytes).addCommands(bytes));
    if (heapFactor > 0) {
      slots.getBytesList().forEach(bytes -> slots.addHeapBytes(heapFactor * bytes));
    }
    return nodes.stream()
        .map(node -> member(node.getId()))
        .filter(each -> each.alive)
        .map(each -> {
          if (heapFactor > 0) {
            slots.setFreeHeapBytes(each.freeBytes);
          }
          return slots.setNodeId(each.self()).setRoomBytes(each.freeBytes).build();
        })
        .toList();
  }

  @Override
  public void adopt(String node) {
    mayFail(() -> member(node).held.add(METADATA));
  }

  @Override
  public boolean hasReplica(String node, GroupId group) {
    return member(node).alive && member(node).isOpen(group) && !member(node).hidden.contains(group);
  }

  @Override
  public boolean votes(String node, GroupId group, long applied) {
    return hasReplica(node, group);
  }

  @Override
  public boolean isNeededByTransactions(int shardNumber) {
    return shardsWithTransactions.contains(shardNumber);
  }

  final class Member implements LocalGroups {
    final Node node;
    boolean alive = true;
    long freeBytes = 1L << 40;
    private final Set<GroupId> held = new HashSet<>();
    private final Set<GroupId> hidden = new HashSet<>();
    Runnable beforeDiscard = () -> {};
    private final PlacementSupervisor supervisor =
        new PlacementSupervisor(operations, this, PlacedCluster.this);

    Member(Node node) {
      this.node = node;
    }

    @Override
    public String self() {
      return node.getId();
    }

    @Override
    public boolean isAlive(String other) {
      return !other.isEmpty() && member(other).alive;
    }

    @Override
    public GroupId metadataGroup() {
      return METADATA;
    }

    @Override
    public @Nullable LeaderView leaderView(GroupId group) {
      if (!held.contains(group) || !group(group).voters().contains(self()) || !hasQuorum(group)) {
        return null;
      }
      return leaders.merge(group, self(), (old, me) -> isAlive(old) ? old : me).equals(self())
          ? group(group)
          : null;
    }

    /** As in the Raft host, departing members may be removed before any new member is added. */
    @Override
    public void change(LeaderView expected, List<String> voters, List<String> listeners) {
      assertThat(voters)
          .contains(self())
          .allMatch(id -> member(id).held.contains(expected.group()));
      mayFail(() ->
          groups.put(
              expected.group(),
              new LeaderView(
                  expected.group(),
                  1,
                  expected.voters().stream().filter(voters::contains).toList(),
                  listeners)));
      mayFail(() ->
          groups.put(expected.group(), new LeaderView(expected.group(), 1, voters, listeners)));
    }

    @Override
    public LogPosition confirm(LeaderView expected) {
      mayFail(() -> {});
      return new LogPosition(1, index);
    }

    @Override
    public boolean isHealthy(LeaderView group, String other) {
      return isAlive(other) && !lagging.contains(other);
    }

    @Override
    public void transferLeadership(GroupId group, List<String> candidates) {
      String to =
          candidates.stream().filter(this::isAlive).findFirst().orElse(candidates.getFirst());
      assertThat(group(group).voters()).contains(to);
      mayFail(() -> leaders.put(group, to));
    }

    @Override
    public long bytes(GroupId group) {
      return 0;
    }

    @Override
    public Set<GroupId> held() {
      return Set.copyOf(held);
    }

    @Override
    public boolean isOpen(GroupId group) {
      return held.contains(group);
    }

    @Override
    public void createGroup(GroupId group) {
      assertThat(groups).as("a group is created only once").doesNotContainKey(group);
      mayFail(() -> form(group, List.of(self()), List.of()));
    }

    @Override
    public void open(GroupId group, LogPosition fence) {
      mayFail(() -> held.add(group));
    }

    @Override
    public void hide(GroupId group, boolean hide) {
      if (hide) {
        hidden.add(group);
      } else {
        hidden.remove(group);
      }
    }

    @Override
    public void discard(GroupId group) {
      beforeDiscard.run();
      if (history.getLast().getShardsList().stream()
          .map(ClusterViewBuilder::group)
          .anyMatch(group::equals)) {
        assertThat(group(group).voters()).doesNotContain(self());
      }
      mayFail(() -> held.remove(group));
    }
  }
}
