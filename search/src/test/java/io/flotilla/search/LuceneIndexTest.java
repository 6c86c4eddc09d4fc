package io.flotilla.search;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.sun.management.UnixOperatingSystemMXBean;
import io.flotilla.search.index.DocumentCostException;
import io.flotilla.search.index.IndexResources;
import io.flotilla.search.index.IndexStats;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.index.IndexingHeap;
import io.flotilla.search.index.LuceneIndex;
import io.flotilla.search.request.SearchRequest;
import io.flotilla.search.request.SearchResult;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.SegmentReader;
import org.apache.lucene.store.FSDirectory;
import org.apache.lucene.util.IOUtils;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Views, reconciliation, files and merges of one index. */
final class LuceneIndexTest {
  private static final int DIMENSIONS = 16;

  @TempDir Path directory;

  private final AtomicBoolean mergesPaused = new AtomicBoolean();
  private final Random random = new Random(TestSeed.get());
  private IndexResources resources =
      new IndexResources(IndexingHeap.of(64 << 20), mergesPaused::get);
  private IndexDefinition definition = define("SCHEMA t TAG n NUMERIC x TEXT");
  private LuceneIndex index;
  private long seconds;

  @BeforeEach
  void open() throws IOException {
    index = LuceneIndex.open(directory.resolve("index"), definition, resources);
  }

  @AfterEach
  void close() {
    index.abort();
    resources.close();
  }

  @Test
  void viewKeepsItsStateAfterWritesAndAfterTheFilesAreDeleted() throws IOException {
    put("a", "t", "old");
    index.close();
    open();
    put("b", "t", "old");
    try (IndexView view = index.view()) {
      put("a", "t", "new");
      put("b");
      assertThat(search("FT.SEARCH i *")).containsExactly("1", "a", "t", "new");
      index.abort();
      IOUtils.rm(directory.resolve("index"));

      assertThat(search(view, "FT.SEARCH i *"))
          .containsExactly("2", "a", "t", "old", "b", "t", "old");
    }
  }

  @Test
  void viewCountsTheRecentDocumentsThatItKeeps() throws IOException {
    long bytes = 100_000;
    for (int i = 0; i < 10; i++) {
      put("a", "other", String.valueOf(i).repeat((int) bytes));
    }
    try (IndexView recent = index.view()) {
      maintain(1);
      assertThat(recent.overlayBytes()).as("only the last value").isBetween(bytes, 5 * bytes);
    }
    try (IndexView flushed = index.view()) {
      assertThat(flushed.overlayBytes()).isZero();
    }
  }

  @Test
  void threadsShareAViewWhileWritesContinue() throws Exception {
    for (int i = 0; i < 50; i++) {
      put("k" + i, "t", "t" + i, "n", "1", "x", "some words");
      index.view().close();
    }
    String query = "FT.SEARCH i word*@n:[1] SORTBY t LIMIT 0 50";
    List<String> expected = search(query);
    try (IndexView view = index.view();
        ExecutorService threads = Executors.newFixedThreadPool(4)) {
      List<Future<List<String>>> results =
          Stream.generate(() -> threads.submit(() -> search(view, query))).limit(100).toList();
      for (int i = 0; i < 50; i++) {
        put("k" + i);
        maintain(1);
      }
      for (Future<List<String>> result : results) {
        assertThat(result.get()).startsWith("50").isEqualTo(expected);
      }
    }
  }

  @Test
  void smallSegmentsMergeWithoutTheMemoryForALargeValue() throws IOException {
    close();
    AtomicBoolean hasMemory = new AtomicBoolean(true);
    resources =
        new IndexResources(
            new IndexingHeap(
                64 << 20,
                () -> 64 << 20,
                bytes -> {},
                () -> new IndexingHeap.Lease(bytes -> hasMemory.get(), () -> {})),
            () -> false);
    open();
    put("large", "other", "x".repeat(3 << 20));
    hasMemory.set(false);
    for (int i = 0; i < 60; i++) {
      put("k" + i, "n", "1");
      maintain(0);
    }

    await().pollInSameThread().until(() -> maintain(0) && segments(leaf -> true) < 20);
    assertThat(search("FT.SEARCH i * LIMIT 0 0")).containsExactly("61");
  }

