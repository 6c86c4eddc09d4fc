package io.flotilla.node.server;

import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.node.metadata.NodeRecords;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.UpdateNode;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps this node's record in the metadata up to date. */
final class NodeRegistration {
  private static final Logger log = LoggerFactory.getLogger(NodeRegistration.class);

  /** Timeout of a metadata change proposed by this node, after which it is retried. */
  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(10);

  private volatile @Nullable CompletableFuture<?> registering;

  private final Node self;

  NodeRegistration(Node self) {
    this.self = self;
  }

  /**
   * Updates this node's addresses in the metadata if they differ from its configuration.
   *
   * @param featureLevel the highest that this node has seen; a state that is being replayed may
   *     have a lower one
   */
  void register(MetadataClient client, MetadataState state, int featureLevel, boolean draining) {
    CompletableFuture<?> inFlight = registering;
    if (inFlight != null && !inFlight.isDone()) {
      return;
    }
    for (Node known : state.getNodesList()) {
      if (known.getId().equals(self.getId())) {
        Node wanted =
            NodeRecords.atLevel(self, featureLevel).toBuilder()
                .setName(known.getName())
                .setMetadataVoter(known.getMetadataVoter())
                .setReplaces(known.getReplaces())
                .setDraining(draining)
                .build();
        if (!wanted.equals(known)) {
          registering =
              client
                  .change(
                      MetadataEntry.newBuilder()
                          .setUpdateNode(UpdateNode.newBuilder().setNode(wanted))
                          .build(),
                      CHANGE_TIMEOUT)
                  .handle((result, e) -> {
                    log.info(
                        "{}: node={} result={}",
                        e == null
                            ? "submitted this node's addresses and drain state to the cluster metadata"
                            : "cannot update this node's record in the cluster metadata, retrying",
                        self.getName(),
                        e == null ? result : e.getMessage());
                    return null;
                  });
        }
      }
    }
  }
}
