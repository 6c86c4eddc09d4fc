package io.flotilla.node.raft.transport;

import io.flotilla.node.raft.storage.DurableFiles;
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
 * Receives a snapshot from the leader, chunk by chunk.
 *
 * <pre>
 *   first chunk     delete the files of earlier transfers
 *   each chunk      Ratis writes it to the staging directory; fsync
 *   after the last  wait until every append is acknowledged
 *   an empty chunk  Ratis installs the snapshot, under its lock
 * </pre>
 *
 * <p>Ratis would do the last three steps at once, under the lock that heartbeats need. This class
 * adds the empty chunk, so that only a few renames and their fsync run under the lock.
 *
 * <p>A chunk that is resent because its response was lost gets the same response; Ratis would abort
 * the transfer. When a snapshot replaces the log, Ratis drops queued writes and leaves those
 * appends in flight forever, hence the wait.
 */
final class IncomingSnapshot {
  private final RaftServer.Division replica;
  private final DurableAppendAcks appends;
  private final SerialExecutor serial;
  private final Executor blockingExecutor;

  /** The most recent chunk; accessed on the serial executor only. */
  private @Nullable Chunk last;

  /** The most recent transfer, and the cleanup of all earlier ones; serial executor only. */
  private @Nullable String currentTransfer;

  private CompletableFuture<Void> removal = CompletableFuture.completedFuture(null);

  private record Chunk(
      String transfer, int number, CompletableFuture<InstallSnapshotReplyProto> response) {
    boolean is(SnapshotChunkProto chunk) {
      return transfer.equals(chunk.getRequestId()) && number == chunk.getRequestIndex();
    }
  }

  /**
   * @param serial serializes all RPCs to the replica
   * @param blockingExecutor runs tasks that may block
   */
  IncomingSnapshot(
      RaftServer.Division replica,
      DurableAppendAcks appends,
      SerialExecutor serial,
      Executor blockingExecutor) {
    this.replica = replica;
    this.appends = appends;
    this.serial = serial;
    this.blockingExecutor = blockingExecutor;
  }

  /**
   * Receives a chunk.
   *
   * @param precondition runs before a new chunk is accepted
   */
  CompletableFuture<InstallSnapshotReplyProto> receive(
      InstallSnapshotRequestProto request, InboundRpcQueue.Check precondition) {
    SnapshotChunkProto chunk = request.getSnapshotChunk();
    return serial.call(() -> {
      Chunk known = last;
      if (known != null && known.is(chunk)) {
        return known.response;
      }
      precondition.require();
      CompletableFuture<InstallSnapshotReplyProto> response =
          chunk.getRequestIndex() == 0
              ? begin(request).thenCompose(removed -> serial.call(() -> write(request)))
              : write(request);
      last = new Chunk(chunk.getRequestId(), chunk.getRequestIndex(), response);
      return response;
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
              .thenCompose(done -> runBlocking(this::removeEarlier));
    }
    return removal;
  }

  private CompletableFuture<InstallSnapshotReplyProto> write(InstallSnapshotRequestProto request)
      throws IOException {
    SnapshotChunkProto chunk = request.getSnapshotChunk();
    InstallSnapshotReplyProto written = forward(with(request, chunk.toBuilder().setDone(false)));
    if (written.getResult() != InstallSnapshotResult.SUCCESS) {
      return CompletableFuture.completedFuture(written);
    }
    // One fsync of the whole file would delay the logs of all groups on this disk.
    CompletableFuture<Void> fsync = runBlocking(() -> DurableFiles.syncTree(stagingDirectory()));
    if (!chunk.getDone()) {
      return fsync.thenApply(synced -> written);
    }
    InstallSnapshotRequestProto end =
        with(
            request,
            chunk.toBuilder().clearFileChunks().setRequestIndex(chunk.getRequestIndex() + 1));
    return fsync
        .thenCompose(synced -> install(end))
        .thenApply(reply -> reply.toBuilder().setRequestIndex(chunk.getRequestIndex()).build());
  }

  private static InstallSnapshotRequestProto with(
      InstallSnapshotRequestProto request, SnapshotChunkProto.Builder chunk) {
    return request.toBuilder().setSnapshotChunk(chunk).build();
  }

  private CompletableFuture<InstallSnapshotReplyProto> install(InstallSnapshotRequestProto end) {
    return serial.call(() -> {
      CompletableFuture<?> acknowledged = appends.allAcknowledged();
      return acknowledged.isDone()
          ? CompletableFuture.completedFuture(forward(end))
          : acknowledged.thenCompose(all -> install(end));
    });
  }

  /**
   * Passes a chunk to Ratis, on the serial executor. Ratis adopts the configuration in the request
   * whatever it responds, so a deposed leader's request is not passed on, and the configuration is
   * stripped if the snapshot covers only entries already committed here.
   */
  private InstallSnapshotReplyProto forward(InstallSnapshotRequestProto request)
      throws IOException {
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
    RaftRpcRequestProto rpc = request.getServerRequest();
    return InstallSnapshotReplyProto.newBuilder()
        .setServerReply(
            RaftRpcReplyProto.newBuilder()
                .setRequestorId(rpc.getRequestorId())
                .setReplyId(rpc.getReplyId())
                .setRaftGroupId(rpc.getRaftGroupId())
                .setCallId(rpc.getCallId())
                .setSuccess(false))
        .setTerm(replica.getInfo().getCurrentTerm())
        .setRequestIndex(request.getSnapshotChunk().getRequestIndex())
        .setResult(InstallSnapshotResult.NOT_LEADER)
        .build();
  }

  /** Ratis's staging directory, with a subdirectory per transfer. */
  private Path stagingDirectory() {
    return replica.getStateMachine().getStateMachineStorage().getTmpDir().toPath();
  }

  private void removeEarlier() throws IOException {
    for (Path transfer : DurableFiles.list(stagingDirectory())) {
      DurableFiles.removeTree(transfer);
    }
  }

  /** Runs slow file I/O off the serial executor. */
  private CompletableFuture<Void> runBlocking(FileWork work) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            work.run();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        },
        blockingExecutor);
  }

  @FunctionalInterface
  private interface FileWork {
    void run() throws IOException;
  }
}
