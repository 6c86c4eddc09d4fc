package io.flotilla.search.replica;

import static io.flotilla.search.replica.SimulatedReplica.HASHES;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.search.replica.IndexScheduler.Lane;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.coordinator.DisturbedCluster;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.keyspace.StoredValues;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Stamping;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a search waits for, and how an index fails. The tag {a} is on shard 2, {b} on shard 0. */
final class ShardIndexerTest {
  private final DisturbedCluster cluster = new DisturbedCluster(new Random(1), () -> {});
  private final SimulatedReplica replica;

  ShardIndexerTest(@TempDir Path root) {
    replica = new SimulatedReplica(cluster, 2, root, 64 << 20);
    cluster.run("HSET d:{a}1 n 1");
    replica.settle();
  }

  @AfterEach
  void close() throws IOException {
    replica.close();
  }

  private CompletableFuture<ShardView> request() {
    CompletableFuture<ShardView> view = replica.request(HASHES, SlotSet.ALL);
    replica.settle();
    return view;
  }

  private Set<String> keysOf(CompletableFuture<ShardView> view) {
    replica.settle();
    return SimulatedReplica.search(HASHES, view.resultNow(), "*").keySet();
  }

  private void writeMany(int count, String call) {
    assertThat(
            cluster.run(
                "EVAL \"for i = 1, %d do redis.call(%s) end\" 1 {a}".formatted(count, call)))
        .isEqualTo(Reply.NIL);
  }

  @Test
  void searchOfUnchangedIndexNeedsNoIndexerThread() {
    CompletableFuture<ShardView> view = replica.request(HASHES, SlotSet.ALL);
    assertThat(view).isCompleted();
    assertThat(keysOf(view)).containsExactly("d:{a}1");

    cluster.run("HSET d:{a}2 n 1");
    view = replica.request(HASHES, SlotSet.ALL);
    assertThat(view).isNotDone();
    assertThat(keysOf(view)).containsExactly("d:{a}1", "d:{a}2");
  }

  @Test
  void searchWaitsForItsReadIndex() {
    CompletableFuture<ShardView> view = new CompletableFuture<>();
    replica
        .index(HASHES)
        .requestViewHere(cluster.leader(2).appliedIndex() + 1, SlotSet.ALL, Stamping.NONE, view);
    replica.settle();
    cluster.run("HSET d:{a}2 n 1");
    assertThat(keysOf(view)).containsExactly("d:{a}1", "d:{a}2");
  }

  @Test
  void searchWaitsForATransactionThatCommittedOnAnotherShard() {
    List<CompletableFuture<ShardView>> views = new ArrayList<>();
    cluster.runTransaction(
        List.of("SET {b} 1", "HSET d:{a}2 n 1"),
        () -> {
          views.add(request());
          assertThat(views.getFirst()).isNotDone();
        });
    assertThat(keysOf(views.getFirst())).containsExactly("d:{a}1", "d:{a}2");
  }

  @Test
  void keyDoesNotExpireWhileATransactionExtendsItsTtl() {
    cluster.run("PEXPIRE d:{a}1 1000");
    cluster.run("HSET d:{a}2 n 1");
    cluster.run("PEXPIRE d:{a}2 10");
    cluster.advance(11);
    CompletableFuture<ShardView> view = request(); // It waits for a time entry.
    cluster.runTransaction(
        List.of("SET {b} 1", "PERSIST d:{a}1"),
        () -> {
          cluster.advance(1000);
          replica.applyClockEntry();
          replica.settle();
        });
    assertThat(cluster.run("EXISTS d:{a}1")).isEqualTo(Reply.ONE);
    assertThat(keysOf(view)).containsExactly("d:{a}1");
  }

  @Test
  void lockedKeyDoesNotExpireBeforeItsTtlWasIndexed() {
    writeMany(17_000, "'HSET', 'd:{a}x' .. i, 'n', i");
    writeMany(17_000, "'DEL', 'd:{a}x' .. i");
    cluster.run("HSET d:{a}2 n 1");
    cluster.run("PEXPIRE d:{a}2 1000");
    CompletableFuture<ShardView> view = replica.request(HASHES, SlotSet.ALL);
    replica.scheduler.runStep(Lane.SEARCHES);
    assertThat(view).as("the backlog needs another step").isNotDone();
    cluster.runTransaction(
        List.of("SET {b} 1", "PERSIST d:{a}2"),
        () -> {
          cluster.advance(1001);
          cluster.apply(replica.shard, new LogEntry.Advance(cluster.nowMillis()));
          replica.settle();
        });
    assertThat(keysOf(view)).containsExactly("d:{a}1", "d:{a}2");
  }

