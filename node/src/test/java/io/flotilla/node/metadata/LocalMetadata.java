package io.flotilla.node.metadata;

import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;

/** The metadata group of a one-node cluster on a {@link FakeLog}, with its client. */
public final class LocalMetadata implements AutoCloseable {
  private final ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor();

  public final Node self =
      FakeNodes.node("a".repeat(40), "n1", 7300).toBuilder()
          .setFeatureLevel(FeatureLevel.NEWEST)
          .setPlain(FakeNodes.endpoint(7500))
          .build();
  public final FakeLog log = new FakeLog(new NodeId(self.getId()));
  public final LeaderHints hints = new LeaderHints();
  public final MetadataGroup group = log.group(new ClusterViews(), hints);
  public final MetadataClient client =
      new MetadataClient(group, hints, node -> null, new FakeNodes(), executor);

  public LocalMetadata() {
    log.apply(
        MetadataEntry.newBuilder()
            .setFormCluster(BootstrapPlan.plan(List.of(self), 1, 1, new Random(1)).getCluster())
            .build());
  }

  @Override
  public void close() {
    executor.shutdownNow();
  }
}
