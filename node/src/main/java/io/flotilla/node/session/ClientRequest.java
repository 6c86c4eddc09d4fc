package io.flotilla.node.session;

import io.flotilla.node.routing.Route;
import io.flotilla.node.session.CommandBook.BoundCommand;
import io.flotilla.node.session.NodeCommand.Later;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * A client's request, from its arrival until its reply has left: what was asked, and its place in
 * the {@link ReplyLine}.
 *
 * <p>It is answered once, by whoever knows the reply, at any time; the line keeps the order. On the
 * connection's loop only.
 */
public final class ClientRequest implements Later {
  static final byte[][] NO_ARGUMENTS = {};

  /** The reply of what answers by pushes, or not at all; a mark, never written. */
  private static final Reply SILENCE = new Reply.Simple("");

  private final Session session;
  private final @Nullable BoundCommand entry;
  private final byte[][] arguments;
  private final long cost;
  private final long sinceNanos;
  private boolean muted;

  /** Whether it has not run: refused or queued, so it is no call in anybody's statistics. */
  private boolean notRun;

  /** Whether a part of its reply was made, and may grow old while the rest is awaited. */
  private volatile boolean partlyAnswered;

  /** Whether it is known to be the first in its line; see {@link ReplyFlow}. */
  private volatile boolean first;

  /** What {@link ReplyFlow} has counted for its reply. */
  private volatile long pendingBytes;

  private boolean cached;

  /** Whether it is a script that goes to its shard though memory is short. */
  private boolean overLimit;

  private int slot = KeySlot.NO_KEYS;
  private Route.@Nullable Local route;
  private @Nullable Reply reply;
  private long ranNanos;

  /**
   * A request that has arrived.
   *
   * @param entry its command; null if there is none of this name
   * @param cost what it counts for among the bytes in flight
   * @param muted whether the client wants no reply (CLIENT REPLY)
   * @param sinceNanos when it was taken up, {@code nanoTime}
   */
  ClientRequest(
      Session session,
      @Nullable BoundCommand entry,
      byte[][] arguments,
      long cost,
      boolean muted,
      long sinceNanos) {
    this.session = session;
    this.entry = entry;
    this.arguments = arguments;
    this.cost = cost;
    this.muted = muted;
    this.sinceNanos = sinceNanos;
  }

  // ------------------------------------------------------------------ what was asked

  void overLimit() {
    overLimit = true;
  }

  boolean isOverLimit() {
    return overLimit;
  }

  /** Its command. */
  public BoundCommand entry() {
    if (entry == null) {
      throw new IllegalStateException("an unknown command was let through");
    }
    return entry;
  }

  /** Its command; null if there is none of this name. */
  @Nullable BoundCommand entryIfKnown() {
    return entry;
  }

  /** The command's name and its arguments; never changed. */
  public byte[][] arguments() {
    return arguments;
  }

  /** The slot of its keys; negative if it has none. */
  public int slot() {
    return slot;
  }

  /** The shard of its keys, which has a replica here; null if it has no keys. */
  public Route.@Nullable Local route() {
    return route;
  }

  /** Of EXEC, which has no keys of its own. */
  void concerns(int itsSlot) {
    slot = itsSlot;
  }

  void goesTo(int itsSlot, Route.Local itsRoute) {
    slot = itsSlot;
    route = itsRoute;
  }

  /** Says, before it runs, whether the client keeps what it reads (CLIENT TRACKING). */
  public void cached(boolean value) {
    cached = value;
  }

  boolean isCached() {
    return cached;
  }

  long cost() {
    return cost;
  }

  boolean isMuted() {
    return muted;
  }

  /** CLIENT REPLY decides on its own reply too. */
  void muted(boolean value) {
    muted = value;
  }

  long sinceNanos() {
    return sinceNanos;
  }

  // ------------------------------------------------------------------ what became of it

  /** Answers it; the reply leaves when those before it have left. */
  @Override
  public void answer(Reply value) {
    put(value);
    session.answered();
  }

  /** Ends it without a reply, for what has answered by {@link Session#push}, or need not. */
  public void answerNothing() {
    answer(SILENCE);
  }

  /**
   * A part of its reply is there: nothing that is newer may reach the client before it. Any thread.
   */
  void partlyAnswered() {
    partlyAnswered = true;
  }

  /** Whether its reply, or a part of it, is there. */
  boolean isBegun() {
    return partlyAnswered || reply != null;
  }

  boolean isFirst() {
    return first;
  }

  void markFirst() {
    first = true;
  }

  long pendingBytes() {
    return pendingBytes;
  }

  void pendingBytes(long bytes) {
    pendingBytes = bytes;
  }

  /** Answers what has not run: it was refused, or queued. */
  void answerNotRun(Reply value) {
    notRun = true;
    answer(value);
  }

  /** Fills its place; whoever fills several lets the replies leave behind the last one. */
  void put(Reply value) {
    if (reply != null) {
      throw new IllegalStateException("a request was answered twice");
    }
    reply = value;
  }

  /** The reply; null while it is awaited. */
  @Nullable Reply reply() {
    return reply;
  }

  @SuppressWarnings("ReferenceEquality") // a mark
  boolean isSilent() {
    return muted || reply == SILENCE;
  }

  boolean hasRun() {
    return !notRun && entry != null;
  }

  /** A machine, or the node, was busy with it for so long, or for so long more. */
  @Override
  public void ran(long nanos) {
    ranNanos += nanos;
  }

  /** How long a machine, or the node, was busy with it: what SLOWLOG tells. */
  long ranNanos() {
    return ranNanos;
  }
}
