package io.flotilla.node.proposal;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.apply.ItemListener;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs reads on one shard's machine: the part of a read's way that lies on the shard's loop.
 *
 * <p>A batch of reads waits until its read index is applied. Then it runs at one point of the log
 * and with one <i>now</i>, the later of machine time and the leader's. A read that meets a deadline
 * between the two would answer by a time that no replica has agreed on: under a slower clock the
 * key could come back. Such reads wait, together, until machine time has reached their now (a time
 * entry is proposed for it, unless other entries are sooner), and run once more (ARCHITECTURE §2).
 * Later reads of the same connection wait behind them, those of others do not.
 *
 * <p>A {@link ReadTurn} ends at a budget of bytes and work, and passes over connections that have
 * no room for replies. The reads that are left are paused, for each connection in order, and
 * continue in later turns. They need no new confirmation, since every later state is as current as
 * the one that was confirmed. They have no deadline, since they wait for their client, and they do
 * not count toward the shard's {@link Pressure}.
 *
 * <p>Threads: the shard's loop, but where a method says otherwise.
 */
final class ShardReader {
  private final ShardReplica shard;
  private final ShardLoop loop;
  private final ShardMachine machine;
  private final LongSupplier nanoTime;
  private final ProposalCounters counters;
  private final long readDeadlineNanos;
  private final ReadTurn turn;

  private final Set<PausedReads> paused = new LinkedHashSet<>();

  /** Those of the paused that wait only for a turn. */
  private final Queue<PausedReads> ready = new ArrayDeque<>();

  private boolean turnPosted;

  /** Confirmed, but not yet applied far enough. */
  private final List<ReadBatch> behind = new ArrayList<>();

  /** Reads that wait for machine time to reach the batch's now; null if there are none. */
  private @Nullable ReadBatch late;

  private boolean advancing;

  /** Whether {@link #late} is set, told to the home loop, whose tick then asks after it. */
  private volatile boolean hasLate;

  /** Batches that did not run at once, oldest first, for their deadlines. Any thread. */
  private final Queue<ReadBatch> outstanding = new ConcurrentLinkedQueue<>();

  private volatile boolean closed;

  ShardReader(ShardReplica shard, ShardLoop loop, ShardMachine machine, LocalShards node) {
    this.shard = shard;
    this.loop = loop;
    this.machine = machine;
    this.nanoTime = node.clocks.nanoTime();
    this.counters = node.counters;
    this.readDeadlineNanos = node.settings.readDeadlineNanos();
    this.turn = new ReadTurn(shard, machine, node);
  }

  /**
   * Runs the batch as soon as its index is applied; any thread. If the loop is idle, quick reads
   * run on the caller's thread, which saves two context switches. Slow reads never do: that thread
   * also carries the Raft heartbeats of every group of the node.
   */
  void read(ReadBatch batch) {
    // Decided during the turn: afterwards the loop may take a waiting batch and send it back
    // itself.
    Attempt[] attempt = {Attempt.NOT_RUN};
    if (!batch.mayBeSlow()) {
      boolean unused = loop.tryRun(() -> attempt[0] = runIfQuick(batch));
    }
    if (attempt[0] == Attempt.ANSWERED) {
      batch.goBack();
      return;
    }
    track(batch);
    if (attempt[0] == Attempt.WAITING) {
      return;
    }
    try {
      loop.execute(() -> runAndSendBack(batch));
    } catch (RejectedExecutionException e) {
      if (batch.take()) {
        batch.fail(Refusals.failure(Proposal.Refusal.CLOSED, null));
      }
    }
  }

  private enum Attempt {
    NOT_RUN,
    WAITING,
    ANSWERED
  }

  private Attempt runIfQuick(ReadBatch batch) {
    if (machine.mayHideFields(shard.readersNowMillis())) {
      return Attempt.NOT_RUN;
    }
    return run(batch) ? Attempt.ANSWERED : Attempt.WAITING;
  }

  /** A closed replica applies nothing and checks no deadlines, so nothing may wait in it. */
  private void track(ReadBatch batch) {
    outstanding.add(batch);
    if (closed) {
      failOutstanding();
    }
  }

  private void runAndSendBack(ReadBatch batch) {
    if (run(batch)) {
      batch.goBack();
    }
  }

  /** Returns whether this call answered the batch, in which case the caller must send it back. */
  private boolean run(ReadBatch batch) {
    if (batch.readIndex > machine.appliedIndex()) {
      behind.add(batch);
      return false;
    }
    if (!batch.take()) {
      return false;
    }
    answer(batch, batch.byLeaderTime ? shard.readersNowMillis() : 0);
    return true;
  }

