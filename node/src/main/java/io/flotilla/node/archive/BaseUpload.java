package io.flotilla.node.archive;

import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.archive.store.StoreRetries;
import io.flotilla.node.backup.PinnedShards;
import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.proto.archive.BaseShard;
import io.flotilla.proto.archiving.UploadSnapshotRequest;
import io.flotilla.proto.archiving.UploadSnapshotResponse;
import io.flotilla.proto.metadata.Node;
import java.io.IOException;
import java.util.Collection;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes bases, one at a time: replicas upload their snapshots, and the manifest comes last. */
final class BaseUpload {
  private static final Logger log = LoggerFactory.getLogger(BaseUpload.class);

  private final HistoryGuard guard;
  private final ArchiveWriter writer;
  private final ArchiveContext context;

  /** The node whose upload failed last. It may have lost the store, or be low on disk. */
  private volatile Set<String> avoided = Set.of();

  private final StoreRetries retries = SnapshotUploads.newRetries();

  /** By group: why its holder is repeating an upload. */
  private final Map<String, String> problems = new ConcurrentHashMap<>();

  BaseUpload(HistoryGuard guard, ArchiveContext context) {
    this.guard = guard;
    this.writer = guard.writer();
    this.context = context;
  }

  BaseManifest run() throws IOException, InterruptedException {
    // Spares the cluster its snapshots while the store is down or full, and keeps the marker from
    // expiring by a bucket's lifecycle rules.
    writer.write(writer.keys().marker(writer.generation()), new byte[0]);
    PinnedShards pinned = context.cluster().pinShards(avoided, context::nowMillis);
    BaseManifest manifest =
        BaseManifest.newBuilder()
            .setTimeMillis(pinned.timeMillis())
            .setMetadata(pinned.metadata())
            .setRelease(context.release())
            .addAllShards(uploadOrDelete(pinned))
            .build();
    if (!retries.call(() -> storeManifest(manifest))) {
      deleteParts(pinned.timeMillis());
      throw new IOException("the archive was restarted during the base");
    }
    avoided = Set.of();
    return manifest;
  }

  private boolean storeManifest(BaseManifest manifest) throws IOException {
    if (!guard.claim()) {
      return false;
    }
    writer.write(writer.keys().manifest(manifest.getTimeMillis()), manifest.toByteArray());
    return true;
  }

  /** Why the base in progress is waiting for the store; empty if it is not. */
  String problem() {
    return problems.values().stream()
        .filter(each -> !each.isEmpty())
        .findAny()
        .orElse(retries.problem());
  }

  private Collection<BaseShard> uploadOrDelete(PinnedShards pinned)
      throws IOException, InterruptedException {
    try {
      return uploadAndRelease(pinned);
    } catch (IOException e) {
      deleteParts(pinned.timeMillis());
      throw e;
    }
  }

  private Collection<BaseShard> uploadAndRelease(PinnedShards pinned)
      throws IOException, InterruptedException {
    Map<String, BaseShard> uploaded = new TreeMap<>();
    try {
      while (uploaded.size() < pinned.holders().size()) {
        if (Thread.interrupted()) {
          throw new InterruptedException();
        }
        pollUploads(pinned, uploaded);
      }
    } finally {
      problems.clear();
      pinned.release().run();
    }
    return uploaded.values();
  }

  private void pollUploads(PinnedShards pinned, Map<String, BaseShard> uploaded)
      throws IOException {
    for (Map.Entry<String, Node> holder : pinned.holders().entrySet()) {
      if (uploaded.containsKey(holder.getKey())) {
        continue;
      }
      UploadSnapshotRequest request =
          UploadSnapshotRequest.newBuilder()
              .setGeneration(writer.generation())
              .setGroupId(holder.getKey())
              .setSnapshotId(pinned.id())
              .setBaseMillis(pinned.timeMillis())
              .build();
      UploadSnapshotResponse response = poll(holder.getValue(), request);
      problems.put(holder.getKey(), response.getError());
      if (response.hasShard()) {
        uploaded.put(holder.getKey(), response.getShard());
      }
    }
  }

  private UploadSnapshotResponse poll(Node holder, UploadSnapshotRequest request)
      throws IOException {
    try {
      return context.cluster().uploadSnapshot(holder, request);
    } catch (IOException e) {
      avoided = Set.of(holder.getId());
      throw e;
    }
  }

  /** Repeated failures would otherwise fill the store. */
  private void deleteParts(long baseMillis) {
    try {
      for (ArchiveStore.StoredObject part : writer.store().list(writer.keys().base(baseMillis))) {
        writer.store().delete(part.key());
      }
    } catch (IOException e) {
      log.debug("cannot delete an incomplete base, which retention does later", e);
    }
  }
}
