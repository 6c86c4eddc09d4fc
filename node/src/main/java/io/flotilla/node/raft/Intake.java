package io.flotilla.node.raft;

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
 * The door of one replica: what other members send it passes one by one, over whichever transport
 * it came.
 *
 * <p>Ratis throws where two threads append at once, and then counts an append as under way for
 * ever; a replica in that state never stands for election. And it has one lock for a replica, which
 * it holds while a vote is forced to disk and while a snapshot takes its place. A thread that
 * serves others too must not wait for it, so it takes in an append itself only if nobody is inside
 * and nothing but the log changes; all else waits here in its order, for threads that may block.
 */
final class Intake {
  /**
   * Entries that wait for the disk before whoever must not block leaves them to others: a quarter
   * of the tasks that Ratis' log takes without blocking, because an entry may bring two more that
   * change the segment.
   */
  static final int QUEUED_ENTRIES_MOST = RatisSettings.LOG_QUEUE_TASKS / 4;

  /** Their bytes, for the same reason. */
  private static final long QUEUED_BYTES_MOST = RatisSettings.LOG_QUEUE_BYTES / 2;

  /** As long as a leader waits for an answer. */
  private static final TimeDuration PATIENCE =
      TimeDuration.valueOf(RatisSettings.REQUEST_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);

  private final RaftServer.Division replica;
  private final AppendAnswers answers;
  private final SerialExecutor lane;
  private final ArrivingSnapshot arriving;

  /**
   * @param patient threads that may block
   */
  Intake(RaftServer.Division replica, Executor patient) {
    this.replica = replica;
    this.answers =
        new AppendAnswers(
            ((RaftServerAsynchronousProtocol) replica)::appendEntriesAsync,
            () -> replica.getRaftLog().getFlushIndex());
    this.lane = new SerialExecutor(patient);
    this.arriving = new ArrivingSnapshot(replica, answers, lane, patient);
  }

  boolean isOf(RaftServer.Division division) {
    return replica.equals(division);
  }

  /** Not if the replica is being closed; its group may be opened again, as another. */
  boolean isOpen() {
    return replica.getInfo().isAlive();
  }

  /**
   * Takes an append in on this thread, which must not block.
   *
   * @return null if that might block: then it is for {@link #appendInTurn}
   */
  @Nullable CompletableFuture<AppendEntriesReplyProto> appendNow(
      AppendEntriesRequestProto request) {
    if (!answers.staysWithin(QUEUED_ENTRIES_MOST, QUEUED_BYTES_MOST, request) || !lane.tryEnter()) {
      return null;
    }
    try {
      return isRoutine(request) ? answers.append(request) : null;
    } finally {
      lane.leave();
    }
  }

  /**
   * Takes an append in behind all that came before it, and when the disk has room for it: where
   * Ratis' log is full, it waits under a lock of its own.
   *
   * @param notRoutine what comes first where the append may change the replica's term or leader
   */
  CompletableFuture<AppendEntriesReplyProto> appendInTurn(
      AppendEntriesRequestProto request, Check notRoutine) {
    return lane.call(() -> {
      if (!answers.staysWithin(QUEUED_ENTRIES_MOST, QUEUED_BYTES_MOST, request)) {
        IOUtils.getFromFuture(answers.allTold(), () -> "what the disk has not taken yet", PATIENCE);
      }
      if (!isRoutine(request)) {
        notRoutine.require();
      }
      return answers.append(request);
    });
  }

  /** Throws where something must not go on. */
  @FunctionalInterface
  interface Check {
    void require() throws IOException;
  }

  /**
   * Whether the entries come from the leader whom the replica follows, so that nothing changes but
   * its log.
   */
  private boolean isRoutine(AppendEntriesRequestProto request) {
    DivisionInfo info = replica.getInfo();
    RaftPeerId leader = info.getLeaderId();
    return info.isFollower()
        && info.getCurrentTerm() == request.getLeaderTerm()
        && leader != null
        && leader.toByteString().equals(request.getServerRequest().getRequestorId());
  }

  /**
   * Takes in a piece of a snapshot.
   *
   * @param first what comes before a piece that is new
   */
  CompletableFuture<InstallSnapshotReplyProto> install(
      InstallSnapshotRequestProto piece, Check first) {
    return arriving.take(piece, first);
  }

  /** Does what may change the replica's term or vote, behind all that came before it. */
  <T> CompletableFuture<T> inTurn(Callable<? extends CompletionStage<T>> work) {
    return lane.call(work);
  }
}
