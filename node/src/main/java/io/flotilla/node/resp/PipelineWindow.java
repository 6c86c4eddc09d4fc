package io.flotilla.node.resp;

/**
 * Limits the requests that the pipelining connections of one event loop have in progress, and
 * divides that limit equally among them (decision 0049).
 *
 * <p>The rest of a pipeline waits in its socket, where it delays no other client, and costs nothing
 * if its client gives up. The limit shrinks while much of the work is for clients that leave before
 * their replies, so that the others get theirs in time.
 *
 * <p>Confined to its loop.
 */
final class PipelineWindow {
  /** Every connection may have this many requests in progress. */
  static final int MIN_PER_CONNECTION = 16;

  /** Four full log entries, or 300,000 requests per second if a commit takes 100 ms. */
  static final int MAX_TOTAL = 32_768;

  private static final int MIN_TOTAL = 64;

  /** The limit settles where this many requests are answered for each that is abandoned. */
  private static final int ANSWERED_PER_ABANDONED = 10;

  private static final double MAX_CHANGE_FACTOR = 4;

  /** One second, which is long enough to include some timeouts of most clients. */
  static final int PERIOD_TICKS = 10;

  /** A client that closes after waiting this long has timed out. */
  static final int GIVE_UP_TICKS = 3;

  private int total = MAX_TOTAL;

  /** The connections that have at least {@link #MIN_PER_CONNECTION} requests in progress. */
  private int pipelines;

  private long answered;
  private long abandoned;
  private long ticks;

  /** One connection's requests in progress. */
  final class Share {
    private final long openedTick = ticks;
    private int requests;
    private boolean closed;

    boolean hasRoom() {
      return requests < MIN_PER_CONNECTION || (long) requests * pipelines < total;
    }

    void started() {
      if (!closed && ++requests == MIN_PER_CONNECTION) {
        pipelines++;
      }
    }

    void answered() {
      if (!closed) {
        answered++;
        if (requests-- == MIN_PER_CONNECTION) {
          pipelines--;
        }
      }
    }

    void close() {
      if (requests >= MIN_PER_CONNECTION) {
        pipelines--;
        abandoned += ticks - openedTick >= GIVE_UP_TICKS ? requests : 0;
      }
      requests = 0;
      closed = true;
    }
  }

  void tick() {
    if (++ticks % PERIOD_TICKS != 0) {
      return;
    }
    double factor =
        abandoned == 0 ? MAX_CHANGE_FACTOR : (double) answered / abandoned / ANSWERED_PER_ABANDONED;
    factor = Math.clamp(factor, 1 / MAX_CHANGE_FACTOR, MAX_CHANGE_FACTOR);
    total = Math.clamp((long) (total * factor), MIN_TOTAL, MAX_TOTAL);
    answered = 0;
    abandoned = 0;
  }
}
