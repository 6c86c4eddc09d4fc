package io.flotilla.node.resp;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.ReplyParts;
import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Counts the unsent replies of all connections in the {@link MemoryPool}, and reports whether there
 * is capacity for more.
 *
 * <p>It counts encoded bytes, which are in direct buffers, and large replies, which stay on the
 * heap until they are sent. A reply or long string shared by several connections counts once.
 *
 * <p>A reply that waits for an earlier one cannot be sent, so it must not prevent that one from
 * being built. A connection's first request is therefore limited only by replies that can be sent.
 * The others are limited by all replies, and may fill half of the limit.
 *
 * <p>Thread-safe.
 */
public final class ReplyMemoryLimit {
  /**
   * A connection with this many unsent bytes gets no further replies. Its further input waits in
   * {@link ReadAhead}.
   */
  public static final long CONNECTION_BYTES = 64L << 20;

  /** The per-connection limit while the node is at its limit. */
  public static final long CONNECTION_BYTES_WHEN_FULL = 1 << 10;

  /** Strings of at least this length are deduplicated across replies. */
  private static final int SHARED_STRING_BYTES = 16 << 10;

  /** Shorter strings are deduplicated within one reply once it reaches this size. */
  private static final int REPEATS_FROM_BYTES = 1 << 20;

  private static final int MAX_REPEATED_STRINGS = 1 << 14;

  /** A large reply's entry in one connection's queue, which sharing the reply does not save. */
  static final int HOLDER_BYTES = 64;

  static final int MIN_CHUNK_BYTES = 4 << 10;
  private static final int MAX_CHUNK_BYTES = 256 << 10;

  /** One chunk uses at most this fraction of the memory left for chunks. */
  private static final int CHUNK_FRACTION = 128;

  private final AtomicLong buffered = new AtomicLong();
  private final MemoryPool pool;

  /** The replies that have reached their connections. */
  private final Reservation written;

  /** The replies that are built for the first requests of connections, and for the others. */
  private final Reservation pendingFirst;

  private final Reservation pendingOthers;

  /** Keyed by the identity of the reply or string. Guarded by this. */
  private final IdentityHashMap<Object, Held> held = new IdentityHashMap<>();

  private volatile long heldBytes;
  private volatile long maxBufferedBytes = Long.MAX_VALUE;

  /** The largest reply that was added since the previous largest one was sent. Guarded by this. */
  private @Nullable Held largest;

  private volatile long largestBytes;

  /** A reply or long string, with its reference count. */
  static final class Held {
    private final Object content;
    private final long bytes;
    private final long length;
    private final List<Held> strings = new ArrayList<>(0);
    private int holders;

    private Held(Object content, long bytes, long length) {
      this.content = content;
      this.bytes = bytes;
      this.length = length;
    }

    private long heapBytes() {
      return content instanceof byte[] ? HeapSize.ofArray(bytes) : bytes;
    }

    /** Its approximate length on the wire. */
    long length() {
      return length;
    }
  }

  /** Creates an empty tracker. */
  public ReplyMemoryLimit(MemoryPool pool) {
    this.pool = pool;
    this.written = pool.open(MemoryUse.REPLIES);
    this.pendingFirst = pool.open(MemoryUse.REPLIES);
    this.pendingOthers = pool.open(MemoryUse.REPLIES);
  }

  /** Sets the direct memory for encoded replies. From half of it on, further replies wait. */
  public void limitBuffers(long bytes) {
    maxBufferedBytes = bytes;
  }

  private boolean areBuffersFull() {
    return buffered.get() > maxBufferedBytes / 2;
  }

  /** The memory used by unsent replies. */
  public long bytes() {
    return buffered.get() + heldBytes;
  }

  /** Counts replies that are built but have not reached their connections. */
  public void addPending(boolean ofFirstRequest, long deltaBytes) {
    (ofFirstRequest ? pendingFirst : pendingOthers).add(deltaBytes);
  }

  /** The memory used by all replies that are built but not sent. */
  public long totalBytes() {
    return bytes() + pendingFirst.bytes() + pendingOthers.bytes();
  }

  /** Whether a large reply to a connection's first request must wait. */
  public boolean isFull() {
    long others = pendingOthers.bytes();
    return areBuffersFull()
        || (pool.isFull(MemoryUse.REPLIES)
            && (others == 0 || pool.reservedBytes(MemoryUse.REPLIES) - others >= limitBytes()));
  }

  /** Whether a large reply to any other request must wait. */
  public boolean isFullForOthers() {
    long others = pendingOthers.bytes();
    return areBuffersFull()
        || pool.isFull(MemoryUse.REPLIES)
        || (others > 0 && others >= limitBytes() / 2);
  }

