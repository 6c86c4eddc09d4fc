package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import io.flotilla.node.admin.UpgradeTimer;
import io.flotilla.node.archive.recovery.RecoveryTasks;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.FinalizeUpgradeRequest;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.admin.ImportRequest;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.recovery.RecoveryEvent;
import io.flotilla.proto.recovery.RecoveryRequest;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.testing.TestTimeouts;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A new version must read everything that a released version wrote. Each fixture directory holds a
 * node's identity and, for the metadata group and one shard, a snapshot and a log that extends
 * beyond it. The {@code answers-*} files hold that node's replies, each below its command.
 *
 * <p>The script record-level-2.py, in the fixture directory, records the level 2 fixtures from the
 * release. They include blocked clients, and streams that expired while clients were blocked on
 * them, both before and after the snapshot. The script record-level-3.py kills a node with two
 * shards and three databases, whose last writes are only in its journal. The script
 * record-level-4.py logs transactions across shards with TTLs, and scripts with undeclared keys.
 * The script record-level-5.py adds search indexes with their files, and long strings. The script
 * record-level-6.py adds altered indexes, users and libraries. Both also record an archive.
 */
@Tag("cluster")
class EarlierDataTest {

  @TempDir Path directory;

  private static InputStream resource(String name) {
    return requireNonNull(EarlierDataTest.class.getResourceAsStream(name), name);
  }

