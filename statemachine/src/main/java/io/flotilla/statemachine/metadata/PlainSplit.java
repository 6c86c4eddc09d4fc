package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Step;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The rule that keeps all slots on one shard while plain clients may rely on that.
 *
 * <p>On one shard, plain clients can use database 0 without restrictions. A second owner of slots
 * ends this, so an operator must first set {@link ClusterSettings#PLAIN_SPLIT}. The setting has the
 * same effect on clients but moves no data, and can be reverted if an application fails.
 */
public final class PlainSplit {

  /** A failed topology change stores this text in the replicated state, so it must not change. */
  public static final String REJECTION =
      "this would spread database 0 over several shards, where plain clients can use keys together"
          + " only if they share a hash slot. Run 'flotilla config set "
          + ClusterSettings.PLAIN_SPLIT.name()
          + " yes' first, which"
          + " applies that rule without moving data, and check that your applications still work";

  /** The same at feature level 4, where requests may span shards. */
  public static final String REHEARSAL_REQUIRED =
      "this would spread database 0 over several shards, where scripts must declare their keys, and"
          + " SWAPDB, SORT patterns and KEYS in scripts are restricted. Run 'flotilla config set "
          + ClusterSettings.PLAIN_SPLIT.name()
          + " yes' first, which applies those rules without moving data, and check that your"
          + " applications still work";

  /** The same from feature level 5 on, where scripts may use any key. */
  public static final String REHEARSAL_OF_COSTS_REQUIRED =
      "this would spread database 0 over several shards, where requests across shards are slower"
          + " and SWAPDB is restricted. Run 'flotilla config set "
          + ClusterSettings.PLAIN_SPLIT.name()
          + " yes' first, which has those effects without moving data, and check that your"
          + " applications still work";

  private PlainSplit() {}

  /** Whether any of these nodes serves plain clients at this feature level. */
  private static boolean hasPlainPorts(int featureLevel, Collection<Node> nodes) {
    return featureLevel >= FeatureLevel.PLAIN_CLIENTS && nodes.stream().anyMatch(Node::hasPlain);
  }

  /**
   * Whether all slots must stay on the one shard that owns them.
   *
   * @param nodes the members, including those that a plan adds
   */
  public static boolean requiresOneShard(MetadataState state, Collection<Node> nodes) {
    return hasPlainPorts(state.getFeatureLevel(), nodes)
        && state.getSlotsList().stream().map(OwnedSlots::getShardNumber).distinct().count() == 1
        && !ClusterSettings.PLAIN_SPLIT.in(state);
  }

  /** Returns the reason why these steps must not run, or null if they may. */
  public static @Nullable String blocker(MetadataState state, List<Step> steps) {
    List<Node> nodes = new ArrayList<>(state.getNodesList());
    steps.stream().filter(Step::hasJoin).map(Step::getJoin).forEach(nodes::add);
    if (!requiresOneShard(state, nodes)) {
      return null;
    }
    String owner =
        state.getShardsList().stream()
            .filter(shard -> shard.getNumber() == state.getSlots(0).getShardNumber())
            .findAny()
            .orElseThrow()
            .getId();
    boolean splits =
        steps.stream()
            .map(Step::getMoveSlots)
            .anyMatch(move -> move.getSlotsCount() > 0 && !move.getToShard().equals(owner));
    if (!splits) {
      return null;
    }
    if (state.getFeatureLevel() >= FeatureLevel.UNNAMED_KEYS) {
      return REHEARSAL_OF_COSTS_REQUIRED;
    }
    return state.getFeatureLevel() >= FeatureLevel.CROSS_SHARD_TRANSACTIONS
        ? REHEARSAL_REQUIRED
        : REJECTION;
  }
}
