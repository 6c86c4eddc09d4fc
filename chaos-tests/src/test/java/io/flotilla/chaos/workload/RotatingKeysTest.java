package io.flotilla.chaos.workload;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * While all nodes are paused every operation is indeterminate, and a queue with twenty of those
 * cannot be checked in reasonable time.
 */
final class RotatingKeysTest {
  @Test
  void indeterminateOperationsPerKeyAreLimited() {
    RotatingKeys keys = new RotatingKeys("k", 3, 60);
    Random random = new Random(1);
    Map<String, Long> unknowns =
        Stream.generate(() -> keys.next(random, true))
            .limit(500)
            .collect(Collectors.groupingBy(key -> key, Collectors.counting()));
    assertThat(unknowns.values()).allMatch(count -> count <= RotatingKeys.MAX_INDETERMINATE);
  }
}
