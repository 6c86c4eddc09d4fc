package io.flotilla.node.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveKeys.BaseKey;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.archive.store.ArchiveStore.StoredObject;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.proto.archive.BaseShard;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.archive.MetadataRecord;
import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.ArchiveStatusRequest;
import io.flotilla.proto.archiving.ArchivingGrpc;
import io.flotilla.proto.archiving.StartArchiveRequest;
import io.flotilla.proto.archiving.StopArchiveRequest;
import io.flotilla.proto.archiving.SyncArchiveRequest;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.text.HistoryName;
import io.flotilla.testing.TestTimeouts;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Archives one cluster to directories, and checks that the objects continue each base. */
@Tag("cluster")
@SuppressWarnings("NullAway.Init") // initialized before the tests
final class ArchivingClusterTest {
  private static final int KEYS_PER_STAGE = 20;

  private static NodesInProcess nodes;
  private static ManagedChannel channel;

  private final List<String> written = new ArrayList<>();
  @TempDir Path directory;
  private Path archive;

  @BeforeAll
  static void startCluster(@TempDir Path root) throws InterruptedException {
    nodes =
        new NodesInProcess(root, 3)
            .with("cluster.shards", "2")
            .with("snapshot.keep-entries", "0")
            .with("archive.max-backlog-mebibytes", "1")
            .withLongDeadlines()
            .withPlainPorts();
    nodes.startAll();
    channel =
        Grpc.newChannelBuilderForAddress(
                "127.0.0.1", nodes.port("n1", "admin"), InsecureChannelCredentials.create())
            .build();
  }

  @AfterAll
  static void stopCluster() {
    channel.shutdownNow();
    nodes.close();
    assertThat(nodes.halted()).isNull();
  }

  @BeforeEach
  void startArchive() {
    archive = directory.resolve("archive");
    start(archive);
    assertThat(sync().getRecoverableUntilMillis()).isPositive();
  }

  @AfterEach
  void stopArchive() {
    assertThat(archiving().stop(StopArchiveRequest.getDefaultInstance()).getEnabled()).isFalse();
    for (String node : nodes.names()) {
      await().until(() -> shardsOf(node).noneMatch(shard -> shard.archiveState().getOn()));
    }
  }

  @Test
  void logContinuesThroughOutageFailoverRestartAndTopologyChanges() throws Exception {
    write("first");
    Path away = Files.move(archive, directory.resolve("unmounted"));
    write("outage");
    run("FLUSHALL");
    await().until(() -> status().getLastError().contains(archive.getFileName().toString()));
    changeLeadersAndCompact();
    nodes.stop("n2");
    write("failover");
    nodes.start(List.of("n2"), nodes.names());
    assertThat(archive).doesNotExist();
    Files.move(away, archive);

    reshape(ReshapeRequest.newBuilder().setAddShard(ReshapeRequest.AddShard.getDefaultInstance()));
    write("added");
    String added =
        metadata().getShardsList().stream()
            .max(Comparator.comparingInt(Shard::getNumber))
            .orElseThrow()
            .getId();
    reshape(
        ReshapeRequest.newBuilder()
            .setRemoveShard(ReshapeRequest.RemoveShard.newBuilder().setShard(added)));
    write("removed");
    assertThat(sync().getGap()).isFalse();

    List<BaseManifest> bases = bases();
    assertThat(bases).hasSize(1);
    List<LogSegment> segments = segmentsAfter(bases.getFirst());
    assertThat(segments.stream().map(LogSegment::getGroupId).distinct()).hasSize(3);
    assertThat(text(segments)).contains(written);
    assertThat(
            segments.stream()
                .filter(s -> s.getFlushesCount() > 0)
                .map(LogSegment::getGroupId)
                .distinct())
        .hasSize(2);
    assertThat(shardCountsInMetadataRecords()).containsSubsequence(2, 3, 2);
  }

