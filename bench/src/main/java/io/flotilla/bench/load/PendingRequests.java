package io.flotilla.bench.load;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** One connection's unanswered requests. Matches replies to them. */
final class PendingRequests {
  /** More than a connection of an open loop sends before its oldest request times out. */
  private static final int CAPACITY = 1 << 13;

  private final long[] dueNanos;
  private final boolean[] pairs;
  private final LoadStats stats;
  private final boolean keysExist;
  private int head;
  private int size;

  /** If {@code keysExist}, a nil reply counts as an error. */
  PendingRequests(LoadStats stats, boolean keysExist) {
    this(stats, keysExist, CAPACITY);
  }

  PendingRequests(LoadStats stats, boolean keysExist, int capacity) {
    this.dueNanos = new long[capacity];
    this.pairs = new boolean[capacity];
    this.stats = stats;
    this.keysExist = keysExist;
  }

  /** Adds a request whose latency counts from the given time. A pair has two replies. */
  void add(long nanos, boolean isPair) {
    int tail = (head + size++) % dueNanos.length;
    dueNanos[tail] = nanos;
    pairs[tail] = isPair;
  }

  boolean isEmpty() {
    return size == 0;
  }

  boolean isFull() {
    return size == dueNanos.length;
  }

  long longestWaitNanos(long nowNanos) {
    return isEmpty() ? 0 : nowNanos - dueNanos[head];
  }

  /** Consumes the complete replies in the buffer. */
  void consume(ByteBuffer in, long nowNanos) {
    while (!isEmpty()) {
      int start = in.position();
      int firstEnd = replyEnd(in, start, in.limit());
      int end = pairs[head] ? replyEnd(in, firstEnd, in.limit()) : firstEnd;
      if (end > in.limit()) {
        return;
      }
      if (in.get(start) == '-') {
        recordError(in, start, firstEnd);
      } else if (pairs[head] && in.get(firstEnd) == '-') {
        recordError(in, firstEnd, end);
      } else if (keysExist && in.get(start) == '$' && in.get(start + 1) == '-') {
        stats.recordError("missing key");
      }
      in.position(end);
      complete(nowNanos);
    }
  }

  private void recordError(ByteBuffer in, int start, int end) {
    stats.recordError(
        StandardCharsets.ISO_8859_1.decode(in.slice(start, end - start - 2)).toString());
  }

  void failAll(String message, long nowNanos) {
    while (!isEmpty()) {
      stats.recordError(message);
      complete(nowNanos);
    }
  }

  private void complete(long nowNanos) {
    stats.recordLatency(dueNanos[head], nowNanos);
    head = (head + 1) % dueNanos.length;
    size--;
  }

  /** Returns the index after a reply, which exceeds the limit if the reply is incomplete. */
  private static int replyEnd(ByteBuffer in, int start, int limit) {
    int lineFeed = start;
    while (lineFeed < limit && in.get(lineFeed) != '\n') {
      lineFeed++;
    }
    if (lineFeed >= limit
        || (in.get(start) != '$' && in.get(start) != '*')
        || in.get(start + 1) == '-') {
      return lineFeed + 1;
    }
    int length = 0;
    for (int i = start + 1; i < lineFeed - 1; i++) {
      length = length * 10 + (in.get(i) - '0');
    }
    int end = lineFeed + 1;
    if (in.get(start) == '$') {
      return end + length + 2;
    }
    for (int i = 0; i < length; i++) {
      end = replyEnd(in, end, limit);
    }
    return end;
  }
}
