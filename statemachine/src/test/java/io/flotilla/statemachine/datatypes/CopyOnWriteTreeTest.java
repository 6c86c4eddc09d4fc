package io.flotilla.statemachine.datatypes;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class CopyOnWriteTreeTest {
  private record Version(CopyOnWriteTree<Integer, int[]> tree, TreeMap<Integer, Integer> model) {}

  @Test
  void eachCopyBehavesLikeAMapOfItsOwn() {
    Random random = new Random(TestSeed.get());
    List<Version> versions = new ArrayList<>();
    versions.add(new Version(new CopyOnWriteTree<>(Integer::compare), new TreeMap<>()));
    for (int i = 0; i < TestScale.of(30_000); i++) {
      Version each = versions.get(random.nextInt(versions.size()));
      int key = random.nextInt(200);
      if (random.nextInt(500) == 0) {
        versions.add(new Version(each.tree.copy(), new TreeMap<>(each.model)));
      } else if (each.model.putIfAbsent(key, i) == null) {
        each.tree.put(key, new int[] {i});
      } else if (random.nextBoolean()) {
        each.tree.writable(key, int[]::clone)[0] = i;
        each.model.put(key, i);
      } else {
        each.tree.remove(key);
        each.model.remove(key);
      }
      assertThat(each.tree.lowerKey(key)).isEqualTo(each.model.lowerKey(key));
    }
    for (Version each : versions) {
      assertThat(each.tree.size()).isEqualTo(each.model.size());
      assertThat(each.tree.view((key, value) -> Map.entry(key, value[0])))
          .containsExactlyElementsOf(each.model.entrySet());
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, -1})
  void aQueueStaysBalanced(int direction) {
    int[] comparisons = {0};
    CopyOnWriteTree<Integer, Integer> tree =
        new CopyOnWriteTree<>((one, other) -> {
          comparisons[0]++;
          return Integer.compare(direction * one, direction * other);
        });
    for (int i = 0; i < 5000; i++) {
      comparisons[0] = 0;
      tree.put(i, i);
      tree.remove(i - 1000);
      assertThat(comparisons[0]).isLessThan(30);
    }
  }
}
