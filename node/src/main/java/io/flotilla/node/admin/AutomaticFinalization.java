package io.flotilla.node.admin;

import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.RaiseFeatureLevel;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.statemachine.command.FeatureLevel;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finalizes an upgrade when its {@link UpgradeTimer} expires (decision 0057). */
public final class AutomaticFinalization {
  private static final Logger log = LoggerFactory.getLogger(AutomaticFinalization.class);

  private final UpgradeTimer timer;
  private final Supplier<MetadataState> metadata;
  private final BooleanSupplier leadsMetadata;
  private final Function<Node, LocalStatusResponse> statuses;
  private final Consumer<MetadataEntry> raise;
  private volatile boolean hasAskedOthers;

  /**
   * Creates the task.
   *
   * @param statuses asks a node; the response is empty if that fails
   * @param raise commits the entry, or throws
   */
  public AutomaticFinalization(
      UpgradeTimer timer,
      Supplier<MetadataState> metadata,
      BooleanSupplier leadsMetadata,
      Function<Node, LocalStatusResponse> statuses,
      Consumer<MetadataEntry> raise) {
    this.timer = timer;
    this.metadata = metadata;
    this.leadsMetadata = leadsMetadata;
    this.statuses = statuses;
    this.raise = raise;
  }

  /** Whether {@link #run} has anything to do. Never blocks. */
  public boolean hasWork() {
    return timer.remaining().isPresent() && (!hasAskedOthers || isDue());
  }

  private boolean isDue() {
    return leadsMetadata.getAsBoolean() && timer.remaining().filter(Duration::isZero).isPresent();
  }

  /** Blocks. */
  public void run() {
    MetadataState state = metadata.get();
    timer.observe(state);
    List<LocalStatusResponse> responses = state.getNodesList().stream().map(statuses).toList();
    List<LocalStatusResponse> current = UpgradeTimer.current(state, responses);
    timer.adopt(UpgradeTimer.longestElapsed(current));
    hasAskedOthers |= current.size() >= Math.min(2, state.getNodesCount());
    if (isDue() && responses.stream().allMatch(each -> runsWell(each.getNode()))) {
      log.info(
          "finalizing the upgrade, because all nodes were upgraded a day ago: level={}",
          FeatureLevel.NEWEST);
      raise.accept(
          MetadataEntry.newBuilder()
              .setIfVersion(state.getVersion()) // A hold that commits first must win.
              .setRaiseFeatureLevel(RaiseFeatureLevel.newBuilder().setLevel(FeatureLevel.NEWEST))
              .build());
    }
  }

  /** A node that is down or keeps crashing may need a rollback, or be in the middle of one. */
  private static boolean runsWell(NodeStatus node) {
    return node.getFeatureLevel() == FeatureLevel.NEWEST
        && node.getUptimeSeconds() >= UpgradeTimer.MIN_UPTIME.toSeconds()
        && (node.getPhase() == NodePhase.NODE_PHASE_SERVING
            || node.getPhase() == NodePhase.NODE_PHASE_DRAINED);
  }
}
