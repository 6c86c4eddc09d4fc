package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.shard.hooks.Clocks;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class MajorityClockTest {
  private static final long ERROR = Duration.ofMinutes(33).toMillis();

  private final FakeArchive cluster = new FakeArchive();
  private final MajorityClock clock = cluster.context.majority();

  MajorityClockTest() {
    cluster.state.addNodesBuilder().setId("c");
    cluster.advance(Duration.ofDays(1));
  }

  private void measure(Map<String, Long> othersAheadMillis) throws InterruptedException {
    cluster.othersAheadMillis.clear();
    cluster.othersAheadMillis.putAll(othersAheadMillis);
    clock.measure(cluster);
  }

  @Test
  void ownJumpIsOutvotedAtOnceEvenIfTheOthersAreDown() throws Exception {
    measure(Map.of("b", 0L, "c", 0L));
    measure(Map.of());
    cluster.advance(Duration.ofMinutes(1));
    cluster.aheadMillis = -ERROR;

    assertThat(clock.nowMillis()).isEqualTo(cluster.millis);
    assertThat(clock.skewOf(cluster.millis - ERROR)).isEqualTo(-ERROR);
    assertThat(clock.skewOf(cluster.millis + Clocks.SKEW_ALARM_MILLIS)).isZero();
  }

  @Test
  void neitherAMinorityNorATieMovesTheClock() throws Exception {
    measure(Map.of("b", ERROR));
    assertThat(clock.nowMillis()).isEqualTo(cluster.millis);
    measure(Map.of("b", -ERROR, "c", 0L));
    assertThat(clock.nowMillis()).isEqualTo(cluster.millis);
  }

  @Test
  void slowResponsesAndRemovedNodesDoNotCount() throws Exception {
    measure(Map.of("b", ERROR, "c", ERROR));
    cluster.roundTrip = Duration.ofMinutes(1);
    measure(Map.of("b", ERROR, "c", ERROR));
    assertThat(clock.nowMillis()).isEqualTo(cluster.millis + ERROR);

    cluster.state.removeNodes(2);
    measure(Map.of());
    assertThat(clock.nowMillis()).isEqualTo(cluster.millis);
  }

  @Test
  void basesAndMetadataRecordsHaveTheMajoritysTime() throws Exception {
    cluster.aheadMillis = ERROR;
    measure(Map.of("b", 0L, "c", 0L));
    cluster.reportLog(10, 20);

    new MetadataRecorder(cluster.guard, Runnable::run, cluster.context).tick(cluster.known());
    new BaseScheduler(cluster.guard, Runnable::run, cluster.context).tick(cluster.config());

    assertThat(cluster.store.puts)
        .contains(cluster.keys.metadata(1, cluster.millis), cluster.keys.manifest(cluster.millis));
  }
}
