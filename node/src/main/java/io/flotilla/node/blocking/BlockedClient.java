package io.flotilla.node.blocking;

import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One connection's waiting: the command that blocks it, until when, and who wants to unblock it.
 *
 * <p>The time is this node's own, by its monotonic clock; the shard only hears that it is over. The
 * reply decides: a client that was served in that moment is told what it got.
 *
 * <p>Threads: the connection's loop, but for {@link #describe}.
 */
final class BlockedClient implements SessionFeature {
  private static final Reply UNBLOCKED =
      Reply.error("UNBLOCKED client unblocked via CLIENT UNBLOCK");

  private final Session session;
  private final List<Consumer<Boolean>> unblockers = new ArrayList<>(1);
  private @Nullable Runnable endWait;
  private long deadlineNanos = TimeoutPlace.FOR_EVER;
  private @Nullable ClientRequest blocking;

  /**
   * What the client is told if its wait ends without an element; null for the shard's own reply.
   */
  private @Nullable Reply instead;

  /** When the timer looks that is set; timers cannot be taken back, so there is one at a time. */
  private long timerNanos = TimeoutPlace.FOR_EVER;

  private volatile boolean waiting;

  private BlockedClient(Session session) {
    this.session = session;
  }

  static BlockedClient of(Session session) {
    return session.feature(BlockedClient.class, BlockedClient::new);
  }

  /** Runs a command that may wait for so long. */
  void begin(ClientRequest request, long timeoutNanos) {
    waiting = true;
    blocking = request;
    session.front().clients().blocked(1);
    session.blockInShard();
    deadlineNanos =
        timeoutNanos == TimeoutPlace.FOR_EVER
            ? TimeoutPlace.FOR_EVER
            : session.front().nanoTime() + timeoutNanos;
    endWait = session.askToWait(request, this::end);
    if (waiting) { // it may have been refused at once
      setTimer();
    }
    if (session.hasInputEnded()) {
      inputEnded();
    }
  }

  /** An element that the command has taken by now is still delivered. */
  @Override
  public void inputEnded() {
    if (waiting) {
      endWait();
    }
  }

  private void setTimer() {
    if (deadlineNanos != TimeoutPlace.FOR_EVER
        && (timerNanos == TimeoutPlace.FOR_EVER || deadlineNanos - timerNanos < 0)) {
      long mine = deadlineNanos;
      timerNanos = mine;
      session
          .connection()
          .loop()
          .schedule(() -> look(mine), Math.max(0, mine - session.front().nanoTime()));
    }
  }

  /** A timer's time has come; it may be that of an earlier wait. */
  private void look(long timer) {
    if (timerNanos == timer) {
      timerNanos = TimeoutPlace.FOR_EVER;
    }
    if (!waiting || deadlineNanos == TimeoutPlace.FOR_EVER) {
      return;
    }
    if (session.front().nanoTime() - deadlineNanos >= 0) {
      endWait();
    } else {
      setTimer();
    }
  }

  private void endWait() {
    Runnable end = endWait;
    if (end != null) {
      end.run();
    }
  }

  /** The wait is over; what the client is told. */
  private Reply end(Reply reply) {
    waiting = false;
    endWait = null;
    deadlineNanos = TimeoutPlace.FOR_EVER;
    session.front().clients().blocked(-1);
    boolean inVain = reply instanceof Reply.Nil || reply instanceof Reply.NilArray;
    boolean unblocked = inVain && !unblockers.isEmpty();
    for (int i = 0; i < unblockers.size(); i++) {
      unblockers.get(i).accept(unblocked && i == 0);
    }
    unblockers.clear();
    Reply told = inVain && instead != null ? instead : reply;
    if (inVain && session.hasInputEnded() && blocking != null) {
      session.leaveWithoutReply(blocking); // as in Redis, the rest of the pipeline does not run
    }
    instead = null;
    blocking = null;
    session.block(false);
    return told;
  }

  /**
   * CLIENT UNBLOCK.
   *
   * @param told whether this was what ended the wait
   */
  void unblock(boolean error, Consumer<Boolean> told) {
    if (!waiting) {
      told.accept(false);
      return;
    }
    if (unblockers.isEmpty() && error) {
      instead = UNBLOCKED;
    }
    unblockers.add(told);
    endWait();
  }

  @Override
  public void recheck(Rights rights) {
    Denial denial =
        blocking == null ? null : rights.denial(blocking.entry().command(), blocking.arguments());
    if (denial != null) {
      instead = denial.reply();
      endWait();
    }
  }

  /** Whoever sees the client gone from CLIENT LIST loses nothing to it: this goes ahead of all. */
  @Override
  public void closed() {
    if (waiting) {
      endWait();
    }
  }

  @Override
  public void describe(ClientDescription client) {
    if (waiting) {
      client.flag('b');
    }
  }
}