  @Test
  void backlogOverflowLeavesAGapUntilTheNextBase() throws Exception {
    Path away = Files.move(archive, directory.resolve("unmounted"));
    for (int i = 0; i < 30; i++) {
      run("SET {a}large " + "x".repeat(50_000));
    }
    changeLeadersAndCompact();
    await().until(() -> status().getGap());
    write("gap");
    Files.move(away, archive);

    assertThat(sync().getGap()).isFalse();
    written.clear();
    write("after");
    sync();
    assertThat(bases()).hasSizeGreaterThan(1);
    assertThat(text(segmentsAfter(bases().getLast()))).contains(written);
  }

  @Test
  void segmentOfAnotherCopyMovesTheClusterToANewHistory() throws Exception {
    ArchiveKeys old = keys();
    LogSegment foreign =
        LogSegment.newBuilder()
            .setGroupId(metadata().getShards(0).getGroupId())
            .setFirstIndex(1_000_000)
            .setLastIndex(1_000_001)
            .build();
    ArchiveObjects.write(store(), old.segment(foreign, 0), foreign.toByteArray());

    await().until(() -> sync().getHistoryCause().contains("log entries"));
    write("new");
    sync();

    assertThat(keys()).isNotEqualTo(old);
    assertThat(text(segmentsAfter(bases().getFirst()))).contains(written);
  }

  @Test
  void anotherUrlGetsItsOwnBaseAndTheSameOneOnlyANewSchedule() throws Exception {
    Path file = Files.createFile(directory.resolve("file"));
    assertThatThrownBy(() -> start(file))
        .hasMessageContainingAll("FAILED_PRECONDITION", "cannot use the archive");
    assertThatThrownBy(() -> start(Path.of("relative"))).hasMessageStartingWith("INVALID_ARGUMENT");
    ArchiveStatus rescheduled =
        archiving()
            .start(
                StartArchiveRequest.newBuilder()
                    .setUrl(archive + "/")
                    .setRetainMillis(77_000)
                    .build());
    assertThat(rescheduled.getRetainMillis()).isEqualTo(77_000);
    assertThat(rescheduled.getUploadEveryMillis()).isEqualTo(500);
    assertThat(rescheduled.getLastBaseMillis()).isEqualTo(bases().getFirst().getTimeMillis());

    archive = directory.resolve("second");
    assertThat(start(archive).getRecoverableUntilMillis()).isZero();
    sync();
    write("second");
    archiving().sync(SyncArchiveRequest.newBuilder().setBase(true).build());

    assertThat(bases()).hasSize(2);
    assertThat(text(segmentsAfter(bases().getFirst()))).contains(written);
  }

  /** A new term closes each log segment, and a snapshot then purges those that are not retained. */
  private static void changeLeadersAndCompact() {
    for (Shard shard : metadata().getShardsList()) {
      TransferLeaderRequest transfer =
          TransferLeaderRequest.newBuilder().setShard(shard.getId()).build();
      await().ignoreExceptions().until(() -> admin().transferLeader(transfer) != null);
    }
    run("MSET a 1 b 1");
    await()
        .until(() ->
            nodes.names().stream()
                .flatMap(node -> shardsOf(node).map(shard -> hasAppliedItsTerm(node, shard)))
                .allMatch(applied -> applied));
    admin().takeSnapshot(TakeSnapshotRequest.getDefaultInstance());
  }

  private static boolean hasAppliedItsTerm(String node, ShardReplica shard) {
    ShardLog log =
        requireNonNull(requireNonNull(nodes.node(node).member()).raft().log(shard.group()));
    return log.lastApplied().term() == log.currentTerm();
  }

  private static void reshape(ReshapeRequest.Builder request) {
    // The metadata leader may not have reached a restarted node yet.
    long number =
        await()
            .ignoreExceptionsMatching(e -> e.toString().contains("require 3 reachable"))
            .until(() -> admin().reshape(request.build()).getNumber(), started -> started > 0);
    await()
        .until(() ->
            admin()
                .listOperations(ListOperationsRequest.getDefaultInstance())
                .getOperationsList()
                .stream()
                .anyMatch(each ->
                    each.getNumber() == number
                        && each.getState() == OperationState.OPERATION_STATE_DONE));
  }

  private void write(String stage) {
    for (int i = 0; i < KEYS_PER_STAGE; i++) {
      String value = "<" + stage + i + ">";
      run("SET " + stage + i + " " + value);
      written.add(value);
    }
  }

