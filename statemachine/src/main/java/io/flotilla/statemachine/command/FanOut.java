package io.flotilla.statemachine.command;

import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The stream entries that one pass over the blocked clients has turned into replies. The first
 * reader of an entry builds it and pays for it; all others share it. Readers that get the same
 * entries get the same reply object, by which the node counts it once in its output memory.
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

  /** Whole replies, by the runs and counts that they consist of. */
  private final SortedMap<long[], Reply> replies = new TreeMap<>(Arrays::compare);

  /** The running reader's parts so far: the number of a run above, a count in the low 32 bits. */
  private final List<Long> parts = new ArrayList<>();

  private int runCount;
  private long builtBytes;
  private long builtBeforeReader;
  private boolean overBudget;

  /** The next blocked client is about to run. */
  public void beginReader(boolean isOverBudget) {
    overBudget = isOverBudget;
    builtBeforeReader = builtBytes;
    parts.clear();
  }

  /** The client has run; returns its reply, or an equal one that an earlier reader got. */
  public Reply endReader(Reply reply) {
    if (reply instanceof Reply.Error) {
      if (builtBytes != builtBeforeReader) {
        streams.clear(); // a refused reader is not charged for what it built
      }
      return reply;
    }
    return parts.isEmpty()
        ? reply
        : replies.computeIfAbsent(parts.stream().mapToLong(part -> part).toArray(), all -> reply);
  }

  /** The run of a stream's entries that begins with this id. */
  public EntryRun run(byte[] key, StreamId first) {
    return of(key).runs.computeIfAbsent(first, id -> new EntryRun(++runCount));
  }

  /** The next part of the reader's reply is so many entries of this run. */
  public void took(EntryRun run, int count) {
    parts.add((long) run.number << 32 | count);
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
