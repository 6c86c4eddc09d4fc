package io.flotilla.node.backup;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A consistent snapshot of all shards, which their replicas keep on disk until it is released.
 *
 * @param metadata the state that lists the shards
 * @param id identifies the snapshot to {@link LocalBackupSnapshots}
 * @param holders the node with each shard's snapshot, by group ID
 */
public record PinnedShards(
    MetadataState metadata, long id, long timeMillis, Map<String, Node> holders, Runnable release) {

  /**
   * Takes the snapshot and has the replicas check it, with the retries of a backup.
   *
   * @param avoided the IDs of the followers that should hold no snapshot
   */
  public static PinnedShards take(
      Supplier<MetadataState> state,
      Function<Shard, @Nullable String> leaders,
      Set<String> avoided,
      BackupRpc nodes,
      ExecutorService executor,
      LongSupplier clock)
      throws IOException, InterruptedException {
    SnapshotRetries retries = new SnapshotRetries();
    Set<String> failedNodes = ConcurrentHashMap.newKeySet();
    failedNodes.addAll(avoided);
    for (int attempt = 0; ; attempt++) {
      MetadataState metadata = state.get();
      long id = new SecureRandom().nextLong(1, Long.MAX_VALUE);
      try {
        return take(
            metadata,
            id,
            new ClusterSnapshot(
                metadata, leaders, id, attempt, failedNodes, KeySelection.VISIBLE, nodes, executor),
            clock);
      } catch (IOException e) {
        Duration backoff = retries.delayAfter(String.valueOf(e.getMessage()));
        if (backoff == null) {
          throw new IOException("cannot take a snapshot of all shards: " + e.getMessage(), e);
        }
        Thread.sleep(backoff);
      }
    }
  }

  private static PinnedShards take(
      MetadataState metadata, long id, ClusterSnapshot snapshot, LongSupplier clock)
      throws IOException {
    try {
      snapshot.take(clock);
      snapshot.count();
    } catch (IOException | RuntimeException e) {
      snapshot.release();
      throw e;
    }
    Map<String, Node> holders = new LinkedHashMap<>();
    snapshot.parts().forEach(part -> holders.put(part.shard.getGroupId(), part.exporter));
    return new PinnedShards(metadata, id, snapshot.snapshotMillis(), holders, snapshot::release);
  }
}
