package io.flotilla.node.session;

import io.flotilla.node.resp.ReplyMemoryLimit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Tracks a node's replies that shards have built but that have not reached their connections, and
 * whether there is capacity for more.
 *
 * <p>A reply that waits for an earlier one cannot be sent, so it must not prevent that one from
 * being built. The first request of a {@link ReplyQueue} is therefore limited only by replies that
 * can be sent. The others are limited by all replies, and may fill half of the limit.
 *
 * <p>Thread-safe.
 */
final class PendingReplies {
  private final ReplyMemoryLimit memory;

  /** Reply bytes of requests known to be at the head of their queues. */
  private final AtomicLong firstBytes = new AtomicLong();

  private final AtomicLong otherBytes = new AtomicLong();

  PendingReplies(ReplyMemoryLimit memory) {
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

  /** The memory used by all replies that are built but not sent. */
  long totalBytes() {
    return memory.bytes() + firstBytes.get() + otherBytes.get();
  }
}
