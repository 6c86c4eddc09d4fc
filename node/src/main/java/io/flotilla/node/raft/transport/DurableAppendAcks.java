package io.flotilla.node.raft.transport;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.jspecify.annotations.Nullable;

/**
 * Delays a follower's AppendEntries acknowledgments until the entries are on disk and all earlier
 * appends have been acknowledged.
 *
 * <p>Ratis acknowledges too early in two cases. It immediately acknowledges entries that its log
 * already has, even if they are only queued for writing, and the leader resends entries whenever a
 * response is late or a link breaks. And when entries replace truncated ones, the first may count
 * as flushed before the fsync, because Ratis still compares against the old end of the log. The
 * leader then commits entries that a single crash can lose.
 *
 * <pre>
 *   received     5–7      5–7 again     8
 *   Ratis        …        success       …            nothing is acknowledged yet
 *   on disk      5–7 ───▶ ack      ───▶ ack     ───▶ ack once 8 is on disk too
 * </pre>
 *
 * <p>Neither ordering nor the log's flush index suffices alone. While a truncation waits for the
 * disk, the index refers to the old entries; but the append that caused the truncation completes
 * after it, so the index is accurate once all earlier appends have completed.
 *
 * <p>There is no polling: pending acknowledgments are checked when Ratis completes an append or a
 * heartbeat arrives. Heartbeats and rejections acknowledge nothing and are never delayed.
 */
final class DurableAppendAcks {
  private final Follower follower;
  private final LongSupplier flushedIndex;

  // The fields below are guarded by this.
  private final ArrayDeque<PendingAppend> pending = new ArrayDeque<>();
  private long pendingIndex;
  private int waitingEntries;
  private long waitingBytes;
  private long leaderTerm;

  /** The Ratis replica that appends the entries. */
  @FunctionalInterface
  interface Follower {
    CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto request)
        throws IOException;
  }

  /** An append that was received but not yet acknowledged. */
  private static final class PendingAppend {
    final long leaderTerm;
    final long lastIndex;
    final int entries;
    final long bytes;
    final CompletableFuture<AppendEntriesReplyProto> response = new CompletableFuture<>();

    /** Ratis's success reply; null until it arrives. */
    @Nullable AppendEntriesReplyProto success;

    /**
     * @param entries the number of new entries
     */
    PendingAppend(AppendEntriesRequestProto request, int entries) {
      this.leaderTerm = request.getLeaderTerm();
      this.lastIndex = lastIndex(request);
      this.entries = entries;
      this.bytes = entries == 0 ? 0 : request.getSerializedSize();
    }
  }

  /**
   * @param flushedIndex the last index that the replica's log has fsynced, according to Ratis
   */
  DurableAppendAcks(Follower follower, LongSupplier flushedIndex) {
    this.follower = follower;
    this.flushedIndex = flushedIndex;
  }

  /** Passes an append to Ratis and acknowledges it in order. Must not be called concurrently. */
  CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto request) {
    if (request.getEntriesCount() == 0) {
      completeReady();
      return forward(request);
    }
    PendingAppend append;
    synchronized (this) {
      append = new PendingAppend(request, newEntries(request));
      pendingIndex = append.entries > 0 ? append.lastIndex : pendingIndex;
      pending.add(append);
      waitingEntries += append.entries;
      waitingBytes += append.bytes;
      leaderTerm = Math.max(leaderTerm, append.leaderTerm);
    }
    var unused =
        forward(request)
            .handle((reply, failure) -> {
              onRatisReply(append, reply, failure);
              return null;
            });
    return append.response;
  }

  private CompletableFuture<AppendEntriesReplyProto> forward(AppendEntriesRequestProto request) {
    try {
      return follower.append(request);
    } catch (IOException | RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private void onRatisReply(
      PendingAppend append, @Nullable AppendEntriesReplyProto reply, @Nullable Throwable failure) {
    if (reply != null && reply.getResult() == AppendResult.SUCCESS) {
      synchronized (this) {
        append.success = reply;
      }
    } else {
      synchronized (this) {
        pending.remove(append);
        release(append);
      }
      if (reply != null) {
        append.response.complete(reply);
      } else {
        append.response.completeExceptionally(Objects.requireNonNull(failure));
      }
    }
    completeReady();
  }

  /** Completes every append that can be completed, oldest first. */
  private void completeReady() {
    while (true) {
      PendingAppend oldest;
      boolean deposed;
      synchronized (this) {
        oldest = pending.peek();
        if (oldest == null || oldest.success == null) {
          return;
        }
        deposed = oldest.leaderTerm < leaderTerm;
        if (!deposed && flushedIndex.getAsLong() < oldest.lastIndex) {
          return;
        }
        pending.remove();
        release(oldest);
      }
      if (deposed) { // Its entries may have been truncated without ever being written.
        oldest.response.completeExceptionally(
            new IOException("superseded by a leader with a later term"));
      } else {
        oldest.response.complete(Objects.requireNonNull(oldest.success));
      }
    }
  }

  private void release(PendingAppend append) {
    waitingEntries -= append.entries;
    waitingBytes -= append.bytes;
  }

  /**
   * The number of entries not covered by a pending append from the same leader. Requires the lock.
   */
  private int newEntries(AppendEntriesRequestProto request) {
    int entries = request.getEntriesCount();
    return pending.isEmpty() || request.getLeaderTerm() != leaderTerm
        ? entries
        : Math.clamp(lastIndex(request) - pendingIndex, 0, entries);
  }

  private static long lastIndex(AppendEntriesRequestProto request) {
    return request.getEntries(request.getEntriesCount() - 1).getIndex();
  }

  /**
   * Whether the entries and bytes waiting for the disk would stay within these limits if the append
   * were accepted now.
   */
  synchronized boolean staysWithin(int entries, long bytes, AppendEntriesRequestProto request) {
    int added = request.getEntriesCount() == 0 ? 0 : newEntries(request);
    return added == 0
        || (waitingEntries + added <= entries
            && waitingBytes + request.getSerializedSize() <= bytes);
  }

  /**
   * Already complete if no append is pending; otherwise completes when the caller should check
   * again.
   */
  synchronized CompletableFuture<?> allAcknowledged() {
    PendingAppend newest = pending.peekLast();
    return newest == null
        ? CompletableFuture.completedFuture(null)
        : newest.response.handle((reply, failure) -> null);
  }
}
