package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.proto.archiving.StartArchiveRequest;
import io.flotilla.statemachine.log.EntryCodec;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Copies of one cluster that use one store. */
final class HistoryGuardTest {
  private static final Duration ROUND = Duration.ofSeconds(10);

  private final FakeArchive original = new FakeArchive();
  private final FakeShard shard = new FakeShard(original, FakeArchive.GROUP);

  private static LogUploader elect(FakeArchive cluster, FakeShard leader) {
    return new LogUploader(leader, "s", 1, cluster.guard, Runnable::run, cluster.context);
  }

  private static void round(FakeArchive cluster, LogUploader uploader) {
    cluster.advance(ROUND);
    uploader.tick(cluster.config());
  }

  private static void assertHasLeft(FakeArchive cluster, String cause) {
    assertThat(cluster.config().getHistory().getCause()).contains(cause);
    assertThat(cluster.config().hasLastBase()).isFalse();
    long generation = cluster.config().getGeneration();
    assertThat(cluster.store.objects)
        .containsKey(ArchiveConfigs.keys(cluster.known()).marker(generation))
        .as("nodes of release 0.2.0 must find no marker")
        .doesNotContainKey(cluster.keys.marker(generation));
  }

  /** Returns a replica with the entries that the shard has now. */
  private FakeShard copyOfShard(FakeArchive cluster) {
    FakeShard copy = new FakeShard(cluster, FakeArchive.GROUP);
    shard.read(
        copy.lastIndex() + 1,
        shard.lastIndex(),
        (term, index, data) ->
            copy.commit(now -> EntryCodec.decode(Objects.requireNonNull(data))) == index);
    return copy;
  }

  @Test
  void restoredClusterLeavesTheDiscardedHistoryUntouched() throws Exception {
    original.state.getArchiveBuilder().getLastBaseBuilder().setTimeMillis(1);
    FakeArchive restored = original.copy();
    assertThat(original.guard.mayWrite()).isTrue();
    var before = original.store.list("cluster/");

    new ArchiveCoordinator(1, restored.guard, Runnable::run, restored.context)
        .tick(restored.known());

    assertHasLeft(restored, "another copy");
    assertThat(original.store.list("cluster/")).isEqualTo(before);
    assertThat(original.guard.claim()).isTrue();
    assertThat(new ArchiveControl(restored.context).status().getHistoryCause())
        .contains("another copy");
  }

