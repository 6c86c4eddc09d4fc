package io.flotilla.node.forwarding;

import io.flotilla.node.forwarding.Message.End;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.MalformedFrameException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;

/**
 * The leader's half of a link's flow control: it holds clients' results until their origin has
 * memory for them. {@link ResultGrants} is the other half.
 *
 * <pre>
 *   origin: FORWARD_CREDIT := granted:i64                       negative to refuse a request
 *   leader: FORWARD_CREDIT := used:u64 needed:u64 wanted:u64    one request at a time
 * </pre>
 *
 * <p>All amounts are bytes of heap. The origin's first grant enables the window, so a node of
 * version 0.3.0 gets its results without one. Small results need no credit.
 *
 * <p>Confined to the home loop.
 */
final class ResultWindow {
  /** The credit that the origin grants in advance, so that most results need no round trip. */
  static final long BASE_BYTES = 256 << 10;

  /** Above the replies that a run of reads can have while its link is congested. */
  private static final long MAX_FREE_BYTES = 24 << 10;

  /** The result of a write cannot be built again, so it waits for about a minute. */
  private static final int MAX_REFUSALS = 5;

  private record Waiting(Message.Result result, Footprint size, boolean isLogged) {}

  private final FrameLink link;
  private final Queue<Waiting> waiting = new ArrayDeque<>();
  private boolean isEnabled;
  private boolean hasRequested;
  private long creditBytes;

  /** The credit used since the last request. Large messages report theirs with their size. */
  private long usedBytes;

  private long waitingBytes;
  private int loggedResults;
  private int refusals;

  ResultWindow(FrameLink link) {
    this.link = link;
  }

  void send(Message.Result result, boolean isLogged) {
    Footprint size = Footprint.of(result);
    if (!isEnabled || size.bytes() <= MAX_FREE_BYTES) {
      link.transmit(result, size, 0);
    } else {
      waiting.add(new Waiting(result, size, isLogged));
      count(size.heapBytes(), isLogged ? 1 : 0);
      sendWaiting();
    }
  }

  void onGrant(ByteBuffer body) {
    if (body.remaining() < Long.BYTES) {
      throw new MalformedFrameException("invalid grant of memory for results");
    }
    long grantedBytes = body.getLong();
    isEnabled = true;
    hasRequested = false;
    if (grantedBytes >= 0) {
      creditBytes += grantedBytes;
    } else if (!waiting.isEmpty() && (!waiting.element().isLogged || ++refusals > MAX_REFUSALS)) {
      link.send(withoutReplies(removeFirst()));
    }
    sendWaiting();
  }

  /** A write has run, so its client must not get an error that it retries. */
  private static Message.Result withoutReplies(Waiting refused) {
    Message.Result result = refused.result;
    return refused.isLogged
        ? new Message.Result(
            result.group(),
            result.attempt(),
            0,
            List.of(),
            End.UNKNOWN,
            "this node has no memory for the reply")
        : MemoryRejection.OVERLOADED.resultOf(result.group(), result.attempt());
  }

  private void sendWaiting() {
    while (!waiting.isEmpty() && waiting.element().size.decodingBytes() <= creditBytes) {
      Waiting first = removeFirst();
      long bytes = first.size.decodingBytes();
      creditBytes -= bytes;
      usedBytes += link.transmit(first.result, first.size, bytes) ? 0 : bytes;
    }
    boolean holdsUnusedMemory = usedBytes > 0 && usedBytes + creditBytes > BASE_BYTES;
    if (!hasRequested
        && (!waiting.isEmpty() || creditBytes < BASE_BYTES / 2 || holdsUnusedMemory)) {
      request();
    }
  }

  /** The first result is needed, and the rest of the queue is wanted. */
  private void request() {
    long firstBytes = waiting.isEmpty() ? 0 : waiting.element().size.decodingBytes();
    long neededBytes = Math.max(0, firstBytes + BASE_BYTES - creditBytes);
    long restBytes = waiting.isEmpty() ? 0 : waitingBytes - waiting.element().size.heapBytes();
    link.sendNumbers(FrameKind.FORWARD_CREDIT, usedBytes, neededBytes, neededBytes + restBytes);
    usedBytes = 0;
    hasRequested = true;
  }

  private Waiting removeFirst() {
    refusals = 0;
    Waiting first = waiting.remove();
    count(-first.size.heapBytes(), first.isLogged ? -1 : 0);
    return first;
  }

  private void count(long deltaBytes, int moreLogged) {
    waitingBytes += deltaBytes;
    loggedResults += moreLogged;
    link.addWaiting(deltaBytes, loggedResults > 0);
  }

  void clear() {
    waiting.clear();
    count(-waitingBytes, -loggedResults);
  }
}