  @Test
  void searchIgnoresLocksOnOtherKeys() {
    cluster.runTransaction(
        List.of("SET {b} 1", "SET {a} 1"),
        () -> {
          assertThat(cluster.leader(2).locks().isEmpty()).isFalse();
          assertThat(keysOf(request())).containsExactly("d:{a}1");
        });
  }

  @Test
  void expiredKeyDisappearsOnlyAfterATimeEntry() {
    cluster.run("PEXPIRE d:{a}1 10");
    cluster.advance(11);
    CompletableFuture<ShardView> view = request();
    assertThat(view).isNotDone();
    replica.applyClockEntry();
    assertThat(keysOf(view)).isEmpty();
  }

  @Test
  void indexWithoutTtlsDoesNotWaitForTheSweep() {
    writeMany(10_000, "'SET', 'd:{a}s' .. i, 1, 'PX', 10");
    assertThat(replica.index(HASHES).status().pendingKeys()).isZero();
    cluster.advance(11);
    assertThat(keysOf(request())).containsExactly("d:{a}1");
  }

  @Test
  void indexWithTtlsDoesNotWaitForTheSweepOfOtherKeys() {
    cluster.run("HSET d:{a}2 n 1");
    cluster.run("PEXPIRE d:{a}2 5");
    writeMany(20_000, "'SET', 'x:{a}' .. i, 1, 'PX', 10");
    cluster.advance(11);
    CompletableFuture<ShardView> view = request();
    replica.applyClockEntry();
    assertThat(keysOf(view)).containsExactly("d:{a}1");
  }

  @Test
  void dueKeysOfOneSlotAreListedInSeveralTasks() {
    writeMany(70_000, "'SET', 'x:{a}' .. i, 1, 'PX', 10");
    writeMany(200, "'HSETEX', 'd:{a}x' .. i, 'PX', 10, 'FIELDS', 1, 'n', i");
    assertThat(keysOf(request())).hasSize(201);
    cluster.advance(11);
    cluster.apply(replica.shard, new LogEntry.Advance(cluster.nowMillis()));
    CompletableFuture<ShardView> view = replica.request(HASHES, SlotSet.ALL);

    replica.step();

    assertThat(view).isNotDone();
    replica.step();
    assertThat(keysOf(view)).containsExactly("d:{a}1");
  }

  @Test
  void keysThatExpireAfterASearchAreMissingFromTheNextOnes() {
    cluster.run("PEXPIRE d:{a}1 5");
    for (String keyAndTtl : List.of("soon 100", "persisted 100", "shortened 5000", "late 5000")) {
      cluster.run("HSET d:{a}" + keyAndTtl + " 1");
      cluster.run("PEXPIRE d:{a}" + keyAndTtl);
    }
    assertThat(keysAfter(10)).hasSize(4);
    cluster.run("PERSIST d:{a}persisted");
    cluster.run("PEXPIRE d:{a}shortened 50");
    assertThat(keysAfter(100)).containsExactly("d:{a}late", "d:{a}persisted");
    assertThat(keysAfter(5000)).containsExactly("d:{a}persisted");
  }

  @Test
  void searchWaitsOnlyWhileTooManyOfItsOwnKeysHaveExpired() {
    writeMany(9000, "'HSETEX', 'd:{a}x' .. i, 'PX', 1000, 'FIELDS', 1, 'n', i");
    cluster.run("PEXPIRE d:{a}1 5");
    assertThat(keysAfter(10)).hasSize(9000);
    cluster.advance(1000);
    CompletableFuture<ShardView> view = request();
    replica.applyClockEntry();
    replica.settle();
    assertThat(view).isNotDone();
    writeMany(8000, "'DEL', 'd:{a}x' .. i");
    assertThat(keysOf(view)).isEmpty();
  }

  private Set<String> keysAfter(long millis) {
    cluster.advance(millis);
    CompletableFuture<ShardView> view = request();
    replica.applyClockEntry();
    return keysOf(view);
  }

