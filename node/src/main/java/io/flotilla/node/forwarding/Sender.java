package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.Message.End;
import io.flotilla.node.peer.MalformedFrameException;
import io.flotilla.node.shard.readindex.OriginTerm;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends an origin's runs to the leader of one shard, and sends them again until their outcome is
 * known.
 *
 * <pre>
 *   waiting ─▶ sent ─┬─ outcomes, or definitely not run ────────────▶ back to its strand
 *      ▲             ├─ blocked ─▶ its outcome ─────────────────────▶ back to its strand
 *      └─────────────┴─ new leader, lost link or unknown outcome
 *      └─ the deadline passes ─▶ back to its strand: unknown if it may have run
 * </pre>
 *
 * <p>A logged run keeps its numbers in every attempt. The <i>floor</i> is the first number of the
 * oldest run whose outcome is open. Once it has passed a run that was given up, no late copy of
 * that run can execute. A blocked run does not hold the floor back, because its only command has
 * already been applied.
 *
 * <p>The runs of a {@link RunChain} return in order. Each holds the floor until its successor
 * returns, because the state machine needs its outcome.
 *
 * <p>The steps that end a transaction overtake the other runs and are outside the windows, because
 * those runs may be waiting for its locks. A run that waits for a lock leaves its window, and the
 * leader bounds the memory of such runs.
 *
 * <p>A sent run has no deadline here: a link either delivers or closes, and a leader responds
 * within its own deadlines.
 *
 * <p>Confined to the home loop.
 */
final class Sender {
  /** The bytes of sent small runs at which further runs wait. */
  private static final long WINDOW_BYTES = 8 << 20;

  /** Large runs have a window of their own, because they can wait at the leader for seconds. */
  private static final int MAX_LARGE_RUNS = 16;

  /** The pause before an attempt that follows a failed one, and the interval of deadline checks. */
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** A run that finds no leader for this long is routed again, because its slot may have moved. */
  private static final long REROUTE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  /** A smaller result is covered by the reservation of its requests. */
  private static final long COUNTED_FROM_BYTES = 1 << 10;

  /** Beyond this, the replies of earlier blocking commands are left to expire. */
  private static final int MAX_UNRELEASED = 1 << 16;

  /** The end of the window of numbers, which only a transaction's DECIDE may use. */
  private static final int RESERVED_NUMBERS = ShardStateMachine.SENDER_WINDOW / 64;

  /** The numbers of an idempotent step, which the state machine ignores. */
  private static final Message.Numbers UNNUMBERED = new Message.Numbers(0, 1, 0, 0, true);

  /** Such commands are not retried, because they would keep this node's request memory. */
  private static final Message.Outcome LOCK_WAITERS_FULL =
      Message.Outcome.of(
          Reply.error(
              "TRYAGAIN overloaded: "
                  + ProtocolMessage.LOCK_WAITERS_FULL.text()
                  + "; the command was not run"));

  private final Forwarder forwarder;
  private final GroupId group;
  private final ArrayDeque<Run> waiting = new ArrayDeque<>();

  /** The waiting runs that are {@linkplain StepClass#isUrgent urgent}. */
  private final ArrayDeque<Run> urgent = new ArrayDeque<>();

  /** The runs that were sent over {@link #link}, by attempt, in order. */
  private final Map<Long, Run> sent = new LinkedHashMap<>();

  /** The runs that hold the floor back, in the order of their numbers. */
  private final SequencedSet<Run> numbered = new LinkedHashSet<>();

  /** The numbers of blocking commands whose kept replies are no longer needed. */
  private final ArrayDeque<Long> unreleased = new ArrayDeque<>();

  private @Nullable Link link;

  /** Also read by coordinators. */
  private volatile long senderId;

  private boolean opening;
  private long openingSinceNanos;
  private long nextNumber = 1;
  private long lastAttempt;
  private long sentBytes;
  private int sentLargeRuns;
  private boolean ticking;

  Sender(Forwarder forwarder, GroupId group) {
    this.forwarder = forwarder;
    this.group = group;
    this.link = forwarder.linkToLeader(group, null);
  }

  void submit(Run run) {
    Run before = run.predecessor;
    if (before != null && !before.returned) {
      before.successor = run;
    } else if (before != null && !before.allowsSuccessor) {
      finish(run, RunChain.NOT_RUN);
      return;
    }
    long now = forwarder.nanoTime();
    run.waitingSinceNanos = now;
    run.notBeforeNanos = now;
    queueOf(run).add(run);
    sendWaiting(now);
  }