  @Test
  void onlyOneOfTwoSimultaneousClaimsSucceeds() throws Exception {
    FakeArchive copy = original.copy();
    AtomicBoolean first = new AtomicBoolean(true);
    original.store.rejects =
        key -> {
          if (first.getAndSet(false)) {
            round(copy, elect(copy, new FakeShard(copy, FakeArchive.GROUP)));
          }
          return false;
        };

    assertThat(original.guard.mayWrite()).isFalse();

    assertHasLeft(original, "another copy");
    assertThat(copy.segments()).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 50})
  void revertedShardIsNoticedWhetherOrNotItHasOvertakenTheArchive(int newEntries)
      throws IOException {
    LogUploader uploader = elect(original, shard);
    round(original, uploader);
    FakeShard reverted = copyOfShard(original);
    shard.append(4);
    round(original, uploader);
    var before = original.segments();

    original.advance(ROUND);
    reverted.append(newEntries);
    round(original, elect(original, reverted));

    assertHasLeft(original, "log entries");
    assertThat(original.segments()).isEqualTo(before);
  }

  @Test
  void clonesOfARunningLeaderBothLeave() {
    LogUploader uploader = elect(original, shard);
    round(original, uploader);
    FakeArchive clone = original.copy();
    clone.advance(Duration.ofMillis(1));
    LogUploader cloned = elect(clone, copyOfShard(clone));

    for (int i = 0; i <= StoredLogCheck.INTERVAL.dividedBy(ROUND); i++) {
      round(clone, cloned);
      round(original, uploader);
    }

    assertHasLeft(original, "log entries");
    assertHasLeft(clone, "the archive");
    assertThat(clone.config().getHistory().getId())
        .isNotEqualTo(original.config().getHistory().getId());
  }

  @Test
  void writerThatLeavesAfterItsUploadsMakesTheOtherLeave() throws Exception {
    assertThat(original.guard.mayWrite()).isTrue();
    FakeArchive clone = original.copy();

    original.guard.leave("a foreign segment");

    assertThat(clone.guard.checkClaims()).isFalse();
  }

  @Test
  void deposedLeaderDoesNotTakeItsSuccessorForACopy() {
    LogUploader uploader = elect(original, shard);
    round(original, uploader);
    StoredLogCheck deposed = new StoredLogCheck(copyOfShard(original), original.writer);
    round(original, uploader);

    assertThatIOException()
        .isThrownBy(() ->
            deposed.run(
                1,
                () -> {
                  throw new IOException("deposed");
                }))
        .withMessage("deposed");
  }

  @Test
  void restartsWithASkewedClockContinueTheHistory() throws IOException {
    shard.skewMillis = 60_000;
    int restarts = 2 * Claims.MAX_REMEMBERED;
    for (int i = 0; i < restarts; i++) {
      HistoryGuard guard = new HistoryGuard(original.writer, original.context);
      LogUploader uploader = new LogUploader(shard, "s", i, guard, Runnable::run, original.context);
      round(original, uploader);
      round(original, uploader);
    }

    assertThat(original.config().hasHistory()).isFalse();
    assertThat(original.segments()).hasSize(2 * restarts);
    assertThat(original.config().getClaimsList()).hasSize(Claims.MAX_REMEMBERED);
    assertThat(original.store.list(original.keys.claims())).hasSize(1);
  }

  @Test
  void firstUploadWaitsBrieflyForTheChecksOfAllShards() throws Exception {
    original.state.addShardsBuilder().setGroupId("without a leader");
    original.reported.getShardsBuilder(0).setUnchecked(true);
    assertThat(original.guard.mayWrite()).isFalse();
    original.advance(HistoryGuard.CHECK_WAIT);
    assertThat(original.guard.mayWrite()).as("no log is checked").isFalse();

    original.reported.getShardsBuilder(0).setUnchecked(false);
    assertThat(original.guard.mayWrite()).isFalse();
    original.advance(HistoryGuard.CHECK_WAIT);
    assertThat(original.guard.mayWrite()).isTrue();
  }

  @Test
  void newerMetadataFromAReleaseWithoutClaimsIsNoticed() throws Exception {
    original.writer.write(original.keys.metadata(2, original.millis), new byte[0]);

    assertThat(original.guard.mayWrite()).isFalse();
    assertHasLeft(original, "newer metadata");
  }

  @Test
  void startByAReleaseWithoutClaimsContinuesTheHistory() throws Exception {
    assertThat(original.guard.mayWrite()).isTrue();
    original.state.getArchiveBuilder().clearClaims().setGeneration(FakeArchive.GENERATION + 1);

    assertThat(original.guard.checkClaims()).isTrue();
  }

  @Test
  void copyFromBeforeTheFirstStartIsNoticed() throws Exception {
    FakeArchive restored = original.copy();
    restored.state.clearArchive();
    assertThat(original.guard.mayWrite()).isTrue();

    var unused =
        new ArchiveControl(restored.context)
            .start(StartArchiveRequest.newBuilder().setUrl("/archive").build());

    assertThat(Claims.areOwn(original.config().getClaimsList(), restored.config())).isFalse();
  }

  @Test
  void interruptedChangeIsCompletedAfterARestartAndSyncFollowsIt() throws Exception {
    ArchiveSync sync = new ArchiveSync(original.context, original.known());
    original.store.rejects = key -> true;
    assertThatIOException().isThrownBy(() -> original.guard.leave("a foreign segment"));
    original.store.rejects = key -> false;

    assertThat(new HistoryGuard(original.writer, original.context).mayWrite()).isFalse();

    assertHasLeft(original, "a foreign segment");
    assertThat(sync.poll()).isEmpty();
  }

  @Test
  void startAfterAStopByAReleaseWithoutClaimsContinuesTheHistory() throws Exception {
    assertThat(original.guard.mayWrite()).isTrue();
    long generation = FakeArchive.GENERATION + 1;
    original.state.getArchiveBuilder().clearClaims().setGeneration(generation).setEnabled(false);
    String ofCopy = Claims.withNew(original.config()).getClaims(0);

    var unused =
        new ArchiveControl(original.context)
            .start(StartArchiveRequest.newBuilder().setUrl("/archive").build());

    assertThat(original.guard.checkClaims()).isTrue();
    assertThat(Claims.areOwn(List.of(ofCopy), original.config())).isFalse();
  }

  private static HistoryGuard startAt(FakeArchive cluster, String nodeId, int addressHash) {
    if (nodeId.equals("a")) {
      cluster.reported.setAddressHash(addressHash);
    }
    return new HistoryGuard(cluster.writer, cluster.contextOf(nodeId, addressHash));
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "b", "added"})
  void copyAtOtherAddressesLeavesTheStoppedOriginalsHistoryUntouched(String nodeId)
      throws Exception {
    original.state.addNodesBuilder().setId("never started");
    assertThat(startAt(original, "a", 1).mayWrite()).isTrue();
    assertThat(startAt(original, "b", 2).mayWrite()).isTrue();
    var before = original.store.list("cluster/");
    FakeArchive copy = original.copy();
    copy.state.addNodesBuilder().setId("added").setName("n3");
    copy.stores.put("n3", copy.store);
    copy.reported.setAddressHash(11);
    HistoryGuard guard = startAt(copy, nodeId, 12);

    assertThat(guard.mayWrite()).isFalse();
    assertThat(copy.config().hasHistory()).as("another node may yet respond").isFalse();
    copy.advance(HistoryGuard.CHECK_WAIT);
    assertThat(guard.mayWrite()).isFalse();

    assertHasLeft(copy, "addresses");
    assertThat(copy.config().getWritersList()).isEmpty();
    assertThat(original.store.list("cluster/")).isEqualTo(before);
    assertThat(startAt(original, "a", 1).mayWrite()).isTrue();
  }

  @Test
  void nodesThatMoveOneAtATimeContinueTheHistory() throws Exception {
    assertThat(startAt(original, "a", 1).mayWrite()).isTrue();
    assertThat(startAt(original, "b", 2).mayWrite()).isTrue();

    assertThat(startAt(original, "b", 12).mayWrite()).isTrue();
    original.reported.setAddressHash(11);
    assertThat(startAt(original, "b", 12).mayWrite()).isTrue();
  }

  @Test
  @SuppressWarnings("NullAway") // A follower takes no base, so it uses no snapshots.
  void followerClaimsBeforeItNeedsTo(@TempDir Path directory) throws IOException {
    original.state.getArchiveBuilder().setUrl(directory.toString());
    try (ArchiveStore store = ArchiveStore.open(directory.toString());
        NodeArchiver archiver =
            new NodeArchiver(
                original.context,
                new Follower(),
                new RetainedLogs(1, 1),
                null,
                HeapPlan.ofProcess())) {
      store.put(original.keys.marker(FakeArchive.GENERATION), new byte[0]);
      archiver.start();

      await()
          .until(() -> store.children(original.keys.claims()).stream().anyMatch(Claims::isClaim));
    }
  }

  @Test
  void nodeWithAClaimBeginsToUploadWithoutAMetadataQuorum() throws Exception {
    assertThat(original.guard.mayWrite()).isTrue();
    original.hasQuorum = false;

    round(original, elect(original, shard));

    assertThat(original.segments()).hasSize(1);
  }

  private static final class Follower implements NodeArchiver.Host {
    @Override
    public List<ArchivedShard> shards() {
      return List.of();
    }

    @Override
    public long metadataLeaderTerm() {
      return -1;
    }

    @Override
    public boolean isLowOnDisk() {
      return false;
    }
  }
}