  @Test
  void openSegmentsAreCountedUntilTheIndexIsEvicted() throws IOException {
    close();
    AtomicLong used = new AtomicLong();
    resources =
        new IndexResources(
            new IndexingHeap(64 << 20, () -> 0, used::addAndGet, IndexingHeap.of(0).leases()),
            () -> false);
    open();
    put("a", "t", "x");
    put("invalid", "n", "x");
    assertThat(used.get()).isGreaterThan(2 * 8192);
    assertThat(resources.areTooManyOpen()).isTrue();
    LuceneIndex.Evicted evicted = requireNonNull(index.closeIfIdle());
    assertThat(used).hasValue(0);
    assertThat(resources.areTooManyOpen()).isFalse();

    index = evicted.open();
    assertThat(search("FT.SEARCH i * NOCONTENT")).containsExactly("1", "a");
    assertThat(index.stats().failures()).isOne();
    put("b", "t", "x");
    index.close();
    open();
    assertThat(index.stats().documents()).isEqualTo(2);
    index.close();
    IOUtils.rm(directory.resolve("index"));
    assertThatThrownBy(evicted::open).isInstanceOf(IOException.class);
  }

  @Test
  void segmentIsOneMappedFileWhateverItsFields() throws IOException {
    redefine(
        "SCHEMA"
            + IntStream.range(0, 64)
                .mapToObj(" v AS v%d VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2"::formatted)
                .collect(Collectors.joining()));
    put("a", "v", "x");
    index.close();
    assertThat(FSDirectory.listAll(directory.resolve("index")))
        .containsExactly("_0.cfe", "_0.cfs", "_0.si", "segments_1");
  }

  @Test
  void searchesWriteNoSegmentUntilTheOverlayIsFull() throws IOException {
    for (int i = 0; i < 32; i++) {
      put("k" + i, "t", "x");
      assertThat(segments(leaf -> leaf.reader() instanceof SegmentReader)).isZero();
    }
    put("last", "t", "x");
    assertThat(segments(leaf -> true)).isOne();
  }

  @Test
  void smallValueWithManyTermsDoesNotStayInTheOverlay() throws IOException {
    redefine(
        "SCHEMA"
            + IntStream.range(0, 256)
                .mapToObj(" x AS x%d TEXT"::formatted)
                .collect(Collectors.joining()));
    put("a", "x", "x ".repeat(500));
    assertThat(segments(leaf -> leaf.reader() instanceof SegmentReader)).isOne();
  }

  @Test
  void exhaustedHeapFlushesTheWriter() throws IOException {
    close();
    resources = new IndexResources(IndexingHeap.of(1), () -> true);
    open();
    put("a", "t", "x");
    put("b", "t", "x");
    assertThat(segments(leaf -> leaf.reader() instanceof SegmentReader)).isEqualTo(2);
  }

  @Test
  void unchangedValueIsNotIndexedAgainAfterARestart() throws IOException {
    put("a", "t", "x");
    index.close();
    open();
    HashValue expiring = SimulatedShards.hash("t", "x");
    expiring.expireAt(Ascii.bytes("t"), 5);
    try (IndexView before = index.view()) {
      index.beginReconciliation(SlotSet.ALL);
      index.putScanned(Ascii.bytes("a"), expiring);
      index.endReconciliation();
      put("a", "t", "x");
      try (IndexView after = index.view()) {
        assertThat(after).isSameAs(before);
      }
    }
  }

  @Test
  void reconciliationDeletesOnlyUnseenKeysOfItsSlots() throws IOException {
    for (String key : List.of("{s}same", "{s}changed", "{s}gone", "{s}reverted", "elsewhere")) {
      put(key, "t", "old");
    }
    index.beginReconciliation(SlotSet.ALL);
    put("{s}gone", "t", "old");
    index.beginReconciliation(SlotSet.of(IntStream.of(HashSlot.of(Ascii.bytes("s")))));
    index.putScanned(Ascii.bytes("{s}same"), SimulatedShards.hash("t", "old"));
    put("{s}reverted", "t", "new");
    put("{s}added", "t", "new");
    maintain(1);
    index.putScanned(Ascii.bytes("{s}reverted"), SimulatedShards.hash("t", "old"));
    index.putScanned(Ascii.bytes("{s}changed"), SimulatedShards.hash("t", "new"));
    index.endReconciliation();

    assertThat(search("FT.SEARCH i @t:{old} NOCONTENT"))
        .containsExactly("3", "elsewhere", "{s}reverted", "{s}same");
    assertThat(search("FT.SEARCH i @t:{new} NOCONTENT"))
        .containsExactly("2", "{s}added", "{s}changed");
  }

  @Test
  void reconciliationHandlesManyKeysInOneSlot() throws IOException {
    for (int i = 0; i < 3000; i++) {
      put("{s}" + i, "t", "x");
    }
    index.beginReconciliation(SlotSet.ALL);
    for (int i = 0; i < 3000; i += 2) {
      index.putScanned(Ascii.bytes("{s}" + i), SimulatedShards.hash("t", "x"));
    }
    index.endReconciliation();
    assertThat(index.stats().documents()).isEqualTo(1500);
  }