  private ArrayDeque<Run> queueOf(Run run) {
    return run.stepClass.isUrgent() ? urgent : waiting;
  }

  private boolean hasWaiting() {
    return !waiting.isEmpty() || !urgent.isEmpty();
  }

  /** Its ID in the shard; 0 until it is registered. Thread-safe. */
  long id() {
    return senderId;
  }

  /** Asks for an ID. Registration is idempotent, so a request without a response is repeated. */
  void register(long nowNanos) {
    if (link != null
        && (!opening || nowNanos - openingSinceNanos >= forwarder.deadlineNanos() / 2)) {
      opening = true;
      openingSinceNanos = nowNanos;
      send(new Message.OpenSender(group, forwarder.incarnation));
    }
  }

  /** Ends the wait of a blocking run, now or as soon as it has blocked. */
  void withdraw(Run run, boolean clientLeft) {
    run.withdrawn = true;
    run.clientLeft = clientLeft;
    if (run.blocked && sent.containsKey(run.attempt)) {
      send(new Message.Withdraw(group, run.attempt));
    } else if (!run.mayHaveRun && waiting.remove(run)) {
      finish(run, new Failure.NotLeader(null)); // Its strand knows whether the client has left.
    }
  }

  /** Tells the leader that the client of a run has given up. Its result follows as usual. */
  void abandon(Run run) {
    if (sent.containsKey(run.attempt)) {
      send(new Message.Withdraw(group, run.attempt));
    }
  }

  /** Sends a message to the presumed leader, if there is a link to it. */
  void send(Message.ToLeader message) {
    if (link != null) {
      link.send(message);
    }
  }

  boolean hasLink() {
    return link != null;
  }

  /** Follows a change of the shard's leader or of the links. */
  void refresh() {
    Link current = forwarder.linkToLeader(group, link);
    if (Objects.equals(current, link)) {
      return;
    }
    long now = forwarder.nanoTime();
    if (link != null) {
      forwarder.invalidateCaches(group); // The next leader does not know what was read.
    }
    link = current;
    forwarder.barrier.onLinkChanged(group);
    opening = false;
    for (Run run : List.copyOf(sent.values()).reversed()) {
      if (!run.mayHaveRun) {
        run.deadlineNanos = now + forwarder.deadlineNanos();
      }
      run.mayHaveRun = run.logged;
      setInWindow(run, false);
      putBack(run, now, now);
    }
    sent.clear();
    sendWaiting(now);
  }

  private void putBack(Run run, long nowNanos, long notBeforeNanos) {
    if (run.blocked) {
      run.blocked = false;
      run.deadlineNanos = nowNanos + forwarder.deadlineNanos();
    }
    run.waitingSinceNanos = nowNanos;
    run.notBeforeNanos = notBeforeNanos;
    queueOf(run).addFirst(run);
  }

  private void sendWaiting(long nowNanos) {
    for (Run run = nextToSend(nowNanos); run != null; run = nextToSend(nowNanos)) {
      queueOf(run).remove(run);
      if (RunChain.followsUnsentRun(run)) {
        finish(run, RunChain.NOT_RUN);
        continue;
      }
      run.attempt = ++lastAttempt;
      sent.put(run.attempt, run);
      setInWindow(run, !run.stepClass.isUrgent());
      send(
          new Message.Execute(
              group,
              run.attempt,
              run.owner.client,
              run.logged ? numbersOf(run) : null,
              run.logged ? OriginTerm.NONE : forwarder.sampleTerm(group),
              run.blocking,
              forwarder.maxReplyBytes(run, link != null && link.isLocal()),
              run.callsToSend()));
    }
    if (hasWaiting() && !ticking) {
      ticking = true;
      forwarder.home.schedule(this::tick, RETRY_NANOS);
    }
  }

  private @Nullable Run nextToSend(long nowNanos) {
    Run run = urgent.peek();
    if (run != null && maySend(run, nowNanos)) {
      return run;
    }
    run = nextWaiting();
    return run != null && maySend(run, nowNanos) ? run : null;
  }

  /** Whether the run can be sent now. Registers this sender if the run needs that. */
  private boolean maySend(Run run, long nowNanos) {
    boolean isUrgent = run.stepClass.isUrgent();
    if (link == null
        || nowNanos - run.notBeforeNanos < 0
        || (!isUrgent && !run.isLarge() && sentBytes + run.bytes > WINDOW_BYTES)) {
      return false;
    }
    if (!run.isNumbered() || run.firstNumber != 0) {
      return true;
    }
    if (senderId == 0) {
      register(nowNanos);
      return false;
    }
    return nextNumber + run.calls.size() - floor()
        <= ShardStateMachine.SENDER_WINDOW - (isUrgent ? 0 : RESERVED_NUMBERS);
  }

