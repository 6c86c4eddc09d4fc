package io.flotilla.node.session;

import io.flotilla.node.resp.ReplyMemory;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The replies of a node that shards have made and that have not reached their connections, and
 * whether there is room for more.
 *
 * <p>A reply that waits for an earlier one cannot be sent, so it must not keep that one from being
 * made. The first request of a {@link ReplyLine} is therefore held back only by replies that can be
 * sent. The others are held back by all replies, and may fill half of the limit.
 *
 * <p>Any thread.
 */
final class PendingReplies {
  private final ReplyMemory memory;

  /** Of requests that are known to be the first in their lines. */
  private final AtomicLong firstBytes = new AtomicLong();

  private final AtomicLong otherBytes = new AtomicLong();

  PendingReplies(ReplyMemory memory) {
    this.memory = memory;
  }

  void add(boolean first, long deltaBytes) {
    (first ? firstBytes : otherBytes).addAndGet(deltaBytes);
  }

  /** Whether a large reply must wait. */
  boolean isFull(boolean forFirst) {
    long limit = memory.limitBytes();
    long sendable = memory.bytes() + firstBytes.get();
    long others = forFirst ? 0 : otherBytes.get();
    return sendable + others >= limit || others >= limit / 2;
  }

  /** What all replies take that are made and not sent. */
  long totalBytes() {
    return memory.bytes() + firstBytes.get() + otherBytes.get();
  }
}