  @Test
  void maintenanceCommitsAfterAMinuteAndThenEnds() throws IOException {
    put("committed", "t", "x");
    assertThat(maintain(1)).isTrue();
    assertThat(maintain(59)).isTrue();
    assertThat(maintain(1)).isFalse();
    put("lost", "t", "x");
    maintain(1);
    index.abort();
    open();

    assertThat(search("FT.SEARCH i * NOCONTENT")).containsExactly("1", "committed");
    assertThat(index.stats().fileBytes()).isPositive();
  }

  @Test
  void damageToAnyFileEmptiesTheIndex() throws IOException {
    for (int damaged = 0, count = 1; damaged < count; damaged++) {
      put("a", "t", "x", "n", "1", "x", "word");
      index.close();
      String[] names = FSDirectory.listAll(directory.resolve("index"));
      count = names.length;
      Path file = directory.resolve("index").resolve(names[damaged]);
      byte[] bytes = Files.readAllBytes(file);
      bytes[random.nextInt(bytes.length)] ^= 1;
      switch (random.nextInt(4)) {
        case 0 -> Files.delete(file);
        case 1 -> Files.write(file, Arrays.copyOf(bytes, bytes.length / 2));
        default -> Files.write(file, bytes);
      }
      open();

      assertThat(search("FT.SEARCH i *")).as(names[damaged]).containsExactly("0");
    }
  }

  @Test
  void filesOfAnotherDefinitionAreNotReused() throws IOException {
    put("a", "t", "x");
    redefine("SCHEMA t TEXT");
    assertThat(index.stats().documents()).isZero();
  }

  @Test
  void failuresAreCountedWhileTheirKeysAreInvalid() throws IOException {
    put("number", "n", "one");
    put("words", "n", "two words");
    put("other", "n", "");
    maintain(1);
    assertThat(index.stats())
        .extracting(IndexStats::documents, IndexStats::failures)
        .containsExactly(0L, 3L);
    put("number", "n", "1");
    put("words");
    maintain(1);
    assertThat(index.stats())
        .extracting(IndexStats::documents, IndexStats::failures)
        .containsExactly(1L, 1L);
  }

