package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestSeed;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.LongStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;

final class PackedEntryCacheTest {
  private static final long START = 5_000_000_000L;

  private final Random random = new Random(TestSeed.get());
  private final BlockPool pool = new BlockPool(1 << 20);

  @Test
  void cachesThatShareBlocksBehaveLikeMaps() {
    List<PackedEntryCache> caches =
        List.of(new PackedEntryCache(START, pool), new PackedEntryCache(START, pool));
    List<Map<Long, LogEntryProto>> models = List.of(new HashMap<>(), new HashMap<>());
    for (int step = 0; step < 6_000; step++) {
      PackedEntryCache cache = caches.get(step % 2);
      Map<Long, LogEntryProto> model = models.get(step % 2);
      long index = START + random.nextInt(300);
      assertThat(cache.get(index)).isEqualTo(model.get(index));
      assertThat(cache.contains(index)).isEqualTo(model.containsKey(index));
      assertThat(cache.isEmpty()).isEqualTo(model.isEmpty());
      if (random.nextInt(500) == 0) {
        cache.clear();
        model.clear();
      } else if (random.nextInt(4) == 0) {
        assertThat(cache.remove(index)).isEqualTo(model.remove(index));
      } else {
        LogEntryProto entry = entry(index, random.nextInt(1 << random.nextInt(19)));
        assertThat(cache.add(entry)).isEqualTo(model.putIfAbsent(index, entry) == null);
      }
    }
  }

  @Test
  void oldEntryIsCopiedAndSurvivesReuseOfItsBlocks() {
    PackedEntryCache cache = new PackedEntryCache(START, pool);
    List<LogEntryProto> entries = fill(cache);
    assertThat(cache.get(entries.getLast().getIndex())).isSameAs(entries.getLast());
    LogEntryProto read = cache.get(START);

    cache.clear();
    fill(cache);

    assertThat(read).isEqualTo(entries.getFirst()).isNotSameAs(entries.getFirst());
  }

  private List<LogEntryProto> fill(PackedEntryCache cache) {
    List<LogEntryProto> entries =
        LongStream.range(START, START + 100).mapToObj(i -> entry(i, 10_000)).toList();
    entries.forEach(cache::add);
    return entries;
  }

  private LogEntryProto entry(long index, int bytes) {
    byte[] data = new byte[bytes];
    random.nextBytes(data);
    LogEntryProto.Builder entry = LogEntryProto.newBuilder().setTerm(1).setIndex(index);
    entry.getStateMachineLogEntryBuilder().setLogData(ByteString.copyFrom(data));
    return entry.build();
  }
}
