package io.flotilla.node.proposal;

import io.flotilla.statemachine.apply.CostEstimate;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Gathers one shard's writes into log entries, and brings every one of them exactly one outcome
 * (ARCHITECTURE §3, whose table is the contract).
 *
 * <p><b>Group commit.</b> What a log costs it costs per entry. So while entries are in flight, what
 * arrives gathers in the next batch; when a place is free, the batch leaves as {@link LingerPolicy}
 * says. One place is best where the round trip is short: the batch in the making grows by all who
 * wait for the one that is under way.
 *
 * <p><b>Order.</b> Batches are proposed one at a time, in the order in which they were gathered, by
 * whichever thread finds one due: a loop that has just poured, the shard's loop that has just
 * applied, a timer. {@link #proposing} keeps it to one at a time without holding the lock
 * meanwhile; who comes second leaves it to the first, who looks again.
 *
 * <p><b>Budgets.</b> Requests that an entry has deferred go back to the front of the {@link
 * WriteQueue}. Below feature level 3 entries have no budget, and a batch is screened instead.
 *
 * <p><b>Outcomes.</b> Nothing that may have run is ever submitted twice. A batch that was handed
 * over stays in {@link #open} until it is applied, by this leader's word or a later one's, or
 * refused, or overtaken in the log; at the deadline its clients are told that the outcome is
 * unknown.
 *
 * <p>Threads: any; the lock is held for a few dozen instructions per pass or batch, never while the
 * log or a loop is called.
 */
final class ShardProposer {
  private final ShardReplica shard;
  private final ShardLog log;
  private final ProposalSettings settings;
  private final IntSupplier entryBytesMax;
  private final LongSupplier nanoTime;
  private final ProposalCounters counters;
  private final Pressure pressure;

  private final Object lock = new Object();

  // All below is guarded by the lock.
  private final LingerPolicy gather;
  private final WriteQueue queue;
  private final ArrayDeque<ControlProposal> controls = new ArrayDeque<>();
  private final Map<Long, WriteBatch> open = new HashMap<>();
  private int inFlight;
  private boolean proposing;
  private boolean screening;

  /** Whether the queue may hold a woken command that was withdrawn since. */
  private boolean hasAbandoned;

  /** Counts the times that all waiting requests were failed. */
  private long queueEpoch;

  private boolean timerArmed;
  private boolean closed;

  /** Whose hold there is, or 0, and until when. */
  private long holder;

  private long heldUntilNanos;

  ShardProposer(
      ShardReplica shard,
      ShardLog log,
      ProposalSettings settings,
      IntSupplier entryBytesMax,
      Clocks clocks,
      ProposalCounters counters,
      Pressure pressure) {
    this.shard = shard;
    this.log = log;
    this.settings = settings;
    this.entryBytesMax = entryBytesMax;
    this.nanoTime = clocks.nanoTime();
    this.counters = counters;
    this.gather = new LingerPolicy(settings.lingerNanos(), nanoTime.getAsLong());
    this.pressure = pressure;
    this.queue = new WriteQueue(this, settings, pressure, gather);
  }

  // ------------------------------------------------------------------------------ in

  /** Takes in what a pass over a loop's sockets brought; on that loop. */
  void pour(BatchSlice share) {
    if (!log.isLeader()) {
      share.settle(new Failure.NotLeader(log.leader()));
      share.goBack();
      return;
    }
    if (!log.isLeaderReady()) { // said at once: behind a refusal that comes later, reads would pass
      share.settle(Refusals.failure(Proposal.Refusal.NOT_READY, null));
      share.goBack();
      return;
    }
    int longestEntry = entryBytesMax.getAsInt();
    BatchSlice tooLarge = null;
    boolean refused;
    synchronized (lock) {
      refused = closed;
      long now = nanoTime.getAsLong();
      for (int i = 0; i < share.count && !refused; i++) {
        Request request = share.requests[i];
        if (request.entryBytes() > longestEntry) {
          tooLarge = tooLarge == null ? new BatchSlice(share.lane) : tooLarge;
          tooLarge.add(request);
          continue;
        }
        queue.add(request, now);
      }
      gather.stirred(now);
    }
    if (refused) {
      share.settle(Refusals.failure(Proposal.Refusal.CLOSED, null));
      share.goBack();
      return;
    }
    if (tooLarge != null) {
      tooLarge.settle(
          new Failure.TooLarge(
              "a command of more than "
                  + shard.parcels.commandBytesMax()
                  + " bytes is too large (write.max-command-mebibytes"
                  + (shard.takesParcels() ? ")" : ", 'flotilla upgrade finalize')")));
      tooLarge.goBack();
    }
    propose();
  }

  /** Replies to a batch's share have just been written. */
  void served() {
    synchronized (lock) {
      gather.stirred(nanoTime.getAsLong());
    }
  }

  /** Takes in an entry that no client asked for; any thread. */
  void propose(ControlProposal control) {
    boolean refused;
    synchronized (lock) {
      refused = closed;
      if (!refused) {
        controls.add(control);
      }
    }
    if (refused) {
      control.refused(Proposal.Refusal.CLOSED);
    } else {
      propose();
    }
  }

  // ------------------------------------------------------------------------------ a moment's hold

  /**
   * Hands no batch to the log any more, until {@link #proposeAndLetGo}, or until the time is over.
   * What comes meanwhile gathers as ever. Entries that no client asked for go on.
   *
   * @param id of who holds; not 0
   * @return false if another holds already, or the replica closes
   */
  boolean hold(long id, long mostNanos) {
    synchronized (lock) {
      if (closed || (isHeld() && holder != id)) {
        return false;
      }
      holder = id;
      heldUntilNanos = nanoTime.getAsLong() + mostNanos;
    }
    shard.home.schedule(this::propose, mostNanos); // else nobody would look when it is over
    return true;
  }

  /**
   * Ends the hold, with this entry before all that was held back.
   *
   * @return false if the hold was over before: then batches may have been proposed since it began,
   *     and the entry is not
   */
  boolean proposeAndLetGo(long id, ControlProposal control) {
    synchronized (lock) {
      if (closed || !isHeld() || holder != id) {
        return false;
      }
      holder = 0;
      controls.add(control);
    }
    propose();
    return true;
  }

  private boolean isHeld() {
    if (holder != 0 && nanoTime.getAsLong() - heldUntilNanos >= 0) {
      holder = 0;
    }
    return holder != 0;
  }

  // ------------------------------------------------------------------------------ to the log

  /** Hands to the log what is due; any thread. */
  void propose() {
    while (true) {
      ControlProposal control;
      WriteBatch batch = null;
      synchronized (lock) {
        if (proposing) {
          return;
        }
        control = controls.poll();
        if (control == null) {
          batch = nextBatch();
          if (batch == null) {
            return;
          }
        }
        proposing = true;
      }
      try {
        if (control != null) {
          control.seal(shard.clock.nowMillis());
          if (shard.parcels.isFor(control.entry().remaining())) {
            shard.parcels.propose(control);
          } else {
            log.propose(control);
          }
        } else if (batch != null) {
          batch.seal(shard.clock.nowMillis(), shard.hasBudgets() ? shard.budget() : null);
          counters.batch(batch.count, batch.entry().remaining());
          log.propose(batch);
        }
      } catch (RuntimeException | Error e) {
        if (batch != null) {
          unknown(batch);
        }
        throw e;
      } finally {
        synchronized (lock) {
          proposing = false;
        }
      }
    }
  }

  /** The batch that is due, named and counted in flight; null if none is. Under the lock. */
  private @Nullable WriteBatch nextBatch() {
    if (inFlight >= settings.entriesInFlight() || isHeld() || shard.evictor.holdsWrites()) {
      return null;
    }
    if (hasAbandoned) {
      hasAbandoned = false;
      queue.removeAbandoned(nanoTime.getAsLong());
    }
    WriteBatch batch = queue.peek();
    if (batch == null || screening) {
      return null;
    }
    long wait = queue.lingerNanos(nanoTime.getAsLong());
    if (wait > 0) {
      armTimer(wait);
      return null;
    }
    if (shard.hasBudgets()) {
      // A batch in flight may defer requests, which later ones of their connection must not pass.
      if (inFlight > 0 && !Collections.disjoint(openStrands(), batch.strands())) {
        return null;
      }
    } else if (needsScreening(batch)) {
      screening = inFlight == 0 && shard.estimate(this::screen);
      return null;
    }
    queue.remove();
    batch.name(shard.nextBatchId());
    batch.proposedNanos = nanoTime.getAsLong();
    batch.deadlineNanos = batch.proposedNanos + settings.outcomeDeadlineNanos();
    counters.gathered().record(batch.proposedNanos - batch.gatheredNanos);
    batch.inFlight = true;
    inFlight++;
    open.put(batch.number(), batch);
    return batch;
  }

  private Set<ShardStrand> openStrands() {
    Set<ShardStrand> strands = new HashSet<>();
    open.values().forEach(batch -> strands.addAll(batch.strands()));
    return strands;
  }

  private boolean needsScreening(WriteBatch batch) {
    return !batch.screened
        && shard.isLimited()
        && batch.requests().stream().anyMatch(Request::mayAmplify);
  }

  /** Trims the first batch to what is estimated to fit; on the shard's loop. */
  private void screen(CostEstimate estimate) {
    WriteBatch batch;
    long epoch;
    synchronized (lock) {
      batch = queue.peek() == null ? null : queue.remove();
      epoch = queueEpoch;
      if (batch != null) {
        gather.answered(batch.gathered, nanoTime.getAsLong());
      }
    }
    BatchScreening result = batch == null ? null : BatchScreening.of(batch, estimate);
    List<Request> tooLate = new ArrayList<>();
    synchronized (lock) {
      screening = false;
      if (result != null && epoch == queueEpoch) {
        queue.putBack(result.later(), Set.of(), nanoTime.getAsLong());
        queue.addScreened(result.admitted(), nanoTime.getAsLong());
      } else if (result != null) {
        tooLate.addAll(result.admitted());
        tooLate.addAll(result.later());
      }
    }
    fail(tooLate, new Failure.NotLeader(log.leader()));
    propose();
  }

  private void armTimer(long waitNanos) {
    if (!timerArmed) {
      timerArmed = true;
      shard.home.schedule(
          () -> {
            synchronized (lock) {
              timerArmed = false;
            }
            propose();
          },
          waitNanos);
    }
  }

  // ------------------------------------------------------------------------------ outcomes

  /** The batch of this node and incarnation with this number, if its fate is open. */
  @Nullable WriteBatch open(long number) {
    synchronized (lock) {
      return open.get(number);
    }
  }

  /**
   * Applied, whoever leads by now; on the shard's loop, which calls {@link #propose} afterwards.
   *
   * @param exhaustedAt the place of the item that used up the entry's budget, or −1
   * @param readsExhausted whether the reads in it have used up theirs
   * @return whether its clients hear of it; else they have been told that its outcome is unknown
   */
  boolean applied(WriteBatch batch, Reply[] replies, int exhaustedAt, boolean readsExhausted) {
    boolean heard;
    List<Request> overtaken = List.of();
    List<ShardStrand> suspended = List.of();
    synchronized (lock) {
      heard = ended(batch);
      if (heard && (exhaustedAt >= 0 || readsExhausted)) {
        overtaken = new ArrayList<>();
        suspended = carryDeferred(batch, replies, exhaustedAt, readsExhausted, overtaken);
      }
    }
    if (heard) {
      counters.replicated().record(batch.landedNanos - batch.proposedNanos);
      batch.answer(replies);
    }
    fail(overtaken, new Failure.Overloaded("the shard's log was slow; the command was not run"));
    for (ShardStrand strand : suspended) { // behind the replies, which count toward its room
      strand.lane().loop.execute(() -> strand.asker.whenDrained(() -> resume(strand)));
    }
    return heard;
  }

  /**
   * Puts an applied batch's deferred requests back, and suspends the connections that used up its
   * budgets. Under the lock.
   *
   * @param overtaken gets the deferred requests that cannot run in order any more. Only a batch
   *     whose outcome was unknown for a while can have them.
   * @return the connections that were suspended
   */
  private List<ShardStrand> carryDeferred(
      WriteBatch batch,
      Reply[] replies,
      int exhaustedAt,
      boolean readsExhausted,
      List<Request> overtaken) {
    Set<ShardStrand> ahead = openStrands();
    Set<ShardStrand> costly = new LinkedHashSet<>();
    List<Request> deferred = new ArrayList<>();
    int place = 0;
    for (Request request : batch.requests()) {
      if (place == exhaustedAt || (readsExhausted && !request.isLogged())) {
        costly.add(request.strand());
      }
      if (replies[place++] instanceof Reply.Deferred) {
        pressure.hold(request.bytes); // the batch releases its bytes when it is answered
        (closed || ahead.contains(request.strand()) ? overtaken : deferred).add(request);
      }
    }
    return queue.putBack(deferred, costly, nanoTime.getAsLong());
  }

  /** Proposes the commands of blocked clients that an entry has deferred; on the shard's loop. */
  void carry(List<Request> waiters) {
    List<Request> fitting = new ArrayList<>();
    List<Request> tooLarge = new ArrayList<>();
    for (Request request : waiters) {
      pressure.hold(request.bytes);
      (request.entryBytes() > entryBytesMax.getAsInt() ? tooLarge : fitting).add(request);
    }
    fail(tooLarge, ParcelPost.LOST); // the session's retry sends a new parcel
    boolean refused;
    synchronized (lock) {
      refused = closed;
      if (!refused) {
        queue.putBack(fitting, Set.of(), nanoTime.getAsLong());
      }
    }
    if (refused) {
      fail(fitting, Refusals.failure(Proposal.Refusal.CLOSED, null));
    }
  }

  /** A command that was given to {@link #carry} has been withdrawn; any thread. */
  void carriedWithdrawn() {
    synchronized (lock) {
      hasAbandoned = true;
    }
  }

  private void resume(ShardStrand strand) {
    synchronized (lock) {
      queue.resume(strand, nanoTime.getAsLong());
    }
    propose();
  }

  /** Fails requests that are in no batch, and whose bytes the shard's pressure holds. */
  private void fail(List<Request> requests, Failure why) {
    if (!requests.isEmpty()) {
      WriteBatch failed = new WriteBatch(this, 0);
      requests.forEach(request -> failed.add(request.strand().lane(), request));
      failed.fail(why);
    }
  }

  /**
   * Certainly did not reach the log. Where there is no leader yet or any more, what was gathered
   * meanwhile fails with it: those commands came later, and a leader that is ready in the next
   * moment would run them before the refused ones, which could then not be tried again.
   */
  void refused(WriteBatch batch, Proposal.Refusal why) {
    boolean first = ended(batch);
    Failure failure = Refusals.failure(why, log.leader());
    List<WriteBatch> later =
        why == Proposal.Refusal.NOT_READY || why == Proposal.Refusal.NOT_LEADER
            ? takeWaiting()
            : List.of();
    if (first) {
      batch.fail(failure);
    }
    for (WriteBatch each : later) {
      each.fail(failure);
    }
    propose();
  }

  /** Another entry took its place in the log. */
  void overtaken(WriteBatch batch) {
    if (ended(batch)) {
      batch.fail(new Failure.NotLeader(log.leader()));
    }
    propose();
  }

  /** It may or may not be applied later: its clients wait on, but nobody waits behind it. */
  void unknown(WriteBatch batch) {
    synchronized (lock) {
      landed(batch);
    }
    propose();
  }

  /** The batch's fate is known; whether its clients are still to be told. */
  private boolean ended(WriteBatch batch) {
    synchronized (lock) {
      open.remove(batch.number());
      landed(batch);
      boolean first = !batch.settled;
      batch.settled = true;
      return first;
    }
  }

  private void landed(WriteBatch batch) {
    if (batch.inFlight) {
      batch.inFlight = false;
      inFlight--;
      batch.landedNanos = nanoTime.getAsLong();
      gather.answered(batch.gathered, batch.landedNanos);
    }
  }

  /** Tells those whose deadline has passed; on the home loop, every so often. */
  void tick(long nowNanos) {
    List<WriteBatch> unknown = new ArrayList<>();
    List<WriteBatch> waitedTooLong;
    synchronized (lock) {
      for (Iterator<WriteBatch> it = open.values().iterator(); it.hasNext(); ) {
        WriteBatch batch = it.next();
        if (nowNanos - batch.deadlineNanos >= 0) {
          it.remove();
          batch.settled = true;
          unknown.add(batch);
        }
      }
      waitedTooLong = queue.removeGatheredBy(nowNanos - settings.waitDeadlineNanos(), nowNanos);
    }
    for (WriteBatch batch : unknown) {
      counters.unknown(batch.count);
      batch.fail(new Failure.Unknown("not applied here in time"));
    }
    for (WriteBatch batch : waitedTooLong) {
      batch.fail(new Failure.NotReady("the shard's log took nothing in time"));
    }
  }

  /** Leadership is lost: what was not handed to the log will not be. */
  void leadershipLost() {
    failWaiting(new Failure.NotLeader(log.leader()), false);
  }

  /** The replica closes: what is open will not be learnt here any more. */
  void close() {
    failWaiting(Refusals.failure(Proposal.Refusal.CLOSED, null), true);
    List<WriteBatch> unknown = new ArrayList<>();
    synchronized (lock) {
      for (WriteBatch batch : open.values()) {
        batch.settled = true;
        unknown.add(batch);
      }
      open.clear();
    }
    for (WriteBatch batch : unknown) {
      counters.unknown(batch.count);
      batch.fail(new Failure.Unknown("the node closes"));
    }
  }

  /** Takes all batches that were not handed to the log, in the order in which they came. */
  private List<WriteBatch> takeWaiting() {
    synchronized (lock) {
      queueEpoch++;
      return queue.removeAll(nanoTime.getAsLong());
    }
  }

  private void failWaiting(Failure why, boolean forEver) {
    List<WriteBatch> waiting;
    List<ControlProposal> unasked;
    synchronized (lock) {
      closed |= forEver;
      holder = 0;
      waiting = takeWaiting();
      unasked = new ArrayList<>(controls);
      controls.clear();
    }
    for (WriteBatch batch : waiting) {
      batch.fail(why);
    }
    for (ControlProposal control : unasked) {
      control.failed(why);
    }
  }

  /** How many entries are in flight, for people. */
  int entriesInFlight() {
    synchronized (lock) {
      return inFlight;
    }
  }
}