  private void answer(ReadBatch batch, long nowMillis) {
    ItemListener laps = Stopwatch.of(nanoTime, batch.shares);
    turn.begin(false);
    for (BatchSlice share : batch.shares) {
      @Nullable Reply[] replies = new Reply[share.count];
      BatchSlice lateShare = null;
      for (int i = 0; i < share.count; i++) {
        if (i % ShardMachine.LOOK_AHEAD == 0) {
          lookAhead(share, i);
        }
        Request request = share.requests[i];
        ShardStrand strand = requireNonNull(request.strand);
        Reply reply = strand.paused != null ? Reply.DEFERRED : attempt(request, strand, nowMillis);
        laps.answered();
        if (reply == null) {
          lateShare = addLate(lateShare, request, strand);
        } else if (reply instanceof Reply.Deferred) {
          pause(request, strand, batch.byLeaderTime);
        } else {
          replies[i] = reply;
        }
      }
      share.settle(replies, 0);
      if (lateShare != null) {
        awaitTime(lateShare, nowMillis, batch.deadlineNanos);
      }
    }
    if (closed) {
      failPaused();
    } else {
      postTurn();
    }
  }

  /** See {@link ReadTurn#read}. A strand never has both paused reads and late ones. */
  private @Nullable Reply attempt(Request request, ShardStrand strand, long nowMillis) {
    return strand.waitingForTime > 0 ? null : turn.read(request, nowMillis);
  }

  private static BatchSlice addLate(@Nullable BatchSlice share, Request read, ShardStrand strand) {
    BatchSlice lateShare = share == null ? new BatchSlice(strand.lane()) : share;
    lateShare.add(read);
    lateShare.bytes = 0; // they are counted in the share that they came with
    strand.waitingForTime++;
    return lateShare;
  }

  private void pause(Request read, ShardStrand strand, boolean byLeaderTime) {
    PausedReads reads = strand.paused;
    if (reads == null) {
      reads = new PausedReads(strand);
      strand.paused = reads;
      paused.add(reads);
      continueLater(reads, read);
    }
    reads.reads.add(read);
    reads.byLeaderTime |= byLeaderTime;
  }

  private void continueLater(PausedReads reads, Request next) {
    if (next.fits(next.room())) {
      makeReady(reads);
    } else {
      reads.strand.lane().loop.execute(() -> next.whenRoom(() -> onLoop(() -> makeReady(reads))));
    }
  }

  private void makeReady(PausedReads reads) {
    ready.add(reads);
    postTurn();
  }

  /**
   * One task at a time, so that entries and new reads wait for one turn only. The batches that are
   * queued before it share one budget for slow reads.
   */
  private void postTurn() {
    if (!turnPosted && (!ready.isEmpty() || turn.isOver())) {
      turnPosted = true;
      onLoop(this::continuePaused);
    }
  }

  private void continuePaused() {
    turn.begin(true);
    for (int n = ready.size(); n > 0 && !closed && !turn.isOver(); n--) {
      resume(ready.remove());
    }
    turnPosted = false;
    if (!closed) {
      postTurn();
    }
  }

  private void resume(PausedReads reads) {
    ShardStrand strand = reads.strand;
    long nowMillis = reads.byLeaderTime ? shard.readersNowMillis() : 0;
    BatchSlice answered = new BatchSlice(strand.lane());
    List<Reply> replies = new ArrayList<>();
    BatchSlice lateShare = null;
    for (Request read = reads.reads.peek(); read != null; read = reads.reads.peek()) {
      long begunNanos = read.mayBeSlow() ? nanoTime.getAsLong() : 0;
      Reply reply = attempt(read, strand, nowMillis);
      if (reply instanceof Reply.Deferred) {
        break;
      }
      reads.reads.remove();
      if (reply == null) {
        lateShare = addLate(lateShare, read, strand);
      } else {
        read.ranNanos = read.mayBeSlow() ? nanoTime.getAsLong() - begunNanos : 0;
        answered.add(read);
        replies.add(reply);
      }
    }
    if (answered.count > 0) {
      answered.bytes = 0; // as for late reads
      answered.settle(replies.toArray(Reply[]::new), 0);
      answered.goBack();
    }
    if (reads.reads.isEmpty()) {
      strand.paused = null;
      paused.remove(reads);
    } else {
      continueLater(reads, reads.reads.element());
    }
    if (lateShare != null) {
      awaitTime(lateShare, nowMillis, nanoTime.getAsLong() + readDeadlineNanos);
    }
  }

