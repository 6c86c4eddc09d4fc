package io.flotilla.node.raft.transport;

import java.io.IOException;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.RaftServerAsynchronousProtocol;
import org.apache.ratis.util.IOUtils;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;

/**
 * Serializes the RPCs that other members send to one replica, for either transport.
 *
 * <p>If two threads append concurrently, Ratis throws and then considers an append in flight
 * forever; such a replica never campaigns. Ratis also holds one lock per replica while it fsyncs a
 * vote or installs a snapshot. A shared I/O thread must not wait for that lock, so it runs an
 * append itself only if no other RPC is running and the log only grows. Everything else is queued
 * in order for threads that may block.
 */
public final class InboundRpcQueue {
  /** Capacity of the Ratis log writer's task queue; submitters block when it is full. */
  public static final int LOG_QUEUE_TASKS = 4096;

  /** Capacity of that queue in bytes. */
  public static final long LOG_QUEUE_BYTES = 64L << 20;

  /**
   * Limit on entries waiting for the disk, above which a non-blocking caller leaves the append to
   * another thread: a quarter of the tasks that Ratis's log queues without blocking, because an
   * entry may add two more to roll the segment.
   */
  public static final int MAX_QUEUED_ENTRIES = LOG_QUEUE_TASKS / 4;

  /** The corresponding limit in bytes. */
  private static final long MAX_QUEUED_BYTES = LOG_QUEUE_BYTES / 2;

  /**
   * Longer appends come from catching up. On a node that has just started, they would keep the I/O
   * thread from its clients and the other groups for a second or more.
   */
  public static final int MAX_INLINE_ENTRIES = 64;

  /** Matches the leader's RPC timeout. */
  private static final TimeDuration FLUSH_TIMEOUT =
      TimeDuration.valueOf(RpcTimeouts.REQUEST_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);

  /** Fewer RPCs than this may wait for any length of time. */
  private static final int MAX_BLOCKED_RPCS = 8;

  private final RaftServer.Division replica;
  private final DurableAppendAcks acks;
  private final SerialExecutor serial;
  private final IncomingSnapshot incomingSnapshot;
  private final LeaderCompleteness completeness;

  /**
   * @param blockingExecutor runs tasks that may block
   */
  public InboundRpcQueue(RaftServer.Division replica, Executor blockingExecutor) {
    this.replica = replica;
    this.completeness = new LeaderCompleteness(replica);
    this.acks = new DurableAppendAcks(this::append, () -> replica.getRaftLog().getFlushIndex());
    this.serial = new SerialExecutor(blockingExecutor);
    this.incomingSnapshot = new IncomingSnapshot(replica, acks, serial, blockingExecutor);
  }

  /** A replica's state machine may implement this. */
  public interface AppendListener {
    void beforeAppend(AppendEntriesRequestProto request);
  }

  private CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto request)
      throws IOException {
    if (replica.getStateMachine() instanceof AppendListener listener) {
      listener.beforeAppend(request);
    }
    return ((RaftServerAsynchronousProtocol) replica).appendEntriesAsync(request);
  }

  boolean isOf(RaftServer.Division division) {
    return replica.equals(division);
  }

  /** False once the replica is closing; its group may be reopened as a new replica. */
  boolean isOpen() {
    return replica.getInfo().isAlive();
  }

  /**
   * Appends on the calling thread, without blocking.
   *
   * @return null if the append might block; use {@link #enqueueAppend} then
   */
  public @Nullable CompletableFuture<AppendEntriesReplyProto> tryAppend(
      AppendEntriesRequestProto request) {
    if (request.getEntriesCount() > MAX_INLINE_ENTRIES
        || !acks.staysWithin(MAX_QUEUED_ENTRIES, MAX_QUEUED_BYTES, request)
        || !serial.tryEnter()) {
      return null;
    }
    try {
      return isFromCurrentLeader(request) && !mayTruncate(request) ? acks.append(request) : null;
    } finally {
      serial.leave();
    }
  }

  /** A truncation lowers the durability marker, which is fsynced on the appending thread. */
  private boolean mayTruncate(AppendEntriesRequestProto request) {
    return request.getEntriesCount() > 0
        && request.getEntries(0).getIndex() < replica.getRaftLog().getNextIndex();
  }

  /** Runs the task on the calling thread unless an RPC is running; returns whether it did. */
  boolean tryRun(Runnable task) {
    if (!serial.tryEnter()) {
      return false;
    }
    try {
      task.run();
      return true;
    } finally {
      serial.leave();
    }
  }

  /**
   * Appends after all earlier RPCs, once the log's write queue has capacity: when it is full, Ratis
   * blocks while holding a lock.
   *
   * @param beforeLeaderChange runs first if the append may change the replica's term or leader
   */
  public CompletableFuture<AppendEntriesReplyProto> enqueueAppend(
      AppendEntriesRequestProto request, Check beforeLeaderChange) {
    if (isBlocked()) {
      return rejectAsBlocked();
    }
    return serial.call(() -> {
      if (!acks.staysWithin(MAX_QUEUED_ENTRIES, MAX_QUEUED_BYTES, request)) {
        IOUtils.getFromFuture(acks.allAcknowledged(), () -> "pending log writes", FLUSH_TIMEOUT);
      }
      if (!isFromCurrentLeader(request)) {
        beforeLeaderChange.require();
      }
      completeness.require(request);
      return acks.append(request);
    });
  }

  /** A precondition; throws to reject the RPC. */
  @FunctionalInterface
  public interface Check {
    void require() throws IOException;
  }

  /** Whether the entries come from the replica's current leader, so that only its log changes. */
  private boolean isFromCurrentLeader(AppendEntriesRequestProto request) {
    DivisionInfo info = replica.getInfo();
    RaftPeerId leader = info.getLeaderId();
    return info.isFollower()
        && info.getCurrentTerm() == request.getLeaderTerm()
        && leader != null
        && leader.toByteString().equals(request.getServerRequest().getRequestorId());
  }

  /**
   * Receives a snapshot chunk.
   *
   * @param precondition runs before a new chunk is accepted
   */
  public CompletableFuture<InstallSnapshotReplyProto> install(
      InstallSnapshotRequestProto chunk, Check precondition) {
    if (chunk.getSnapshotChunk().getRequestIndex() == 0 && isBlocked()) {
      return rejectAsBlocked();
    }
    return incomingSnapshot.receive(
        chunk,
        () -> {
          precondition.require();
          completeness.require(chunk);
        });
  }

  /** Whether queued RPCs have timed out. The leader resends them, which would fill the heap. */
  private boolean isBlocked() {
    return serial.isBlocked(MAX_BLOCKED_RPCS, RpcTimeouts.REQUEST_TIMEOUT);
  }

  private static <T> CompletableFuture<T> rejectAsBlocked() {
    return CompletableFuture.failedFuture(new IOException("the replica is waiting for its disk"));
  }

  /** Runs work that may change the replica's term or vote, after all earlier RPCs. */
  public <T> CompletableFuture<T> enqueue(Callable<? extends CompletionStage<T>> work) {
    return serial.call(work);
  }
}
