package io.flotilla.search.replica;

import static io.flotilla.search.replica.SimulatedReplica.HASHES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.search.replica.IndexScheduler.Lane;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.coordinator.DisturbedCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Many indexes on one replica, whose heap keeps only the minimum of them open. */
final class IndexSchedulerTest {
  private static final long FIRST = 100;
  private static final long END = 180;
  private static final int MIN_OPEN = 32;

  private final DisturbedCluster cluster = new DisturbedCluster(new Random(1), () -> {});
  private final SimulatedReplica replica;

  IndexSchedulerTest(@TempDir Path root) {
    replica = new SimulatedReplica(cluster, 2, root, 64 << 20, 1);
    replica.indexer.define(indexes(FIRST, END));
    replica.settle();
  }

  private static Map<Long, IndexDefinition> indexes(long first, long end) {
    Map<Long, IndexDefinition> definitions = new HashMap<>();
    for (long id = first; id < end; id++) {
      definitions.put(id, SimulatedReplica.define("PREFIX 1 " + id + ": SCHEMA t TAG n NUMERIC"));
    }
    return definitions;
  }

  @AfterEach
  void close() throws IOException {
    replica.close();
    assertThat(replica.failures).isEmpty();
  }

  private void write(long id, int keys) {
    cluster.run(
        "EVAL \"for i = 1, %d do redis.call('HSET', '%d:{a}' .. i, 'n', i) end\" 1 {a}"
            .formatted(keys, id));
  }

  private long indexesWithPendingKeys() {
    return LongStream.range(FIRST, END)
        .filter(id -> replica.index(id).status().pendingKeys() > 0)
        .count();
  }

  /** Runs only the step of the search. */
  private Set<String> search(long id) {
    CompletableFuture<ShardView> view = replica.request(id, SlotSet.ALL);
    replica.scheduler.runStep(Lane.SEARCHES);
    return SimulatedReplica.search(HASHES, view.resultNow(), "*").keySet();
  }

  @Test
  void searchDoesNotWaitForTheKeysOfOtherIndexes() {
    LongStream.range(FIRST + 1, END).forEach(id -> write(id, 70));
    write(FIRST, 1);

    assertThat(search(FIRST)).containsExactly("100:{a}1");
    assertThat(indexesWithPendingKeys()).isEqualTo(END - FIRST - 1);
  }

  @Test
  void smallBatchesTakeATenthOfTheTimeAndFullOnesAllOfIt() {
    replica.idle();
    LongStream.range(FIRST, END).forEach(id -> write(id, 1));
    replica.captureNanos = TimeUnit.MILLISECONDS.toNanos(10);
    for (long end = replica.nanos + TimeUnit.SECONDS.toNanos(1); replica.nanos < end; ) {
      replica.nanos += replica.scheduler.runStep(Lane.BACKGROUND) ? 0 : 1_000_000;
    }
    assertThat(indexesWithPendingKeys()).isEqualTo(END - FIRST - 10);

    LongStream.range(FIRST, END).forEach(id -> write(id, 70));
    replica.settle();
    assertThat(indexesWithPendingKeys()).isZero();
  }

  @Test
  void evictedIndexesFollowTheirKeys() {
    for (int keys = 1; keys <= 2; keys++) {
      for (long id = FIRST; id < END; id++) {
        write(id, keys);
        assertThat(search(id)).hasSize(keys);
      }
    }
    assertThat(LongStream.range(FIRST, END).filter(id -> replica.index(id).isOpen()))
        .hasSize(MIN_OPEN);
    assertThat(replica.index(FIRST).status().stats().documents()).isEqualTo(2);

    cluster.run("EVAL \"redis.call('FLUSHDB')\" 1 {a}");
    replica.settle();
    assertThat(search(FIRST)).isEmpty();
  }

  @Test
  void searchesStartALimitedNumberOfBuildsAndRunNone() {
    write(FIRST, 9000);
    replica.indexer.define(indexes(END, END + 80));
    List<CompletableFuture<ShardView>> views =
        LongStream.range(END, END + 80).mapToObj(id -> replica.request(id, SlotSet.ALL)).toList();
    while (replica.scheduler.runStep(Lane.SEARCHES)) {
      assertThat(building(END, END + 80)).isZero();
    }

    long most = 0;
    while (!views.stream().allMatch(CompletableFuture::isDone)) {
      replica.step();
      most = Math.max(most, building(END, END + 80));
    }
    assertThat(most).isEqualTo(64);
    views.forEach(view -> view.resultNow().close());
  }

  @Test
  void indexesAreBuiltAndDeletedWhileOthersHaveABacklog() {
    Map<Long, IndexDefinition> definitions = indexes(FIRST + 1, END + 1);
    LongStream.range(FIRST + 1, FIRST + 13).forEach(id -> write(id, 70));
    replica.indexer.define(definitions);

    for (int steps = 0; steps < 40; steps++) {
      LongStream.range(FIRST + 1, FIRST + 13).forEach(id -> write(id, 70));
      replica.step();
    }

    assertThat(replica.index(END).status().isRestoring()).isFalse();
    assertThat(replica.directory.resolve(Long.toString(FIRST))).doesNotExist();
  }

  private long building(long first, long end) {
    return LongStream.range(first, end)
        .mapToObj(replica::index)
        .filter(index -> index.isOpen() && index.status().isRestoring())
        .count();
  }

  @Test
  void repeatedPrefixesReportAKeyOnce() {
    replica.indexer.define(
        Map.of(END, SimulatedReplica.define("PREFIX 4 ab a b a SCHEMA n NUMERIC")));
    List<ReplicaIndex> visited = new ArrayList<>();

    new PrefixTable(List.of(replica.index(END))).forEach(Ascii.bytes("abc"), visited::add);

    assertThat(visited).hasSize(1);
  }

  @Test
  void onlyOpenIndexesMapFiles() throws IOException {
    Path maps = Path.of("/proc/self/maps");
    assumeTrue(Files.exists(maps), "needs Linux");
    LongStream.range(FIRST, END).forEach(id -> write(id, 1));
    replica.settle();

    assertThat(Files.readAllLines(maps))
        .filteredOn(line -> line.contains(replica.directory.toString()))
        .hasSize(MIN_OPEN);
  }

  @Test
  void keyIsIndexedByEachIndexWithOneOfItsPrefixes() {
    List<String> prefixes = List.of("0", "1 a", "1 ab", "2 abc b", "1 abd", "1 aa", "1 {");
    Map<Long, IndexDefinition> definitions = new HashMap<>();
    prefixes.forEach(each ->
        definitions.put(
            END + definitions.size(),
            SimulatedReplica.define("PREFIX " + each + " SCHEMA n NUMERIC")));
    replica.indexer.define(definitions);
    replica.settle();
    List<String> keys =
        List.of("{a}", "a{a}", "abc{a}", "abd{a}", "abe{a}", "ac{a}", "b{a}", "c{a}");
    keys.forEach(key -> cluster.run("HSET " + key + " n 1"));

    definitions.forEach((id, definition) ->
        assertThat(search(id))
            .containsExactlyInAnyOrderElementsOf(
                keys.stream().filter(key -> definition.covers(Ascii.bytes(key))).toList()));
  }
}
