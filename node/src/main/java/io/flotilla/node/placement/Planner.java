package io.flotilla.node.placement;

import io.flotilla.node.metadata.Formation;
import io.flotilla.node.migration.MoveException;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.statemachine.metadata.MetadataLimits;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Turns one wish into steps; pure, but for the dice that draw the ids of new shards.
 *
 * <p>What cannot be done throws a {@link MoveException} that says what to do instead.
 */
public final class Planner {
  private final MetadataState state;
  private final Layout layout;
  private final RandomGenerator dice;

  /** A planner for one plan; nodes that have not answered count as down. */
  public Planner(
      MetadataState state, Collection<SurveyResponse> answers, Measure by, RandomGenerator dice) {
    this.state = state;
    this.layout = new Layout(state, new Survey(answers, by));
    this.dice = dice;
  }

  /** New nodes get their share of replicas, and a shard each where every node has had one. */
  public Reshaping addNodes(List<Node> nodes, boolean empty) {
    for (Node node : nodes) {
      refuseMisfit(node);
      layout.join(node);
    }
    elect(layout.nodes().size(), "");
    if (!empty) {
      requireAll(", or add with --empty");
      int shards =
          state.getShardsCount() >= layout.nodes().size() - nodes.size()
              ? layout.nodes().size()
              : 0;
      List<Integer> added =
          Stream.generate(this::newShard)
              .limit(Math.max(0, shards - state.getShardsCount()))
              .toList();
      balance(added, Long.MAX_VALUE);
    }
    return plan("add " + nodes.stream().map(Node::getName).collect(Collectors.joining(", ")));
  }

  private void refuseMisfit(Node node) {
    if (state.getRetiredNodesList().contains(node.getId())) {
      throw new MoveException(
          "retired",
          node.getName() + " was removed from this cluster: start it with an empty directory");
    }
    if (node.getFeatureLevel() < state.getFeatureLevel()) {
      throw new MoveException(
          "old-program",
          node.getName()
              + " knows feature level "
              + node.getFeatureLevel()
              + ", the cluster is at "
              + state.getFeatureLevel()
              + ": start it with the program of the others");
    }
    if (layout.nodes().stream()
        .anyMatch(other ->
            other.getName().equals(node.getName()) && !other.getId().equals(node.getId()))) {
      throw new MoveException(
          "name-taken",
          "there is a node "
              + node.getName()
              + " already: give the new one another node.name, or put it in that one's place with 'flotilla node replace'");
    }
  }

  /**
   * A node's replicas and its vote go to others, whether it lives or not.
   *
   * @param keepZones whether to refuse where a shard would be in fewer zones afterwards
   */
  public Reshaping removeNode(Node node, boolean keepZones) {
    String id = node.getId();
    Spread spread = new Spread(layout, layout::weight);
    for (Shard shard : layout.shards()) {
      if (shard.getReplicasList().contains(id)) {
        requireMajority("shard " + shard.getNumber(), shard.getReplicasList());
        String to =
            spread
                .place(shard, id)
                .filter(place -> !keepZones || spread.zoneGain(shard, id, place) >= 0)
                .orElseThrow(() ->
                    new MoveException(
                        "no-place",
                        "no other node can take the replica of shard "
                            + shard.getNumber()
                            + " from "
                            + node.getName()
                            + ": it takes one that answers, is not drained, has room and has none yet. Add one first ('flotilla node add')"
                            + (shard.getReplicasCount() > 1
                                ? ", or keep fewer replicas ('flotilla rebalance --replicas N')"
                                : "")));
        layout.moveReplica(shard.getNumber(), id, to);
      }
    }
    // A voter that is down leaves first: as one more it would make the group depend on the
    // newcomer.
    if (layout.answers(id)) {
      elect(layout.nodes().size() - 1, id);
    }
    layout.retire(id);
    requireMajority("without " + node.getName() + " the metadata group", voters(""));
    elect(layout.nodes().size(), "");
    return plan("remove " + node.getName());
  }

  private List<String> voters(String leaving) {
    return layout.nodes().stream()
        .filter(Node::getMetadataVoter)
        .map(Node::getId)
        .filter(id -> !id.equals(leaving))
        .toList();
  }

  /** Gives the metadata group the voters that a cluster of so many nodes is formed with. */
  private void elect(int nodes, String leaving) {
    for (int lacking = Formation.metadataVoters(nodes) - voters(leaving).size();
        lacking > 0;
        lacking--) {
      List<String> voters = voters(leaving);
      layout.usable().stream()
          .filter(id -> !id.equals(leaving) && !voters.contains(id))
          .min(Comparator.comparingLong(id -> layout.inZoneOf(id, voters)))
          .ifPresent(layout::promote);
    }
  }

  /** A new shard gets an equal part of what these shards have. */
  public Reshaping addShard(List<Shard> givers) {
    int added = newShard();
    new SlotShares(layout)
        .even(
            Stream.concat(numbers(givers).stream(), Stream.of(added)).toList(),
            List.of(added),
            Long.MAX_VALUE)
        .plan();
    return plan("add shard " + added);
  }