  private void failPaused() {
    List<PausedReads> all = List.copyOf(paused);
    paused.clear();
    for (PausedReads reads : all) {
      reads.strand.paused = null;
      BatchSlice share = new BatchSlice(reads.strand.lane());
      reads.reads.forEach(share::add);
      share.bytes = 0; // as for late reads
      share.settle(Refusals.failure(Proposal.Refusal.CLOSED, null));
      share.goBack();
    }
  }

  private void lookAhead(BatchSlice share, int from) {
    int to = Math.min(from + ShardMachine.LOOK_AHEAD, share.count);
    for (int i = from; i < to; i++) {
      machine.foresee(share.requests[i].command(), share.requests[i].argv());
    }
    machine.lookAhead();
  }

  private void awaitTime(BatchSlice share, long nowMillis, long deadlineNanos) {
    counters.behindTime(share.count);
    ReadBatch waiting = late;
    if (waiting == null) {
      waiting = new ReadBatch(new ArrayList<>(2), ReadBatch.ANY_INDEX, deadlineNanos, true);
      late = waiting;
      hasLate = true;
    }
    ReadBatch.gather(waiting.shares, share);
    waiting.nowMillis = Math.max(waiting.nowMillis, nowMillis);
    advance(waiting.nowMillis);
  }

  private void advance(long toMillis) {
    if (!advancing) {
      advancing = true;
      shard.propose(new TimeEntry(toMillis));
    }
  }

  /** The machine has come further: runs what has waited for it. */
  void applied() {
    if (!behind.isEmpty()) {
      long index = machine.appliedIndex();
      for (int i = 0; i < behind.size(); ) {
        ReadBatch batch = behind.get(i);
        if (batch.readIndex <= index) {
          behind.remove(i);
          runAndSendBack(batch);
        } else {
          i++;
        }
      }
    }
    ReadBatch waiting = late;
    if (waiting != null && machine.machineTimeMillis() >= waiting.nowMillis) {
      takeLate(waiting);
      answer(waiting, waiting.nowMillis);
      waiting.goBack();
    }
  }

  private void takeLate(ReadBatch waiting) {
    late = null;
    hasLate = false;
    for (BatchSlice share : waiting.shares) {
      for (int i = 0; i < share.count; i++) {
        ShardStrand strand = share.requests[i].strand;
        if (strand != null) {
          strand.waitingForTime--;
        }
      }
    }
  }

  /** Fails what is over its deadline; on the home loop, every so often. */
  void tick(long nowNanos) {
    if (hasLate) {
      onLoop(() -> {
        ReadBatch waiting = late;
        if (waiting != null && nowNanos - waiting.deadlineNanos >= 0) {
          takeLate(waiting);
          expire(waiting);
        }
      });
    }
    while (true) {
      ReadBatch first = outstanding.peek();
      if (first == null || (!first.isTaken() && nowNanos - first.deadlineNanos < 0)) {
        return;
      }
      outstanding.poll();
      if (first.take()) {
        expire(first);
      }
    }
  }

  private void expire(ReadBatch batch) {
    counters.unconfirmed(batch.count());
    batch.fail(
        new Failure.Unconfirmed("the shard's replica did not apply what the read needs in time"));
  }

  /** Fails all that waits: the replica closes. On the shard's loop, or after its end. */
  void close() {
    closed = true;
    ReadBatch batch = late;
    if (batch != null) {
      takeLate(batch);
      batch.fail(Refusals.failure(Proposal.Refusal.CLOSED, null));
    }
    failPaused();
    failOutstanding();
  }

  private void failOutstanding() {
    for (ReadBatch batch = outstanding.poll(); batch != null; batch = outstanding.poll()) {
      if (batch.take()) {
        batch.fail(Refusals.failure(Proposal.Refusal.CLOSED, null));
      }
    }
  }

  private void onLoop(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      // Closed: nobody reads here any more.
      return;
    }
  }

  /** Makes machine time reach what the late reads have seen. */
  private final class TimeEntry extends ControlProposal {
    private final long toMillis;

    TimeEntry(long toMillis) {
      this.toMillis = toMillis;
    }

    @Override
    Entry make(long stampMillis) {
      return new Entry.Advance(Math.max(toMillis, stampMillis));
    }

    @Override
    void applied(LogPosition position) {
      advancing = false;
      ReadBatch waiting = late;
      if (waiting != null && machine.machineTimeMillis() < waiting.nowMillis) {
        advance(waiting.nowMillis);
      }
    }

    @Override
    void failed(Failure why) {
      onLoop(() -> {
        advancing = false;
        ReadBatch waiting = late;
        if (waiting != null) {
          takeLate(waiting);
          waiting.fail(
              why.certainlyNotDone()
                  ? why
                  : new Failure.Unconfirmed("the time that the read needs was not agreed on"));
        }
      });
    }
  }
}
