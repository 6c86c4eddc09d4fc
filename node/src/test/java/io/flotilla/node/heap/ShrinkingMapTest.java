package io.flotilla.node.heap;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class ShrinkingMapTest {
  private final List<Map<Integer, Integer>> tables = new ArrayList<>();
  private final Map<Integer, Integer> map =
      new ShrinkingMap<>(() -> {
        tables.add(new LinkedHashMap<>());
        return tables.getLast();
      });

  @Test
  void copiesLessThanItRemovesAndEndsWithASmallTable() {
    int count = 100_000;
    for (int i = 0; i < count; i++) {
      map.put(i, i);
    }
    for (int i = 0; i < count; i++) {
      map.remove(i);
    }

    List<Integer> copied = tables.stream().map(Map::size).limit(tables.size() - 1L).toList();
    assertThat(copied.stream().mapToInt(size -> size).sum()).isLessThan(count / 2);
    assertThat(copied.getLast()).isLessThan(256);
  }

  @Test
  void streamsOfAConcurrentMapTolerateChanges() {
    Map<Integer, Integer> shared = new ShrinkingMap<>(ConcurrentHashMap::new);
    for (Supplier<Collection<Integer>> view :
        List.<Supplier<Collection<Integer>>>of(shared::keySet, shared::values)) {
      IntStream.range(0, 1000).forEach(i -> shared.put(i, i));

      assertThat(view.get().stream().map(i -> shared.remove(999 - i) == null ? -1 : i).toList())
          .hasSizeBetween(500, 999);
    }
  }

  @Test
  void keepsTheEntriesAndTheOrderOfItsMaps() {
    Random random = new Random(TestSeed.get());
    Map<Integer, Integer> expected = new LinkedHashMap<>();
    for (int round = 0; round < 20; round++) {
      for (int i = 0; i < 3000; i++) {
        int key = random.nextInt(1000);
        if (round % 2 == 0) {
          assertThat(map.put(key, i)).isEqualTo(expected.put(key, i));
        } else {
          assertThat(map.remove(key)).isEqualTo(expected.remove(key));
        }
      }
      assertThat(map).containsExactlyEntriesOf(expected);
    }
    assertThat(tables).hasSizeGreaterThan(10);
  }
}
