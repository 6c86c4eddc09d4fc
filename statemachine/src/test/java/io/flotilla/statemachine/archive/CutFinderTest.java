package io.flotilla.statemachine.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.testing.TestSeed;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

final class CutFinderTest {
  private static final ShardId A = new ShardId("a".repeat(40));
  private static final ShardId B = new ShardId("b".repeat(40));
  private static final ShardId C = new ShardId("c".repeat(40));
  private static final ShardId REMOVED = new ShardId("d".repeat(40));

  private final CutFinder finder = new CutFinder(REMOVED::equals);

  private record Edge(ShardId shard, long index, ShardId needed, long neededIndex) {}

  @Test
  void readsForwardedAndChunkedStepsOfOneEntry() {
    byte[][] step =
        StepCodec.encode(
            new TransactionStep.Forget(
                List.of(), Dependencies.on(A, 7).and(Dependencies.on(B, 3))));
    List<BatchItem> items =
        List.of(
            new BatchItem.Single(new byte[][] {Ascii.bytes("PING")}),
            new BatchItem.Forwarded(
                1, 1, 1, false, 0, Scope.plain(0, true), new BatchItem.Single(step)),
            new BatchItem.Chunked(1, Dependencies.on(A, 5).and(Dependencies.on(C, 9))));
    LogEntry entry = new LogEntry.Batch(new BatchId(new NodeId(A.hex()), 1, 1), 0, items);
    LogEntry stored = EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry)));
    assertThat(CutFinder.dependenciesOf(stored).indexes()).isEqualTo(Map.of(A, 7L, B, 3L, C, 9L));
  }

  @Test
  void shardWithoutLogSatisfiesDependenciesOnlyIfTheBaseReflectsIt() {
    finder.add(A, 5, Dependencies.on(REMOVED, 100));
    finder.add(A, 8, Dependencies.on(B, 1));
    assertThat(finder.shorten(Map.of(A, 10L))).isEqualTo(Map.of(A, 7L));
  }

  @Test
  void rejectsEntriesOutOfOrder() {
    finder.add(A, 5, Dependencies.on(B, 1));
    assertThatThrownBy(() -> finder.add(A, 4, Dependencies.on(B, 2)))
        .hasMessage("entry 4 was added after entry 5");
  }

  /** Repeated passes over the logs would take quadratic time. */
  @Test
  void followsLongChain() {
    long length = 500_000;
    for (long index = 1; index <= length; index++) {
      finder.add(A, index, Dependencies.on(B, index));
      finder.add(B, index, Dependencies.on(A, index + 1));
    }
    assertThat(finder.shorten(Map.of(A, length, B, length))).isEqualTo(Map.of(A, 0L, B, 0L));
  }

  @Test
  void agreesWithTheDefinition() {
    Random random = new Random(TestSeed.get());
    List<ShardId> shards = List.of(A, B, C);
    for (int run = 0; run < 100; run++) {
      long unit = 1L << random.nextInt(50);
      CutFinder tested = new CutFinder(shard -> false);
      List<Edge> edges = new ArrayList<>();
      for (int i = 1; i < 60; i++) {
        ShardId shard = shards.get(random.nextInt(3));
        ShardId needed = shards.get(random.nextInt(3));
        long neededIndex = unit * Math.max(0, i + 1 - random.nextInt(8));
        edges.add(new Edge(shard, unit * i, needed, neededIndex));
        tested.add(shard, unit * i, Dependencies.on(needed, neededIndex));
      }
      for (int cut = 0; cut < 20; cut++) {
        Map<ShardId, Long> ends = new TreeMap<>();
        shards.forEach(shard -> ends.put(shard, unit * random.nextInt(64)));
        assertThat(tested.shorten(ends)).as("%s of %s", ends, edges).isEqualTo(cut(edges, ends));
      }
    }
  }

  private static Map<ShardId, Long> cut(List<Edge> edges, Map<ShardId, Long> proposed) {
    for (Edge each : edges) {
      if (each.index <= proposed.getOrDefault(each.shard, 0L)
          && each.neededIndex > proposed.getOrDefault(each.needed, 0L)) {
        Map<ShardId, Long> shorter = new TreeMap<>(proposed);
        shorter.put(each.shard, each.index - 1);
        return cut(edges, shorter);
      }
    }
    return proposed;
  }
}
