package io.flotilla.statemachine.command;

import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Cache of the stream entry replies built during one pass over the blocked clients. The first
 * reader of an entry builds its reply and is charged for it; all others share it. Readers that get
 * the same entries get the same reply object, so the node counts it only once in its output memory.
 *
 * <p>No stream gains or loses an entry during a pass, and nothing is cached beyond it, so all
 * replicas share and charge identically.
 *
 * <p>A deferred reader would build its own copy in a later log entry. Cheap readers are therefore
 * served even when the log entry's budget is exhausted; the others are rejected with {@link
 * #DEFER}.
 */
public final class SharedStreamReplies {
  /**
   * Aborts a reader that must be deferred. The reader has changed nothing, and no client sees this
   * error.
   */
  public static final Reply.Error DEFER = new Reply.Error("TRYAGAIN the budget is used up");

  /**
   * Maximum number of streams, and of new pending entries, for a reader that is served over budget.
   */
  public static final int MAX_CHEAP_COUNT = 16;

  /**
   * Over budget, replies are still built until the pass has built this fraction of one item's
   * limit.
   */
  private static final int BUILT_FRACTION = 8;

  /**
   * The shared replies of one stream.
   *
   * @param entries the replies for single entries
   * @param runs consecutive entries, by the id of the first
   */
  public record Shared(
      SortedMap<StreamId, Reply> entries, SortedMap<StreamId, StreamEntryRun> runs) {}

  private final SortedMap<DatabaseKey, Shared> streams = new TreeMap<>();

  /** The database of the current reader. */
  private int database;

  /** Whole replies, by the runs and counts that they consist of. */
  private final SortedMap<long[], Reply> replies = new TreeMap<>(Arrays::compare);

  /**
   * The current reader's parts so far: a run number in the high 32 bits and a count in the low 32
   * bits.
   */
  private final List<Long> parts = new ArrayList<>();

  private int runCount;
  private long builtBytes;
  private long builtBeforeReader;
  private boolean overBudget;
  private boolean replyIsShared;

  /** Called before the next blocked client runs. */
  public void beginReader(int readerDatabase, boolean isOverBudget) {
    database = readerDatabase;
    overBudget = isOverBudget;
    builtBeforeReader = builtBytes;
    replyIsShared = true;
    parts.clear();
  }

  /**
   * Called by a reader whose reply consists of more than its parts. Throws {@link #DEFER} if the
   * budget is exhausted.
   */
  public void beginOwnReply() {
    if (overBudget) {
      throw new CommandException(DEFER);
    }
    replyIsShared = false;
  }

  /**
   * Called after the client has run. Returns its reply, or an equal one that an earlier reader got.
   */
  public Reply endReader(Reply reply) {
    if (reply instanceof Reply.Error) {
      if (builtBytes != builtBeforeReader) {
        streams.clear(); // a rejected reader is not charged for what it built
      }
      return reply;
    }
    return parts.isEmpty() || !replyIsShared
        ? reply
        : replies.computeIfAbsent(parts.stream().mapToLong(part -> part).toArray(), all -> reply);
  }

  /** The run of a stream's entries that begins with this id. */
  public StreamEntryRun run(byte[] key, StreamId first) {
    return of(key).runs.computeIfAbsent(first, id -> new StreamEntryRun(++runCount));
  }

  /**
   * Records that the next part of the reader's reply is this many entries of this run. Throws
   * {@link #DEFER} if entries that earlier readers built could exceed its origin's limit; its retry
   * reserves them itself.
   */
  public void addPart(StreamEntryRun run, int count, Meter meter) {
    if (Meter.product(parts.size() + 1L, builtBytes) > meter.destination().originBytesLeft()) {
      throw new CommandException(DEFER);
    }
    parts.add((long) run.number << 32 | count);
  }

  /** Returns the shared replies of the stream at this key. */
  public Shared of(byte[] key) {
    return streams.computeIfAbsent(
        new DatabaseKey(database, key), k -> new Shared(new TreeMap<>(), new TreeMap<>()));
  }

  /** Called before the reader builds this many reply bytes. Throws {@link #DEFER} if it may not. */
  public void build(long bytes, Meter meter) {
    if (overBudget && builtBeforeReader > meter.limits().replyBytes() / BUILT_FRACTION) {
      throw new CommandException(DEFER);
    }
    builtBytes += bytes;
  }

  /**
   * Called before the reader delivers this many entries to a group. Throws {@link #DEFER} if it may
   * not.
   */
  public void deliver(long entries) {
    if (overBudget && entries > MAX_CHEAP_COUNT) {
      throw new CommandException(DEFER);
    }
  }
}