  @Test
  void searchWaitsForTheMemoryOfALargeDocumentAndThenFails() {
    replica.freeBytes = 0;
    writeMany(1, "'HSET', 'd:{a}1', 'n', 2, 'other', string.rep('x', 2^21)");
    CompletableFuture<ShardView> view = request();
    assertThat(view).isNotDone();
    replica.nanos += TimeUnit.SECONDS.toNanos(3);
    replica.settle();
    assertThat(view.exceptionNow()).hasMessageStartingWith("OOM Indexing key `d:{a}1` needs");
    assertThat(replica.index(HASHES).status())
        .extracting(IndexStatus::pendingKeys, status -> status.stats().failures())
        .containsExactly(1, 0L);

    replica.freeBytes = 64 << 20;
    assertThat(SimulatedReplica.search(HASHES, request().resultNow(), "@n:[2 2]")).hasSize(1);
  }

  @Test
  void searchFailsAlthoughEachAttemptGetsALittleFurther() {
    replica.freeBytes = 0;
    writeMany(1, "'HSET', 'd:{a}1', 't', string.rep('x,', 2^17)");
    replica.settle();
    replica.nanos += TimeUnit.SECONDS.toNanos(3);
    replica.freeBytes = 10 << 20;
    assertThat(request().exceptionNow()).hasMessageStartingWith("OOM");
  }

  @Test
  void documentIsRetriedAlthoughItsEstimateExceedsTheMemory() {
    replica.freeBytes = 0;
    writeMany(1, "'HSET', 'd:{a}1', 'n', 2, 'other', string.rep('x', 2^21)");
    replica.settle();
    writeMany(1, "'HSET', 'd:{a}1', 'n', 3");
    replica.settle();

    replica.freeBytes = 11 << 20;
    replica.nanos += TimeUnit.SECONDS.toNanos(10);

    assertThat(keysOf(request())).containsExactly("d:{a}1");
  }

  @Test
  void searchThatWaitsForMemoryNeedsNoBackgroundStep() {
    replica.freeBytes = 0;
    writeMany(1, "'HSET', 'd:{a}1', 'other', string.rep('x', 2^21)");
    CompletableFuture<ShardView> view = request();
    replica.freeBytes = 64 << 20;
    replica.nanos += TimeUnit.SECONDS.toNanos(1);

    replica.scheduler.runStep(Lane.SEARCHES);

    view.resultNow().close();
  }

  @Test
  void costlyDocumentsAreIndexedInShortSteps() {
    writeMany(400, "'HSET', 'd:{a}' .. i, 'n', -i");
    replica.documentNanos = TimeUnit.MILLISECONDS.toNanos(100);
    assertThat(longestStepUntilASearchIsServed()).isLessThan(Duration.ofSeconds(2));

    replica.restart();
    assertThat(longestStepUntilASearchIsServed()).as("build").isLessThan(Duration.ofSeconds(2));
  }

  private Duration longestStepUntilASearchIsServed() {
    CompletableFuture<ShardView> view = replica.request(HASHES, SlotSet.ALL);
    long longestNanos = 0;
    while (!view.isDone()) {
      long startNanos = replica.nanos;
      replica.step();
      longestNanos = Math.max(longestNanos, replica.nanos - startNanos);
    }
    assertThat(keysOf(view)).hasSize(400);
    return Duration.ofNanos(longestNanos);
  }

  @ParameterizedTest
  @ValueSource(strings = {"DEL d:{a}2", "HDEL d:{a}2 other", "FLUSHDB"})
  void searchContinuesOnceTheLargeValueIsGone(String deletion) {
    writeMany(1, "'HSET', 'd:{a}2', 'other', string.rep('x', 2^21)");
    replica.freeBytes = 0;
    replica.restart();
    CompletableFuture<ShardView> view = request();
    assertThat(view).isNotDone();
    writeMany(1, "'" + deletion.replace(" ", "', '") + "'");
    replica.nanos += TimeUnit.SECONDS.toNanos(1);
    assertThat(keysOf(view)).doesNotContain("d:{a}2");
  }

  @Test
  void importedValueIsIndexedOnlyUnderItsFinalName() {
    long id = 3;
    replica.indexer.define(Map.of(id, SimulatedReplica.define("SCHEMA t TAG n NUMERIC")));
    cluster.run("HSET flotilla:import:5e:{0} n 1");
    assertThat(keysOf(replica.request(id, SlotSet.ALL))).containsExactly("d:{a}1");
    cluster.run("RENAME flotilla:import:5e:{0} large{0}");
    assertThat(keysOf(replica.request(id, SlotSet.ALL))).containsExactly("d:{a}1", "large{0}");
  }