  private int newShard() {
    int replicas =
        state.getShardsList().stream().mapToInt(Planner::wantedReplicas).max().orElseThrow();
    Spread spread = new Spread(layout, shard -> 1);
    int number =
        layout
            .addShard(spread.firstPlace().orElseThrow(() -> tooFewNodes(replicas)), replicas, dice)
            .getNumber();
    if (!spread.resize(number, replicas)) {
      throw tooFewNodes(replicas);
    }
    return number;
  }

  private static int wantedReplicas(Shard shard) {
    return shard.getReplicasCount() + shard.getMissingReplicas();
  }

  private static MoveException tooFewNodes(int replicas) {
    return new MoveException(
        "no-place",
        replicas
            + " replicas take "
            + replicas
            + " nodes that answer, are not drained and have room: see 'flotilla nodes', or add one");
  }

  /** A shard's slots go to these, and it ends. */
  public Reshaping removeShard(Shard shard, List<Shard> heirs) {
    List<Integer> takers =
        numbers(heirs).stream().filter(number -> number != shard.getNumber()).toList();
    if (takers.isEmpty()) {
      throw new MoveException(
          "last-shard",
          "the slots of shard "
              + shard.getNumber()
              + " need another shard: name one, or add one first");
    }
    new SlotShares(layout).empty(shard.getNumber(), takers).plan();
    layout.removeShard(shard);
    return plan("remove shard " + shard.getNumber());
  }

  /**
   * Evens the nodes out, with slots only if leaders and replicas do not suffice.
   *
   * @param replicas how many each shard is to have; 0: as it is
   * @param slotBytes how much may move in slots
   */
  public Reshaping rebalance(int replicas, long slotBytes) {
    if (replicas < 0 || replicas > MetadataLimits.MAX_REPLICAS) {
      throw new MoveException(
          "invalid", "a shard has 1 to " + MetadataLimits.MAX_REPLICAS + " replicas");
    }
    requireAll("");
    Spread spread = new Spread(layout, layout::weight);
    spread.leaders();
    for (Shard shard : state.getShardsList()) {
      if (replicas > 0 && !spread.resize(shard.getNumber(), replicas)) {
        throw tooFewNodes(replicas);
      }
    }
    balance(needsSlots() ? numbers(layout.shards()) : List.of(), slotBytes);
    return plan("rebalance");
  }

  private boolean needsSlots() {
    Spread trial = new Spread(new Layout(state, layout.survey()), layout::weight);
    trial.leaders();
    trial.replicas();
    trial.leaders();
    return !trial.nodesAreEven()
        && !Spread.isEven(layout.shards().stream().mapToDouble(layout::weight))
        && shares(numbers(layout.shards()), Long.MAX_VALUE).isNoticeable();
  }

  /** Replicas are placed by what their shards will weigh when the takers have got their slots. */
  private void balance(List<Integer> takers, long slotBytes) {
    SlotShares atLast = shares(takers, Long.MAX_VALUE);
    Spread spread = new Spread(layout, shard -> atLast.weight(shard.getNumber()));
    spread.replicas();
    spread.leaders();
    shares(takers, slotBytes).plan();
  }

  private SlotShares shares(List<Integer> takers, long mostBytes) {
    SlotShares shares = new SlotShares(layout);
    return takers.isEmpty() ? shares : shares.even(numbers(layout.shards()), takers, mostBytes);
  }

  /** What operations that have stopped half-way have left open, as far as it can be mended now. */
  Reshaping repair(List<Node> outsiders) {
    outsiders.forEach(layout::join);
    elect(layout.nodes().size(), "");
    Spread spread = new Spread(layout, layout::weight);
    state.getShardsList().stream()
        .filter(shard -> isMajority(shard.getReplicasList()))
        .forEach(shard -> spread.resize(shard.getNumber(), wantedReplicas(shard)));
    return plan("repair");
  }

  private boolean isMajority(List<String> voters) {
    return 2 * voters.stream().filter(layout::answers).count() > voters.size();
  }

  private void requireMajority(String group, List<String> voters) {
    if (!isMajority(voters)) {
      throw new MoveException(
          "no-majority",
          group
              + " has no majority that answers: bring back the nodes that 'flotilla status' names");
    }
  }

  private void requireAll(String otherwise) {
    for (Node node : layout.nodes()) {
      if (!layout.answers(node.getId())) {
        throw new MoveException(
            "node-down",
            node.getName() + " does not answer: start, replace or remove it first" + otherwise);
      }
    }
  }

  private static List<Integer> numbers(List<Shard> shards) {
    return shards.stream().map(Shard::getNumber).toList();
  }

  private Reshaping plan(String what) {
    return Reshaping.newBuilder()
        .setWhat(what)
        .addAllSteps(Pace.foretell(layout.steps(), state))
        .build();
  }
}