  /**
   * Whether replies that could not wait exceed the pool or the direct memory, so that even clients
   * that read must be disconnected. One reply of any size is exempt.
   */
  public boolean isOverdrawn() {
    return buffered.get() > maxBufferedBytes
        || (pool.reservedBytes() - largestBytes > pool.capacityBytes()
            && written.bytes() - largestBytes > 2 * limitBytes());
  }

  private long limitBytes() {
    return pool.limitBytes(MemoryUse.REPLIES);
  }

  /**
   * Whether a connection with this many unsent bytes must send some before it gets more replies.
   */
  boolean isOverLimit(long unsentBytes) {
    return unsentBytes >= CONNECTION_BYTES_WHEN_FULL
        && (unsentBytes >= CONNECTION_BYTES || isFull());
  }

  /**
   * How much of a large reply to encode at a time. Each client that stops reading holds one chunk,
   * so chunks shrink as the buffers approach a quarter of the limit.
   */
  int chunkBytes() {
    return Math.clamp(
        (Math.min(limitBytes(), maxBufferedBytes) / 4 - buffered.get()) / CHUNK_FRACTION,
        MIN_CHUNK_BYTES,
        MAX_CHUNK_BYTES);
  }

  void addBuffered(long deltaBytes) {
    buffered.addAndGet(deltaBytes);
    written.add(deltaBytes);
  }

  /** Counts a reply until {@link #release}. */
  Held hold(Reply reply) {
    written.add(HOLDER_BYTES);
    Held known = holdAgain(reply);
    if (known != null) {
      return known;
    }
    Measurement measured = new Measurement();
    measured.add(reply);
    return holdMeasured(reply, measured);
  }

  private synchronized @Nullable Held holdAgain(Object content) {
    Held known = held.get(content);
    if (known != null) {
      known.holders++;
    }
    return known;
  }

  private synchronized Held holdMeasured(Reply reply, Measurement measured) {
    Held known = holdAgain(reply);
    if (known != null) {
      return known;
    }
    long bytesBefore = written.bytes();
    Held whole = add(new Held(reply, measured.bytes, measured.length));
    for (Reply each : measured.longStrings) {
      Object string = requireNonNull(ReplyParts.string(each));
      int length = ReplyParts.stringLength(each);
      Held shared = holdAgain(string);
      whole.strings.add(shared != null ? shared : add(new Held(string, length, length)));
    }
    long addedBytes = written.bytes() - bytesBefore;
    if (addedBytes > largestBytes) {
      largest = whole;
      largestBytes = addedBytes;
    }
    return whole;
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // written under the lock
  private synchronized Held add(Held first) {
    first.holders = 1;
    held.put(first.content, first);
    heldBytes += first.bytes;
    written.add(first.heapBytes());
    return first;
  }

  void release(Held reply) {
    written.add(-HOLDER_BYTES);
    removeHolder(reply);
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // written under the lock
  private synchronized void removeHolder(Held reply) {
    if (--reply.holders == 0) {
      held.remove(reply.content);
      heldBytes -= reply.bytes;
      written.add(-reply.heapBytes());
      if (reply.equals(largest)) {
        largest = null;
        largestBytes = 0;
      }
      reply.strings.forEach(this::removeHolder);
    }
  }

  /** One holder's equal share of a reply's memory. */
  synchronized long shareOf(Held reply) {
    long bytes = reply.bytes;
    for (Held string : reply.strings) {
      bytes += string.bytes / string.holders;
    }
    return bytes / reply.holders;
  }

  /** Measures a reply in one pass. */
  private static final class Measurement {
    final List<Reply> longStrings = new ArrayList<>(1);

    /** The reply's heap usage, excluding its long strings. */
    long bytes;

    long length;
    private @Nullable Set<Object> seen;

    void add(Reply reply) {
      long own = ReplyLength.ownLength(reply);
      length += own;
      bytes += ReplySize.ELEMENT_BYTES + ReplyParts.extraBytes(reply);
      Object string = ReplyParts.string(reply);
      int stringLength = ReplyParts.stringLength(reply);
      if (string == null) {
        bytes += own;
        ReplyParts.elements(reply).forEach(this::add);
      } else if (stringLength >= SHARED_STRING_BYTES) {
        longStrings.add(reply);
      } else if (stringLength <= ReplySize.ELEMENT_BYTES || !isRepeated(string)) {
        bytes += stringLength;
      }
    }

    private boolean isRepeated(Object string) {
      if (bytes < REPEATS_FROM_BYTES) {
        return false;
      }
      if (seen == null) {
        seen = Collections.newSetFromMap(new IdentityHashMap<>());
      }
      return seen.size() < MAX_REPEATED_STRINGS ? !seen.add(string) : seen.contains(string);
    }
  }
}
