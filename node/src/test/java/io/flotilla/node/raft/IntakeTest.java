package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What reaches a replica, in which order, and on whose thread. */
class IntakeTest {
  private static final Intake.Check NOTHING = () -> {};

  /** The other threads: what they are given runs when the test says so. */
  private final Queue<Runnable> others = new ArrayDeque<>();

  @TempDir Path arriving;
  private PlayedReplica replica;
  private Intake intake;

  @BeforeEach
  void open() {
    replica = new PlayedReplica(arriving);
    intake = new Intake(replica.division(), others::add);
  }

  private void othersRun() {
    for (Runnable next = others.poll(); next != null; next = others.poll()) {
      next.run();
    }
  }

  @Test
  void theLeadersAppendIsTakenInOnTheThreadThatBringsIt() {
    AppendEntriesRequestProto append = append(5, 1, 1);
    CompletableFuture<AppendEntriesReplyProto> answer = intake.appendNow(append);
    assertThat(replica.appends).hasSize(1);
    assertThat(others).isEmpty();
    assertThat(answer).isNotNull().isNotDone();
    replica.written(0, append);
    assertThat(answer).isDone();
  }

  /** It would wait for Ratis' lock, and a vote may hold that while the disk is slow. */
  @Test
  void itIsNotWhileSomebodyIsInside() {
    CompletableFuture<String> vote =
        intake.inTurn(() -> CompletableFuture.completedFuture("granted"));
    assertThat(intake.appendNow(append(5, 1, 1))).isNull();
    CompletableFuture<AppendEntriesReplyProto> answer =
        intake.appendInTurn(append(5, 1, 1), NOTHING);
    assertThat(replica.appends).isEmpty();
    othersRun();
    assertThat(vote).isCompletedWithValue("granted");
    assertThat(replica.appends).hasSize(1);
    assertThat(answer).isNotDone();
    assertThat(intake.appendNow(append(5, 2, 2))).isNotNull();
  }

  @Test
  void anotherLeadersAppendIsForOthersAndLookedAtFirst() {
    assertThat(intake.appendNow(append(6, 1, 1))).isNull();
    CompletableFuture<AppendEntriesReplyProto> answer =
        intake.appendInTurn(
            append(6, 1, 1),
            () -> {
              throw new IOException("the disk is full");
            });
    othersRun();
    assertThat(answer).isCompletedExceptionally();
    assertThat(replica.appends).isEmpty();
  }

  /** Ratis' log blocks whoever brings more than it can queue. */
  @Test
  void whatTheDiskCannotTakeAtOnceIsForOthers() {
    assertThat(intake.appendNow(append(5, 1, Intake.QUEUED_ENTRIES_MOST))).isNotNull();
    long next = Intake.QUEUED_ENTRIES_MOST + 1;
    assertThat(intake.appendNow(append(5, next, next))).isNull();
    assertThat(intake.appendNow(append(5, 1, 3))).as("sent again").isNotNull();
  }

  @Test
  void theEndOfASnapshotComesByItselfWhenAllIsForcedAndEveryAppendAnswered() {
    AppendEntriesRequestProto append = append(5, 1, 1);
    assertThat(intake.appendNow(append)).isNotNull();
    CompletableFuture<InstallSnapshotReplyProto> first = intake.install(piece(0, false), NOTHING);
    othersRun();
    assertThat(first).isDone();
    CompletableFuture<InstallSnapshotReplyProto> last = intake.install(piece(1, true), NOTHING);
    othersRun();
    assertThat(replica.pieces).hasSize(2);
    assertThat(replica.pieces.getLast().getSnapshotChunk().getDone()).isFalse();
    assertThat(last).isNotDone();

    replica.written(0, append);
    othersRun();
    assertThat(replica.pieces).hasSize(3);
    SnapshotChunkProto end = replica.pieces.getLast().getSnapshotChunk();
    assertThat(end.getDone()).isTrue();
    assertThat(end.getFileChunksList()).isEmpty();
    assertThat(end.getRequestIndex()).isEqualTo(2);
    assertThat(last.join().getRequestIndex()).as("the answer names the piece").isEqualTo(1);
  }

  /** While it is forced to disk, which may take seconds, the replica hears its leader. */
  @Test
  void nobodyWaitsWhileASnapshotIsForced() {
    CompletableFuture<InstallSnapshotReplyProto> last = intake.install(piece(1, true), NOTHING);
    others.remove().run();
    assertThat(others).as("what forces it").hasSize(1);
    assertThat(intake.appendNow(append(5, 1, 1))).isNotNull();
    assertThat(last).isNotDone();
  }

