package io.flotilla.node.raft.transport;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.storage.StagedSnapshots;
import java.io.IOException;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.apache.ratis.statemachine.StateMachine;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives a snapshot from the leader, chunk by chunk.
 *
 * <pre>
 *   each chunk      Ratis checks the sender, but gets no data; {@link StagedSnapshots} writes it
 *   after the last  fsync and verify the file; wait until every append is acknowledged
 *   then            Ratis installs the snapshot, under its lock
 * </pre>
 *
 * <p>Ratis would do all this under the lock that heartbeats need, and could not resume a transfer.
 * When a snapshot replaces the log, Ratis drops queued writes and leaves those appends in flight
 * forever, hence the wait.
 *
 * <p>Invariant: a chunk is handled only after the previous one is complete, including its
 * installation, so nothing changes a file between its verification and Ratis's rename.
 */
final class IncomingSnapshot {
  private static final Logger log = LoggerFactory.getLogger(IncomingSnapshot.class);

  /**
   * In the request id of a sender that can resume, separates the file's fingerprint from the
   * attempt. Replies to it carry the received bytes as their snapshot index.
   */
  static final char ATTEMPT_SEPARATOR = '~';

  /** Limits the chunks that wait for a slow disk while their senders time out and send more. */
  static final long MAX_QUEUED_BYTES = 2L * LinkWindow.MAX_BYTES;

  /** Each chunk counts as at least this large, which limits the number of empty ones. */
  private static final int MIN_CHUNK_BYTES = 64 << 10;

  private final RaftServer.Division replica;
  private final DurableAppendAcks appends;
  private final SerialExecutor serial;
  private final Executor blockingExecutor;

  /** Created with the first chunk. */
  private @Nullable StagedSnapshots staged;

  // Guarded by this object's monitor.
  private CompletableFuture<Void> lastHandled = CompletableFuture.completedFuture(null);
  private long queuedBytes;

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
   * @param precondition runs before the chunk is accepted
   */
  CompletableFuture<InstallSnapshotReplyProto> receive(
      InstallSnapshotRequestProto request, InboundRpcQueue.Check precondition) {
    int bytes = Math.max(MIN_CHUNK_BYTES, request.getSerializedSize());
    CompletableFuture<Void> handled = new CompletableFuture<>();
    CompletableFuture<Void> previous;
    synchronized (this) {
      if (queuedBytes + bytes > MAX_QUEUED_BYTES) {
        return CompletableFuture.failedFuture(
            new IOException("the replica is waiting for its disk"));
      }
      queuedBytes += bytes;
      previous = lastHandled;
      lastHandled = handled;
    }
    CompletableFuture<InstallSnapshotReplyProto> response =
        previous.thenCompose(turn -> serial.call(() -> handle(request, precondition)));
    var unused =
        response
            .thenCompose(reply -> removeObsolete(request, reply))
            .whenComplete((done, failure) -> {
              synchronized (this) {
                queuedBytes -= bytes;
              }
              handled.complete(null);
            });
    return response;
  }

  private CompletableFuture<InstallSnapshotReplyProto> handle(
      InstallSnapshotRequestProto request, InboundRpcQueue.Check precondition) throws IOException {
    precondition.require();
    SnapshotChunkProto chunk = request.getSnapshotChunk();
    InstallSnapshotReplyProto accepted = forward(withoutData(request, false));
    if (accepted.getResult() != InstallSnapshotResult.SUCCESS) {
      return CompletableFuture.completedFuture(replyTo(chunk, accepted));
    }
    CompletableFuture<Long> written = callBlocking(() -> write(request));
    if (chunk.getDone()) {
      InstallSnapshotRequestProto end = withoutData(request, true);
      return written.thenCompose(bytes -> install(end)).thenApply(reply -> replyTo(chunk, reply));
    }
    return written.thenApply(bytes ->
        chunk.getRequestId().indexOf(ATTEMPT_SEPARATOR) < 0
            ? replyTo(chunk, accepted)
            : accepted.toBuilder().setSnapshotIndex(bytes).build());
  }

  /** Returns the number of bytes that the file has. */
  private long write(InstallSnapshotRequestProto request) throws IOException {
    SnapshotChunkProto chunk = request.getSnapshotChunk();
    StagedSnapshots files = staged();
    StagedSnapshots.Id id = idOf(chunk);
    if (chunk.getRequestIndex() == 0) {
      String sender = request.getServerRequest().getRequestorId().toStringUtf8();
      files.begin(sender, id, chunk.getTotalSize());
    }
    long bytes = 0;
    for (FileChunkProto part : chunk.getFileChunksList()) {
      bytes = files.write(id, part.getOffset(), part.getData().asReadOnlyByteBuffer());
    }
    if (chunk.getDone()) {
      files.verify(id);
    }
    return bytes;
  }

  private CompletableFuture<Boolean> removeObsolete(
      InstallSnapshotRequestProto request, InstallSnapshotReplyProto reply) {
    if (!request.getSnapshotChunk().getDone()
        || reply.getResult() != InstallSnapshotResult.SUCCESS) {
      return CompletableFuture.completedFuture(false);
    }
    return callBlocking(() -> {
      try {
        staged().clear();
        return true;
      } catch (IOException e) {
        log.warn("cannot delete partly received snapshots: replica={}", replica, e);
        return false;
      }
    });
  }

  /** The directory of a closed replica may belong to its successor. */
  private StagedSnapshots staged() throws IOException {
    if (!replica.getInfo().isAlive()) {
      throw new IOException("the replica is closed");
    }
    if (staged == null) {
      StateMachine machine = replica.getStateMachine();
      staged =
          machine instanceof StagedSnapshots.Provider provider
              ? provider.stagedSnapshots()
              : new StagedSnapshots(machine.getStateMachineStorage().getTmpDir().toPath());
    }
    return staged;
  }

  private static StagedSnapshots.Id idOf(SnapshotChunkProto chunk) {
    String id = chunk.getRequestId();
    int separator = id.indexOf(ATTEMPT_SEPARATOR);
    return new StagedSnapshots.Id(
        new LogPosition(chunk.getTermIndex().getTerm(), chunk.getTermIndex().getIndex()),
        separator < 0 ? id : id.substring(0, separator));
  }

  /** Ratis takes each of these for the first chunk of a transfer. */
  private static InstallSnapshotRequestProto withoutData(
      InstallSnapshotRequestProto request, boolean install) {
    SnapshotChunkProto chunk = request.getSnapshotChunk();
    return request.toBuilder()
        .setSnapshotChunk(
            chunk.toBuilder()
                .clearFileChunks()
                .setRequestId(idOf(chunk).name())
                .setRequestIndex(0)
                .setDone(install))
        .build();
  }

  private static InstallSnapshotReplyProto replyTo(
      SnapshotChunkProto chunk, InstallSnapshotReplyProto reply) {
    return reply.toBuilder().setRequestIndex(chunk.getRequestIndex()).build();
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

  /** Runs slow file I/O off the serial executor. */
  private <T> CompletableFuture<T> callBlocking(Callable<T> work) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            return work.call();
          } catch (Exception e) {
            throw new CompletionException(e);
          }
        },
        blockingExecutor);
  }
}
