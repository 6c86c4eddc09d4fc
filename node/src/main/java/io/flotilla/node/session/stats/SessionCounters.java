package io.flotilla.node.session.stats;

import io.flotilla.statemachine.reply.Reply;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/** Counters for all sessions since startup or CONFIG RESETSTAT. Thread-safe. */
public final class SessionCounters {
  /** Normal use never produces more distinct error codes than this; same limit as Redis. */
  private static final int MAX_ERROR_CODES = 128;

  /** Same as in Redis. */
  private static final int MAX_CODE_LENGTH = 30;

  public final LongAdder connections = new LongAdder();
  public final LongAdder rejectedConnections = new LongAdder();
  public final LongAdder commands = new LongAdder();
  public final LongAdder errorReplies = new LongAdder();
  public final LongAdder reads = new LongAdder();
  public final LongAdder bytesIn = new LongAdder();
  public final LongAdder bytesOut = new LongAdder();
  public final LongAdder outputLimitDisconnections = new LongAdder();
  public final LongAdder evictedClients = new LongAdder();
  public final LongAdder fullSyncs = new LongAdder();
  public final LongAdder partialSyncs = new LongAdder();
  public final LongAdder failedPartialSyncs = new LongAdder();

  // The commands that entered the slow log.
  public final LongAdder slowCommands = new LongAdder();
  public final LongAdder slowMicros = new LongAdder();
  public final AtomicLong slowestMicros = new AtomicLong();

  /** Current values, which are never reset. */
  public final WatchCounts watches = new WatchCounts();

  /** Commands that failed without effect and waited for their shard's leader. */
  public final LongAdder parked = new LongAdder();

  /** Parked commands that eventually got CLUSTERDOWN. */
  public final LongAdder leaderWaitTimeouts = new LongAdder();

  /** Not affected by a reset, or by the limit on the number of codes. */
  public final StandardErrorCounts standardErrors = new StandardErrorCounts();

  private final Map<String, LongAdder> errors = new ConcurrentHashMap<>();

  private final RateMeter inRate = new RateMeter();
  private final RateMeter outRate = new RateMeter();

  public void tick(long nowNanos) {
    inRate.sample(bytesIn.sum(), nowNanos);
    outRate.sample(bytesOut.sum(), nowNanos);
  }

  /** Bytes received per second, over the last few seconds. */
  public long bytesInPerSecond() {
    return inRate.perSecond();
  }

  /** Bytes sent per second, over the last few seconds. */
  public long bytesOutPerSecond() {
    return outRate.perSecond();
  }

  /** Counts a command that entered the slow log. */
  public void slow(long micros) {
    slowCommands.increment();
    slowMicros.add(micros);
    slowestMicros.accumulateAndGet(micros, Math::max);
  }

  /** Counts an error reply under its code. */
  public void error(Reply.Error error) {
    addErrors(codeOf(error.text()), 1);
  }

  /** Counts errors with this code, which must be valid in an INFO field name. */
  public void addErrors(String code, long count) {
    errorReplies.add(count);
    standardErrors.add(code, count);
    LongAdder counter = errors.get(code);
    if (counter == null && errors.size() < MAX_ERROR_CODES) {
      counter = errors.computeIfAbsent(code, key -> new LongAdder());
    }
    if (counter != null) {
      counter.add(count);
    }
  }

  /**
   * Returns the first word of an error as part of an INFO field name. Scripts choose their errors
   * freely, so, as in Redis, a text without a short first word counts as ERR.
   */
  private static String codeOf(String text) {
    StringBuilder code = new StringBuilder();
    for (int i = 0; i < text.length() && i <= MAX_CODE_LENGTH; i++) {
      char c = text.charAt(i);
      if (c == ' ' || c == '\r' || c == '\n') {
        return code.toString();
      }
      code.append(c < ' ' || c > '~' || c == ':' || c == '#' ? '_' : c);
    }
    return "ERR";
  }

  /** The number of error replies, by error code. */
  public Map<String, Long> errors() {
    Map<String, Long> counts = new TreeMap<>();
    errors.forEach((code, counter) -> counts.put(code, counter.sum()));
    return counts;
  }

  /** Sets all to zero. */
  public void reset() {
    for (LongAdder counter :
        new LongAdder[] {
          connections,
          rejectedConnections,
          commands,
          errorReplies,
          reads,
          bytesIn,
          bytesOut,
          outputLimitDisconnections,
          evictedClients,
          fullSyncs,
          partialSyncs,
          failedPartialSyncs,
          slowCommands,
          slowMicros,
          parked,
          leaderWaitTimeouts
        }) {
      counter.reset();
    }
    slowestMicros.set(0);
    errors.clear();
  }
}
