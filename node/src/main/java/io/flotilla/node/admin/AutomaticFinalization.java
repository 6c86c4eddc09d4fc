package io.flotilla.node.admin;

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
    List<LocalStatusResponse> responses =
        state.getNodesList().stream().map(statuses).filter(LocalStatusResponse::hasNode).toList();
    timer.adopt(UpgradeTimer.longestElapsed(responses));
    hasAskedOthers |= responses.size() >= Math.min(2, state.getNodesCount());
    // A node that is down may be in the middle of a rollback, and could then never start again.
    long upgraded =
        responses.stream()
            .filter(each -> each.getNode().getFeatureLevel() == FeatureLevel.NEWEST)
            .count();
    if (isDue() && upgraded == state.getNodesCount()) {
      log.info(
          "finalizing the upgrade, because all nodes have run this version for a day: level={}",
          FeatureLevel.NEWEST);
      raise.accept(
          MetadataEntry.newBuilder()
              .setIfVersion(state.getVersion()) // A hold that commits first must win.
              .setRaiseFeatureLevel(RaiseFeatureLevel.newBuilder().setLevel(FeatureLevel.NEWEST))
              .build());
    }
  }
}
