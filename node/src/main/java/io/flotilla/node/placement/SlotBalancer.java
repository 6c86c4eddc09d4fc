package io.flotilla.node.placement;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Chooses slot moves that equalize shard weights. Shards give up their highest slots first, which
 * keeps the number of ranges small.
 */
final class SlotBalancer {
  /**
   * A slot moves only if this fraction of it fits. It must exceed one half, or the slot would move
   * back and forth.
   */
  private static final double MIN_FIT_FRACTION = 0.6;

  /** Fraction of the mean shard weight below which a move is not worthwhile. */
  private static final double SIGNIFICANT_FRACTION = 0.05;

  private final PlannedLayout layout;
  private final Map<Integer, Double> weights = new TreeMap<>();
  private final Map<Integer, BitSet> gains = new TreeMap<>();

  SlotBalancer(PlannedLayout layout) {
    this.layout = layout;
    layout.shards().forEach(shard -> weights.put(shard.getNumber(), layout.weight(shard)));
  }

  /** Returns the shard's weight after the planned moves. */
  double weight(int shard) {
    return weights.getOrDefault(shard, 0.0);
  }

  /**
   * Moves slots from the shards above the mean of {@code among} to the target shards, up to the
   * byte limit.
   */
  SlotBalancer balance(List<Integer> among, List<Integer> targets, long maxBytes) {
    double mean = among.stream().mapToDouble(this::weight).average().orElseThrow();
    Set<Integer> sources = Set.copyOf(among);
    long remainingBytes = maxBytes;
    int target = lightest(targets);
    for (int slot = HashSlot.COUNT - 1; slot >= 0; slot--) {
      double part = MIN_FIT_FRACTION * layout.clusterLoad().weight(slot);
      int owner = layout.owner(slot);
      if (sources.contains(owner)
          && part < weight(owner) - mean
          && layout.clusterLoad().bytes(slot) <= remainingBytes) {
        target = part < mean - weight(target) ? target : lightest(targets);
        if (part < mean - weight(target)) {
          assign(slot, target);
          remainingBytes -= layout.clusterLoad().bytes(slot);
        }
      }
    }
    return this;
  }

  /** Moves all slots of one shard, to the lightest targets first. */
  SlotBalancer drain(int source, List<Integer> targets) {
    double mean =
        (weight(source) + targets.stream().mapToDouble(this::weight).sum()) / targets.size();
    int target = lightest(targets);
    for (int slot = 0; slot < HashSlot.COUNT; slot++) {
      if (layout.owner(slot) == source) {
        target = weight(target) < mean ? target : lightest(targets);
        assign(slot, target);
      }
    }
    return this;
  }

  private int lightest(List<Integer> shards) {
    return Collections.min(shards, Comparator.comparingDouble(this::weight));
  }

  private void assign(int slot, int target) {
    weights.merge(layout.owner(slot), -layout.clusterLoad().weight(slot), Double::sum);
    weights.merge(target, layout.clusterLoad().weight(slot), Double::sum);
    gains.computeIfAbsent(target, first -> new BitSet()).set(slot);
  }

  /**
   * Whether the moved slots carry significant weight. They may not if a few heavy slots dominate.
   */
  boolean isSignificant() {
    double moved =
        gains.values().stream()
            .flatMapToInt(BitSet::stream)
            .mapToDouble(layout.clusterLoad()::measured)
            .sum();
    double mean = weights.values().stream().mapToDouble(each -> each).average().orElseThrow();
    return moved >= SIGNIFICANT_FRACTION * mean;
  }

  /** Adds the moves to the plan as steps. */
  void plan() {
    gains.forEach((shard, slots) -> layout.moveSlots(shard, SlotSet.of(slots.stream())));
  }
}
