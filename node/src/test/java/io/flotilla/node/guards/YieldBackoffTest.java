package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;

final class YieldBackoffTest {
  @Test
  void failedYieldIsRetriedSoonOnceAndThenRarely() {
    GroupId group = new GroupId(new UUID(0, 1));
    YieldBackoff backoff = new YieldBackoff();
    List<Integer> attempts = new ArrayList<>();
    for (int second = 0; second < 60; second++) {
      long nanos = Duration.ofSeconds(second).toNanos();
      if (second == 50) {
        backoff.reset();
      }
      if (backoff.isDue(group, nanos)) {
        backoff.recordAttempt(group, nanos);
        attempts.add(second);
      }
    }
    assertThat(attempts).containsExactly(0, 3, 23, 43, 50, 53);
  }
}
