package io.flotilla.node.archive;

import io.flotilla.node.backup.PinnedShards;
import io.flotilla.proto.archiving.NodeProgress;
import io.flotilla.proto.archiving.ProbeRequest;
import io.flotilla.proto.archiving.ProbeResponse;
import io.flotilla.proto.archiving.ProgressRequest;
import io.flotilla.proto.archiving.UploadLogRequest;
import io.flotilla.proto.archiving.UploadLogResponse;
import io.flotilla.proto.archiving.UploadSnapshotRequest;
import io.flotilla.proto.archiving.UploadSnapshotResponse;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;

/** The cluster as archiving uses it. Thread-safe; every method but {@link #known} blocks. */
public interface ArchiveCluster {
  /** Returns the metadata as applied on this node. */
  MetadataState known();

  /** Returns the metadata, including every change acknowledged on any node. */
  MetadataState latest() throws IOException;

  /** Stores the next revision and waits until it is known. False if a concurrent change won. */
  boolean put(ArchiveConfig config) throws IOException;

  /** Returns the responses of the nodes that respond in time, by node ID. */
  Map<String, NodeProgress> progress(MetadataState state, ProgressRequest request)
      throws InterruptedException;

  /** Calls all nodes in parallel, and returns their responses by node name. */
  Map<String, ProbeResponse> probe(MetadataState state, Function<Node, ProbeRequest> requests)
      throws InterruptedException;

  UploadLogResponse uploadLog(Node node, UploadLogRequest request) throws IOException;

  UploadSnapshotResponse uploadSnapshot(Node node, UploadSnapshotRequest request)
      throws IOException;

  /** Takes a snapshot of all shards, which the caller must release. */
  PinnedShards pinShards(Set<String> avoidedNodes, LongSupplier clock)
      throws IOException, InterruptedException;

  /**
   * Changes the latest configuration, and returns the result.
   *
   * @param edit runs again after a concurrent change; may return its argument
   */
  default ArchiveConfig update(UnaryOperator<ArchiveConfig> edit) throws IOException {
    while (true) {
      ArchiveConfig current = latest().getArchive();
      ArchiveConfig edited = edit.apply(current);
      if (edited.equals(current)) {
        return current;
      }
      ArchiveConfig next = edited.toBuilder().setRevision(current.getRevision() + 1).build();
      if (put(next)) {
        return next;
      }
    }
  }
}
