package io.flotilla.search.replica;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.search.index.IndexResources;
import io.flotilla.search.index.IndexingHeap;
import io.flotilla.search.replica.IndexScheduler.Lane;
import io.flotilla.search.request.RequestLimits;
import io.flotilla.search.request.SearchRequest;
import io.flotilla.search.request.SearchResult;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.coordinator.DisturbedCluster;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Stamping;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/** The indexer of one shard, with an index of hashes and one of JSON documents. */
final class SimulatedReplica implements IndexerHost, AutoCloseable {
  static final long HASHES = 1;
  static final long DOCUMENTS = 2;
  private static final Map<Long, IndexDefinition> DEFINITIONS =
      Map.of(
          HASHES, define("ON HASH PREFIX 1 d: SCHEMA t TAG n NUMERIC"),
          DOCUMENTS, define("ON JSON PREFIX 1 d: SCHEMA $.t AS t TAG $.n AS n NUMERIC"));

  final int shard;
  final Path directory;
  final List<Throwable> failures = new ArrayList<>();
  ShardIndexer indexer;
  long nanos;
  boolean diskFull;

  /** The memory that a large document can reserve. */
  long freeBytes = Long.MAX_VALUE;

  /** The duration of a task on the shard loop. */
  long captureNanos;

  /** The duration of indexing a document. */
  long documentNanos;

  long usedBytes;
  final IndexScheduler scheduler;

  private final DisturbedCluster cluster;
  private final IndexResources resources;
  private CompletableFuture<Boolean> clockEntry = CompletableFuture.completedFuture(true);

  SimulatedReplica(DisturbedCluster cluster, int shard, Path root, long memoryBytes) {
    this(cluster, shard, root, memoryBytes, 16 << 20);
  }

  SimulatedReplica(
      DisturbedCluster cluster, int shard, Path root, long memoryBytes, long luceneBytes) {
    this.cluster = cluster;
    this.shard = shard;
    this.directory = root.resolve("shard" + shard);
    this.resources = new IndexResources(heap(luceneBytes), () -> false);
    this.scheduler = new IndexScheduler(resources, heap(memoryBytes), this::nanoTime);
    this.indexer = open();
  }

  private IndexingHeap heap(long bytes) {
    return new IndexingHeap(
        bytes,
        () -> bytes,
        delta -> usedBytes += delta,
        () -> {
          nanos += documentNanos; // Each document opens a lease.
          AtomicLong held = new AtomicLong();
          return new IndexingHeap.Lease(more -> held.addAndGet(more) <= freeBytes, () -> {});
        });
  }

  static IndexDefinition define(String arguments) {
    return IndexDefinition.parse("i", List.of(Notation.arguments(arguments)));
  }

  private ShardIndexer open() {
    ShardIndexer opened = new ShardIndexer(directory, this, scheduler);
    opened.define(DEFINITIONS);
    return opened;
  }

  /** The files become stale, because the new indexer listens only from its first step. */
  void restart() {
    closeIndexer();
    indexer = open();
  }

  ReplicaIndex index(long id) {
    return requireNonNull(indexer.index(id));
  }

  CompletableFuture<ShardView> request(long id, SlotSet slots) {
    CompletableFuture<ShardView> view = new CompletableFuture<>();
    index(id).requestViewHere(cluster.leader(shard).appliedIndex(), slots, Stamping.NONE, view);
    return view;
  }

  private void closeIndexer() {
    indexer.startClosing();
    settle();
    assertThat(indexer.awaitClosed(Duration.ZERO)).isTrue();
  }

  /** Lets a batch of changes collect, and runs a step of each lane. */
  void step() {
    nanos += ReplicaIndex.BATCH_NANOS;
    scheduler.runStep(Lane.SEARCHES);
    scheduler.runStep(Lane.BACKGROUND);
  }

  /** Lets a batch of changes collect, and runs the steps that are due. */
  void settle() {
    nanos += ReplicaIndex.BATCH_NANOS;
    for (int steps = 0;
        scheduler.runStep(Lane.SEARCHES) || scheduler.runStep(Lane.BACKGROUND);
        steps++) {
      assertThat(steps).as("steps without an end").isLessThan(10_000);
    }
  }

  /** Runs the maintenance until the indexes have committed. */
  void idle() {
    for (int minutes = 0; minutes < 3; minutes++) {
      nanos += TimeUnit.MINUTES.toNanos(1);
      settle();
    }
  }

  void applyClockEntry() {
    if (clockEntry.complete(true)) {
      cluster.apply(shard, new LogEntry.Advance(cluster.nowMillis()));
    }
  }

  /** Returns the fields of each match, and closes the view. */
  static Map<String, Map<String, String>> search(long id, ShardView view, String query) {
    SearchRequest request =
        SearchRequest.parse(
            requireNonNull(DEFINITIONS.get(id)),
            Notation.arguments("FT.SEARCH i \"" + query + "\" RETURN 2 t n LIMIT 0 10000"));
    RequestLimits limits = new RequestLimits(() -> 0, 1, bytes -> {});
    try (view) {
      Reply part = request.runOnShard(view.index(), view.excluded(), limits);
      Reply reply = ((SearchResult.Complete) request.merge(List.of(part), false, limits)).reply();
      List<? extends Reply> rows = ((Reply.Array) reply).elements();
      Map<String, Map<String, String>> found = new TreeMap<>();
      for (int i = 1; i < rows.size(); i += 2) {
        found.put(text(rows.get(i)), fields(rows.get(i + 1)));
      }
      assertThat(rows.getFirst()).isEqualTo(Reply.integer(found.size()));
      return found;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static Map<String, String> fields(Reply reply) {
    List<? extends Reply> pairs =
        reply instanceof Reply.Map map ? map.keysAndValues() : ((Reply.Array) reply).elements();
    Map<String, String> fields = new TreeMap<>();
    for (int i = 0; i < pairs.size(); i += 2) {
      fields.put(text(pairs.get(i)), text(pairs.get(i + 1)));
    }
    return fields;
  }

  static String text(Reply reply) {
    return Ascii.text(((Reply.Bulk) reply).bytes());
  }

  @Override
  public <T> T onLoop(Function<ShardStateMachine, T> function) {
    nanos += captureNanos;
    return function.apply(cluster.leader(shard));
  }

  @Override
  public long nowMillis() {
    return cluster.nowMillis();
  }

  @Override
  public CompletableFuture<?> advanceClock() {
    clockEntry = clockEntry.isDone() ? new CompletableFuture<>() : clockEntry;
    return clockEntry;
  }

  @Override
  public long nanoTime() {
    return nanos;
  }

  @Override
  public long diskHeadroomBytes() {
    return diskFull ? 0 : Long.MAX_VALUE;
  }

  @Override
  public void postponed(String index) {}

  @Override
  public void failed(String index, Throwable cause) {
    failures.add(cause);
  }

  @Override
  public void close() throws IOException {
    closeIndexer();
    resources.close();
    assertThat(usedBytes).as("memory that is still reserved").isZero();
  }
}
