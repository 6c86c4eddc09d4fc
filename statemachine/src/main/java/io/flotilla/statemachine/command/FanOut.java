package io.flotilla.statemachine.command;

import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The stream entries that one pass over the blocked clients has turned into replies. The first
 * reader of an entry builds it and pays for it; all others share it.
 *
 * <p>No stream gains or loses an entry during a pass, and nothing is kept beyond it. So all
 * replicas share, and charge, alike.
 *
 * <p>A deferred reader would build a copy of its own in a later log entry. So readers that cost
 * little are served even when the log entry's budget is used up; the others are refused with {@link
 * #DEFER}.
 */
public final class FanOut {
  /** Ends a reader that must be deferred. It has changed nothing, and no client sees this. */
  public static final Reply.Error DEFER = new Reply.Error("TRYAGAIN the budget is used up");

  /** The most streams, and new pending entries, of a reader that is served over budget. */
  public static final int MAX_CHEAP_COUNT = 16;

  /** Over budget, entries are built until the pass has built this part of one item's limit. */
  private static final int BUILT_FRACTION = 8;

  /**
   * What is shared of one stream.
   *
   * @param entries the replies for single entries
   * @param runs consecutive entries, by the id of the first
   */
  public record Shared(SortedMap<StreamId, Reply> entries, SortedMap<StreamId, EntryRun> runs) {}

  private final SortedMap<byte[], Shared> streams = new TreeMap<>(Arrays::compareUnsigned);
  private long builtBytes;
  private long builtBeforeReader;
  private boolean overBudget;

  /** The next blocked client is about to run. */
  public void beginReader(boolean isOverBudget) {
    overBudget = isOverBudget;
    builtBeforeReader = builtBytes;
  }

  /** The client has run. A refused one is not charged for what it built, so that is not kept. */
  public void endReader(Reply reply) {
    if (reply instanceof Reply.Error && builtBytes != builtBeforeReader) {
      streams.clear();
    }
  }

  /** What is shared of the stream under this key. */
  public Shared of(byte[] key) {
    return streams.computeIfAbsent(key, k -> new Shared(new TreeMap<>(), new TreeMap<>()));
  }

  /** The reader is about to build so many bytes of reply; throws {@link #DEFER} if it may not. */
  public void build(long bytes, Meter meter) {
    if (overBudget && builtBeforeReader > meter.limits().replyBytes() / BUILT_FRACTION) {
      throw new CommandException(DEFER);
    }
    builtBytes += bytes;
  }

  /** The reader is about to deliver so many entries to a group; likewise. */
  public void deliver(long entries) {
    if (overBudget && entries > MAX_CHEAP_COUNT) {
      throw new CommandException(DEFER);
    }
  }
}
