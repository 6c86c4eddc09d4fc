package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.lease.ShardLeases;
import io.flotilla.node.shard.readindex.OriginTerm;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Batches the requests that one event loop reads for one shard in a single pass over its ready
 * sockets, and delivers their outcomes.
 *
 * <p>The first request of a pass posts the batcher as a task, which the loop runs after reading all
 * ready sockets. The task submits the pass's writes to the proposer and its reads to the ReadIndex
 * rounds, each as one {@link BatchSlice}. An individual command therefore costs no lock, task or
 * wakeup in either direction.
 *
 * <p>Confined to its event loop.
 */
final class LoopBatcher implements Runnable {
  /**
   * After this many completions, connections are notified before further requests are completed.
   */
  private static final int NOTIFY_BATCH_SIZE = 128;

  final ConnectionLoop loop;
  private final ShardReplica shard;

  private @Nullable BatchSlice writes;
  private @Nullable BatchSlice staleReads;
  private @Nullable ShardStrand[] readers = new ShardStrand[16];
  private int readerCount;
  private boolean posted;

  private final List<ShardStrand> stopped = new ArrayList<>();

  /** Closed connections are removed from that list whenever it has doubled. */
  private int stoppedAfterPurge;

  LoopBatcher(ShardReplica shard, ConnectionLoop loop) {
    this.shard = shard;
    this.loop = loop;
  }

  // ------------------------------------------------------------------------------ submission

  void addWrite(Request request) {
    BatchSlice slice = writes;
    if (slice == null) {
      slice = new BatchSlice(this);
      writes = slice;
      post();
    }
    slice.add(request);
  }

  boolean needsChunking(Request write) {
    return write.chunkedId == 0 && shard.chunkSender.shouldChunk(write);
  }

  /**
   * Replicates a write in chunks ahead of its batch. On success the write then has a chunked
   * command ID.
   */
  void sendChunked(Request write, Consumer<@Nullable Failure> then) {
    var unused =
        shard
            .chunkSender
            .send(write)
            .whenComplete((number, failure) ->
                loop.execute(() -> {
                  write.chunkedId = failure == null ? number : 0;
                  then.accept(failure == null ? null : ChunkedCommandSender.failureOf(failure));
                }));
  }

  void addReader(ShardStrand strand) {
    if (readerCount == readers.length) {
      readers = Arrays.copyOf(readers, readerCount * 2);
    }
    readers[readerCount++] = strand;
    post();
  }

  void addStaleRead(Request request) {
    BatchSlice slice = staleReads;
    if (slice == null) {
      slice = new BatchSlice(this);
      staleReads = slice;
      post();
    }
    slice.add(request);
  }

  private void post() {
    if (!posted) {
      posted = true;
      loop.execute(this);
    }
  }

  /** Submits the collected requests at the end of a pass. */
  @Override
  public void run() {
    posted = false;
    BatchSlice out = writes;
    if (out != null) {
      writes = null;
      shard.submitWrites(out);
    }
    out = staleReads;
    if (out != null) {
      staleReads = null;
      shard.submitStaleReads(out);
    }
    submitReads();
  }

