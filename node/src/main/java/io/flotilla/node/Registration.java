package io.flotilla.node;

import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.UpdateNode;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps what the metadata say of this node true. */
final class Registration {
  private static final Logger log = LoggerFactory.getLogger(Registration.class);

  /**
   * How long a change of the metadata that the node itself wants may take before it is tried again.
   */
  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(10);

  private volatile @Nullable CompletableFuture<?> registering;

  private final Node self;

  Registration(Node self) {
    this.self = self;
  }

  /** Tells the metadata where this node is, where its settings say something new. */
  void register(MetadataClient client, MetadataState state, boolean draining) {
    CompletableFuture<?> under = registering;
    if (under != null && !under.isDone()) {
      return;
    }
    for (Node known : state.getNodesList()) {
      if (known.getId().equals(self.getId())) {
        Node wanted =
            self.toBuilder()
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
                  .handle((verdict, e) -> {
                    log.info(
                        "node {} tells where it is: {}",
                        self.getName(),
                        e == null ? verdict : e.getMessage());
                    return null;
                  });
        }
      }
    }
  }
}
