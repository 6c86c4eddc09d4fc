package io.flotilla.node.search;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.search.index.IndexingHeap;
import io.flotilla.search.replica.IndexStatus;
import io.flotilla.search.replica.ReplicaIndex;
import io.flotilla.search.replica.ShardIndexer;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives each local replica the indexes that the metadata defines, in {@code search/GROUP/ID}. A
 * node that has never had an index starts no thread and loads no class of Lucene. Thread-safe.
 */
public final class LocalIndexes implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LocalIndexes.class);

  /** The time for the last commits. Without them, the next start indexes a minute of writes. */
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

  final LocalShards shards;

  private final IndexCatalog catalog;
  private final DataDirectory directory;
  private final DiskGuard disk;

  /** For Lucene and for the indexers each. Open indexes may take the other half of the limit. */
  private final IndexingHeap heap;

  private final Map<GroupId, IndexedReplica> replicas = new ConcurrentHashMap<>();

  private @Nullable IndexerThreads threads;
  private boolean closed;

  LocalIndexes(IndexCatalog catalog, LocalShards shards, DataDirectory directory, DiskGuard disk) {
    this.catalog = catalog;
    this.shards = shards;
    this.directory = directory;
    this.disk = disk;
    MemoryPool pool = shards.heap().pool();
    this.heap =
        new IndexingHeap(
            shards.heap().bytes(HeapShare.SEARCH_INDEXING) / 2,
            () -> pool.limitBytes(MemoryUse.INDEXING) / 4,
            pool.open(MemoryUse.INDEXING)::add,
            () -> lease(pool.open(MemoryUse.LARGE_DOCUMENTS)));
  }

  private static IndexingHeap.Lease lease(Reservation reservation) {
    return new IndexingHeap.Lease(reservation::tryAdd, reservation::close);
  }

  /** Follows the current replicas and definitions. Does no I/O. */
  synchronized void update() {
    if (closed) {
      return;
    }
    replicas.values().stream()
        .filter(each -> !isOpen(each.replica))
        .forEach(each -> each.indexer.startClosing());
    replicas.values().removeIf(each -> each.indexer.awaitClosed(Duration.ZERO));

    IndexCatalog.Contents contents = catalog.current();
    for (ShardReplica replica : shards.shards()) {
      // Comparing an index with a keyspace that replays its log would delete and redo its
      // documents.
      if (replica.hasCaughtUp() && !contents.indexes().isEmpty()) {
        replicas.computeIfAbsent(replica.group(), group -> start(replica));
      }
    }
    replicas.values().forEach(each -> each.indexer.define(contents.definitions()));
  }

  private boolean isOpen(ShardReplica replica) {
    return replica.equals(shards.shard(replica.group()));
  }

  private IndexedReplica start(ShardReplica replica) {
    if (threads == null) {
      threads = new IndexerThreads(heap, disk::isNearlyLow);
    }
    return new IndexedReplica(replica, pathOf(replica.group()), disk, threads.scheduler);
  }

  private Path pathOf(GroupId group) {
    return directory.search().resolve(group.uuid().toString());
  }

  /** A replica's part of an index that the metadata has; null if the replica is not ready. */
  @Nullable ReplicaIndex indexOf(GroupId group, long indexId) {
    if (find(group, indexId) == null) {
      update();
    }
    return find(group, indexId);
  }

  private @Nullable ReplicaIndex find(GroupId group, long indexId) {
    IndexedReplica local = replicas.get(group);
    return local == null ? null : local.indexer.index(indexId);
  }

  private IndexStatus statusOf(ShardReplica replica, Index index) {
    ReplicaIndex local = find(replica.group(), index.id());
    return local == null ? IndexStatus.CLOSED : local.status();
  }

  List<ReplicaIndexStatus> status() {
    List<ReplicaIndexStatus> all = new ArrayList<>();
    for (Index index : catalog.all()) {
      for (ShardReplica replica : shards.shards()) {
        IndexStatus status = statusOf(replica, index);
        all.add(
            new ReplicaIndexStatus(
                replica.group(),
                index.definition().name(),
                status.stats().documents(),
                status.stats().failures(),
                status.stats().fileBytes(),
                status.progress(),
                status.pendingKeys(),
                status.rebuilds(),
                status.error()));
      }
    }
    return all;
  }

  /** Whether a replica cannot serve searches yet. A failed index does not count: it might never. */
  public boolean isRestoring() {
    return catalog.all().stream()
        .flatMap(index -> shards.shards().stream().map(replica -> statusOf(replica, index)))
        .anyMatch(status -> status.isRestoring() && status.error().isEmpty());
  }

  /** Opens a file for {@link #scrub}. */
  public interface Opener {
    InputStream open(Path file) throws IOException;
  }

  /** See {@link ShardIndexer#scrub}. */
  public void scrub(Opener opener) {
    replicas.values().forEach(each -> each.indexer.scrub(opener::open));
  }

  /** Deletes the files of removed replicas, and of indexes dropped while the node was down. */
  void deleteUnusedFiles() {
    IndexCatalog.Contents contents = catalog.current();
    try {
      for (Path shard : children(directory.search())) {
        boolean isHeld =
            Stream.concat(directory.groups().keySet().stream(), replicas.keySet().stream())
                .anyMatch(group -> pathOf(group).equals(shard));
        for (Path path : isHeld ? children(shard) : List.of(shard)) {
          if (!isHeld || (isDropped(path.getFileName().toString(), contents) && !isUsed(path))) {
            ShardIndexer.deleteFiles(path);
          }
        }
      }
    } catch (IOException | UncheckedIOException e) {
      log.debug("cannot delete unused index files; retrying later", e);
    }
  }

  private boolean isUsed(Path path) {
    return replicas.values().stream().anyMatch(each -> each.indexer.uses(path));
  }

  private static boolean isDropped(String name, IndexCatalog.Contents contents) {
    long id = name.matches("\\d{1,18}") ? Long.parseLong(name) : Long.MAX_VALUE;
    return id <= contents.version() && !contents.definitions().containsKey(id);
  }

  private static List<Path> children(Path parent) throws IOException {
    if (!Files.isDirectory(parent)) {
      return List.of();
    }
    try (Stream<Path> paths = Files.list(parent)) {
      return paths.toList();
    }
  }

  @Override
  public void close() throws IOException {
    synchronized (this) {
      closed = true;
    }
    RetryBudget budget = new RetryBudget(CLOSE_TIMEOUT);
    replicas.values().forEach(each -> each.indexer.startClosing());
    replicas.values().removeIf(each -> each.indexer.awaitClosed(budget.remaining()));
    if (threads != null) {
      threads.close();
    }
  }
}
