package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.archiving.CoordinatorProgress;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

final class BaseSchedulerTest {
  private final FakeArchive cluster = new FakeArchive();
  private final BaseScheduler scheduler =
      new BaseScheduler(cluster.guard, Runnable::run, cluster.context);

  /** Returns whether a base was completed. */
  private boolean takesBase() {
    cluster.advance(BaseScheduler.CHECK_INTERVAL);
    scheduler.tick(cluster.config());
    return cluster.config().getLastBase().getTimeMillis() == cluster.millis;
  }

  @Test
  void firstBaseWaitsForAllLogsAndEndsWithItsManifest() {
    assertThat(takesBase()).isFalse();
    cluster.reportLog(10, 20);
    assertThat(takesBase()).isTrue();

    assertThat(cluster.store.puts)
        .map(key -> key.replaceAll(".*[./]", ""))
        .endsWith("000000", "000001", "000002", "manifest");
    assertThat(cluster.config().getLastBase().getBytes()).isEqualTo(2500);
    assertThat(cluster.pinned).isFalse();
  }

  @Test
  void fullStoreGetsNoManifestAndKeepsNoParts() {
    cluster.reportLog(10, 20);
    cluster.store.rejects = key -> key.endsWith("000002");

    assertThat(takesBase()).isFalse();
    assertThat(cluster.store.list(cluster.keys.bases())).isEmpty();
    assertThat(cluster.pinned).isFalse();
    assertThat(error()).contains("No space left");

    cluster.store.rejects = key -> false;
    assertThat(takesBase()).isTrue();
    assertThat(error()).isEmpty();
    assertThat(cluster.avoided).containsExactly("b");
  }

  @Test
  void baseOutlastsMinutesOfThrottling() {
    cluster.reportLog(10, 20);
    long untilMillis = cluster.millis + Duration.ofMinutes(4).toMillis();
    cluster.store.throttles = key -> key.endsWith("000001") && cluster.millis < untilMillis;

    scheduler.tick(cluster.config());

    assertThat(cluster.config().getLastBase().getBytes()).isEqualTo(2500);
  }

  @Test
  void nearlyFullDiskEndsTheBaseAndReleasesItsSnapshot() {
    cluster.reportLog(10, 20);
    cluster.store.rejects =
        key -> {
          if (key.endsWith("000001")) {
            cluster.checkDisk(true);
            assertThat(cluster.pinned).isFalse();
          }
          return false;
        };

    assertThat(takesBase()).isFalse();
    assertThat(Thread.interrupted()).isTrue();
    assertThat(error()).contains("the disk is too full");
  }

  @Test
  void baseFollowsScheduleGapUpgradeLogSizeAndRequest() {
    cluster.reportLog(10, 20);
    List<Runnable> reasons =
        List.of(
            () -> {},
            () -> cluster.advance(Duration.ofHours(1)),
            () -> cluster.state.setFeatureLevel(5),
            () -> cluster.state.getArchiveBuilder().getLastBaseBuilder().setRelease("0.9"),
            () ->
                cluster
                    .state
                    .getArchiveBuilder()
                    .getLastBaseBuilder()
                    .getPositionsBuilder(0)
                    .setIndex(9),
            () -> cluster.reported.getShardsBuilder(0).getLogBuilder().setBytes(2L << 30),
            () -> cluster.state.getArchiveBuilder().setBaseRequests(1));
    for (Runnable reason : reasons) {
      reason.run();
      assertThat(takesBase()).as("reason %d", reasons.indexOf(reason)).isTrue();
      assertThat(takesBase()).isFalse();
    }
  }

  @Test
  void baseIsNotRecordedForAnotherArchive() {
    cluster.reportLog(10, 20);
    cluster.store.rejects =
        key -> {
          cluster.state.getArchiveBuilder().setGeneration(FakeArchive.GENERATION + 1);
          return false;
        };

    assertThat(takesBase()).isFalse();
  }

  private String error() {
    CoordinatorProgress.Builder progress = CoordinatorProgress.newBuilder();
    scheduler.report(progress);
    return progress.getBaseError();
  }
}
