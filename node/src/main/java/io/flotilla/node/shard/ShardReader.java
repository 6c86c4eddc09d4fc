package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.timing.Activity;
import io.flotilla.statemachine.apply.BatchItemListener;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs reads on one shard's state machine: the part of the read path that executes on the shard
 * loop.
 *
 * <p>A batch of reads waits until its read index is applied. It then runs at one log position with
 * one <i>now</i>, the later of the replicated clock and the leader's time. A read that encounters
 * an expiration time between the two would depend on a time that no replica has agreed on: under a
 * slower clock the key could reappear. Such reads wait together until the replicated clock reaches
 * their now (a time entry is proposed for this, unless other entries get there first) and then run
 * again (docs/architecture.md#determinism). Later reads from the same connection wait behind them;
 * those from other connections do not.
 *
 * <p>A {@link ReadPass} ends when its budget of bytes and work is used up, and skips connections
 * that have no capacity for replies. The remaining reads are paused, in order per connection, and
 * continue in later passes. They need no new confirmation, since every later state is at least as
 * current as the confirmed one. They have no deadline, since they wait for their client, and they
 * do not count toward the shard's {@link Backpressure}.
 *
 * <p>A read that meets the locks of a transaction across shards is paused too, until they are
 * released or its deadline passes. A read that may be stale ignores them.
 *
 * <p>Confined to the shard loop unless a method states otherwise.
 */
final class ShardReader {
  private final ShardReplica shard;
  private final ShardLoop loop;
  private final ShardStateMachine machine;
  private final LongSupplier nanoTime;
  private final ProposalCounters counters;
  private final Activity activity;
  private final long readDeadlineNanos;
  private final ReadPass pass;
  private final LockedReads locked;

  private final Set<PausedReads> paused = new LinkedHashSet<>();

  /** The paused reads that are waiting only for a pass. */
  private final Deque<PausedReads> ready = new ArrayDeque<>();

  private final OverloadOrder order = new OverloadOrder();

  private boolean passPosted;

  /** Confirmed batches whose read index is not yet applied. */
  private final List<ReadBatch> awaitingApply = new ArrayList<>();

  /** Reads waiting for the replicated clock to reach the batch's now; null if there are none. */
  private @Nullable ReadBatch awaitingClock;

  private boolean advancing;

  /**
   * Whether {@link #awaitingClock} is set. Published to the home loop, whose tick then checks its
   * deadline.
   */
  private volatile boolean hasAwaitingClock;

  /** Batches that did not run immediately, oldest first, for deadline checks. Thread-safe. */
  private final Queue<ReadBatch> outstanding = new ConcurrentLinkedQueue<>();

  private volatile boolean closed;

  ShardReader(ShardReplica shard, ShardLoop loop, ShardStateMachine machine, LocalShards node) {
    this.shard = shard;
    this.loop = loop;
    this.machine = machine;
    this.nanoTime = node.clocks.nanoTime();
    this.counters = node.counters;
    this.activity = node.activity();
    this.readDeadlineNanos = node.settings.readDeadlineNanos();
    this.pass = new ReadPass(shard, machine, node);
    this.locked =
        new LockedReads(shard, machine.locks(), nanoTime, node.settings.outcomeDeadlineNanos());
  }

  /**
   * Runs the batch as soon as its index is applied. May be called from any thread. If the loop is
   * idle, quick reads run on the caller's thread, which saves two context switches. Slow reads
   * never do, because that thread also carries the Raft heartbeats of every group on the node.
   */
  void read(ReadBatch batch) {
    // Decided under exclusive access: afterward the loop may claim a waiting batch and deliver it
    // itself.
    Attempt[] attempt = {Attempt.NOT_RUN};
    if (!batch.mayBeSlow()) {
      boolean unused = loop.tryRun(() -> attempt[0] = runIfQuick(batch));
    }
    if (attempt[0] == Attempt.DONE) {
      batch.deliver();
      return;
    }
    track(batch);
    if (attempt[0] == Attempt.WAITING) {
      return;
    }
    try {
      loop.execute(() -> runAndDeliver(batch));
    } catch (RejectedExecutionException e) {
      if (batch.claim()) {
        batch.fail(ProposalFailures.failure(Proposal.Rejection.CLOSED, null));
      }
    }
  }

  private enum Attempt {
    NOT_RUN,
    WAITING,
    DONE
  }

  private Attempt runIfQuick(ReadBatch batch) {
    if (machine.mayHideFields(shard.readersNowMillis())) {
      return Attempt.NOT_RUN;
    }
    return run(batch) ? Attempt.DONE : Attempt.WAITING;
  }

  /** A closed replica applies nothing and checks no deadlines, so nothing may wait in it. */
  private void track(ReadBatch batch) {
    outstanding.add(batch);
    activity.record();
    if (closed) {
      failOutstanding();
    }
  }

  private void runAndDeliver(ReadBatch batch) {
    if (run(batch)) {
      batch.deliver();
    }
  }

  /** Returns whether this call executed the batch, in which case the caller must deliver it. */
  private boolean run(ReadBatch batch) {
    if (batch.readIndex > machine.appliedIndex() || shard.residency.isUnloaded()) {
      awaitingApply.add(batch);
      return false;
    }
    if (!batch.claim()) {
      return false;
    }
    execute(batch, batch.byLeaderTime ? shard.readersNowMillis() : 0);
    return true;
  }

  private void execute(ReadBatch batch, long nowMillis) {
    BatchItemListener timer = CommandTimer.of(nanoTime, batch.slices);
    pass.begin(false);
    for (BatchSlice slice : batch.slices) {
      @Nullable Reply[] replies = new Reply[slice.count];
      BatchSlice clockSlice = null;
      for (int i = 0; i < slice.count; i++) {
        if (i % ShardStateMachine.PREFETCH_WINDOW == 0) {
          prefetch(slice, i);
        }
        Request request = slice.requests[i];
        ShardStrand strand = requireNonNull(request.strand);
        Reply reply =
            strand.paused != null || startsLockedTransaction(slice, i)
                ? Reply.DEFERRED
                : attempt(request, strand, nowMillis);
        timer.itemCompleted();
        if (reply == null) {
          clockSlice = addAwaitingClock(clockSlice, request, strand);
        } else if (reply instanceof Reply.Deferred) {
          pause(request, strand, batch.byLeaderTime);
        } else {
          replies[i] = reply;
        }
      }
      slice.setOutcome(replies, 0);
      if (clockSlice != null) {
        awaitTime(clockSlice, nowMillis, batch.deadlineNanos);
      }
    }
    if (closed) {
      failPaused();
    } else {
      postPass();
    }
  }

  /**
   * Whether the read is the first of several that must see the same state, and one meets a lock.
   */
  private boolean startsLockedTransaction(BatchSlice slice, int position) {
    return !machine.locks().isEmpty()
        && position + 1 < slice.count
        && slice.requests[position + 1].continuesTransaction()
        && startsLockedReads(
            Arrays.asList(slice.requests).subList(position, slice.count), slice.requests[position]);
  }

  private boolean startsLockedReads(Iterable<Request> reads, Request first) {
    return !first.continuesTransaction()
        && first.strand().waitingForTime == 0
        && locked.blockedKeys(reads) != null;
  }

  /**
   * See {@link ReadPass#read}. A strand never has both paused reads and reads waiting for the
   * clock.
   */
  private @Nullable Reply attempt(Request request, ShardStrand strand, long nowMillis) {
    return strand.waitingForTime > 0 ? null : pass.read(request, nowMillis);
  }

  private static BatchSlice addAwaitingClock(
      @Nullable BatchSlice slice, Request read, ShardStrand strand) {
    BatchSlice clockSlice = slice == null ? new BatchSlice(strand.batcher()) : slice;
    clockSlice.add(read);
    clockSlice.bytes = 0; // already counted in their original slice
    strand.waitingForTime++;
    return clockSlice;
  }

  private void pause(Request read, ShardStrand strand, boolean byLeaderTime) {
    PausedReads reads = strand.paused;
    if (reads == null) {
      reads = new PausedReads(strand);
      strand.paused = reads;
      paused.add(reads);
      reads.reads.add(read);
      continueLater(reads, read);
    } else {
      reads.reads.add(read);
    }
    reads.byLeaderTime |= byLeaderTime;
  }

  private void continueLater(PausedReads reads, Request next) {
    if (locked.addIfBlocked(reads)) {
      return;
    }
    if (next.fits(next.replyCapacity())) {
      makeReady(reads);
    } else {
      reads
          .strand
          .batcher()
          .loop
          .execute(() -> next.whenCapacityAvailable(() -> onLoop(() -> makeReady(reads))));
    }
  }

  private void makeReady(PausedReads reads) {
    if (paused.contains(reads)) {
      if (!reads.hadTurn && order.isNewestFirst(nanoTime.getAsLong())) {
        ready.addFirst(reads);
      } else {
        ready.addLast(reads);
      }
      postPass();
    }
  }

  /**
   * Posts one task at a time, so that entries and new reads wait for one pass only. The batches
   * queued before it share one budget for slow reads.
   */
  private void postPass() {
    if (!passPosted && (!ready.isEmpty() || pass.isExhausted())) {
      passPosted = true;
      onLoop(this::continuePaused);
    }
  }

  private void continuePaused() {
    pass.begin(true);
    for (int n = ready.size(); n > 0 && !closed && !pass.isExhausted(); n--) {
      resume(ready.remove());
    }
    passPosted = false;
    if (!closed) {
      postPass();
    }
  }

  private void resume(PausedReads reads) {
    ShardStrand strand = reads.strand;
    reads.hadTurn = true;
    long nowMillis = reads.byLeaderTime ? shard.readersNowMillis() : 0;
    BatchSlice completed = new BatchSlice(strand.batcher());
    List<Reply> replies = new ArrayList<>();
    BatchSlice clockSlice = null;
    for (Request read = reads.reads.peek(); read != null; read = reads.reads.peek()) {
      long startNanos = read.mayBeSlow() ? nanoTime.getAsLong() : 0;
      Reply reply;
      if (read.isAbandoned() && strand.waitingForTime == 0) {
        order.recordAbandoned(nanoTime.getAsLong());
        reply = Request.ABANDONED;
      } else if (startsLockedReads(reads.reads, read)) {
        reply = Reply.DEFERRED;
      } else {
        reply = attempt(read, strand, nowMillis);
      }
      if (reply instanceof Reply.Deferred) {
        break;
      }
      reads.reads.remove();
      if (reply == null) {
        clockSlice = addAwaitingClock(clockSlice, read, strand);
      } else {
        read.executionNanos = read.mayBeSlow() ? nanoTime.getAsLong() - startNanos : 0;
        completed.add(read);
        replies.add(reply);
      }
    }
    if (completed.count > 0) {
      completed.bytes = 0; // already counted in their original slice
      completed.setOutcome(replies.toArray(Reply[]::new), 0);
      completed.deliver();
    }
    if (reads.reads.isEmpty()) {
      strand.paused = null;
      paused.remove(reads);
    } else {
      continueLater(reads, reads.reads.element());
    }
    if (clockSlice != null) {
      awaitTime(clockSlice, nowMillis, nanoTime.getAsLong() + readDeadlineNanos);
    }
  }

  private void failPaused() {
    locked.clear();
    fail(List.copyOf(paused), ProposalFailures.failure(Proposal.Rejection.CLOSED, null));
  }

  private void fail(List<PausedReads> all, Failure cause) {
    for (PausedReads reads : all) {
      paused.remove(reads);
      reads.strand.paused = null;
      BatchSlice slice = new BatchSlice(reads.strand.batcher());
      reads.reads.forEach(slice::add);
      slice.bytes = 0; // already counted in their original slice
      slice.setOutcome(cause);
      slice.deliver();
    }
  }

  private void prefetch(BatchSlice slice, int from) {
    int to = Math.min(from + ShardStateMachine.PREFETCH_WINDOW, slice.count);
    for (int i = from; i < to; i++) {
      Request read = slice.requests[i];
      machine.addPrefetchHint(read.scope().database(), read.command(), read.argv());
    }
    machine.prefetch();
  }

  private void awaitTime(BatchSlice slice, long nowMillis, long deadlineNanos) {
    counters.behindTime(slice.count);
    ReadBatch waiting = awaitingClock;
    if (waiting == null) {
      waiting = new ReadBatch(new ArrayList<>(2), ReadBatch.ANY_INDEX, deadlineNanos, true);
      awaitingClock = waiting;
      hasAwaitingClock = true;
    }
    ReadBatch.merge(waiting.slices, slice);
    waiting.nowMillis = Math.max(waiting.nowMillis, nowMillis);
    advance();
  }

  private void advance() {
    if (!advancing) {
      advancing = true;
      shard.propose(new TimeEntry());
    }
  }

  /** Called after the state machine has advanced; runs the reads that were waiting for that. */
  void applied() {
    if (!awaitingApply.isEmpty()) {
      long index = machine.appliedIndex();
      for (int i = 0; i < awaitingApply.size(); ) {
        ReadBatch batch = awaitingApply.get(i);
        if (batch.readIndex <= index) {
          awaitingApply.remove(i);
          runAndDeliver(batch);
        } else {
          i++;
        }
      }
    }
    ReadBatch waiting = awaitingClock;
    if (waiting != null && machine.replicatedTimeMillis() >= waiting.nowMillis) {
      takeAwaitingClock(waiting);
      execute(waiting, waiting.nowMillis);
      waiting.deliver();
    }
  }

  /**
   * Runs the reads whose keys are no longer locked, before the next entry can lock them again.
   *
   * @param restored whether a snapshot has replaced the locks
   */
  void resumeUnlocked(boolean restored) {
    List<PausedReads> unblocked = locked.isEmpty() ? List.of() : locked.removeUnblocked(restored);
    if (!unblocked.isEmpty()) {
      pass.begin(false);
      unblocked.forEach(this::resume);
      postPass();
    }
  }

  /** Whether applying the next entry may run reads. */
  boolean awaitsEntry() {
    return !awaitingApply.isEmpty() || awaitingClock != null || !locked.isEmpty();
  }

  private void takeAwaitingClock(ReadBatch waiting) {
    awaitingClock = null;
    hasAwaitingClock = false;
    for (BatchSlice slice : waiting.slices) {
      for (int i = 0; i < slice.count; i++) {
        ShardStrand strand = slice.requests[i].strand;
        if (strand != null) {
          strand.waitingForTime--;
        }
      }
    }
  }

  /** Fails the batches that are past their deadline. Called periodically on the home loop. */
  void tick(long nowNanos) {
    if (!locked.isEmpty()) {
      onLoop(() -> {
        fail(locked.removeExpired(nowNanos), LockWaits.TIMED_OUT);
        fail(locked.removeExcess(nowNanos), LockWaitMemory.FULL);
      });
    }
    if (hasAwaitingClock) {
      onLoop(() -> {
        ReadBatch waiting = awaitingClock;
        if (waiting != null && nowNanos - waiting.deadlineNanos >= 0) {
          takeAwaitingClock(waiting);
          expire(waiting);
        }
      });
    }
    while (true) {
      ReadBatch first = outstanding.peek();
      if (first == null || (!first.isClaimed() && nowNanos - first.deadlineNanos < 0)) {
        return;
      }
      outstanding.poll();
      if (first.claim()) {
        expire(first);
        onLoop(() -> awaitingApply.remove(first)); // The replica may not apply it for long.
      }
    }
  }

  private void expire(ReadBatch batch) {
    counters.unconfirmed(batch.count());
    batch.fail(
        new Failure.Unconfirmed("the shard's replica did not catch up in time for the read"));
  }

  /**
   * Fails all waiting reads when the replica closes. Called on the shard loop, or after it has
   * stopped.
   */
  void close() {
    closed = true;
    failStarted();
    failOutstanding();
  }

  /** Fails the reads that would continue on whatever state the replica has by then. */
  void failStarted() {
    ready.clear();
    ReadBatch batch = awaitingClock;
    if (batch != null) {
      takeAwaitingClock(batch);
      batch.fail(ProposalFailures.failure(Proposal.Rejection.CLOSED, null));
    }
    failPaused();
  }

  private void failOutstanding() {
    for (ReadBatch batch = outstanding.poll(); batch != null; batch = outstanding.poll()) {
      if (batch.claim()) {
        batch.fail(ProposalFailures.failure(Proposal.Rejection.CLOSED, null));
      }
    }
  }

  private void onLoop(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      // The replica is closed and serves no more reads.
      return;
    }
  }

  /** Advances the replicated clock to the time that the waiting reads observed. */
  private final class TimeEntry extends ControlProposal {
    @Override
    LogEntry createEntry(long timestampMillis) {
      return new LogEntry.Advance(timestampMillis);
    }

    @Override
    void applied(LogPosition position) {
      advancing = false;
      ReadBatch waiting = awaitingClock;
      if (waiting != null) {
        // The leader's clock is earlier if it has been reset, or has started another term.
        waiting.nowMillis = Math.min(waiting.nowMillis, shard.readersNowMillis());
        if (machine.replicatedTimeMillis() < waiting.nowMillis) {
          advance();
        }
      }
    }

    @Override
    void failed(Failure cause) {
      onLoop(() -> {
        advancing = false;
        ReadBatch waiting = awaitingClock;
        if (waiting != null) {
          takeAwaitingClock(waiting);
          waiting.fail(
              cause.definitelyNotApplied()
                  ? cause
                  : new Failure.Unconfirmed(
                      "the clock update that the read needs was not committed"));
        }
      });
    }
  }
}
