package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.ProbeRequest;
import io.flotilla.proto.archiving.StartArchiveRequest;
import io.flotilla.proto.metadata.ArchiveConfig;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ArchiveControlTest {
  private final FakeArchive cluster = new FakeArchive();
  private final ArchiveControl control = new ArchiveControl(cluster.context);

  private void assertStartFails(String message) {
    ArchiveConfig before = cluster.config();
    assertThatThrownBy(
            () -> control.start(StartArchiveRequest.newBuilder().setUrl("/other").build()))
        .hasMessageContaining(message);
    assertThat(cluster.config()).isEqualTo(before);
    assertThat(cluster.store.objects).containsOnlyKeys(cluster.keys.marker(FakeArchive.GENERATION));
  }

  @Test
  void failedStartNamesItsCauseAndChangesNothing() {
    FakeArchive.Store own = new FakeArchive.Store();
    cluster.stores.put("n2", own);
    assertStartFails("the nodes do not share /other: node n1 does not see what node n2 wrote");
    own.rejects = key -> true;
    assertStartFails("node n2 cannot use the archive: No space left");
    cluster.stores.remove("n2");
    assertStartFails("node n2 is not responding");
    cluster.state.setFeatureLevel(3);
    assertStartFails("flotilla upgrade finalize");
  }

  @ParameterizedTest
  @ValueSource(strings = {"sse=AES256", "kms-key=alias/a", "addressing=virtual"})
  void optionsThatOlderNodesRejectNeedFinalization(String option) throws Exception {
    StartArchiveRequest request =
        StartArchiveRequest.newBuilder().setUrl("s3://bucket?" + option).build();
    assertThatThrownBy(() -> control.start(request)).hasMessageContaining("upgrade finalize");
    cluster.state.setFeatureLevel(5);
    assertThat(control.start(request).getUrl()).contains(option);
  }

  @Test
  void archivingIsOffAfterAnUnsafeRecoveryAndRestartsWithoutABase() throws Exception {
    cluster
        .state
        .setClusterId("recovered")
        .getArchiveBuilder()
        .getLastBaseBuilder()
        .setTimeMillis(1);
    assertThat(control.status().getEnabled()).isFalse();

    ArchiveStatus started =
        control.start(StartArchiveRequest.newBuilder().setUrl("/archive").build());

    assertThat(started.getEnabled()).isTrue();
    assertThat(started.getLastBaseMillis()).isZero();
    assertThat(cluster.config().getGeneration()).isGreaterThan(FakeArchive.GENERATION);
  }

  @Test
  void statusLagsAfterFiveMinutes() throws Exception {
    reportCompleteLog();
    cluster.reported.getShardsBuilder(0).setNowMillis(cluster.millis + 300_000);
    assertThat(control.status().getLagging()).isFalse();

    cluster.reported.getShardsBuilder(0).setNowMillis(cluster.millis + 300_001);
    assertThat(control.status().getLagging()).isTrue();
    assertThat(control.status().getRecoverableUntilMillis()).isEqualTo(cluster.millis);
  }

  private void reportRound(long term, long round, long committedIndex, long archivedIndex) {
    cluster.reportLog(10, archivedIndex);
    cluster
        .reported
        .getShardsBuilder(0)
        .setTerm(term)
        .setBegunRounds(round)
        .setCommittedRound(round)
        .setCommittedIndex(committedIndex);
  }

  @Test
  void syncNeedsARoundThatBeganAfterItSawTheCurrentLeader() throws Exception {
    reportCompleteLog();
    ArchiveSync sync = new ArchiveSync(cluster.context, cluster.known());
    reportRound(1, 3, 60, 60);
    assertThat(sync.poll()).isEmpty();
    assertThat(sync.poll()).isEmpty();
    reportRound(2, 4, 61, 61);
    assertThat(sync.poll()).isEmpty();
    reportRound(2, 5, 70, 69);
    assertThat(sync.poll()).isEmpty();
    assertThat(cluster.config().getSyncedList()).isEmpty();

    reportRound(3, 1, 80, 70);
    assertThat(sync.poll()).as("before the indexes are archived").isEmpty();
    reportRound(3, 1, 80, 70);
    assertThat(sync.poll()).isPresent();
    assertThat(cluster.config().getSynced(0).getIndex()).isEqualTo(70);
  }

  @Test
  void syncDoesNotWaitForAClockThatWasSetBack() throws Exception {
    reportCompleteLog();
    ArchiveSync sync = new ArchiveSync(cluster.context, cluster.known());
    assertThat(sync.poll()).isEmpty();

    cluster.advance(Duration.ofMinutes(-10));
    reportRound(0, 1, 61, 61);
    assertThat(sync.poll()).isEmpty();
    reportRound(0, 1, 61, 61);
    assertThat(sync.poll()).isPresent();
  }

  @Test
  void syncOutlastsAnUploadThatHungBeforeTheStoreRecovered() throws Exception {
    reportCompleteLog();
    cluster.reported.getShardsBuilder(0).setError("did not respond within 20 s");
    ArchiveSync sync = new ArchiveSync(cluster.context, cluster.known());

    cluster.advance(NodeArchiver.STORE_TIMEOUT.plus(LogUploader.MAX_BACKOFF));
    assertThat(sync.poll()).isEmpty();
  }

  @Test
  void syncWaitsForTheRetryOfAFailedBase() throws Exception {
    reportCompleteLog();
    ArchiveSync sync = new ArchiveSync(cluster.context, cluster.known());
    sync.requestBase();
    cluster
        .reported
        .getCoordinatorBuilder()
        .setFailedRequest(1)
        .setBaseError("node n2 is not responding")
        .setBaseInProgress(true);

    cluster.advance(Duration.ofMinutes(10));
    assertThat(sync.poll()).isEmpty();

    cluster.reported.getCoordinatorBuilder().setBaseInProgress(false);
    assertThatThrownBy(sync::poll).hasMessageContaining("node n2 is not responding");
  }

  @Test
  void probeTouchesNothingButProbesAndMarkers() {
    String manifest = cluster.keys.manifest(1);
    cluster.store.objects.put(manifest, new byte[1]);

    for (ProbeRequest.Builder request :
        List.of(
            ProbeRequest.newBuilder().addWriteKeys(manifest),
            ProbeRequest.newBuilder().addReadKeys("notes"),
            ProbeRequest.newBuilder().addDeleteKeys(manifest))) {
      assertThat(StoreCheck.execute(cluster.store, cluster.keys, request.build()).getError())
          .contains("is not a probe");
    }
    assertThat(cluster.store.objects.get(manifest)).hasSize(1);
  }

  @Test
  void syncFailsWithAPersistentError() throws Exception {
    reportCompleteLog();
    cluster.reported.getShardsBuilder(0).setError("access denied");
    ArchiveSync sync = new ArchiveSync(cluster.context, cluster.known());
    assertThat(sync.poll()).isEmpty();

    cluster.advance(ArchiveSync.MAX_FAILING);
    assertThatThrownBy(sync::poll).hasMessageContaining("shard 0: access denied");
  }

  @Test
  void shardRemovalWaitsAMinuteAndThenLeavesAGap() throws Exception {
    reportCompleteLog();
    ShardRemovalWait wait = new ShardRemovalWait(cluster.context);
    for (long second = 0; second < ShardRemovalWait.MAX_WAIT.toSeconds(); second++) {
      assertThat(wait.isOver(FakeArchive.SHARD)).isFalse();
      cluster.advance(Duration.ofSeconds(1));
    }

    assertThat(wait.isOver(FakeArchive.SHARD)).isTrue();
    assertThat(control.status().getGap()).isTrue();
  }

  private void reportCompleteLog() {
    cluster
        .state
        .getArchiveBuilder()
        .getLastBaseBuilder()
        .setTimeMillis(1)
        .addPositionsBuilder()
        .setGroupId(FakeArchive.GROUP.toString())
        .setIndex(50);
    cluster.reportLog(10, 60);
  }
}