  static void unpack(String name, Path to) throws IOException {
    try (ZipInputStream zip = new ZipInputStream(resource(name))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        Path file = to.resolve(entry.getName());
        if (entry.isDirectory()) {
          Files.createDirectories(file);
        } else {
          Files.createDirectories(requireNonNull(file.getParent()));
          Files.copy(zip, file);
        }
      }
    }
  }

  private static byte[] bytes(String name) throws IOException {
    try (InputStream in = resource(name)) {
      return in.readAllBytes();
    }
  }

  private static String text(String name) throws IOException {
    return new String(bytes(name), StandardCharsets.UTF_8);
  }

  private static List<String> recordedReplies(int level) throws IOException {
    return text("answers-of-level-" + level + ".txt").lines().toList();
  }

  private static void assertReplies(NodesInProcess nodes, List<String> lines) {
    assertReplies(nodes, "client", lines);
  }

  private static void assertReplies(NodesInProcess nodes, String listener, List<String> lines) {
    try (RespClient client = new RespClient(nodes.port("n1", listener))) {
      await().until(() -> client.call("DBSIZE").equals(lines.get(1).strip()));
      for (int i = 0; i < lines.size(); i += 2) {
        client.expect(lines.get(i), lines.get(i + 1).substring(2));
      }
    }
    assertThat(nodes.halted()).isNull();
  }

  private static ManagedChannel adminChannel(NodesInProcess nodes) {
    return ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port("n1", "admin"))
        .usePlaintext()
        .build();
  }

  static FinalizeUpgradeResponse finalizeUpgrade(NodesInProcess nodes) {
    ManagedChannel channel = adminChannel(nodes);
    try {
      return AdminGrpc.newBlockingStub(channel)
          .finalizeUpgrade(FinalizeUpgradeRequest.getDefaultInstance());
    } finally {
      channel.shutdownNow();
    }
  }

  private void assertRepliesBeforeAndAfterUpgrade(NodesInProcess nodes, int level)
      throws Exception {
    assertReplies(nodes, recordedReplies(level));
    Path journal = directory.resolve("n1/raft/journal");
    assertThat(journal).as("the previous version cannot read a journal").doesNotExist();

    FinalizeUpgradeResponse upgrade = finalizeUpgrade(nodes);
    assertThat(upgrade.getPreviousLevel()).isEqualTo(level);
    assertThat(upgrade.getFeatureLevel()).isEqualTo(FeatureLevel.NEWEST);
    assertThat(upgrade.getShardsBehindList()).isEmpty();
    await("the journal").until(() -> Files.exists(journal));
    nodes.stop("n1");
    nodes.startAll();
    // As in Redis 8, a group's lag no longer includes entries that were trimmed.
    assertReplies(
        nodes,
        recordedReplies(level).stream()
            .map(line -> line.replace("\"lag\", 146", "\"lag\", 120"))
            .toList());
  }

  static void restore(NodesInProcess nodes, byte[] backup) throws Exception {
    ManagedChannel channel = adminChannel(nodes);
    try {
      var call = AdminGrpc.newBlockingV2Stub(channel).importFile();
      call.write(
          ImportRequest.newBuilder()
              .setBegin(
                  ImportBegin.newBuilder()
                      .setExisting(ImportExisting.IMPORT_EXISTING_FAIL)
                      .setSharedState(true))
              .build());
      call.write(ImportRequest.newBuilder().setData(ByteString.copyFrom(backup)).build());
      call.halfClose();
      while (!requireNonNull(call.read(), "the import ended early").getDone()) {
        // Only the last progress report matters.
      }
    } finally {
      channel.shutdownNow();
    }
  }

  @Test
  void level1DataLoadsAndSurvivesUpgrade() throws Exception {
    unpack("data-of-level-1.zip", directory.resolve("n1"));
    try (NodesInProcess nodes = new NodesInProcess(directory, 1).withStableLeaders()) {
      nodes.startAll();
      assertRepliesBeforeAndAfterUpgrade(nodes, 1);
    }
  }

  @Test
  void level2DataReplaysToRecordedDigestAndSurvivesUpgrade() throws Exception {
    unpack("data-of-level-2.zip", directory.resolve("n1"));

    try (NodesInProcess nodes = new NodesInProcess(directory, 1).withStableLeaders()) {
      nodes.startAll();

      assertRecordedDigests(nodes, 2);
      assertRepliesBeforeAndAfterUpgrade(nodes, 2);
    }
  }

  @Test
  void level3DataOfKilledNodeIsCompletedFromJournalAndSurvivesUpgrade() throws Exception {
    unpack("data-of-level-3.zip", directory.resolve("n1"));
    List<String> replies = recordedReplies(3);
    String lastValue = "in-journal-15";
    assertThat(replies).anyMatch(reply -> reply.contains(lastValue));
    assertThat(filesContaining(lastValue)).containsExactly("journal");
    assertThat(filesContaining("in-segment-15")).anyMatch(name -> name.startsWith("log_"));
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 1).withStableLeaders().withPlainPorts()) {
      nodes.startAll();
      assertPlainRepliesBeforeAndAfterUpgrade(nodes, 3);
    }
  }

  @Test
  void level4TransactionsReplayToRecordedDigestsAndSurviveUpgrade() throws Exception {
    unpack("data-of-level-4.zip", directory.resolve("n1"));
    assertThat(filesContaining("{c}log-time"))
        .isNotEmpty()
        .allMatch(name -> name.startsWith("log_") || name.equals("journal"));
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 1).withStableLeaders().withPlainPorts()) {
      nodes.startAll();
      assertRecordedDigests(nodes, 4);
      assertPlainRepliesBeforeAndAfterUpgrade(nodes, 4);
    }
  }

  @Test
  void level5IndexesAndLongStringsReplayToRecordedDigestsAndSurviveUpgrade() throws Exception {
    unpack("data-of-level-5.zip", directory.resolve("n1"));
    assertThat(filesContaining("Lucene")).as("the files of the indexes").isNotEmpty();

    try (NodesInProcess nodes =
        new NodesInProcess(directory, 1).withStableLeaders().withPlainPorts()) {
      nodes.startAll();
      assertRecordedDigests(nodes, 5);
      assertPlainRepliesBeforeAndAfterUpgrade(nodes, 5);
    }
  }

  @Test
  void level6DataReplaysToRecordedDigestsAndSurvivesUpgrade() throws Exception {
    unpack("data-of-level-6.zip", directory.resolve("n1"));
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 1).withStableLeaders().withPlainPorts()) {
      nodes.startAll();
      assertRecordedDigests(nodes, 6);
      assertPlainRepliesBeforeAndAfterUpgrade(nodes, 6);
    }
  }

  @Test
  void level6ClusterFinalizesItselfAfterADayUnlessHeld() throws Exception {
    unpack("data-of-level-6.zip", directory.resolve("n1"));
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 1).withStableLeaders().withPlainPorts()) {
      nodes.startAll();
      NodeRuntimeState node = nodes.node("n1").state();
      UpgradeTimer timer = node.upgradeTimer();
      ManagedChannel channel = adminChannel(nodes);
      try {
        AdminGrpc.AdminBlockingStub admin = AdminGrpc.newBlockingStub(channel);
        Supplier<ClusterStatus> status = () -> admin.status(StatusRequest.getDefaultInstance());
        SetConfigRequest.Builder hold =
            SetConfigRequest.newBuilder().setName("flotilla-upgrade-hold");
        await().until(() -> status.get().getWarningsList().toString().contains("itself in 2"));

        var unused = admin.setConfig(hold.setValue("6").build());
        await().until(timer::isHeld);
        node.advanceUptime(Duration.ofDays(1));
        assertThat(timer.remaining()).isEmpty();
        assertThat(status.get().getWarningsList()).anyMatch(each -> each.contains("is held"));

        unused = admin.setConfig(hold.setValue("0").build());
        await().until(() -> timer.remaining().isPresent());
        node.advanceUptime(Duration.ofDays(1));
        await().until(() -> status.get().getFeatureLevel() == FeatureLevel.NEWEST);
        assertThat(status.get().getWarningsList()).noneMatch(each -> each.contains("upgrade"));
      } finally {
        channel.shutdownNow();
      }
      assertReplies(nodes, "plain", recordedReplies(6));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {5, 6})
  void archiveIsVerifiedAndRestoredIntoNewCluster(int level) throws Exception {
    unpack("archive-of-level-" + level + ".zip", directory);
    Path file = directory.resolve("export.rdb");
    RecoveryRequest.Builder request =
        RecoveryRequest.newBuilder()
            .setZone("UTC")
            .setUrl(directory.resolve("archive").toString())
            .setWorkDirectory(Files.createDirectory(directory.resolve("work")).toString());
    List<RecoveryEvent> events = new ArrayList<>();
    RecoveryTasks.run(request.setVerify(true).build(), "test", events::add);
    assertThat(events.getLast().hasVerification()).as("%s", events).isTrue();
    assertThat(events.getLast().getVerification().getProblemsList()).isEmpty();
    request.getExportBuilder().setFile(file.toString());
    RecoveryTasks.run(request.build(), "test", events::add);
    assertThat(events.getLast().hasExport()).as("%s", events).isTrue();

    try (NodesInProcess nodes =
        new NodesInProcess(directory, 1).withStableLeaders().withPlainPorts()) {
      nodes.startAll();
      restore(nodes, Files.readAllBytes(file));
      List<String> replies = Files.readAllLines(directory.resolve("answers.txt"));
      await("the indexes").untilAsserted(() -> assertReplies(nodes, "plain", replies));
    }
  }

  /** Each log ends with a CHECK entry, so replaying it computes a digest. */
  private static void assertRecordedDigests(NodesInProcess nodes, int level) throws IOException {
    for (String line : text("digest-of-level-" + level + ".txt").strip().split("\n", -1)) {
      String[] recorded = line.split(" ", -1);
      GroupId shard = new GroupId(UUID.fromString(recorded[0]));
      assertThat(nodes.node("n1").checks().of(shard, Long.parseLong(recorded[1])))
          .succeedsWithin(TestTimeouts.WAIT)
          .extracting(ConsistencyCheckResult::digest)
          .isEqualTo(recorded[2]);
    }
  }

  private static void assertPlainRepliesBeforeAndAfterUpgrade(NodesInProcess nodes, int level)
      throws Exception {
    assertReplies(nodes, "plain", recordedReplies(level));

    FinalizeUpgradeResponse upgrade = finalizeUpgrade(nodes);
    assertThat(upgrade.getPreviousLevel()).isEqualTo(level);
    assertThat(upgrade.getFeatureLevel()).isEqualTo(FeatureLevel.NEWEST);
    nodes.stop("n1");
    nodes.startAll();
    assertReplies(nodes, "plain", recordedReplies(level));
  }

  private List<String> filesContaining(String text) throws IOException {
    List<String> names = new ArrayList<>();
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        if (Files.readString(file, StandardCharsets.ISO_8859_1).contains(text)) {
          names.add(file.getFileName().toString());
        }
      }
    }
    return names;
  }

  @Test
  void level2BackupRestoresIntoNewCluster() throws Exception {
    byte[] backup = bytes("backup-of-level-2.rdb");
    List<String> recordedReplies = recordedReplies(2);
    int evalsha = recordedReplies.size() - 2; // a backup has no script cache
    assertThat(recordedReplies.get(evalsha)).startsWith("EVALSHA");
    try (NodesInProcess nodes = new NodesInProcess(directory, 1).withStableLeaders()) {
      nodes.startAll();

      restore(nodes, backup);

      assertReplies(nodes, recordedReplies.subList(0, evalsha));
    }
  }
}
