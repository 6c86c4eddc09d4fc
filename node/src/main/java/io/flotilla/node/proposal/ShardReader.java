package io.flotilla.node.proposal;

import io.flotilla.statemachine.apply.ItemListener;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs reads on one shard's machine: the part of a read's way that lies on the shard's loop.
 *
 * <p>A batch of reads waits until its read index is applied. Then all of it runs at one point of
 * the log and with one <i>now</i>, the later of machine time and the leader's. A read that meets a
 * deadline between the two would answer by a time that no replica has agreed on: under a slower
 * clock the key could come back. Such reads wait, together, until machine time has reached their
 * now (a time entry is proposed for it, unless other entries are sooner), and run once more
 * (ARCHITECTURE §2). Later reads of the same connection wait behind them, those of others do not.
 *
 * <p>Threads: the shard's loop, but where a method says otherwise.
 */
final class ShardReader {
  private final ShardReplica shard;
  private final ShardLoop loop;
  private final ShardMachine machine;
  private final LongSupplier nanoTime;
  private final ProposalCounters counters;
  private final SplittableRandom dice = new SplittableRandom();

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

  ShardReader(
      ShardReplica shard,
      ShardLoop loop,
      ShardMachine machine,
      LongSupplier nanoTime,
      ProposalCounters counters) {
    this.shard = shard;
    this.loop = loop;
    this.machine = machine;
    this.nanoTime = nanoTime;
    this.counters = counters;
  }

  /**
   * Runs the batch as soon as its index is applied; any thread. Where the loop is idle it runs on
   * the caller's thread, and its replies go back without a change of thread.
   */
  void read(ReadBatch batch) {
    // Decided during the turn: afterwards the loop may take a waiting batch and send it back
    // itself.
    boolean[] answered = {false};
    if (loop.tryRun(() -> answered[0] = run(batch))) {
      if (answered[0]) {
        batch.goBack();
      } else {
        track(batch);
      }
      return;
    }
    track(batch);
    try {
      loop.execute(() -> runAndSendBack(batch));
    } catch (RejectedExecutionException e) {
      if (batch.take()) {
        batch.fail(Refusals.failure(Proposal.Refusal.CLOSED, null));
      }
    }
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
    shard.news.begin(true);
    for (BatchSlice share : batch.shares) {
      @Nullable Reply[] replies = new Reply[share.count];
      BatchSlice lateShare = null;
      for (int i = 0; i < share.count; i++) {
        if (i % ShardMachine.LOOK_AHEAD == 0) {
          lookAhead(share, i);
        }
        Request request = share.requests[i];
        ShardStrand strand = request.strand;
        if (strand == null || strand.waitingForTime == 0) {
          machine.countUses(request.usesKeys());
          replies[i] =
              machine.read(
                  request.command(), request.argv(), request.caller, nowMillis, dice.nextLong());
          shard.hasRead(request, replies[i]);
        }
        laps.answered();
        if (replies[i] == null) {
          lateShare = lateShare == null ? new BatchSlice(share.lane) : lateShare;
          lateShare.add(request);
          if (strand != null) {
            strand.waitingForTime++;
          }
        }
      }
      share.settle(replies, 0);
      if (lateShare != null) {
        lateShare.bytes = 0; // they are counted in the share that they came with
        awaitTime(lateShare, nowMillis, batch.deadlineNanos);
      }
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