  @Test
  void flushReportsAllSlotsInOneCall() {
    IntStream.range(0, 100).forEach(i -> cluster.run("SET k" + i + " 1"));
    List<SlotSet> calls = new ArrayList<>();
    StoredValues.Listener listener =
        new StoredValues.Listener() {
          @Override
          public void changed(byte[] key, DataType<?> type) {}

          @Override
          public void cleared(SlotSet slots) {
            calls.add(slots);
          }

          @Override
          public void replaced() {}
        };
    cluster.leader(2).storedValues().listen(listener);

    writeMany(1, "'FLUSHDB'");

    assertThat(calls).singleElement().matches(slots -> slots.size() > 10);
  }

  @Test
  void snapshotReplacesTheDocuments() {
    Runnable install = cluster.snapshot(2);
    cluster.run("RENAME d:{a}1 d:{a}2");
    assertThat(keysOf(request())).containsExactly("d:{a}2");
    install.run();
    assertThat(replica.index(HASHES).status().isRestoring()).isTrue();
    assertThat(keysOf(request())).containsExactly("d:{a}1");
  }

  @Test
  void backlogDelaysWritesOnlyWhileTheIndexerMakesProgress() {
    replica.idle();
    assertThat(keysOf(request())).hasSize(1);
    writeMany(9000, "'HSET', 'd:{a}' .. i, 'n', i");
    assertThat(replica.indexer.isBacklogged()).isTrue();
    replica.nanos += TimeUnit.SECONDS.toNanos(4);
    assertThat(replica.indexer.isBacklogged()).isFalse();
    replica.step();
    assertThat(replica.indexer.isBacklogged()).isTrue();
    replica.step();
    assertThat(replica.indexer.isBacklogged()).isFalse();
    replica.restart(); // The scan of one large slot takes many captures.
    assertThat(keysOf(request())).hasSize(9000);
  }

  @Test
  void overflowOfDirtyKeysDelaysWritesUntilItIsReconciled(@TempDir Path root) throws IOException {
    try (SimulatedReplica small = new SimulatedReplica(cluster, 2, root, 1000)) {
      small.settle();
      writeMany(50, "'HSET', 'd:{a}' .. i, 'n', i");
      assertThat(small.indexer.isBacklogged()).isTrue();
      small.settle();
      assertThat(small.indexer.isBacklogged()).isFalse();
    }
  }

  @Test
  void failedIndexIsRebuiltWithBackoffOnceThereIsSpace() {
    replica.index(HASHES).reportUnreadable(new IOException("bad sector"));
    replica.diskFull = true;
    assertThat(request().exceptionNow()).hasMessageStartingWith("LOADING");
    assertThat(replica.index(HASHES).status().error()).contains("bad sector");
    assertThat(replica.directory.resolve("1")).doesNotExist();
    assertThat(cluster.run("HSET d:{a}2 n 1")).isEqualTo(Reply.ONE);
    for (int second = 0; second < 14; second++) {
      replica.nanos += TimeUnit.SECONDS.toNanos(1);
      replica.settle();
    }
    assertThat(replica.failures).as("failures after 0, 1, 3 and 7 s").hasSize(4);
    replica.diskFull = false;
    replica.nanos += TimeUnit.SECONDS.toNanos(1);
    assertThat(keysOf(request())).containsExactly("d:{a}1", "d:{a}2");
    assertThat(replica.index(HASHES).status().error()).isEmpty();
  }

  @Test
  void scrubFindsAFlippedBit() throws IOException {
    replica.restart();
    replica.settle();
    replica.indexer.scrub(Files::newInputStream);
    replica.settle();
    assertThat(replica.failures).isEmpty();
    replica.indexer.scrub(file -> {
      byte[] content = Files.readAllBytes(file);
      content[content.length / 2] ^= 1;
      return new ByteArrayInputStream(content);
    });
    replica.settle();
    assertThat(replica.index(HASHES).status().error()).contains("checksum");
  }

  @Test
  void droppedIndexCancelsItsSearchesAndDeletesItsFiles() {
    cluster.run("HSET d:{a}2 n 1");
    CompletableFuture<ShardView> view = replica.request(HASHES, SlotSet.ALL);
    replica.indexer.define(Map.of());
    assertThat(replica.indexer.uses(replica.directory.resolve("1"))).isTrue();
    replica.settle();
    assertThat(replica.indexer.uses(replica.directory.resolve("1"))).isFalse();
    assertThat(view).isCancelled();
    assertThat(replica.directory).isEmptyDirectory();
  }
}
