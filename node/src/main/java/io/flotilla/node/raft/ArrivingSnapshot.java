package io.flotilla.node.raft;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot on its way from a leader into a replica, piece by piece.
 *
 * <pre>
 *   first piece      what an earlier transfer left is removed
 *   each piece       Ratis writes it to the folder of what arrives
 *   behind the last  all of it is forced to disk; every append is answered
 *   an empty piece   Ratis puts the snapshot in place, under its lock
 * </pre>
 *
 * <p>Ratis does the last three in one go, under the lock for which heartbeats wait. The empty piece
 * is ours: it leaves the lock only some renames.
 *
 * <p>A piece that comes again, because its answer was lost, is answered as before; Ratis would give
 * the whole transfer up. What Ratis does when a snapshot takes the log's place is to forget what is
 * queued for the disk, and to count those appends as under way for ever: hence the waiting.
 */
final class ArrivingSnapshot {
  private final RaftServer.Division replica;
  private final AppendAnswers appends;
  private final SerialExecutor lane;
  private final Executor patient;

  /** The piece that came last; touched in the lane only. */
  private @Nullable Piece last;

  /** The transfer that began last, and the removal of all earlier ones; in the lane only. */
  private @Nullable String currentTransfer;

  private CompletableFuture<Void> removal = CompletableFuture.completedFuture(null);

  private record Piece(
      String transfer, int number, CompletableFuture<InstallSnapshotReplyProto> answer) {
    boolean is(SnapshotChunkProto piece) {
      return transfer.equals(piece.getRequestId()) && number == piece.getRequestIndex();
    }
  }

  /**
   * @param lane what the replica is sent passes here, one by one
   * @param patient threads that may block
   */
  ArrivingSnapshot(
      RaftServer.Division replica, AppendAnswers appends, SerialExecutor lane, Executor patient) {
    this.replica = replica;
    this.appends = appends;
    this.lane = lane;
    this.patient = patient;
  }

  /**
   * Takes a piece in.
   *
   * @param first what comes before a piece that is new
   */
  CompletableFuture<InstallSnapshotReplyProto> take(
      InstallSnapshotRequestProto request, Intake.Check first) {
    SnapshotChunkProto piece = request.getSnapshotChunk();
    return lane.call(() -> {
      Piece known = last;
      if (known != null && known.is(piece)) {
        return known.answer;
      }
      first.require();
      CompletableFuture<InstallSnapshotReplyProto> answer =
          piece.getRequestIndex() == 0
              ? begin(request).thenCompose(removed -> lane.call(() -> write(request)))
              : write(request);
      last = new Piece(piece.getRequestId(), piece.getRequestIndex(), answer);
      return answer;
    });
  }

  /**
   * Supersedes the earlier transfers and removes their files, unless the sender is deposed.
   * Removals run one after another, so that a slow one cannot remove a later transfer's files.
   */
  private CompletableFuture<Void> begin(InstallSnapshotRequestProto request) {
    if (request.getLeaderTerm() >= replica.getInfo().getCurrentTerm()) {
      currentTransfer = request.getSnapshotChunk().getRequestId();
      removal =
          removal
              .exceptionally(failure -> null)
              .thenCompose(done -> patiently(this::removeEarlier));
    }
    return removal;
  }

  private CompletableFuture<InstallSnapshotReplyProto> write(InstallSnapshotRequestProto request)
      throws IOException {
    SnapshotChunkProto piece = request.getSnapshotChunk();
    if (!piece.getDone()) {
      return CompletableFuture.completedFuture(hand(request));
    }
    InstallSnapshotReplyProto written = hand(with(request, piece.toBuilder().setDone(false)));
    if (written.getResult() != InstallSnapshotResult.SUCCESS) {
      return CompletableFuture.completedFuture(written);
    }
    InstallSnapshotRequestProto end =
        with(
            request,
            piece.toBuilder().clearFileChunks().setRequestIndex(piece.getRequestIndex() + 1));
    return patiently(() -> Disk.syncTree(arrived()))
        .thenCompose(forced -> putInPlace(end))
        .thenApply(reply -> reply.toBuilder().setRequestIndex(piece.getRequestIndex()).build());
  }

  private static InstallSnapshotRequestProto with(
      InstallSnapshotRequestProto request, SnapshotChunkProto.Builder piece) {
    return request.toBuilder().setSnapshotChunk(piece).build();
  }

  private CompletableFuture<InstallSnapshotReplyProto> putInPlace(InstallSnapshotRequestProto end) {
    return lane.call(() -> {
      CompletableFuture<?> told = appends.allTold();
      return told.isDone()
          ? CompletableFuture.completedFuture(hand(end))
          : told.thenCompose(all -> putInPlace(end));
    });
  }

  /**
   * Hands a piece to Ratis, in the lane. Ratis takes the members that stand in it for the newest,
   * whatever it answers: so a deposed leader's does not reach it, and one of entries that are
   * committed here comes without them.
   */
  private InstallSnapshotReplyProto hand(InstallSnapshotRequestProto request) throws IOException {
    if (request.getLeaderTerm() < replica.getInfo().getCurrentTerm()) {
      return notLeader(request);
    }
    if (currentTransfer != null
        && !currentTransfer.equals(request.getSnapshotChunk().getRequestId())) {
      throw new IOException("a later snapshot transfer has superseded this one");
    }
    boolean committed =
        request.getSnapshotChunk().getTermIndex().getIndex()
            <= replica.getRaftLog().getLastCommittedIndex();
    return ((RaftServerProtocol) replica)
        .installSnapshot(
            committed
                ? request.toBuilder().clearLastRaftConfigurationLogEntryProto().build()
                : request);
  }

  private InstallSnapshotReplyProto notLeader(InstallSnapshotRequestProto request) {
    RaftRpcRequestProto asked = request.getServerRequest();
    return InstallSnapshotReplyProto.newBuilder()
        .setServerReply(
            RaftRpcReplyProto.newBuilder()
                .setRequestorId(asked.getRequestorId())
                .setReplyId(asked.getReplyId())
                .setRaftGroupId(asked.getRaftGroupId())
                .setCallId(asked.getCallId())
                .setSuccess(false))
        .setTerm(replica.getInfo().getCurrentTerm())
        .setRequestIndex(request.getSnapshotChunk().getRequestIndex())
        .setResult(InstallSnapshotResult.NOT_LEADER)
        .build();
  }

  /** Where Ratis gathers the pieces, in a folder for each transfer. */
  private Path arrived() {
    return replica.getStateMachine().getStateMachineStorage().getTmpDir().toPath();
  }

  private void removeEarlier() throws IOException {
    for (Path transfer : Disk.list(arrived())) {
      Disk.removeTree(transfer);
    }
  }

  /** Work on files that may take long: nobody waits for it in the lane. */
  private CompletableFuture<Void> patiently(FileWork work) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            work.run();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        },
        patient);
  }

  @FunctionalInterface
  private interface FileWork {
    void run() throws IOException;
  }
}
