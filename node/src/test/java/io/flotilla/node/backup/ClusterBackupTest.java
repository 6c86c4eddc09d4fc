package io.flotilla.node.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.admin.BackupPart;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutEffects;
import io.flotilla.proto.nodes.CutPiece;
import io.flotilla.proto.nodes.CutRequest;
import io.flotilla.proto.nodes.MakeCutResponse;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.rdb.RdbKeyWriter;
import io.flotilla.statemachine.rdb.RdbVersion;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Nodes release idle snapshots; a slow consumer must not cause the last shard's snapshot to expire.
 */
final class ClusterBackupTest {
  private static final int MINUTES = 30;

  private final AtomicLong nowMillis = new AtomicLong();
  private final AtomicInteger keepAlives = new AtomicInteger();

  @Test
  void pendingShardGetsKeepAliveEveryMinute() throws BackupException {
    MetadataState state =
        MetadataState.newBuilder()
            .addNodes(Node.newBuilder().setId("n1"))
            .addShards(Shard.newBuilder().setGroupId("slow"))
            .addShards(Shard.newBuilder().setGroupId("waiting").setNumber(1))
            .build();
    backUp(state);
    assertThat(keepAlives).hasValue(MINUTES);
  }

  @Test
  void deadFollowerOfEveryShardIsAvoided() throws BackupException {
    List<String> ids = List.of("n1", "n2", "dead");
    MetadataState.Builder state = MetadataState.newBuilder();
    ids.forEach(id -> state.addNodes(Node.newBuilder().setId(id).setName(id)));
    for (int number = 0; number < 3; number++) {
      state.addShards(Shard.newBuilder().setNumber(number).addAllReplicas(ids));
    }

    assertThat(backUp(state.build()).getShardsList())
        .hasSize(3)
        .allMatch(shard -> shard.getNodeName().equals("n2"));
  }

  @Test
  void fullHeapEndsTheBackupForGood() {
    MetadataState state =
        MetadataState.newBuilder()
            .addNodes(Node.newBuilder().setId("n1"))
            .addShards(Shard.newBuilder().setGroupId("full"))
            .build();

    assertThatThrownBy(() -> backUp(state))
        .isInstanceOfSatisfying(BackupException.class, e -> assertThat(e.lacksMemory()).isTrue());
  }

  private BackupReport backUp(MetadataState state) throws BackupException {
    List<BackupPart> parts = new ArrayList<>();
    try (ExecutorService calls = Executors.newVirtualThreadPerTaskExecutor()) {
      new ClusterBackup(
              BackupRequest.getDefaultInstance(),
              () -> state,
              shard -> "n1",
              new SlowNode(),
              calls,
              "test",
              nowMillis::get,
              parts::add)
          .run();
    }
    return parts.getLast().getReport();
  }

  @Test
  void waitsLongerForAnotherSnapshotThanForALeader() {
    assertThat(totalDelay("shard 1: node n2: another snapshot is in progress"))
        .isBetween(Duration.ofMinutes(29), Duration.ofMinutes(30));
    assertThat(totalDelay("shard 1 has no leader"))
        .isBetween(Duration.ofSeconds(25), Duration.ofSeconds(30));
    assertThat(totalDelay("shard 1: " + ProtocolMessage.NO_HEAP_FOR_COPY.text()))
        .isLessThan(Duration.ofSeconds(1));
  }

  private static Duration totalDelay(String reason) {
    SnapshotRetries retries = new SnapshotRetries();
    Duration total = Duration.ZERO;
    for (Duration delay = total; delay != null; delay = retries.delayAfter(reason)) {
      total = total.plus(delay);
    }
    return total;
  }

  @Test
  void progressIsReportedWhileKeysAreSkipped() throws IOException {
    BareMachine shard = new BareMachine(new CommandTable(CommandGroups.ALL));
    for (int i = 0; i < 40; i++) {
      shard.execute(new byte[][] {Ascii.bytes("SET"), Ascii.bytes("{a}" + i), new byte[100_000]});
    }
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    shard.machine().beginSnapshot(snapshot::writeBytes);
    while (shard.machine().hasWork()) {
      shard.machine().step(Integer.MAX_VALUE);
    }
    AtomicInteger keys = new AtomicInteger();
    AtomicInteger reports = new AtomicInteger();

    SnapshotKeyReader.of(
            KeySelection.of(List.of(SlotRange.getDefaultInstance())),
            new CommittedEffects(),
            BackupMemory.unlimited(),
            (database, key, value, expiresAtMillis) -> keys.incrementAndGet(),
            (database, key, length, expiresAtMillis) -> SnapshotKeyReader.DISCARD)
        .read(new ByteArrayInputStream(snapshot.toByteArray()), reports::incrementAndGet);

    assertThat(keys).hasValue(0);
    assertThat(reports).hasValueGreaterThan(1);
  }

