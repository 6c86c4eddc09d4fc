package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.archive.format.MetadataChecksum;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class LogUploaderTest {
  private static final Duration INTERVAL = Duration.ofSeconds(10);

  private final FakeArchive cluster = new FakeArchive();
  private final FakeShard shard = new FakeShard(cluster, FakeArchive.GROUP);
  private final FakeShard follower = new FakeShard(cluster, FakeArchive.GROUP);
  private LogUploader uploader = elect();

  LogUploaderTest() {
    shard.follower = follower;
  }

  private LogUploader elect() {
    return new LogUploader(shard, "s", 1, cluster.guard, Runnable::run, cluster.context);
  }

  /** Advances the clock, and ticks often enough for any backlog. */
  private void after(Duration time) {
    cluster.advance(time);
    for (int i = 0; i < 100; i++) {
      uploader.tick(cluster.config());
    }
  }

  private void assertArchivedFrom(long first) throws IOException {
    assertThat(
            cluster.segments().stream()
                .flatMap(segment -> segment.getEntriesList().stream())
                .map(ArchivedEntry::getIndex)
                .distinct())
        .containsExactlyElementsOf(
            LongStream.rangeClosed(first, shard.lastIndex()).boxed().toList());
  }

  @Test
  void archivedIndexNeverPassesWhatTheStoreConfirmed() throws IOException {
    after(INTERVAL);
    long confirmed = shard.lastIndex();
    cluster.store.rejects = key -> true;
    for (int round = 0; round < 31; round++) {
      shard.append(3);
      after(INTERVAL);
      assertThat(shard.archiveState().getIndex()).isEqualTo(confirmed);
    }
    assertThat(uploader.progress().getError()).isEqualTo("No space left on device");
    assertThat(ArchiveConfigs.lagMillis(cluster.config(), uploader.progress()))
        .isGreaterThan(300_000);

    cluster.store.rejects = key -> false;
    uploader = elect();
    after(INTERVAL);

    assertArchivedFrom(2);
    assertThat(uploader.progress().getError()).isEmpty();
  }

  @Test
  void backlogIsSplitIntoBoundedSegments() throws IOException {
    after(INTERVAL);
    shard.append(100);
    after(INTERVAL);

    assertArchivedFrom(2);
    assertThat(cluster.segments()).allMatch(segment -> segment.getEntriesCount() <= 8);
  }

  @Test
  void idleShardUploadsOncePerIntervalOrWhenHurried() throws IOException {
    after(INTERVAL);
    after(INTERVAL.minusSeconds(1));
    assertThat(cluster.segments()).hasSize(1);
    after(Duration.ofSeconds(1));
    assertThat(cluster.segments()).hasSize(2);

    uploader.hurry(uploader.progress().getBegunRounds() + 100);
    after(Duration.ofMillis(1));
    assertThat(cluster.segments()).hasSize(3);
    assertThat(uploader.progress().getCommittedRound()).isEqualTo(3);
    assertThat(uploader.progress().getCommittedIndex()).isEqualTo(shard.lastIndex());
    assertThat(uploader.progress().getLog().getTimeMillis()).isEqualTo(cluster.millis);
  }

  @Test
  void clockThatIsSetBackCausesOneUploadAtOnce() throws IOException {
    after(INTERVAL);
    shard.wallOffsetMillis = -60_000;
    shard.skewMillis = 60_000;
    after(Duration.ofMillis(1));

    assertThat(cluster.segments()).hasSize(2);
    assertThat(uploader.progress().getLog().getTimeMillis()).isEqualTo(shard.nowMillis());
  }

  @Test
  void newShardArchivesFromItsFirstEntryWithSkipsAndSkew() throws IOException {
    cluster.state.getArchiveBuilder().clearInitialGroups();
    shard.skippedIndex = 1;
    shard.skewMillis = 60_000;
    after(INTERVAL);

    assertArchivedFrom(0);
    LogSegment segment = cluster.segments().getFirst();
    assertThat(segment.getEntriesList())
        .filteredOn(ArchivedEntry::getSkipped)
        .map(ArchivedEntry::getIndex)
        .containsExactly(1L);
    assertThat(segment.getClockSkewMillis()).isEqualTo(60_000);
    assertThat(cluster.store.puts).containsExactly(cluster.keys.segment(segment, cluster.millis));
  }

  @Test
  void backlogIsDatedWithTheSkewOfItsOwnTime() throws IOException {
    shard.skewMillis = 3_600_000;
    after(INTERVAL);
    cluster.store.rejects = key -> true;
    Map<Long, Long> actualMillis = new TreeMap<>();
    for (long skewMillis : List.of(3_600_000L, 60_000L, 0L)) {
      shard.skewMillis = skewMillis;
      after(INTERVAL);
      shard.append(10); // more than one segment
      actualMillis.put(shard.lastIndex(), cluster.millis);
      after(INTERVAL);
    }
    cluster.store.rejects = key -> false;
    after(INTERVAL);

    assertArchivedFrom(2);
    Map<Long, Long> archivedMillis = new TreeMap<>();
    for (LogSegment segment : cluster.segments()) {
      for (ArchivedEntry entry : segment.getEntriesList()) {
        long stamp = EntryCodec.decode(entry.getData().asReadOnlyByteBuffer()).timestampMillis();
        archivedMillis.put(entry.getIndex(), stamp - segment.getClockSkewMillis());
      }
    }
    assertThat(archivedMillis).containsAllEntriesOf(actualMillis);
  }

  @Test
  void entriesOnBothSidesOfAClockResetHaveTheirActualTimes() throws IOException {
    shard.skewMillis = 3_600_000;
    after(INTERVAL);
    after(INTERVAL);
    shard.append(1);
    long beforeReset = shard.lastIndex();
    long actualMillis = cluster.millis;
    shard.skewMillis = 0;
    shard.commit(now -> new LogEntry.ResetClock(now, 1));
    shard.append(1);
    after(INTERVAL);

    assertArchivedFrom(2);
    Map<Long, Long> archivedMillis = new TreeMap<>();
    for (LogSegment segment : cluster.segments()) {
      for (ArchivedEntry entry : segment.getEntriesList()) {
        long stamp = EntryCodec.decode(entry.getData().asReadOnlyByteBuffer()).timestampMillis();
        archivedMillis.put(entry.getIndex(), stamp - segment.getClockSkewMillis());
      }
    }
    assertThat(archivedMillis)
        .containsEntry(beforeReset, actualMillis)
        .containsEntry(beforeReset + 2, actualMillis);
    assertThat(List.copyOf(archivedMillis.values())).isSorted();
  }

  @Test
  void basesAndMetadataRecordsHaveTheMajoritysTime() {
    NodeId other = new NodeId("b".repeat(40));
    cluster.context.majority().setPeers(List.of(other));
    cluster.aheadMillis = 1_980_000;
    cluster.reportLog(10, 20);
    new MetadataRecorder(cluster.guard, Runnable::run, cluster.context).tick(cluster.known());
    new BaseScheduler(cluster.guard, Runnable::run, cluster.context).tick(cluster.config());
    assertThat(cluster.store.puts)
        .contains(cluster.keys.metadata(1, cluster.millis), cluster.keys.manifest(cluster.millis));
  }

  @Test
  void segmentDescribesTheMetadataAtItsUpload() throws IOException {
    after(INTERVAL);
    cluster.state.setVersion(9).addUsersBuilder().setName("app");
    after(INTERVAL);

    assertThat(cluster.segments().getLast())
        .returns(9L, LogSegment::getMetadataVersion)
        .returns(MetadataChecksum.of(cluster.state), LogSegment::getMetadataChecksum);
  }

  @Test
  void nodeThatDoesNotSeeTheMarkerWritesNothing() {
    cluster.store.objects.clear();
    after(INTERVAL);

    assertThat(cluster.store.puts).isEmpty();
    assertThat(uploader.progress().getError()).contains("mount the shared directory");
  }

  @Test
  void anotherReplicaUploadsWhatTheLeaderLacksOnceTheStoreIsBack() throws IOException {
    cluster.follower = follower;
    loseEntries();
    cluster.store.rejects = key -> true;
    after(INTERVAL);
    after(LogUploader.REPLICA_WAIT.multipliedBy(2));
    cluster.store.rejects = key -> false;
    after(INTERVAL);

    assertArchivedFrom(2);
    assertThat(cluster.context.counters().gaps.sum()).isZero();
  }

  @Test
  void entriesThatNoReachableReplicaHasBecomeAGapAfterAMinute() {
    long completeMillis = loseEntries();
    after(INTERVAL);
    assertThat(uploader.progress().getError()).contains("n2 is not responding");
    assertThat(hasGap()).isFalse();

    after(LogUploader.REPLICA_WAIT);
    uploader = elect();

    assertThat(hasGap()).isTrue();
    assertThat(ArchiveConfigs.completeUntilMillis(cluster.config(), uploader.progress()))
        .isEqualTo(completeMillis);
  }

  @Test
  void leaderThatCannotCheckTheStoreRecordsAGapOnlyIfNoReplicaHasTheEntries() {
    cluster.follower = follower;
    loseEntries();
    cluster.store.objects.clear();
    uploader = elect();
    after(INTERVAL);
    assertThat(hasGap()).isFalse();

    follower.firstIndex = shard.firstIndex;
    after(INTERVAL);
    assertThat(hasGap()).isTrue();
  }

  @Test
  void entriesThatTheLastBaseContainsLeaveNoGap() {
    cluster.follower = follower;
    loseEntries();
    follower.firstIndex = shard.firstIndex;
    cluster
        .state
        .getArchiveBuilder()
        .getLastBaseBuilder()
        .getPositionsBuilder(0)
        .setIndex(shard.firstIndex);
    after(INTERVAL);

    assertThat(hasGap()).isFalse();
    assertThat(uploader.progress().getLog().getIndex()).isEqualTo(shard.lastIndex());
  }

  /** Returns the time up to which the log was archived. */
  private long loseEntries() {
    after(INTERVAL);
    cluster
        .state
        .getArchiveBuilder()
        .getLastBaseBuilder()
        .addPositionsBuilder()
        .setGroupId(FakeArchive.GROUP.toString())
        .setIndex(2);
    shard.append(20);
    shard.firstIndex = shard.lastIndex() - 2;
    return cluster.millis;
  }

  private boolean hasGap() {
    return ArchiveConfigs.hasGap(
        cluster.config(), FakeArchive.GROUP.toString(), uploader.progress().getLog());
  }
}
