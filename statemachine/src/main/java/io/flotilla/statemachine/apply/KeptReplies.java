package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.ToLongBiFunction;
import org.jspecify.annotations.Nullable;

/**
 * The replies to forwarded commands that their senders may not have received yet.
 *
 * <p>Every replica computes these replies, so a new leader can answer a command that is sent again.
 * They are not replicated state: they can be large, and no snapshot or digest contains them. A
 * missing reply is reported as lost, and never causes a second execution.
 *
 * <p>Confined to the shard loop.
 */
public final class KeptReplies {
  /** How long a reply is kept if its sender does not release it: several write deadlines. */
  static final long RETENTION_MILLIS = 30_000;

  private static final long DEFAULT_MAX_BYTES = 64 << 20;

  /** Memory per reply beyond its content: the record, its key and a table entry. */
  private static final long OVERHEAD_BYTES = 100;

  private record Kept(long number, Reply reply, long bytes, long sinceMillis) {}

  /** One sender's replies, oldest first. */
  private static final class OfSender {
    /** Released by the sender's floor. */
    final Deque<Kept> immediate = new ArrayDeque<>();

    /** The same by number. Only resent commands need it, so it is built on demand. */
    @Nullable Map<Long, Kept> index;

    /** Replies to commands that blocked, which the floor passes while they wait. */
    final SequencedMap<Long, Kept> afterWait = new LinkedHashMap<>();

    void addImmediate(Kept kept) {
      immediate.addLast(kept);
      if (index != null) {
        index.put(kept.number(), kept);
      }
    }

    /** Removes immediate replies while the oldest meets the condition; returns their size. */
    long removeImmediate(Predicate<Kept> condition) {
      long removedBytes = 0;
      while (!immediate.isEmpty() && condition.test(immediate.getFirst())) {
        Kept kept = immediate.removeFirst();
        removedBytes += kept.bytes();
        if (index != null) {
          index.remove(kept.number());
        }
      }
      return removedBytes;
    }

    @Nullable Kept find(long number) {
      if (index == null) {
        index = new LinkedHashMap<>();
        for (Kept kept : immediate) {
          index.put(kept.number(), kept);
        }
      }
      return index.getOrDefault(number, afterWait.get(number));
    }
  }

  private final Map<Long, OfSender> senders = new TreeMap<>();
  private long maxBytes = DEFAULT_MAX_BYTES;
  private ToLongBiFunction<Reply, Long> heapBytes = (reply, size) -> size;
  private long bytes;

  /** The time that {@link #age} has added up. A leader's clock may jump, so it is not used. */
  private long nowMillis;

  KeptReplies() {}

  /** Sets the memory limit. A reply that does not fit is not kept. */
  public void limit(long newMaxBytes) {
    maxBytes = newMaxBytes;
  }

  /** Sets the function that gives the memory of a reply with this {@link ReplySize}. */
  public void measureWith(ToLongBiFunction<Reply, Long> newHeapBytes) {
    heapBytes = newHeapBytes;
  }

  /** The approximate memory that the replies use. */
  public long bytes() {
    return bytes;
  }

  void keep(long sender, long number, Reply reply, boolean afterWait) {
    long size = OVERHEAD_BYTES + heapBytes.applyAsLong(reply, sizeOf(reply));
    if (size <= maxBytes - bytes) {
      OfSender replies = senders.computeIfAbsent(sender, id -> new OfSender());
      Kept kept = new Kept(number, reply, size, nowMillis);
      if (afterWait) {
        replies.afterWait.put(number, kept);
      } else {
        replies.addImmediate(kept);
      }
      bytes += size;
    }
  }

  private static long sizeOf(Reply reply) {
    return reply instanceof Reply.Unblocked unblocked
        ? Waiter.bytes(unblocked.retryArgv())
        : ReplySize.of(reply);
  }

  /** The reply to this command, or {@link Reply.NoReply#LOST}. */
  Reply find(long sender, long number) {
    OfSender replies = senders.get(sender);
    Kept kept = replies == null ? null : replies.find(number);
    return kept == null ? Reply.NoReply.LOST : kept.reply();
  }

  /** Releases the replies below the floor, as far as they were kept in the order of numbers. */
  void releaseBelow(long sender, long floor) {
    OfSender replies = senders.get(sender);
    if (replies != null) {
      bytes -= replies.removeImmediate(kept -> kept.number() < floor);
    }
  }

  /** Releases the reply to a command that blocked. */
  void releaseAfterWait(long sender, long number) {
    OfSender replies = senders.get(sender);
    Kept kept = replies == null ? null : replies.afterWait.remove(number);
    if (kept != null) {
      bytes -= kept.bytes();
    }
  }

  /** Lets time pass, and removes the replies that have been kept for too long. */
  public void age(long elapsedMillis) {
    nowMillis += elapsedMillis;
    Predicate<Kept> isExpired = kept -> nowMillis - kept.sinceMillis() > RETENTION_MILLIS;
    for (OfSender replies : senders.values()) {
      replies.index = null;
      bytes -= replies.removeImmediate(isExpired);
      removeOldest(replies.afterWait, isExpired);
    }
    senders.values().removeIf(each -> each.immediate.isEmpty() && each.afterWait.isEmpty());
  }

  private void removeOldest(SequencedMap<Long, Kept> replies, Predicate<Kept> condition) {
    for (Iterator<Kept> oldest = replies.values().iterator(); oldest.hasNext(); ) {
      Kept kept = oldest.next();
      if (!condition.test(kept)) {
        return;
      }
      oldest.remove();
      bytes -= kept.bytes();
    }
  }
}
