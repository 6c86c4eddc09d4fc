package io.flotilla.search.replica;

import static java.util.Objects.requireNonNull;

import io.flotilla.search.index.IndexResources;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.keyspace.StoredValues;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.apache.lucene.util.IOUtils;
import org.jspecify.annotations.Nullable;

/**
 * The indexes of one replica. A write only marks its key as dirty; one thread does everything else,
 * in {@link #step}s.
 *
 * <p>That thread also calls {@link #close}. The other methods are thread-safe.
 */
public final class ShardIndexer implements AutoCloseable {
  /** While no search waits, changes collect for this long, so that they share a capture. */
  public static final long BATCH_NANOS = 20_000_000;

  private final Path directory;
  private final IndexerHost host;
  private final IndexResources resources;
  private final IndexerMemory memory;
  private final Map<Long, ReplicaIndex> byId = new ConcurrentHashMap<>();
  private final Queue<ReplicaIndex> dropped = new ConcurrentLinkedQueue<>();
  private volatile List<ReplicaIndex> all = List.of();
  private boolean listening;

  /** Creates an indexer without indexes. Each gets a subdirectory that is named by its ID. */
  public ShardIndexer(
      Path directory, IndexerHost host, IndexResources resources, IndexerMemory memory) {
    this.directory = directory;
    this.host = host;
    this.resources = resources;
    this.memory = memory;
  }

  /** Sets the definitions, by IDs that are never reused. */
  public synchronized void define(Map<Long, IndexDefinition> definitions) {
    if (byId.keySet().equals(definitions.keySet())) {
      return;
    }
    for (long id : List.copyOf(byId.keySet())) {
      if (!definitions.containsKey(id)) {
        dropped.add(requireNonNull(byId.remove(id)));
      }
    }
    definitions.forEach((id, definition) ->
        byId.computeIfAbsent(
            id,
            absent ->
                new ReplicaIndex(
                    directory.resolve(id.toString()), definition, host, resources, memory)));
    all = List.copyOf(byId.values());
    host.changed();
  }

  public @Nullable ReplicaIndex index(long id) {
    return byId.get(id);
  }

  /** Reads the files of all indexes on the calling thread, and has the damaged ones rebuilt. */
  public void scrub(IndexScrub.Opener opener) {
    all.forEach(each -> each.scrub(opener));
  }

  /** Whether writes should wait, because they arrive faster than they are indexed. */
  public boolean isBacklogged() {
    for (ReplicaIndex each : all) {
      if (each.isBacklogged()) {
        return true;
      }
    }
    return false;
  }

  /**
   * Does a bounded amount of work for each index.
   *
   * @return the nanoseconds until the next step is due, unless a change or a request arrives
   * @throws java.util.concurrent.CancellationException if the replica has closed
   */
  public long step() {
    if (!listening) {
      listening =
          host.onLoop(machine -> {
            machine.storedValues().listen(new Changes());
            return true;
          });
    }
    deleteDropped();
    long waitNanos = Long.MAX_VALUE;
    for (ReplicaIndex each : all) {
      waitNanos = Math.min(waitNanos, each.step());
    }
    return waitNanos;
  }

  /** Whether an index that it has not closed yet has this directory. */
  public synchronized boolean uses(Path path) {
    return Stream.concat(all.stream(), dropped.stream())
        .anyMatch(each -> each.directory.equals(path));
  }

  /** Deletes the directory of a replica or an index that is not open. */
  public static void deleteFiles(Path path) throws IOException {
    IOUtils.rm(path);
  }

  private void deleteDropped() {
    for (ReplicaIndex each = dropped.peek(); each != null; each = dropped.peek()) {
      each.close(false);
      dropped.remove();
    }
  }

  /** Commits and closes the indexes. */
  @Override
  public void close() {
    deleteDropped();
    all.forEach(each -> each.close(true));
  }

  private final class Changes implements StoredValues.Listener {
    @Override
    public void changed(byte[] key, DataType<?> type) {
      for (ReplicaIndex each : all) {
        if (type.equals(each.definition.dataType()) && each.definition.covers(key)) {
          each.pending.addKey(key);
          host.changed();
        }
      }
    }

    @Override
    public void cleared(int slot) {
      all.forEach(each -> each.pending.addSlot(slot));
      host.changed();
    }

    @Override
    public void replaced() {
      all.forEach(ReplicaIndex::replaced);
      host.changed();
    }
  }
}