  /** The first waiting run, skipping large ones while their window is full. */
  private @Nullable Run nextWaiting() {
    return sentLargeRuns < MAX_LARGE_RUNS
        ? waiting.peek()
        : waiting.stream().filter(run -> !run.isLarge()).findFirst().orElse(null);
  }

  private void setInWindow(Run run, boolean inWindow) {
    if (run.inWindow == inWindow) {
      return;
    }
    run.inWindow = inWindow;
    int sign = inWindow ? 1 : -1;
    if (run.isLarge()) {
      sentLargeRuns += sign;
    } else {
      sentBytes += sign * run.bytes;
    }
  }

  private Message.Numbers numbersOf(Run run) {
    if (!run.isNumbered()) {
      return UNNUMBERED;
    }
    if (run.firstNumber == 0) {
      run.sender = senderId;
      run.firstNumber = nextNumber;
      nextNumber += run.calls.size();
      numbered.add(run);
    } else if (run.mayHaveRun) {
      forwarder.resentRuns.increment();
    }
    long released = unreleased.isEmpty() ? 0 : unreleased.remove();
    return new Message.Numbers(
        run.sender,
        run.firstNumber,
        floor(),
        released,
        run.mayHaveRun,
        RunChain.predecessorNumber(run));
  }

  private long floor() {
    return numbered.isEmpty() ? nextNumber : numbered.getFirst().firstNumber;
  }

  // ------------------------------------------------------------------------------ responses

  void onOpened(long id) {
    opening = false;
    if (id != 0) { // Otherwise the next tick asks again.
      senderId = id;
      sendWaiting(forwarder.nanoTime());
    }
  }

  void onBlocked(long attempt, Link from) {
    Run run = sent.get(attempt);
    if (run == null || run.withdrawn) {
      from.send(new Message.Withdraw(group, attempt));
    }
    if (run != null && !run.blocked) {
      run.blocked = true;
      setInWindow(run, false);
      numbered.remove(run);
      sendWaiting(forwarder.nanoTime());
    }
  }

  void onWaitsForLock(long attempt) {
    Run run = sent.get(attempt);
    if (run != null) {
      setInWindow(run, false);
      sendWaiting(forwarder.nanoTime());
    }
  }

  void onServed(long attempt) {
    Run run = sent.get(attempt);
    if (run != null) {
      onStrandLoop(run, run.owner::served);
    }
  }

  /** Handles a result. One for an attempt that was superseded says nothing about the run. */
  void onResult(Message.Result result) {
    Run run = sent.get(result.attempt());
    if (run == null) {
      return;
    }
    if (result.outcomes().size() > run.calls.size()) {
      throw new MalformedFrameException("a result has more outcomes than its run has commands");
    }
    sent.remove(run.attempt);
    setInWindow(run, false);
    run.addOutcomes(result.outcomes(), result.index());
    if (run.overlaps || !run.owner.loop.isOnLoop()) {
      reserveReplies(run, Footprint.of(result).heapBytes());
    }
    run.skipped = result.end() == End.SKIPPED;
    run.mayHaveRun |= run.blocked || result.end() == End.UNKNOWN;
    if (result.end() == End.UNKNOWN_SENDER && run.sender == senderId) {
      senderId = 0;
    }
    if (!run.mayHaveRun && MemoryRejection.OUT_OF_MEMORY.matches(result)) {
      run.addOutcomes(List.of(outOfMemory(run.calls.getFirst())), 0);
    }
    if (!run.mayHaveRun
        && run.stepClass == StepClass.NONE
        && ProtocolMessage.LOCK_WAITERS_FULL.isIn(result.reason())) {
      run.addOutcomes(Collections.nCopies(run.calls.size(), LOCK_WAITERS_FULL), 0);
    }
    if (run.isComplete()) {
      finish(run, null);
    } else if (MemoryRejection.SEND_AGAIN.matches(result) && !run.granted && !run.withdrawn) {
      useGrant(run);
    } else if (result.end() == End.SKIPPED || !run.mayHaveRun) {
      finish(run, failureOf(result));
    } else if (result.end() == End.UNKNOWN_SENDER) {
      finish(run, new Failure.Unknown(result.reason()));
    } else {
      long now = forwarder.nanoTime();
      putBack(run, now, now + RETRY_NANOS);
      if (now - run.deadlineNanos >= 0) {
        queueOf(run).remove();
        finish(run, new Failure.Unknown(result.reason()));
      }
    }
    if (hasWaiting()) {
      sendWaiting(forwarder.nanoTime());
    }
  }