  @Test
  void unflushedIndexesKeepALimitedNumberOfFilesOpen() throws IOException {
    var system = (UnixOperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
    resources.close();
    resources = new IndexResources(IndexingHeap.of(1 << 30), mergesPaused::get);
    List<LuceneIndex> indexes = new ArrayList<>(List.of(index));
    byte[] noise = new byte[1 << 19];
    random.nextBytes(noise);
    String large = HexFormat.of().formatHex(noise);
    long before = system.getOpenFileDescriptorCount();
    try {
      for (int i = 0; i < 60; i++) {
        index = LuceneIndex.open(directory.resolve("index" + i), definition, resources);
        indexes.add(index);
        put("large", "other", large);
        maintain(1); // After a large segment, the next is written to disk.
        put("small", "t", "x");
      }

      assertThat(system.getOpenFileDescriptorCount() - before).isBetween(24L, 128L);
      assertThat(search("FT.SEARCH i @t:{x} NOCONTENT")).containsExactly("1", "small");
    } finally {
      indexes.forEach(LuceneIndex::abort);
    }
  }

  @Test
  void largeValuesAreIndexedWhateverTheSizeOfTheBuffers() throws IOException {
    close();
    resources = new IndexResources(IndexingHeap.of(2 << 20), mergesPaused::get);
    open();
    put("bytes", "t", "x", "other", "x".repeat(17 << 20));
    put("words", "t", "x", "x", "x ".repeat(50_000));
    put("tags", "t", "x,".repeat(50_000));
    assertThat(search("FT.SEARCH i @t:{x} NOCONTENT"))
        .containsExactly("3", "bytes", "tags", "words");
  }

  @Test
  void distinctWordsReserveMoreMemoryThanRepeatedOnes() throws IOException {
    close();
    AtomicLong held = new AtomicLong();
    IndexingHeap.Lease lease =
        new IndexingHeap.Lease(more -> held.addAndGet(more) < 20 << 20, () -> held.set(0));
    resources =
        new IndexResources(
            new IndexingHeap(1 << 20, () -> 1 << 20, delta -> {}, () -> lease), () -> false);
    open();
    put("a", "x", "w123456 ".repeat(200_000));
    String distinct =
        IntStream.range(100_000, 300_000).mapToObj(i -> "w" + i).collect(Collectors.joining(" "));
    assertThatThrownBy(() -> put("a", "x", distinct)).isInstanceOf(DocumentCostException.class);

    assertThat(held).hasValue(0);
    assertThat(search("FT.SEARCH i w123456 NOCONTENT")).containsExactly("1", "a");
  }

  @Test
  void onlyLargeMergesWaitForTheEndOfAPause() throws IOException {
    mergesPaused.set(true);
    byte[] large = new byte[3 << 20];
    random.nextBytes(large);
    for (int i = 0; i < 30; i++) {
      put("k" + i, "other", "small");
      maintain(0);
    }
    await().pollInSameThread().until(() -> maintain(0) && segments(leaf -> true) < 20);
    index.abort();
    open();
    for (int i = 0; i < 12; i++) {
      put("k" + i, "other", Ascii.text(large));
      maintain(0);
    }
    index.close();
    open();
    assertThat(segments(leaf -> true)).isEqualTo(12);
    mergesPaused.set(false);
    await().pollInSameThread().until(() -> !maintain(60));
    assertThat(segments(leaf -> true)).isLessThan(12);
  }

  @Test
  void graphIsBuiltByAMergeAndFindsMostNeighbors() throws IOException {
    String options = " TYPE FLOAT32 DISTANCE_METRIC COSINE EF_CONSTRUCTION 50 DIM " + DIMENSIONS;
    redefine(
        "SCHEMA n NUMERIC v AS graph VECTOR HNSW 8"
            + options
            + " v AS flat VECTOR FLAT 8"
            + options);
    for (int i = 0; i < 3000; i++) {
      put("k" + i, "n", Integer.toString(i), "v", randomVector());
    }
    assertThat(segments(IndexView::hasGraphs)).isZero();
    await().pollInSameThread().until(() -> !maintain(60));
    index.close();
    open();
    assertThat(segments(IndexView::hasGraphs)).isOne();

    for (String filter : List.of("*", "@n:[0 2400]", "@n:[0 50]")) {
      long found = 0;
      for (int i = 0; i < 20; i++) {
        String vector = randomVector();
        String deleted = neighbors(filter, "graph", vector).getFirst();
        put(deleted);
        List<String> approximate = neighbors(filter, "graph", vector);
        assertThat(approximate).hasSize(10).doesNotContain(deleted);
        found += neighbors(filter, "flat", vector).stream().filter(approximate::contains).count();
      }
      assertThat(found / 200.0).as("recall for %s", filter).isGreaterThan(0.95);
    }
  }

  @Test
  void vectorsOutsideTheGraphOfTheirSegmentAreFound() throws IOException {
    redefine("SCHEMA v VECTOR HNSW 8 TYPE FLOAT32 DISTANCE_METRIC IP EF_CONSTRUCTION 20 DIM 1");
    for (int i = 0; i < 2100; i++) {
      put("k" + i, "v", SimulatedShards.blob(i));
    }
    put("huge", "v", "aaaa");
    put("deleted", "v", "bbbb");
    await().pollInSameThread().until(() -> !maintain(60));
    assertThat(segments(IndexView::hasGraphs)).isOne();
    put("deleted");

    assertThat(neighbors("*", "v", SimulatedShards.blob(1))).startsWith("huge", "k2099");
    assertThat(neighbors("*", "v", "aaaa")).startsWith("huge", "k2099");
  }

  private List<String> neighbors(String filter, String field, String vector) throws IOException {
    return search(
            "FT.SEARCH i ? PARAMS 2 p ? NOCONTENT", filter + "=>[KNN 10 @" + field + " $p]", vector)
        .stream()
        .skip(1)
        .toList();
  }

  private String randomVector() {
    return IntStream.range(0, DIMENSIONS)
        .mapToObj(i -> SimulatedShards.blob((float) random.nextGaussian()))
        .collect(Collectors.joining());
  }

  private static IndexDefinition define(String arguments) {
    return IndexDefinition.parse("i", List.of(SimulatedShards.command(arguments)));
  }

  private void redefine(String arguments) throws IOException {
    index.close();
    definition = define(arguments);
    open();
  }

  private void put(String key, String... fields) throws IOException {
    index.put(Ascii.bytes(key), fields.length == 0 ? null : SimulatedShards.hash(fields));
  }

  private boolean maintain(int elapsedSeconds) throws IOException {
    seconds += elapsedSeconds;
    return index.maintain(TimeUnit.SECONDS.toNanos(seconds));
  }

  private long segments(Predicate<LeafReaderContext> counted) throws IOException {
    try (IndexView view = index.view()) {
      return view.leaves().stream().filter(counted).count();
    }
  }

  private List<String> search(String template, Object... values) throws IOException {
    try (IndexView view = index.view()) {
      return search(view, template, values);
    }
  }

  private List<String> search(IndexView view, String template, Object... values)
      throws IOException {
    SearchRequest request =
        SearchRequest.parse(definition, SimulatedShards.command(template, values));
    Reply part = request.runOnShard(view, SlotSet.NONE, SimulatedShards.UNLIMITED);
    return SimulatedShards.flatten(
        ((SearchResult.Complete) request.merge(List.of(part), false, SimulatedShards.UNLIMITED))
            .reply());
  }
}