  @Test
  void longStringIsExportedInPartsAfterTheKeysBetweenItsFragments() throws IOException {
    BareMachine shard = new BareMachine(new CommandTable(CommandGroups.ALL));
    byte[] content = new byte[SnapshotKeyReader.MAX_WHOLE_STRING_BYTES + 7];
    new Random(1).nextBytes(content);
    byte[] small = Ascii.bytes("a");
    byte[] large = Ascii.bytes("b"); // in an earlier slot
    long expiresAtMillis = 1L << 44;
    shard.execute(
        new byte[][] {
          Ascii.bytes("SET"), large, content, Ascii.bytes("PXAT"), Ascii.bytes("" + expiresAtMillis)
        });
    shard.execute(new byte[][] {Ascii.bytes("SET"), small, small});
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    shard.machine().beginSnapshot(snapshot::writeBytes);
    while (shard.machine().hasWork()) {
      shard.machine().step(1);
      if (snapshot.size() > content.length / 4) {
        shard.execute(new byte[][] {Ascii.bytes("DEL"), small});
      }
    }

    ByteArrayOutputStream exported = new ByteArrayOutputStream();
    LocalBackupSnapshots.exportKeys(
        () -> new ByteArrayInputStream(snapshot.toByteArray()),
        KeySelection.VISIBLE,
        new CommittedEffects(),
        BackupMemory.unlimited(),
        false,
        piece -> exported.writeBytes(piece.getKeys().toByteArray()));

    ByteArrayOutputStream expected = new ByteArrayOutputStream();
    RdbKeyWriter writer = new RdbKeyWriter(expected::write);
    writer.key(small, StringValue.of(small), Expirable.NEVER);
    writer.key(large, StringValue.of(content), expiresAtMillis);
    writer.flush();
    assertThat(exported.toByteArray()).isEqualTo(expected.toByteArray());
  }

  @ParameterizedTest
  @EnumSource(RdbVersion.class)
  void countCarriesTheRequiredVersion(RdbVersion version) {
    CutCount.Builder count = CutCount.newBuilder();
    LocalBackupSnapshots.requireVersion(count, version);
    LocalBackupSnapshots.requireVersion(count, RdbVersion.REDIS_7_0);

    assertThat(LocalBackupSnapshots.requiredVersion(count.build())).isEqualTo(version);
  }

  @ParameterizedTest
  @CsvSource({"5, false, 14, new", "5, true, 10, old", "4, false, 10, old"})
  void ambiguousStreamSelectsVersionAndDialect(
      int level, boolean old, int version, String listpacks) {
    BackupWriter file = new BackupWriter((bytes, from, length) -> {}, old);
    file.begin(
        MetadataState.newBuilder().setFeatureLevel(level).build(),
        0,
        List.of(CutCount.newBuilder().setAmbiguousStreams(true).build()),
        "test");

    assertThat(file.hasUnpaddedStreams()).isEqualTo(listpacks.equals("new"));
    assertThat(file.end())
        .returns(version, BackupReport::getRdbVersion)
        .returns(listpacks, BackupReport::getListpacks);
  }

  private final class SlowNode implements BackupRpc {
    @Override
    public void schedule(Node node, CutRequest request) throws IOException {
      if (node.getId().equals("dead")) {
        throw new IOException("connection refused");
      }
    }

    @Override
    public long hold(Node node, CutRequest request, Duration maxHold) {
      return 1;
    }

    @Override
    public MakeCutResponse take(Node node, CutRequest request) {
      return MakeCutResponse.newBuilder().setTerm(1).build();
    }

    @Override
    public void readEffects(Node node, CutRequest request, Consumer<CutEffects> output) {}

    @Override
    public void addEffects(Node node, CutRequest request, CutEffects effects) {}

    @Override
    public void count(Node node, CutRequest request, Consumer<CutCount> output) throws IOException {
      if (request.getGroupId().equals("full")) {
        throw new IOException(ProtocolMessage.NO_HEAP_FOR_COPY.text());
      }
      output.accept(CutCount.newBuilder().setDone(true).build());
    }

    @Override
    public void export(Node node, CutRequest request, Consumer<CutPiece> output) {
      for (int second = 0; second < MINUTES * 60 && request.getGroupId().equals("slow"); second++) {
        nowMillis.addAndGet(1000);
        output.accept(CutPiece.getDefaultInstance());
      }
    }

    @Override
    public void keepAlive(Node node, CutRequest request) {
      if (request.getGroupId().equals("waiting")) {
        keepAlives.incrementAndGet();
      }
    }

    @Override
    public void release(Node node, CutRequest request) {}
  }
}