  private static void run(String command) {
    await()
        .pollDelay(Duration.ZERO)
        .untilAsserted(() -> {
          try (RespClient client = new RespClient(nodes.port("n1", "plain"))) {
            assertThat(client.call(command)).isEqualTo("OK");
          }
        });
  }

  /** Returns the manifests, after checking that their parts are complete. */
  private List<BaseManifest> bases() throws IOException {
    List<BaseManifest> bases = new ArrayList<>();
    for (StoredObject object : store().list(keys().bases())) {
      if (keys().parseBase(object.key()).filter(BaseKey::manifest).isPresent()) {
        bases.add(ArchiveObjects.read(store(), object.key(), BaseManifest.parser()));
      }
    }
    for (BaseManifest base : bases) {
      for (BaseShard shard : base.getShardsList()) {
        long bytes = 0;
        for (int part = 0; part < shard.getParts(); part++) {
          bytes +=
              ArchiveObjects.read(
                      store(), keys().part(base.getTimeMillis(), shard.getGroupId(), part))
                  .length;
        }
        assertThat(bytes).isEqualTo(shard.getBytes()).isPositive();
      }
    }
    return bases;
  }

  /** Returns the segments that follow the base, after checking that no index is missing. */
  private List<LogSegment> segmentsAfter(BaseManifest base) throws IOException {
    Map<String, Long> lastIndexes = new HashMap<>();
    base.getShardsList().forEach(shard -> lastIndexes.put(shard.getGroupId(), shard.getIndex()));
    List<LogSegment> segments = new ArrayList<>();
    for (StoredObject object : store().list(keys().logs())) {
      LogSegment segment = ArchiveObjects.read(store(), object.key(), LogSegment.parser());
      long lastIndex = lastIndexes.getOrDefault(segment.getGroupId(), -1L);
      if (segment.getLastIndex() > lastIndex) {
        assertThat(segment.getFirstIndex()).as(object.key()).isLessThanOrEqualTo(lastIndex + 1);
        lastIndexes.put(segment.getGroupId(), segment.getLastIndex());
        segments.add(segment);
      }
    }
    return segments;
  }

  private List<Integer> shardCountsInMetadataRecords() throws IOException {
    List<Integer> counts = new ArrayList<>();
    for (StoredObject object : store().list(keys().metadataRecords())) {
      counts.add(
          ArchiveObjects.read(store(), object.key(), MetadataRecord.parser())
              .getMetadata()
              .getShardsCount());
    }
    return counts;
  }

  private static String text(List<LogSegment> segments) {
    return segments.stream()
        .flatMap(segment -> segment.getEntriesList().stream())
        .map(entry -> entry.getData().toString(ISO_8859_1))
        .collect(Collectors.joining());
  }

  private ArchiveStore store() {
    return ArchiveStore.open(archive.toString());
  }

  private static ArchiveKeys keys() {
    return new ArchiveKeys(
        new HistoryName(metadata().getClusterId(), status().getHistory()).directory());
  }

  private static MetadataState metadata() {
    return requireNonNull(nodes.node("n1").member()).metadata().state();
  }

  private static Stream<ShardReplica> shardsOf(String node) {
    List<String> groups = metadata().getShardsList().stream().map(Shard::getGroupId).toList();
    return requireNonNull(nodes.node(node).member()).shards().shards().stream()
        .filter(shard -> groups.contains(shard.group().toString()));
  }

  private static ArchiveStatus start(Path url) {
    return archiving()
        .start(
            StartArchiveRequest.newBuilder()
                .setUrl(url.toString())
                .setUploadEveryMillis(500)
                .build());
  }

  private static ArchiveStatus sync() {
    return archiving().sync(SyncArchiveRequest.getDefaultInstance());
  }

  private static ArchiveStatus status() {
    return archiving().status(ArchiveStatusRequest.getDefaultInstance());
  }

  private static ArchivingGrpc.ArchivingBlockingStub archiving() {
    return ArchivingGrpc.newBlockingStub(channel)
        .withDeadlineAfter(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
  }

  private static AdminGrpc.AdminBlockingStub admin() {
    return AdminGrpc.newBlockingStub(channel);
  }
}
