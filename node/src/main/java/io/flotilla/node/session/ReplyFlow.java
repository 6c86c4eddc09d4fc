package io.flotilla.node.session;

import io.flotilla.node.proposal.ReplyRoom;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ReplyMemory;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Flow control between a connection and its shards: tells them whether there is room for another
 * reply, and lets them go on when there is.
 *
 * <p>Threads: the connection's loop, except where a method says otherwise.
 */
final class ReplyFlow {
  /** A smaller reply is not counted: it takes about as much as its request, which is. */
  private static final long COUNTED_FROM_BYTES = 512;

  /** A task, and the request that it continues with if that is known. */
  private record Waiter(@Nullable ShardRequest next, Runnable task) {}

  private final Session session;
  private final Connection connection;
  private final PendingReplies node;
  private List<Waiter> waiters = new ArrayList<>(0);

  // The replies that are made and have not reached the connection; written under the lock.
  private volatile long firstBytes;
  private volatile long otherBytes;
  private volatile boolean closed;

  ReplyFlow(Session session) {
    this.session = session;
    this.connection = session.connection();
    this.node = session.front().pendingReplies();
  }

  /** The room for the reply to this request. Any thread. */
  ReplyRoom room(ClientRequest request) {
    // The rest of a reply that is made of parts cannot wait for the memory that the others hold.
    return !closed && request.pendingBytes() > 0 ? ReplyRoom.ANY : room(request.isFirst());
  }

  private ReplyRoom room(boolean forFirst) {
    if (closed) {
      return ReplyRoom.CLOSED;
    }
    long unsent = connection.outputBytes() + (forFirst ? 0 : pendingBytes());
    if (node.isFull(forFirst)) {
      return unsent < ReplyMemory.CONNECTION_BYTES_WHEN_FULL ? ReplyRoom.SMALL : ReplyRoom.NONE;
    }
    return unsent < ReplyMemory.CONNECTION_BYTES ? ReplyRoom.ANY : ReplyRoom.NONE;
  }

  /** The bytes of replies that are made and have not reached the connection. Any thread. */
  long pendingBytes() {
    return firstBytes + otherBytes;
  }

  /** A reply, or a part of one, has been made. Any thread. */
  void made(ClientRequest request, long bytes) {
    if (bytes >= COUNTED_FROM_BYTES) {
      // Shared strings can add up to far more than the memory that they take.
      add(request, Math.min(bytes, session.front().replyMemory().limitBytes()));
    }
  }

  /** The request's reply has reached the connection. */
  void written(ClientRequest request) {
    if (request.pendingBytes() > 0) {
      add(request, -request.pendingBytes());
    }
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // written under the lock
  private synchronized void add(ClientRequest request, long deltaBytes) {
    if (closed) {
      return;
    }
    request.pendingBytes(request.pendingBytes() + deltaBytes);
    node.add(request.isFirst(), deltaBytes);
    if (request.isFirst()) {
      firstBytes += deltaBytes;
    } else {
      otherBytes += deltaBytes;
    }
  }

  /** A request stays in the count that its first bytes went to. */
  private synchronized void markFirst(ClientRequest request) {
    if (request.pendingBytes() == 0) {
      request.markFirst();
    }
  }

  /** Runs the task when there is room for the request's reply, or for any reply if it is null. */
  void whenRoom(@Nullable ShardRequest next, Runnable task) {
    Waiter waiter = new Waiter(next, task);
    if (mayGoOn(waiter, false)) {
      task.run();
    } else {
      waiters.add(waiter);
    }
  }

  /**
   * Runs the tasks for which there is room.
   *
   * @param isTick at a tick, a task of an unknown request counts as that of the first in line,
   *     which all other replies may be waiting for
   */
  void wake(boolean isTick) {
    if (waiters.isEmpty()) {
      return;
    }
    List<Waiter> all = waiters;
    waiters = new ArrayList<>(0);
    for (Waiter waiter : all) {
      if (mayGoOn(waiter, isTick)) {
        waiter.task().run();
      } else {
        waiters.add(waiter);
      }
    }
  }

  private boolean mayGoOn(Waiter waiter, boolean isTick) {
    ShardRequest next = waiter.next();
    if (next == null) {
      return closed || room(isTick) == ReplyRoom.ANY;
    }
    if (session.line().isFirst(next.whole())) {
      markFirst(next.whole());
    }
    return next.fits(room(next.whole()));
  }

  /** The connection is gone. */
  void close() {
    synchronized (this) {
      closed = true;
      node.add(true, -firstBytes);
      node.add(false, -otherBytes);
      firstBytes = 0;
      otherBytes = 0;
    }
    wake(false);
  }
}
