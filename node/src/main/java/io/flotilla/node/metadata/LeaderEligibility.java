package io.flotilla.node.metadata;

import io.flotilla.node.timing.Backoff;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks which nodes may be preferred leaders, with delays that keep a flapping node from moving
 * leaders. A node that restarts forgets its failures, so its {@link Backoff} for them is kept here.
 * Not thread-safe, except for {@link #passedOver}.
 */
final class LeaderEligibility {
  private static final Logger log = LoggerFactory.getLogger(LeaderEligibility.class);

  /**
   * How long a node must be unreachable before its shards get other preferred leaders. Elections
   * are much faster and do not wait for this.
   */
  private static final Duration GONE_AFTER = Duration.ofSeconds(3);

  /** How long a node must be back before it is preferred again. */
  private static final Duration BACK_AFTER = Duration.ofSeconds(3);

  /** A link that reconnects sooner is no failure of the node. */
  private static final Duration FAILED_AFTER = Duration.ofSeconds(1);

  private final Function<NodeId, NodeCondition> conditions;
  private final Map<String, History> histories = new HashMap<>();
  private volatile List<String> passedOver = List.of();

  private static final class History {
    private final Backoff backoff = Backoff.ofLeadership();
    private boolean usable = true;

    /** The latest observation, and since when it has been the same. */
    private boolean fit = true;

    private long sinceNanos;

    /** Whether it has announced its current absence. */
    private boolean leaving;
  }

  LeaderEligibility(Function<NodeId, NodeCondition> conditions) {
    this.conditions = conditions;
  }

  /** Discards all observations, when this node does not lead the metadata group. */
  void clear() {
    histories.clear();
    passedOver = List.of();
  }

  /** Describes the nodes that are fit, but have failed repeatedly. */
  List<String> passedOver() {
    return passedOver;
  }

  /** Returns the ids of the nodes that may be preferred leaders. */
  Set<String> usable(MetadataState state) {
    return state.getNodesList().stream()
        .map(Node::getId)
        .filter(id -> !histories.containsKey(id) || history(id).usable)
        .collect(Collectors.toSet());
  }

  /** Samples the health of every node. The time is monotonic. */
  void observe(MetadataState state, long nowNanos) {
    if (histories.isEmpty()) {
      // A new metadata leader continues its predecessor's fallback.
      for (String id : LeaderZone.of(state).excludedNodes(state.getShardsList())) {
        history(id).usable = false;
        history(id).sinceNanos = nowNanos;
      }
    }
    List<String> waiting = new ArrayList<>();
    for (Node node : state.getNodesList()) {
      History history = history(node.getId());
      observe(node, history, nowNanos);
      if (history.fit && history.backoff.isRepeated() && history.backoff.isActive(nowNanos)) {
        waiting.add(
            "node "
                + node.getName()
                + " is passed over as a leader because it has failed repeatedly, and waits another "
                + history.backoff.remainingSeconds(nowNanos)
                + " s");
      }
    }
    passedOver = List.copyOf(waiting);
  }

  private void observe(Node node, History history, long nowNanos) {
    NodeCondition condition =
        node.getDraining() ? NodeCondition.LEAVING : conditions.apply(new NodeId(node.getId()));
    if (history.fit != (condition == NodeCondition.FIT)) {
      history.fit = !history.fit;
      history.sinceNanos = nowNanos;
      history.leaving = false;
    }
    long lastedNanos = nowNanos - history.sinceNanos;
    Backoff backoff = history.backoff;
    if (condition == NodeCondition.LEAVING) {
      history.leaving = true;
      backoff.reset();
    } else if (condition == NodeCondition.FAILED
        && !history.leaving
        && lastedNanos >= FAILED_AFTER.toNanos()) {
      backoff.fail(nowNanos);
    }
    boolean repeats = backoff.isRepeated() && backoff.isActive(nowNanos);
    if (history.usable && !history.fit) {
      if (node.getDraining() || repeats || lastedNanos >= GONE_AFTER.toNanos()) {
        history.usable = false;
        log.info(
            "node cannot lead, so its shards get other preferred leaders: node={} condition={}"
                + " failedRepeatedly={}",
            node.getName(),
            condition,
            repeats);
      }
    } else if (!history.usable && history.fit && !repeats && lastedNanos >= BACK_AFTER.toNanos()) {
      history.usable = true;
      log.info(
          "node is reachable and fit to lead, so it can be a preferred leader again: node={}",
          node.getName());
    }
  }

  private History history(String node) {
    return histories.computeIfAbsent(node, id -> new History());
  }
}