  private void submitReads() {
    BatchSlice leaderReads = null;
    BatchSlice replicaReads = null;
    OriginConfirmedReads confirmed = null;
    BatchSlice leaseReads = null;
    long leaseIndex = readerCount > 0 ? shard.leases.leaderReadIndex() : ShardLeases.NO_LEASE;
    for (int i = 0; i < readerCount; i++) {
      ShardStrand strand = readers[i];
      Request read = strand == null ? null : strand.takeQueued();
      readers[i] = null;
      if (strand != null && strand.originTerm != null) {
        OriginTerm term = strand.originTerm;
        strand.originTerm = null;
        confirmed = confirmed == null ? shard.beginConfirmedReads(this) : confirmed;
        if (confirmed.tryAdd(term, read)) {
          continue;
        }
      }
      while (read != null) {
        Request following = read.next;
        read.next = null;
        if (read.kind == Request.Kind.READ
            && leaseIndex != ShardLeases.NO_LEASE
            && !read.strand().awaitsRound) {
          leaseReads = leaseReads == null ? new BatchSlice(this) : leaseReads;
          leaseReads.add(read);
        } else if (read.kind == Request.Kind.READ) {
          read.strand().awaitsRound = true;
          leaderReads = leaderReads == null ? new BatchSlice(this) : leaderReads;
          leaderReads.add(read);
        } else {
          replicaReads = replicaReads == null ? new BatchSlice(this) : replicaReads;
          replicaReads.add(read);
        }
        read = following;
      }
    }
    readerCount = 0;
    if (leaderReads != null || leaseReads != null) {
      shard.leases.prepareForRead();
    }
    if (leaderReads != null) {
      shard.submitReads(leaderReads);
    }
    if (replicaReads != null) {
      shard.submitReplicaReads(replicaReads);
    }
    if (confirmed != null && confirmed.slice.count > 0) {
      shard.submitConfirmedReads(confirmed);
    }
    if (leaseReads != null) {
      shard.submitLeaseReads(leaseReads, leaseIndex);
    }
  }

  boolean hasLease() {
    return shard.leases.leaderReadIndex() != ShardLeases.NO_LEASE;
  }

  void withdraw(Request request) {
    shard.withdraw(request);
  }

  // ------------------------------------------------------------------------------ completion

  /**
   * Completes a slice's requests and notifies their connections, once each for a small slice. For a
   * large slice the first connections are notified before the rest is completed, so that their
   * clients can proceed meanwhile.
   */
  void complete(BatchSlice slice) {
    shard.released(slice);
    List<ShardStrand> touched = new ArrayList<>();
    int completed = 0;
    for (int i = 0; i < slice.count; i++) {
      Request request = slice.requests[i];
      ShardStrand strand = request.strand;
      if (strand == null || !slice.hasOutcome(i)) {
        continue;
      }
      if (completed >= NOTIFY_BATCH_SIZE && !strand.touched) {
        notifyConnections(touched);
        completed = 0;
      }
      completed++;
      Failure failure = slice.failure();
      if (failure != null && failure.definitelyNotApplied()) {
        shard.chunkSender.discard(request);
      }
      strand.completed(request, failure);
      if (!strand.touched) {
        strand.touched = true;
        strand.lastIndex = Math.max(strand.lastIndex, slice.index);
        touched.add(strand);
      }
      slice.complete(i);
    }
    notifyConnections(touched);
    if (slice.count > 0) {
      Request first = slice.requests[0];
      shard.served(first.kind, first.inWriteBatch);
    }
  }

  private static void notifyConnections(List<ShardStrand> touched) {
    for (int i = 0; i < touched.size(); i++) {
      ShardStrand strand = touched.get(i);
      strand.touched = false;
      strand.finishCompletions();
    }
    touched.clear();
  }

  // ------------------------------------------------------------------------------ backpressure

  /**
   * Whether the strand's connection may keep reading. If not, it is notified when it may resume.
   */
  boolean canKeepReading(ShardStrand strand) {
    if (!shard.hasBackpressure()) {
      return true;
    }
    if (!strand.stopped && strand.listener.readsSocket()) {
      if (stopped.size() > 2 * stoppedAfterPurge) {
        stopped.removeIf(each -> !each.listener.readsSocket());
        stoppedAfterPurge = stopped.size();
      }
      strand.stopped = true;
      stopped.add(strand);
    }
    return false;
  }

  /** Resumes the stopped strands once the shard's backpressure is released. */
  void resumeReading() {
    if (stopped.isEmpty()) {
      return;
    }
    List<ShardStrand> all = List.copyOf(stopped);
    stopped.clear();
    stoppedAfterPurge = 0;
    for (ShardStrand strand : all) {
      strand.stopped = false;
      strand.listener.onBackpressureReleased();
    }
  }
}
