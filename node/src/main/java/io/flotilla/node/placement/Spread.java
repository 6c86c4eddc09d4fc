package io.flotilla.node.placement;

import io.flotilla.node.metadata.PreferredLeaders;
import io.flotilla.proto.metadata.Shard;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.DoubleSummaryStatistics;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.stream.DoubleStream;
import java.util.stream.Stream;

/** Where replicas and leaders go: over zones first, then so that nodes carry alike. */
final class Spread {
  /**
   * What differs from the mean by less than this part of it is even: a move costs more than it
   * brings.
   */
  private static final double TOLERANCE = 0.1;

  private final Layout layout;
  private final Map<Integer, Double> weights = new HashMap<>();

  /** Shards that weigh about the same count as the same, so that chance moves nothing. */
  Spread(Layout layout, ToDoubleFunction<Shard> weight) {
    this.layout = layout;
    boolean alike = isEven(layout.shards().stream().mapToDouble(weight));
    double mean = layout.shards().stream().mapToDouble(weight).average().orElseThrow();
    layout
        .shards()
        .forEach(shard ->
            weights.put(shard.getNumber(), alike ? 1 : weight.applyAsDouble(shard) / mean));
  }

  static boolean isEven(DoubleStream values) {
    DoubleSummaryStatistics all = values.summaryStatistics();
    return all.getMax() <= all.getAverage() * (1 + TOLERANCE)
        && all.getMin() >= all.getAverage() * (1 - TOLERANCE);
  }

  boolean nodesAreEven() {
    return Stream.of(held(), led())
        .allMatch(load -> isEven(layout.usable().stream().mapToDouble(load)));
  }

  private double weight(Shard shard) {
    return weights.getOrDefault(shard.getNumber(), 1.0);
  }

  private ToDoubleFunction<String> held() {
    return load(Shard::getReplicasList);
  }

  private ToDoubleFunction<String> led() {
    return load(shard -> List.of(shard.getPreferredLeader()));
  }

  private ToDoubleFunction<String> load(Function<Shard, List<String>> carriers) {
    Map<String, Double> load = new HashMap<>();
    layout
        .shards()
        .forEach(shard ->
            carriers.apply(shard).forEach(node -> load.merge(node, weight(shard), Double::sum)));
    return node -> load.getOrDefault(node, 0.0);
  }

  /** The node on which a new shard should begin, and be led. */
  Optional<String> firstPlace() {
    return layout.usable().stream()
        .min(Comparator.comparingDouble(led()).thenComparingDouble(held()));
  }

  /**
   * The best place for a replica in the stead of that on {@code from}, which is empty for a further
   * one.
   */
  Optional<String> place(Shard shard, String from) {
    return place(shard, from, held());
  }

  private Optional<String> place(Shard shard, String from, ToDoubleFunction<String> held) {
    List<String> staying = staying(shard, from);
    return layout.usable().stream()
        .filter(node -> !shard.getReplicasList().contains(node) && layout.hasRoom(node, shard))
        .min(
            Comparator.<String>comparingLong(node -> layout.inZoneOf(node, staying))
                .thenComparingDouble(held));
  }

  /** By how many fewer fellows in its zone the replica has afterwards. */
  long zoneGain(Shard shard, String from, String to) {
    List<String> staying = staying(shard, from);
    return layout.inZoneOf(from, staying) - layout.inZoneOf(to, staying);
  }

  private static List<String> staying(Shard shard, String from) {
    return shard.getReplicasList().stream().filter(node -> !node.equals(from)).toList();
  }

  /** Brings a shard to so many replicas; false if there are too few places. */
  boolean resize(int number, int replicas) {
    for (Shard shard = layout.shard(number);
        shard.getReplicasCount() != replicas;
        shard = layout.shard(number)) {
      List<String> nodes = shard.getReplicasList();
      if (nodes.size() > replicas) {
        layout.moveReplica(
            number,
            Collections.max(
                nodes,
                Comparator.<String>comparingLong(node -> layout.inZoneOf(node, nodes))
                    .thenComparingDouble(held())),
            "");
      } else {
        Optional<String> to = place(shard, "");
        if (to.isEmpty()) {
          return false;
        }
        layout.moveReplica(number, "", to.get());
      }
    }
    return true;
  }

  private record Move(Shard shard, String from, String to, long zoneGain, double gain) {}

  /**
   * Each move spreads a shard over more zones, or lowers the sum of the squared loads: so it ends.
   */
  void replicas() {
    for (Optional<Move> best = bestMove(); best.isPresent(); best = bestMove()) {
      layout.moveReplica(best.get().shard().getNumber(), best.get().from(), best.get().to());
    }
  }

  private Optional<Move> bestMove() {
    ToDoubleFunction<String> held = held();
    List<Move> moves = new ArrayList<>();
    for (Shard shard : layout.shards()) {
      for (String from : shard.getReplicasList()) {
        place(shard, from, held)
            .ifPresent(to ->
                moves.add(
                    new Move(
                        shard,
                        from,
                        to,
                        zoneGain(shard, from, to),
                        gain(held, from, to, weight(shard)))));
      }
    }
    return moves.stream()
        .filter(move -> move.zoneGain() > 0 || (move.zoneGain() == 0 && move.gain() > TOLERANCE))
        .max(
            Comparator.comparingLong(Move::zoneGain)
                .thenComparingDouble(Move::gain)
                .thenComparing(move -> !move.from().equals(move.shard().getPreferredLeader())));
  }

  private static double gain(ToDoubleFunction<String> load, String from, String to, double weight) {
    return weight * (load.applyAsDouble(from) - load.applyAsDouble(to) - weight);
  }

  /**
   * The metadata group keeps the numbers of leaderships even, so weights are evened by exchanges.
   */
  void leaders() {
    layout.prefer(PreferredLeaders.spread(layout.shards(), Set.copyOf(layout.usable())));
    for (Map<String, String> pair = exchange(); !pair.isEmpty(); pair = exchange()) {
      layout.prefer(pair);
    }
  }

  private Map<String, String> exchange() {
    ToDoubleFunction<String> led = led();
    for (Shard heavy : layout.shards()) {
      for (Shard light : layout.shards()) {
        String from = heavy.getPreferredLeader();
        String to = light.getPreferredLeader();
        if (gain(led, from, to, weight(heavy) - weight(light)) > TOLERANCE
            && heavy.getReplicasList().contains(to)
            && light.getReplicasList().contains(from)) {
          return Map.of(heavy.getId(), to, light.getId(), from);
        }
      }
    }
    return Map.of();
  }
}
