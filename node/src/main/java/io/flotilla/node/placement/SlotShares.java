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
 * Which slots go where so that shards weigh alike. Shards give their highest slots, so ranges stay
 * few.
 */
final class SlotShares {
  /** A slot moves only if this much of it fits: more than half, or it would go back and forth. */
  private static final double FITTING_PART = 0.6;

  /** Of what a shard weighs in the mean: less is not worth a move. */
  private static final double NOTICEABLE_PART = 0.05;

  private final Layout layout;
  private final Map<Integer, Double> weights = new TreeMap<>();
  private final Map<Integer, BitSet> gains = new TreeMap<>();

  SlotShares(Layout layout) {
    this.layout = layout;
    layout.shards().forEach(shard -> weights.put(shard.getNumber(), layout.weight(shard)));
  }

  /** What the shard weighs afterwards. */
  double weight(int shard) {
    return weights.getOrDefault(shard, 0.0);
  }

  /** Those above the mean of them all give to the takers among them, until the bytes are spent. */
  SlotShares even(List<Integer> among, List<Integer> takers, long mostBytes) {
    double mean = among.stream().mapToDouble(this::weight).average().orElseThrow();
    Set<Integer> givers = Set.copyOf(among);
    long leftBytes = mostBytes;
    int taker = lightest(takers);
    for (int slot = HashSlot.COUNT - 1; slot >= 0; slot--) {
      double part = FITTING_PART * layout.survey().weight(slot);
      int owner = layout.owner(slot);
      if (givers.contains(owner)
          && part < weight(owner) - mean
          && layout.survey().bytes(slot) <= leftBytes) {
        taker = part < mean - weight(taker) ? taker : lightest(takers);
        if (part < mean - weight(taker)) {
          give(slot, taker);
          leftBytes -= layout.survey().bytes(slot);
        }
      }
    }
    return this;
  }

  /** One shard gives all that it has, to the lightest takers first. */
  SlotShares empty(int giver, List<Integer> takers) {
    double mean = (weight(giver) + takers.stream().mapToDouble(this::weight).sum()) / takers.size();
    int taker = lightest(takers);
    for (int slot = 0; slot < HashSlot.COUNT; slot++) {
      if (layout.owner(slot) == giver) {
        taker = weight(taker) < mean ? taker : lightest(takers);
        give(slot, taker);
      }
    }
    return this;
  }

  private int lightest(List<Integer> shards) {
    return Collections.min(shards, Comparator.comparingDouble(this::weight));
  }

  private void give(int slot, int taker) {
    weights.merge(layout.owner(slot), -layout.survey().weight(slot), Double::sum);
    weights.merge(taker, layout.survey().weight(slot), Double::sum);
    gains.computeIfAbsent(taker, first -> new BitSet()).set(slot);
  }

  /** Whether the slots that move carry something. Beside a few heavy slots they may not. */
  boolean isNoticeable() {
    double moved =
        gains.values().stream()
            .flatMapToInt(BitSet::stream)
            .mapToDouble(layout.survey()::measured)
            .sum();
    double mean = weights.values().stream().mapToDouble(each -> each).average().orElseThrow();
    return moved >= NOTICEABLE_PART * mean;
  }

  /** Makes steps of it. */
  void plan() {
    gains.forEach((shard, slots) -> layout.moveSlots(shard, SlotSet.of(slots.stream())));
  }
}
