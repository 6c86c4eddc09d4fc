package io.flotilla.search.replica;

import static java.util.Objects.requireNonNull;

import io.flotilla.search.replica.ReplicaIndex.Ending;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.keyspace.ImportKeys;
import io.flotilla.statemachine.keyspace.StoredValues;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.lucene.util.IOUtils;
import org.jspecify.annotations.Nullable;

/**
 * The indexes of one replica. A write only marks its key as dirty; the steps of the node's {@link
 * IndexScheduler} do everything else. Thread-safe.
 */
public final class ShardIndexer {
  final IndexerHost host;
  final IndexScheduler scheduler;

  /** The indexes that may have a backlog. */
  final Set<ReplicaIndex> lagging = ConcurrentHashMap.newKeySet();

  private final Path directory;
  private final Map<Long, ReplicaIndex> byId = new ConcurrentHashMap<>();

  /** Includes the dropped indexes until their files are deleted. */
  private final Set<ReplicaIndex> unclosed = ConcurrentHashMap.newKeySet();

  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile PrefixTable prefixes = new PrefixTable(List.of());
  private volatile boolean isListening;
  private volatile boolean isClosing;

  /** Creates an indexer without indexes. Each gets a subdirectory that is named by its ID. */
  public ShardIndexer(Path directory, IndexerHost host, IndexScheduler scheduler) {
    this.directory = directory;
    this.host = host;
    this.scheduler = scheduler;
  }

  /** Sets the definitions, by IDs that are never reused. */
  public synchronized void define(Map<Long, IndexDefinition> definitions) {
    if (isClosing || byId.keySet().equals(definitions.keySet())) {
      return;
    }
    List<ReplicaIndex> all = new ArrayList<>();
    Map<Long, ReplicaIndex> added = new TreeMap<>();
    definitions.forEach((id, definition) -> {
      ReplicaIndex index = byId.get(id);
      if (index == null) {
        index = new ReplicaIndex(directory.resolve(id.toString()), definition, this);
        added.put(id, index);
      }
      all.add(index);
    });
    prefixes = new PrefixTable(all); // Before a search can start a scan, or it would miss writes.
    for (long id : List.copyOf(byId.keySet())) {
      if (!definitions.containsKey(id)) {
        requireNonNull(byId.remove(id)).close(Ending.DELETE_FILES);
      }
    }
    unclosed.addAll(added.values());
    byId.putAll(added);
    added.values().forEach(ReplicaIndex::reconcileAll);
  }

  public @Nullable ReplicaIndex index(long id) {
    return byId.get(id);
  }

  /** Reads the files of all indexes on the calling thread, and has the damaged ones rebuilt. */
  public void scrub(IndexScrub.Opener opener) {
    byId.values().forEach(each -> each.scrub(opener));
  }

  /** Whether writes should wait, because they arrive faster than they are indexed. */
  public boolean isBacklogged() {
    if (!lagging.isEmpty()) {
      for (ReplicaIndex each : lagging) {
        if (each.isBacklogged()) {
          return true;
        }
      }
    }
    return false;
  }

  /** Must precede an index's first scan. */
  void listen() {
    if (!isListening) {
      isListening =
          host.onLoop(machine -> {
            machine.storedValues().listen(new Changes());
            return true;
          });
    }
  }

  /** Whether an index that it has not closed yet has this directory. */
  public synchronized boolean uses(Path path) {
    return unclosed.stream().anyMatch(each -> each.directory.equals(path));
  }

  /** Deletes the directory of a replica or an index that is not open. */
  public static void deleteFiles(Path path) throws IOException {
    IOUtils.rm(path);
  }

  /** Has later steps commit and close the indexes. */
  public synchronized void startClosing() {
    if (!isClosing) {
      isClosing = true;
      byId.values().forEach(each -> each.close(Ending.KEEP_FILES));
      checkClosed();
    }
  }

  /** Waits for the end of {@link #startClosing}, and returns whether all indexes are closed. */
  public boolean awaitClosed(Duration timeout) {
    try {
      return closed.await(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  void closed(ReplicaIndex index) {
    unclosed.remove(index);
    checkClosed();
  }

  private void checkClosed() {
    if (isClosing && unclosed.isEmpty()) {
      closed.countDown();
    }
  }

  private final class Changes implements StoredValues.Listener {
    @Override
    public void changed(byte[] key, DataType<?> type) {
      if (IndexDefinition.isIndexable(type) && !ImportKeys.isTemporary(key)) {
        prefixes.forEach(
            key,
            index -> {
              if (type.equals(index.definition.dataType())) {
                index.changed(key);
              }
            });
      }
    }

    @Override
    public void cleared(SlotSet slots) {
      byId.values().forEach(each -> each.cleared(slots));
    }

    @Override
    public void replaced() {
      byId.values().forEach(ReplicaIndex::reconcileAll);
    }
  }
}
