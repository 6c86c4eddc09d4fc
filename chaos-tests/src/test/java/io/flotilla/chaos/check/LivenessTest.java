package io.flotilla.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.check.Liveness.View;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Tests which groups must serve and when a group violates liveness. */
final class LivenessTest {
  @Test
  void onlyStrictMajorityOfVotersMustServe() {
    List<View> three = List.of(new View(5, Set.of("a", "b", "c")));
    List<View> four = List.of(new View(5, Set.of("a", "b", "c", "d")));

    assertThat(Liveness.hasMajority(three, Set.of("a", "b"))).isTrue();
    assertThat(Liveness.hasMajority(three, Set.of("a", "x", "y"))).isFalse();
    assertThat(Liveness.hasMajority(four, Set.of("a", "b"))).isFalse();
    assertThat(Liveness.hasMajority(List.of(), Set.of("a", "b"))).isFalse();
  }

  @Test
  void staleConfigurationIsIgnored() {
    List<View> views =
        List.of(new View(5, Set.of("a", "b", "c")), new View(9, Set.of("b", "c", "d")));

    assertThat(Liveness.hasMajority(views, Set.of("c", "d"))).isTrue();
    assertThat(Liveness.hasMajority(views.reversed(), Set.of("c", "d"))).isTrue();
    assertThat(Liveness.hasMajority(views, Set.of("a", "c"))).isFalse();
  }

  @Test
  void writeWithinLimitPasses() {
    assertThat(serve(10, Duration.ofMillis(900), Liveness.PAUSE)).contains(Duration.ofMillis(9900));
  }

  @Test
  void lateAcknowledgmentIsViolation() {
    assertThat(serve(4, Duration.ofSeconds(3), Liveness.PAUSE)).isEmpty();
  }

  @Test
  void repeatedRejectionsAreViolation() {
    assertThat(serve(Integer.MAX_VALUE, Duration.ZERO, Liveness.PAUSE)).isEmpty();
  }

  @Test
  void stalledHarnessCausesNoViolation() {
    assertThat(serve(3, Duration.ZERO, Duration.ofMinutes(1))).contains(Duration.ofMillis(200));
  }

  private static Optional<Duration> serve(int firstSuccess, Duration attempt, Duration pause) {
    AtomicLong nanos = new AtomicLong();
    AtomicInteger attempts = new AtomicInteger();
    return Liveness.timeToServe(
        Liveness.LIMIT,
        () -> {
          nanos.addAndGet(attempt.toNanos());
          return attempts.incrementAndGet() >= firstSuccess;
        },
        () -> nanos.addAndGet(pause.toNanos()),
        nanos::get);
  }
}
