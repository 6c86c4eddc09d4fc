package io.flotilla.node.archive;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.text.HistoryName;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.List;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces a generation with the first one of a new history. Any node can repeat either step.
 *
 * <p>Only the new history has the new generation's marker. Nodes of release 0.2.0, which know only
 * the first history, therefore stop uploading.
 */
record HistoryChange(ArchiveContext context, long generation) {
  private static final Logger log = LoggerFactory.getLogger(HistoryChange.class);

  /** Makes the nodes agree on the new history's name. Returns false if the generation has ended. */
  boolean propose(String cause) throws IOException {
    ArchiveConfig.History next =
        ArchiveConfig.History.newBuilder()
            .setId(HistoryName.newId(UUID.randomUUID().hashCode()))
            .setStartedMillis(Math.max(generation + 1, context.nowMillis()))
            .setCause(cause)
            .build();
    return isCurrent(
        context
            .cluster()
            .update(config ->
                isCurrent(config) && !config.hasNextHistory()
                    ? config.toBuilder().setNextHistory(next).build()
                    : config));
  }

  /** Stores the proposed history's marker, and starts its generation, which takes a base. */
  void complete() throws IOException {
    MetadataState state = context.cluster().latest();
    if (!isCurrent(state.getArchive())) {
      return;
    }
    ArchiveConfig.History next = state.getArchive().getNextHistory();
    storeMarker(state, next);
    ArchiveConfig unused =
        context
            .cluster()
            .update(config ->
                isCurrent(config)
                    ? ArchiveConfigs.restarted(
                            state, config, next.getStartedMillis(), context.nowMillis())
                        .setHistory(next)
                        .clearWriters()
                        .build()
                    : config);
    log.warn(
        "the archive begins a new history, because the cluster was restored or copied:"
            + " history={} cause={}. See `flotilla archive list`",
        next.getId(),
        next.getCause());
  }

  /** Only a probe can create a history's directory. */
  private void storeMarker(MetadataState state, ArchiveConfig.History next) throws IOException {
    ArchiveKeys keys =
        new ArchiveKeys(new HistoryName(state.getClusterId(), next.getId()).directory());
    List<Node> self =
        state.getNodesList().stream()
            .filter(node -> node.getId().equals(context.nodeId()))
            .toList();
    MetadataState alone = state.toBuilder().clearNodes().addAllNodes(self).build();
    try {
      new StoreCheck(context.cluster(), alone, state.getArchive().getUrl())
          .write(keys.marker(next.getStartedMillis()));
    } catch (ArchiveException e) {
      throw new IOException("cannot begin a new history: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while beginning a new history");
    }
  }

  private boolean isCurrent(ArchiveConfig config) {
    return config.getEnabled() && config.getGeneration() == generation;
  }
}
