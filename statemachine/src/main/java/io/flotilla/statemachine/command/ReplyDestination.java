package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;

/**
 * The space for the copy of a command's reply: in the Lua heap of the script that called it, or
 * else at the origin of a forwarded item. A copy shares no strings with the keyspace and is made
 * after the command's effect, so it is checked beforehand. Unlimited below feature level 4.
 */
public final class ReplyDestination {
  /** Rejects a script's command. The script is aborted, so no client sees this error. */
  public static final Reply.Error SCRIPT_HEAP_FULL =
      new Reply.Error("OOM the reply does not fit in the script's heap");

  /** About the size of an error, so rejecting a smaller reply would save nothing. */
  private static final int SMALL_REPLY_BYTES = 256;

  /** What an element takes as a Lua value and in its script's reply, beyond its reservation. */
  private static final int SCRIPT_ELEMENT_BYTES = 88;

  /** Covers the tables around a reply's elements, which not every command reserves. */
  private static final int SCRIPT_FRAME_BYTES = 1024;

  private static final long UNLIMITED = Long.MAX_VALUE;

  private long originLimitBytes = UNLIMITED;
  private long scriptBytesLeft = UNLIMITED;
  private long usedBytes;

  /** Sets the largest reply that the item's origin can receive; 0 for no limit. */
  public void limitOrigin(long bytes) {
    originLimitBytes = bytes > 0 ? bytes : UNLIMITED;
  }

  /** Sets the free part of the running script's heap. */
  public void limitScript(long bytesLeft) {
    scriptBytesLeft = bytesLeft;
  }

  /** Whether any reply can be too large for it. */
  public boolean isLimited() {
    return originLimitBytes != UNLIMITED || scriptBytesLeft != UNLIMITED;
  }

  /** The part of the origin's limit that the item's earlier commands have not used. */
  public long originBytesLeft() {
    return originLimitBytes == UNLIMITED ? UNLIMITED : Math.max(0, originLimitBytes - usedBytes);
  }

  /** The error for exceeding the origin's limit. */
  public Reply.Error tooLargeForOrigin() {
    return Meter.replyTooLarge(originLimitBytes);
  }

  void beginItem() {
    originLimitBytes = UNLIMITED;
    scriptBytesLeft = UNLIMITED;
    usedBytes = 0;
  }

  void endScript() {
    scriptBytesLeft = UNLIMITED;
  }

  /** Counts a reply that goes to the origin. */
  void add(long bytes) {
    usedBytes += bytes;
  }

  /** Whether a reply with this many elements and this total size fits. */
  public boolean fits(long elements, long bytes) {
    return scriptBytesLeft == UNLIMITED
        ? bytes <= SMALL_REPLY_BYTES || bytes <= originBytesLeft()
        : bytes + Meter.product(elements, SCRIPT_ELEMENT_BYTES) + SCRIPT_FRAME_BYTES
            <= scriptBytesLeft;
  }

  /** The error for a reply that does not fit. */
  Reply.Error rejection() {
    return scriptBytesLeft == UNLIMITED ? tooLargeForOrigin() : SCRIPT_HEAP_FULL;
  }
}
