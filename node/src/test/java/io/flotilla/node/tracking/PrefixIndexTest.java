package io.flotilla.node.tracking;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** A lookup finds exactly the prefixes of a key, at a cost that is linear in the key's length. */
final class PrefixIndexTest {
  private final PrefixIndex<Integer> index = new PrefixIndex<>();

  private List<String> lookUp(String key) {
    List<String> found = new ArrayList<>();
    index.forEachOf(key, (prefix, listener) -> found.add(prefix + listener));
    return found;
  }

  @Test
  void lookupDoesNotCopyTheKeyForEachPrefixLength() {
    for (int length = 0; length < 3000; length++) {
      index.add("a".repeat(length) + "b", 0);
    }
    String key = "a".repeat(3000);
    assertThat(lookUp("ab")).containsExactly("ab0");
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = threads.getCurrentThreadAllocatedBytes();
    List<String> found = lookUp(key);
    assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(100_000);
    assertThat(found).isEmpty();
  }

  @Test
  void agreesWithALinearSearch() {
    Random random = new Random(1);
    Set<String> model = new TreeSet<>(); // each prefix, followed by its listener's digit
    for (int i = 0; i < 3000; i++) {
      String prefix = Integer.toBinaryString(1 + random.nextInt(31)).substring(1);
      int listener = random.nextInt(2);
      if (random.nextInt(4) == 0) {
        index.add(prefix, listener);
        model.add(prefix + listener);
      } else {
        index.remove(prefix, listener);
        model.remove(prefix + listener);
      }
      String key = Integer.toBinaryString(1 + random.nextInt(63)).substring(1);
      assertThat(new TreeSet<>(lookUp(key)))
          .containsExactlyElementsOf(
              model.stream().filter(each -> key.startsWith(prefixOf(each))).toList());
      assertThat((long) index.size())
          .isEqualTo(model.stream().map(PrefixIndexTest::prefixOf).distinct().count());
    }
  }

  private static String prefixOf(String entry) {
    return entry.substring(0, entry.length() - 1);
  }
}
