package io.flotilla.node.rollback;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.metadata.HistoryFile;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.proto.history.Generation;
import io.flotilla.proto.history.GroupProgress;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node and a peer that witnesses its generations, through crashes and rollbacks. */
final class DirectoryHistoryTest {
  private static final NodeId NODE = new NodeId("a".repeat(40));
  private static final NodeId WITNESS = new NodeId("b".repeat(40));
  private static final GroupId GROUP = new GroupId(new UUID(0, 1));

  private final Path directory;
  private final Path file;
  private final DirectoryHistory witness;
  private DirectoryHistory node;
  private long index;

  DirectoryHistoryTest(@TempDir Path directory, @TempDir Path ofWitness) throws IOException {
    this.directory = directory;
    file = directory.resolve(HistoryFile.NAME);
    witness = open(ofWitness);
    node = open(directory);
  }

  private static DirectoryHistory open(Path directory) throws IOException {
    return open(directory, "cluster");
  }

  private static DirectoryHistory open(Path directory, String cluster) throws IOException {
    return new DirectoryHistory(
        directory, cluster, 1, List::of, new RefusedCopies(() -> 0), reason -> {});
  }

  private void append() {
    node.advance(
        Map.of(GROUP.toString(), GroupProgress.newBuilder().setLastIndex(++index).build()));
  }

  private void appendAndReport() throws IOException {
    append();
    witness.observe(NODE, node.save());
  }

  private boolean handshake() {
    return node.verify(WITNESS, witness.lastSeen(NODE), witness.recentRuns()) == null;
  }

  private void restoreCopyOfRunningNode() throws IOException {
    appendAndReport();
    byte[] copy = Files.readAllBytes(file);
    appendAndReport();
    Files.write(file, copy);
    node = open(directory);
  }

  @Test
  void copyOfARunningNodeIsRejectedUntilARecovery() throws IOException {
    restoreCopyOfRunningNode();
    assertThat(handshake()).isFalse();
    node.save();
    assertThat(open(directory).isRejected()).isTrue();
    assertThat(open(directory, "recovered").isRejected()).isFalse();
  }

  @Test
  void copyCannotOvertakeWhatThePeerHasSeen() throws IOException {
    restoreCopyOfRunningNode();
    for (int run = 0; run < 5; run++) {
      appendAndReport();
      appendAndReport();
      node = open(directory);
    }
    assertThat(handshake()).isFalse();
  }

  @Test
  void copyFromAVersionWithoutHistoryIsRejected() throws IOException {
    appendAndReport();
    Files.delete(file);
    node = open(directory);
    appendAndReport();
    assertThat(handshake()).isFalse();
  }

  @Test
  void crashesAndLateReportsCauseNoRejection() throws IOException {
    Random random = new Random(54);
    List<Generation> report = List.of();
    for (int i = 0; i < 400; i++) {
      switch (random.nextInt(4)) {
        case 0 -> node = open(directory);
        case 1 -> append();
        case 2 -> report = node.save();
        default -> witness.observe(NODE, report);
      }
      assertThat(handshake()).isTrue();
    }
  }

  @Test
  void peerThatMissedManyRunsCausesNoRejection() throws IOException {
    appendAndReport();
    for (int run = 0; run <= DirectoryHistory.MAX_RUNS; run++) {
      node = open(directory);
      append();
      assertThat(node.save()).hasSizeLessThanOrEqualTo(DirectoryHistory.MAX_RUNS);
    }
    assertThat(handshake()).isTrue();
  }

  @Test
  void damagedFileIsNotTakenForARollback() throws IOException {
    appendAndReport();
    byte[] intact = Files.readAllBytes(file);
    for (int i = 0; i < intact.length; i++) {
      byte[] damaged = intact.clone();
      damaged[i] ^= 1;
      Files.write(file, damaged);
      assertThat(HistoryFile.read(directory)).isNull();
    }
    DirectoryHistory restarted = open(directory);
    node.save();
    assertThat(file).as("a running node repairs it").hasBinaryContent(intact);
    node = restarted;
    assertThat(handshake()).isTrue();
    restoreCopyOfRunningNode();
    assertThat(handshake()).as("a later rollback").isFalse();
  }

  private ReplicaHistory replicas(long applied) {
    return new ReplicaHistory(node, Set.of(GROUP), group -> status(applied, index, true));
  }

  private GroupStatus status(long applied, long flushed, boolean leads) {
    return new GroupStatus(
        GROUP,
        leads ? GroupStatus.Role.LEADER : GroupStatus.Role.FOLLOWER,
        0,
        1,
        null,
        applied,
        new LogPosition(1, applied),
        0,
        index,
        flushed,
        0,
        -1,
        List.of(),
        List.of(),
        leads ? List.of(new GroupStatus.Follower(WITNESS, index, 0, false)) : List.of());
  }

  /**
   * The status has a match index from before the step-down and a commit index from after it. The
   * follower may have truncated those entries, and crashed before it stored their replacements.
   */
  @Test
  void leaderThatIsDeposedDuringItsStatusReportsNoMatchIndex() {
    index = 10;
    AtomicBoolean leads = new AtomicBoolean(true);
    ReplicaHistory deposed =
        new ReplicaHistory(node, Set.of(), group -> status(10, 10, leads.getAndSet(false)));
    assertThat(deposed.record(Set.of(GROUP))).isEmpty();
  }

  @Test
  void crashWhileADiscardedLogIsRefilledIsNoRollback() {
    index = 10;
    replicas(10).record(Set.of(GROUP));
    index = -1;
    ReplicaHistory rebuilt =
        new ReplicaHistory(node, Set.of(GROUP), group -> status(-1, Math.min(index, 4), false));
    index = 6;
    rebuilt.record(Set.of(GROUP));
    index = 4;
    replicas(-1);
    assertThat(node.isRejected()).isFalse();
    index = 3;
    replicas(-1);
    assertThat(node.rejection()).contains("acknowledged entry 4");
  }

  @Test
  void logBelowTheLeadersMatchIndexIsRejected() {
    index = 10;
    Map<String, Long> acknowledged = requireNonNull(replicas(8).record(Set.of(GROUP)).get(WITNESS));
    assertThat(acknowledged).as("uncommitted entries may be truncated").containsValue(8L);
    ReplicaHistory growing = replicas(8);
    index = 11;
    growing.requireEntries(Map.of(GROUP.toString(), 11L));
    assertThat(node.isRejected()).isFalse();
    replicas(8).requireEntries(Map.of(GROUP.toString(), 12L));
    assertThat(node.rejection()).contains("ends at entry 11");
  }

  @Test
  void logThatIsOlderThanTheHistoryIsRejected() {
    index = 10;
    replicas(10).record(Set.of(GROUP));
    replicas(2).record(Set.of(GROUP));
    index = -1;
    replicas(-1);
    assertThat(node.isRejected()).as("a replay, and a replica that is being rebuilt").isFalse();
    index = 9;
    replicas(2);
    assertThat(node.rejection()).contains("acknowledged entry 10");
  }
}
