package io.flotilla.chaos.workload;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Why: while all nodes are frozen each outcome is unknown, and a queue with twenty of those cannot
 * be judged in any time.
 */
final class KeysTest {
  @Test
  void noKeyGathersManyUnknownOutcomes() {
    Keys keys = new Keys("k", 3, 60);
    Random random = new Random(1);
    Map<String, Long> unknowns =
        Stream.generate(() -> keys.next(random, true))
            .limit(500)
            .collect(Collectors.groupingBy(key -> key, Collectors.counting()));
    assertThat(unknowns.values()).allMatch(count -> count <= Keys.UNKNOWNS_MOST);
  }
}
