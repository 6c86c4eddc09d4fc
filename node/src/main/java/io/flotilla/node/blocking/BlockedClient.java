package io.flotilla.node.blocking;

import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.blocking.Waiters;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The blocking state of one connection: the blocked command, its deadline and any pending CLIENT
 * UNBLOCK calls.
 *
 * <p>The timeout runs on this node's monotonic clock; the shard is only notified when it expires.
 * The shard's reply is authoritative: a client served at that same moment still receives its
 * element.
 *
 * <p>Confined to the connection's event loop, except for {@link #describe}.
 */
final class BlockedClient implements SessionFeature {
  static final Reply UNBLOCKED = Reply.error("UNBLOCKED client unblocked via CLIENT UNBLOCK");

  /** The request's objects in the session, and those that forward it. */
  private static final int REQUEST_BYTES = 600;

  /** A key's entries in the statistics and in a replica's tables. */
  private static final int KEY_BYTES = 180 + Waiters.QUEUE_BYTES;

  private final Session session;
  private final Reservation memory;
  private final BlockingStats stats;
  private final List<Consumer<Boolean>> unblockers = new ArrayList<>(1);
  private @Nullable Runnable endWait;
  private long deadlineNanos = TimeoutPosition.FOREVER;
  private @Nullable ClientRequest blockedRequest;
  private int database;

  /** The reply to send if the wait ends without an element; null to use the shard's reply. */
  private @Nullable Reply overrideReply;

  /** When the pending timer fires. It outlives its wait, so that most waits need no new one. */
  private long timerNanos = TimeoutPosition.FOREVER;

  private Runnable cancelTimer = () -> {};

  private volatile boolean blocked;

  private BlockedClient(Session session, BlockingStats stats) {
    this.session = session;
    this.stats = stats;
    this.memory = session.context().pool().open(MemoryUse.WAITERS);
  }

  /**
   * The heap of a blocked command, of whose arguments all but two may be keys. The replicas count a
   * waiter only once it is applied, so this also limits those that are in flight.
   */
  static long heapBytes(byte[][] argv) {
    return REQUEST_BYTES + Waiter.bytes(argv) + (long) KEY_BYTES * Math.max(1, argv.length - 2);
  }

  static BlockedClient of(Session session, BlockingStats stats) {
    return session.feature(BlockedClient.class, owner -> new BlockedClient(owner, stats));
  }

  /** Runs a command that may block for up to the given timeout. */
  void block(ClientRequest request, long timeoutNanos) {
    blocked = true;
    blockedRequest = request;
    database = session.client().database();
    session.context().clients().blocked(1);
    session.blockInShard();
    deadlineNanos =
        timeoutNanos == TimeoutPosition.FOREVER
            ? TimeoutPosition.FOREVER
            : session.context().nanoTime() + timeoutNanos;
    memory.set(heapBytes(request.arguments()));
    count(1);
    endWait = session.submitBlocking(request, this::end);
    if (blocked) { // it may have been rejected immediately
      setTimer();
    }
    if (session.hasInputEnded()) {
      inputEnded();
    }
  }

  private void count(int change) {
    ClientRequest request = blockedRequest;
    if (request != null) {
      boolean hasTimeout = deadlineNanos != TimeoutPosition.FOREVER;
      stats.count(request.entry().command(), request.arguments(), database, hasTimeout, change);
    }
  }

  /** An element that the command has already popped is still delivered. */
  @Override
  public void inputEnded() {
    if (blocked) {
      endWait();
    }
  }

  private void setTimer() {
    if (deadlineNanos != TimeoutPosition.FOREVER
        && (timerNanos == TimeoutPosition.FOREVER || deadlineNanos - timerNanos < 0)) {
      cancelTimer.run();
      timerNanos = deadlineNanos;
      long delayNanos = Math.max(0, deadlineNanos - session.context().nanoTime());
      cancelTimer = session.connection().loop().scheduleCancelable(this::onTimer, delayNanos);
    }
  }

  /** Handles a fired timer, which may belong to an earlier wait. */
  private void onTimer() {
    timerNanos = TimeoutPosition.FOREVER;
    cancelTimer = () -> {};
    if (!blocked || deadlineNanos == TimeoutPosition.FOREVER) {
      return;
    }
    if (session.context().nanoTime() - deadlineNanos >= 0) {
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

  /** Ends the wait and returns the reply for the client. */
  private Reply end(Reply reply) {
    count(-1);
    memory.close();
    blocked = false;
    endWait = null;
    deadlineNanos = TimeoutPosition.FOREVER;
    session.context().clients().blocked(-1);
    boolean empty = reply instanceof Reply.Nil || reply instanceof Reply.NilArray;
    boolean unblocked = empty && !unblockers.isEmpty();
    for (int i = 0; i < unblockers.size(); i++) {
      unblockers.get(i).accept(unblocked && i == 0);
    }
    unblockers.clear();
    Reply result = empty && overrideReply != null ? overrideReply : reply;
    if (empty && session.hasInputEnded() && blockedRequest != null) {
      session.closeWithoutReply(
          blockedRequest); // as in Redis, the rest of the pipeline does not run
    }
    overrideReply = null;
    blockedRequest = null;
    session.block(false);
    return result;
  }

  /**
   * Implements CLIENT UNBLOCK.
   *
   * @param callback receives whether this call ended the wait
   */
  void unblock(boolean error, Consumer<Boolean> callback) {
    if (!blocked) {
      callback.accept(false);
      return;
    }
    if (unblockers.isEmpty() && error) {
      overrideReply = UNBLOCKED;
    }
    unblockers.add(callback);
    endWait();
  }

  @Override
  public void recheck(Permissions rights) {
    Denial denial =
        blockedRequest == null
            ? null
            : rights.denial(blockedRequest.entry().command(), blockedRequest.arguments());
    if (denial != null) {
      overrideReply = denial.reply();
      endWait();
    }
  }

  /**
   * Ends the wait before any other cleanup, so a client that has left CLIENT LIST cannot consume an
   * element.
   */
  @Override
  public void closed() {
    cancelTimer.run();
    if (blocked) {
      endWait();
    }
  }

  @Override
  public void describe(ClientDescription client) {
    if (blocked) {
      client.flag('b');
    }
  }
}