  /** Its answer was lost; Ratis would give the transfer up. */
  @Test
  void aPieceThatComesAgainIsAnsweredAsBefore() {
    arrives(piece(0, false));
    for (boolean done : new boolean[] {false, true}) {
      int number = done ? 2 : 1;
      CompletableFuture<InstallSnapshotReplyProto> answer =
          intake.install(piece(number, done), NOTHING);
      CompletableFuture<InstallSnapshotReplyProto> again =
          intake.install(piece(number, done), NOTHING);
      othersRun();
      assertThat(again.join()).isEqualTo(answer.join());
    }
    assertThat(replica.pieces)
        .extracting(piece -> piece.getSnapshotChunk().getRequestIndex())
        .containsExactly(0, 1, 2, 3);
  }

  @Test
  void theFirstPieceRemovesWhatEarlierTransfersLeft() throws IOException {
    Path left = Files.createDirectories(arriving.resolve("snapshot-earlier")).resolve("piece");
    Files.writeString(left, "some megabytes");
    InstallSnapshotRequestProto first = piece(0, false);
    arrives(
        first.toBuilder()
            .setLeaderTerm(4)
            .setSnapshotChunk(
                first.getSnapshotChunk().toBuilder().setRequestId("a deposed leader's"))
            .build());
    assertThat(left).exists();

    arrives(first);
    assertThat(arriving).isEmptyDirectory();
    assertThat(replica.pieces).hasSize(1);
  }

  /** The later transfer removes the files that the earlier one is about to publish. */
  @Test
  void transferThatIsSupersededBeforeItsEndIsNotPublished() {
    AppendEntriesRequestProto append = append(5, 1, 1);
    var unused = intake.appendNow(append);
    CompletableFuture<InstallSnapshotReplyProto> earlier = intake.install(piece(0, true), NOTHING);
    othersRun();
    InstallSnapshotRequestProto.Builder later = piece(0, false).toBuilder();
    later.getSnapshotChunkBuilder().setRequestId("later");
    arrives(later.build());

    replica.written(0, append);
    othersRun();

    assertThat(replica.pieces).noneMatch(piece -> piece.getSnapshotChunk().getDone());
    assertThat(earlier).isCompletedExceptionally();
  }

  /** Ratis takes the members that stand in a piece for the newest, whatever it answers. */
  @Test
  void membersOfALongGoneTimeDoNotReachRatis() {
    CompletableFuture<InstallSnapshotReplyProto> deposed =
        intake.install(piece(1, false).toBuilder().setLeaderTerm(4).build(), NOTHING);
    othersRun();
    assertThat(deposed.join().getResult()).isEqualTo(InstallSnapshotResult.NOT_LEADER);
    assertThat(deposed.join().getTerm()).isEqualTo(5);
    assertThat(replica.pieces).isEmpty();

    arrives(piece(2, false));
    assertThat(replica.pieces.getLast().hasLastRaftConfigurationLogEntryProto()).isTrue();
    replica.committed = 100;
    arrives(piece(3, false));
    assertThat(replica.pieces.getLast().hasLastRaftConfigurationLogEntryProto()).isFalse();
  }

  private void arrives(InstallSnapshotRequestProto piece) {
    var unused = intake.install(piece, NOTHING);
    othersRun();
  }

  private static RaftRpcRequestProto fromTheLeader() {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(PlayedReplica.LEADER.toByteString())
        .build();
  }

  private static AppendEntriesRequestProto append(long term, long first, long last) {
    AppendEntriesRequestProto.Builder append =
        AppendEntriesRequestProto.newBuilder()
            .setServerRequest(fromTheLeader())
            .setLeaderTerm(term);
    for (long i = first; i <= last; i++) {
      append.addEntries(LogEntryProto.newBuilder().setTerm(term).setIndex(i));
    }
    return append.build();
  }

  /** Of a snapshot at entry 100. */
  private static InstallSnapshotRequestProto piece(int number, boolean last) {
    return InstallSnapshotRequestProto.newBuilder()
        .setServerRequest(fromTheLeader())
        .setLeaderTerm(5)
        .setLastRaftConfigurationLogEntryProto(LogEntryProto.newBuilder().setIndex(7))
        .setSnapshotChunk(
            SnapshotChunkProto.newBuilder()
                .setRequestId("transfer")
                .setRequestIndex(number)
                .setTermIndex(TermIndexProto.newBuilder().setTerm(5).setIndex(100))
                .addFileChunks(FileChunkProto.newBuilder().setChunkIndex(number))
                .setDone(last))
        .build();
  }
}
