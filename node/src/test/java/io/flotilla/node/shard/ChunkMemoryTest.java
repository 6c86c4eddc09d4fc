package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.HeapPlan;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Shards take turns with very large commands, and one of them always continues. */
final class ChunkMemoryTest {
  private static final long MIB = 1 << 20;

  private final ChunkMemory memory = new ChunkMemory(new HeapPlan(512 * MIB));
  private final List<GroupId> shards =
      IntStream.range(0, 5).mapToObj(i -> new GroupId(new UUID(0, i))).toList();

  @Test
  void largeCommandsOfAllShardsCompleteWithoutBeingHeldTogether() {
    int chunks = 55;
    int[] sent = new int[shards.size()];
    for (int round = 0; round < chunks * shards.size(); round++) {
      for (GroupId shard : shards.stream().filter(each -> !memory.shouldWait(each, 0)).toList()) {
        int i = shards.indexOf(shard);
        sent[i] = Math.min(chunks, sent[i] + 1);
        memory.changed(shard, (sent[i] % chunks) * MIB, 0);
      }
      assertThat(IntStream.of(sent).map(count -> count % chunks).sum()).isLessThan(chunks + 20);
    }
    assertThat(sent).containsOnly(chunks);
  }

  @Test
  void shardThatStoppedDelaysOthersOnlyBriefly() {
    memory.changed(shards.get(0), 50 * MIB, 0);
    memory.changed(shards.get(1), 10 * MIB, 0);

    assertThat(memory.shouldWait(shards.get(1), 0)).isTrue();
    assertThat(memory.shouldWait(shards.get(1), ChunkMemory.IDLE_NANOS)).isFalse();
  }
}