  /** The replies wait for an earlier run, or for the loop of their connection. */
  private void reserveReplies(Run run, long bytes) {
    if (bytes >= COUNTED_FROM_BYTES) {
      run.replyBytes += bytes;
      forwarder.replies.add(bytes);
    }
  }

  /**
   * Sends the run again even if it is overdue, because unused memory delays all other large runs.
   */
  private void useGrant(Run run) {
    long now = forwarder.nanoTime();
    run.granted = true;
    run.deadlineNanos = now + Math.max(run.deadlineNanos - now, RunMemory.GRANT_NANOS);
    putBack(run, now, now);
  }

  private static Message.Outcome outOfMemory(Call call) {
    return Message.Outcome.of(
        call.item() instanceof BatchItem.Transaction
            ? RedisErrors.execAbort(Meter.OUT_OF_MEMORY)
            : Meter.OUT_OF_MEMORY);
  }

  /** The failure of the commands that a result reports as not run. */
  private static Failure failureOf(Message.Result result) {
    if (result.end() == End.TOO_LARGE) {
      return new Failure.TooLarge(result.reason());
    }
    return MemoryRejection.OVERLOADED.matches(result)
            || MemoryRejection.SEND_AGAIN.matches(result)
            || ProtocolMessage.LOCK_WAIT_TIMED_OUT.isIn(result.reason())
            || ProtocolMessage.LOCK_WAITERS_FULL.isIn(result.reason())
        ? new Failure.Overloaded(result.reason())
        : new Failure.NotReady(result.reason());
  }

  private void tick() {
    ticking = false;
    long now = forwarder.nanoTime();
    List<Run> overdue = new ArrayList<>();
    urgent.removeIf(run -> isOverdue(run, now) && overdue.add(run));
    waiting.removeIf(run -> isOverdue(run, now) && overdue.add(run));
    for (Run run : overdue) {
      finish(run, failureOfOverdue(run));
    }
    sendWaiting(now);
  }

  private boolean isOverdue(Run run, long nowNanos) {
    return nowNanos - run.deadlineNanos >= 0
        || (!run.mayHaveRun
            && (link == null || senderId == 0)
            && nowNanos - run.waitingSinceNanos >= REROUTE_NANOS);
  }

  private Failure failureOfOverdue(Run run) {
    if (run.mayHaveRun) {
      return new Failure.Unknown("the shard had no leader in time");
    }
    return link == null || (run.isNumbered() && senderId == 0)
        ? new Failure.NotLeader(null)
        : new Failure.Overloaded("the shard's leader is behind");
  }

  private void finish(Run run, @Nullable Failure failure) {
    if (run.ended) {
      return; // It was canceled with an overdue predecessor.
    }
    run.ended = true;
    run.failure = failure;
    run.blocked = false;
    if (run.blocking && run.mayHaveRun && unreleased.size() < MAX_UNRELEASED) {
      unreleased.add(run.firstNumber);
    }
    Run next = RunChain.hasOpenPredecessor(run) ? null : run;
    while (next != null && next.ended) {
      next = returnToStrand(next);
    }
  }

  /** Passes the first run of a chain back to its strand, and returns its successor. */
  private @Nullable Run returnToStrand(Run run) {
    Run before = run.predecessor;
    Run after = run.successor;
    if (before != null && run.logged) {
      numbered.remove(before);
    } else if (before != null) {
      RunChain.checkReads(run, before);
    }
    if (run.logged && (after == null || after.firstNumber == 0)) {
      numbered.remove(run);
    }
    run.allowsSuccessor = RunChain.allowsSuccessor(run);
    if (after != null && !run.allowsSuccessor) {
      stopSending(after);
      RunChain.cancel(after, run);
    }
    run.predecessor = null;
    run.successor = null;
    run.returned = true;
    onStrandLoop(run, run);
    long replyBytes = run.replyBytes;
    if (replyBytes > 0) {
      onStrandLoop(run, () -> forwarder.replies.add(-replyBytes));
    }
    return after;
  }

  private void stopSending(Run run) {
    if (sent.remove(run.attempt) == null) {
      waiting.remove(run);
    } else {
      setInWindow(run, false);
      run.mayHaveRun = run.logged;
    }
  }

  private static void onStrandLoop(Run run, Runnable task) {
    if (run.owner.loop.isOnLoop()) {
      task.run();
    } else {
      run.owner.loop.execute(task);
    }
  }
}
