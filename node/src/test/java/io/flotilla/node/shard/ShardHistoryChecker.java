package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.consensus.Failure;
import io.flotilla.node.metadata.MetadataGroup.Outcome;
import io.flotilla.node.shard.SimulatedShard.Connection;
import io.flotilla.node.shard.SimulatedShard.Node;
import io.flotilla.node.shard.SimulatedShard.Sent;
import io.flotilla.node.shard.SimulatedShard.SettingChange;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.apply.BatchItemListener;
import io.flotilla.statemachine.apply.EntryResult;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataInvariants;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Runs a {@link SimulatedShard} to completion and checks its history.
 *
 * <p>All connections append their own tokens to one string and read it. Replaying the committed log
 * on a fresh state machine gives the total order of the tokens, and each outcome is checked against
 * it: an acknowledged write appears exactly once, at the offset in its reply; a write reported as
 * definitely not applied does not appear; each connection's commands took effect in order; and no
 * linearizable read misses anything that was read or acknowledged before it was issued. The
 * metadata is checked likewise: every decided change is in its log with the same result, every
 * replica matches a replay, the invariants hold after every entry, and the shard ends up with the
 * slots and settings in the metadata.
 */
final class ShardHistoryChecker {
  private static final int STEPS = 800;
  private static final int OVERLAP_PHASES = 4;

  private ShardHistoryChecker() {}

  /** The kinds of fault that a run can have. */
  enum FaultKind {
    EXCEPTION,
    NEVER_QUIESCENT,
    NEVER_COMPLETED,
    PRESSURE_LEAKED,
    REPLICAS_DIFFER,
    APPLIED_TWICE,
    APPLIED_DESPITE_FAILURE,
    LOST_OR_MISPLACED,
    PHANTOM_VALUE,
    STALE,
    EXPIRED_VALUE_REAPPEARED,
    EXPIRED_EARLY,
    WRONG_TIME,
    OUT_OF_ORDER,
    METADATA_DECIDED_OTHERWISE,
    METADATA_DIFFERS,
    METADATA_NOT_SYNCED
  }

  record Fault(FaultKind kind, String description) {}

  /** Code paths that the runs must reach occasionally, or they prove nothing. */
  enum CodePath {
    ACKNOWLEDGED,
    NOT_APPLIED,
    UNKNOWN,
    UNKNOWN_BUT_APPLIED,
    LINEARIZABLE,
    REPLICA_READ,
    PIGGYBACKED,
    BATCH,
    DEFERRED,
    CHAINED,
    CHAIN_DEFERRED,
    SUSPENDED,
    FIXED_OVERLAP,
    PACED_OVERLAP,
    STEP_DOWN_DURING_OVERLAP,
    VOTERS_CHANGED_DURING_OVERLAP,
    LOGGED_READ,
    MET_LOCK,
    WAITED_FOR_LOCK,
    OUT_OF_MEMORY,
    OVERLOADED,
    OVERLAPPING_ROUND,
    EXPIRED,
    BEHIND_TIME,
    SETTING_DECIDED,
    SETTING_UNKNOWN,
    CLOCK_SET,
    CLOCK_SET_BACK,
    EXPIRED_DESPITE_WRONG_MINORITY,
    PARTITION,
    VOTERS_CHANGED
  }

  static final class Coverage {
    private final Map<CodePath, Long> counts = new EnumMap<>(CodePath.class);

    void count(CodePath path, long times) {
      counts.merge(path, times, Long::sum);
    }

    long of(CodePath path) {
      return counts.getOrDefault(path, 0L);
    }

    synchronized void add(Coverage other) {
      other.counts.forEach(this::count);
    }
  }

  /** The result of a run. */
  record RunResult(SimulatedShard world, @Nullable Fault fault) {}

  static RunResult run(Tape tape, SimulatedBug bug, Coverage coverage, boolean traced) {
    SimulatedShard world = new SimulatedShard(tape, bug);
    if (traced) {
      List<String> traceLines = world.traceLines;
      world.model.trace =
          description -> traceLines.add("step " + world.model.steps + ": " + description);
      world.metadata.trace = world.model.trace;
    }
    try {
      return new RunResult(world, run(world, coverage));
    } catch (AssertionError | RuntimeException e) {
      return new RunResult(
          world, new Fault(FaultKind.EXCEPTION, "threw " + e + " at " + e.getStackTrace()[0]));
    }
  }

  private static @Nullable Fault run(SimulatedShard world, Coverage coverage) {
    // Most runs form the cluster before injecting faults; the others form it under faults.
    if (world.random.nextInt(4) < 3) {
      world.faultFree(true);
      world.quiesce();
      world.faultFree(false);
    }
    // A window opens and fills only under a stable leader, so faults alternate with their absence.
    for (int i = 0; world.distant && i < OVERLAP_PHASES; i++) {
      world.model.faultFree(true);
      world.model.campaignIfLeaderless();
      advance(world, 2 * STEPS);
      world.model.faultFree(false);
      advance(world, STEPS / 4);
    }
    advance(world, STEPS);
    world.faultFree(true);
    world.quiesce();
    // Shards have background work (sweeping expired keys), which must not continue forever.
    world.model.closed = true;
    world.quiesce();
    if (!world.isQuiet()) {
      return new Fault(FaultKind.NEVER_QUIESCENT, "the simulation does not quiesce");
    }
    coverage.count(
        world.automaticWindow ? CodePath.PACED_OVERLAP : CodePath.FIXED_OVERLAP,
        world.model.overlappingBatches);
    for (Sent s : world.sent) {
      if (s.reply == null && s.failure == null) {
        return new Fault(FaultKind.NEVER_COMPLETED, "never completed: " + s);
      }
    }
    for (Node node : world.order) {
      coverage.count(CodePath.BEHIND_TIME, node.shards.counters().readsBehindTime());
      coverage.count(CodePath.BATCH, node.shards.counters().batches());
      if (node.shard.queuedBytes() != 0) {
        return new Fault(FaultKind.PRESSURE_LEAKED, node.shard.queuedBytes() + " bytes are held");
      }
      coverage.count(CodePath.OVERLAPPING_ROUND, node.overlappingRounds);
      for (Connection c : node.connections) {
        coverage.count(CodePath.SUSPENDED, c.suspensions);
        if (!c.strand.isIdle()) {
          return new Fault(
              FaultKind.NEVER_COMPLETED, "a strand without pending requests is not idle");
        }
      }
    }
    coverage.count(CodePath.STEP_DOWN_DURING_OVERLAP, world.model.stepDownsDuringOverlap);
    coverage.count(CodePath.VOTERS_CHANGED_DURING_OVERLAP, world.model.voterChangesDuringOverlap);
    coverage.count(CodePath.CLOCK_SET, world.clocksSet);
    coverage.count(CodePath.PARTITION, world.model.partitions);
    coverage.count(CodePath.VOTERS_CHANGED, world.model.configurationsMade);
    Fault fault = checkTimestamps(world, coverage);
    fault = fault != null ? fault : checkShard(world, coverage);
    fault = fault != null ? fault : checkNoEarlyExpiration(world, coverage);
    return fault != null ? fault : checkMetadata(world, coverage);
  }

  /**
   * Checks that a minority's clocks reach no entry, and that nothing but another reset makes the
   * replicated clock jump in the term of a reset.
   */
  private static @Nullable Fault checkTimestamps(SimulatedShard world, Coverage coverage) {
    if (world.jumps == 0) {
      return null;
    }
    long runMillis = world.nanos / 1_000_000;
    ShardStateMachine replayed = new ShardStateMachine(SimulatedShard.TABLE, 7, check -> {});
    List<String> wrong = new ArrayList<>();
    Map<Long, Long> resetMillisByTerm = new HashMap<>();
    world.model.replay((term, index, bytes) -> {
      LogEntry entry = EntryCodec.decode(bytes);
      long before = replayed.replicatedTimeMillis();
      replayed.apply(term, index, entry);
      coverage.count(CodePath.CLOCK_SET_BACK, replayed.replicatedTimeMillis() < before ? 1 : 0);
      long millis = entry.timestampMillis();
      if (entry instanceof LogEntry.ResetClock) {
        resetMillisByTerm.put(term, millis);
      }
      long expected =
          world.hasWrongMinority
              ? world.trueMillis()
              : resetMillisByTerm.getOrDefault(term, millis);
      if (millis != 0 && Math.abs(millis - expected) > 2 * runMillis) {
        wrong.add("entry " + index + " is " + (millis - expected) + " ms ahead");
      }
    });
    return wrong.isEmpty() ? null : new Fault(FaultKind.WRONG_TIME, wrong.getFirst());
  }

  /** Checks that a read misses the key only if a write that may be the last one has expired. */
  private static @Nullable Fault checkNoEarlyExpiration(SimulatedShard world, Coverage coverage) {
    if (!world.hasWrongMinority) {
      return null;
    }
    List<Sent> writes = world.sent.stream().filter(s -> s.hasTtl && s.isWrite()).toList();
    for (Sent read : world.sent) {
      if (!"".equals(expiringValueRead(read))) {
        continue;
      }
      long lastSentAt =
          writes.stream()
              .filter(w -> Reply.OK.equals(w.reply) && w.completedAt < read.sentAt)
              .mapToLong(w -> w.sentAt)
              .max()
              .orElse(-1);
      if (lastSentAt < 0) {
        continue;
      }
      coverage.count(CodePath.EXPIRED_DESPITE_WRONG_MINORITY, 1);
      if (writes.stream()
          .filter(w -> w.sentAt <= read.completedAt)
          .filter(w -> w.failure instanceof Failure.Unknown || w.completedAt >= lastSentAt)
          .allMatch(w -> w.liveUntilMillis > read.completedMillis + 1)) {
        return new Fault(FaultKind.EXPIRED_EARLY, "the key is missing for " + read);
      }
    }
    return null;
  }

  private static void advance(SimulatedShard world, int steps) {
    int end = world.model.steps + steps;
    while (world.model.steps < end && !world.random.isExhausted()) {
      world.step();
    }
  }

  private static @Nullable Fault checkMetadata(SimulatedShard world, Coverage coverage) {
    MetadataStateMachine replayed = new MetadataStateMachine();
    Map<Long, ApplyResult> results = new HashMap<>();
    Map<MetadataEntry, Long> indexes = new HashMap<>();
    world.metadata.replay((term, index, bytes) -> {
      MetadataState before = replayed.state();
      results.put(index, replayed.apply(index, bytes));
      MetadataInvariants.check(replayed.state());
      MetadataInvariants.checkStep(before, replayed.state());
      try {
        indexes.put(MetadataEntry.parseFrom(bytes.rewind()), index);
      } catch (InvalidProtocolBufferException e) {
        throw new AssertionError("metadata entry " + index, e);
      }
    });
    for (SettingChange change : world.settingChanges) {
      Long position = indexes.get(change.entry);
      switch (change.outcome) {
        case Outcome.Decided decided -> {
          coverage.count(CodePath.SETTING_DECIDED, 1);
          if (position == null
              || position != decided.position().index()
              || !decided.result().equals(results.get(position))) {
            return new Fault(
                FaultKind.METADATA_DECIDED_OTHERWISE,
                decided + ", but in the log it is at " + position + ": " + change.entry);
          }
        }
        case Outcome.NotDone not -> {
          if (position != null) {
            return new Fault(
                FaultKind.METADATA_DECIDED_OTHERWISE,
                not + ", but it is in the log at " + position + ": " + change.entry);
          }
        }
        case Outcome.Unknown unknown -> coverage.count(CodePath.SETTING_UNKNOWN, 1);
        case null -> coverage.count(CodePath.SETTING_UNKNOWN, 1);
      }
    }
    MetadataState state = replayed.state();
    for (Node node : world.order) {
      String name = RaftModel.brief(node.member.id);
      if (!node.metadata.state().equals(state)) {
        return new Fault(
            FaultKind.METADATA_DIFFERS, name + " has metadata that differs from its log");
      }
      long settings = node.query(ShardStateMachine::settingsVersion);
      if (settings != state.getSettingsVersion()) {
        return new Fault(
            FaultKind.METADATA_NOT_SYNCED,
            name
                + "'s shard has settings of version "
                + settings
                + ", but the metadata has version "
                + state.getSettingsVersion());
      }
      List<LogEntry.SlotRange> owned = node.query(ShardStateMachine::owned);
      if (owned.size() != 1 || owned.getFirst().first() != 0 || owned.getFirst().last() != 16_383) {
        return new Fault(FaultKind.METADATA_NOT_SYNCED, name + "'s shard owns " + owned);
      }
    }
    return null;
  }

  private static @Nullable Fault checkShard(SimulatedShard world, Coverage coverage) {
    ShardStateMachine replayed = new ShardStateMachine(SimulatedShard.TABLE, 7, check -> {});
    world.model.replay((term, index, bytes) -> {
      LogEntry entry = EntryCodec.decode(bytes);
      EntryResult result = replayed.apply(term, index, entry, BatchItemListener.UNTIMED);
      if (entry instanceof LogEntry.Batch batch && batch.order().dependencies() > 0) {
        coverage.count(result.outOfOrder() ? CodePath.CHAIN_DEFERRED : CodePath.CHAINED, 1);
      }
      coverage.count(CodePath.MET_LOCK, result.metLocks() ? 1 : 0);
      for (Reply reply : result.replies()) {
        coverage.count(CodePath.DEFERRED, reply instanceof Reply.Deferred ? 1 : 0);
      }
    });
    String all = "";
    if (replayed.isInitialized()
        && replayed.read(SimulatedShard.GET, SimulatedShard.argv("GET", "k"), 0, 0)
            instanceof Reply.Bulk bulk) {
      all = Ascii.text(bulk.bytes());
    }
    for (Node node : world.order) {
      for (byte[][] getArgv :
          List.of(SimulatedShard.argv("GET", "k"), SimulatedShard.argv("GET", "t"))) {
        long now = replayed.replicatedTimeMillis();
        String actual =
            node.query(machine -> shown(machine.read(SimulatedShard.GET, getArgv, now, 0)));
        String expected =
            replayed.isInitialized()
                ? shown(replayed.read(SimulatedShard.GET, getArgv, now, 0))
                : actual;
        if (!actual.equals(expected)) {
          return new Fault(
              FaultKind.REPLICAS_DIFFER,
              RaftModel.brief(node.member.id)
                  + " has a value that differs from its log: "
                  + actual.length()
                  + " characters, not "
                  + expected.length());
        }
      }
    }
    Map<String, Integer> endOf = new HashMap<>();
    int begin = 0;
    for (int end = all.indexOf(';') + 1; end > 0; end = all.indexOf(';', end) + 1) {
      String token = all.substring(begin, end);
      if (endOf.put(token, end) != null) {
        return new Fault(FaultKind.APPLIED_TWICE, "applied twice: " + token);
      }
      begin = end;
    }
    for (Sent s : world.sent) {
      if (s.hasTtl) {
        continue;
      }
      coverage.count(CodePath.WAITED_FOR_LOCK, s.lockDeadlineNanos != 0 && s.reply != null ? 1 : 0);
      Integer end = endOf.get(s.token);
      if (s.isWrite()) {
        if (s.failure instanceof Failure.Unknown) {
          coverage.count(CodePath.UNKNOWN, 1);
          coverage.count(CodePath.UNKNOWN_BUT_APPLIED, end != null ? 1 : 0);
        } else if (s.failure != null || s.reply instanceof Reply.Error) {
          coverage.count(CodePath.OUT_OF_MEMORY, String.valueOf(s.reply).contains("OOM") ? 1 : 0);
          coverage.count(CodePath.NOT_APPLIED, 1);
          coverage.count(CodePath.OVERLOADED, s.failure instanceof Failure.Overloaded ? 1 : 0);
          if (end != null) {
            return new Fault(
                FaultKind.APPLIED_DESPITE_FAILURE,
                "applied although reported as definitely not applied: " + s);
          }
        } else if (s.lengthAfter() >= 0) {
          coverage.count(CodePath.ACKNOWLEDGED, 1);
          if (end == null || end != s.lengthAfter()) {
            return new Fault(
                FaultKind.LOST_OR_MISPLACED, "acknowledged, but its offset is " + end + ": " + s);
          }
        }
      } else if (s.reply != null && s.seen() != null) {
        String seen = requireNonNull(s.seen());
        if (!all.startsWith(seen)) {
          return new Fault(
              FaultKind.PHANTOM_VALUE, "a read returned a value that never existed: " + s);
        }
        coverage.count(CodePath.LINEARIZABLE, s.isLinearizableRead() ? 1 : 0);
        coverage.count(CodePath.REPLICA_READ, s.requestedKind == Request.Kind.REPLICA_READ ? 1 : 0);
        coverage.count(CodePath.PIGGYBACKED, s.inWriteBatch ? 1 : 0);
        coverage.count(CodePath.LOGGED_READ, s.isLoggedRead ? 1 : 0);
      }
    }
    Fault fault = checkRealTimeOrder(world);
    fault = fault != null ? fault : checkExpiration(world, coverage);
    return fault != null ? fault : checkConnectionOrder(world, endOf);
  }

  private static String shown(@Nullable Reply reply) {
    return reply instanceof Reply.Bulk bulk ? Ascii.text(bulk.bytes()) : String.valueOf(reply);
  }

  /**
   * Checks that a request is ordered after everything acknowledged or read before it was issued.
   */
  private static @Nullable Fault checkRealTimeOrder(SimulatedShard world) {
    for (Sent later : world.sent) {
      int length = observed(later);
      if (length < 0) {
        continue;
      }
      for (Sent earlier : world.sent) {
        if (earlier.completedAt >= 0
            && earlier.completedAt < later.sentAt
            && observed(earlier) > length) {
          return new Fault(FaultKind.STALE, "stale: " + later + " after " + earlier);
        }
      }
    }
    return null;
  }

  /** Checks that a value seen as expired never reappears, even under a slow clock. */
  private static @Nullable Fault checkExpiration(SimulatedShard world, Coverage coverage) {
    Map<String, Long> known = new HashMap<>();
    for (Sent s : world.sent) {
      String value = s.reply == null ? null : s.isWrite() ? s.value : expiringValueRead(s);
      if (s.hasTtl && value != null && !value.isEmpty()) {
        known.merge(value, s.completedAt, Math::min);
      }
    }
    Map<String, Sent> gone = new HashMap<>();
    for (Sent s : world.sent) {
      String value = expiringValueRead(s);
      if (value != null) {
        coverage.count(CodePath.EXPIRED, value.isEmpty() ? 1 : 0);
        known.forEach((other, since) -> {
          if (since < s.sentAt && !other.equals(value)) {
            gone.merge(other, s, (x, y) -> x.completedAt <= y.completedAt ? x : y);
          }
        });
      }
    }
    for (Sent s : world.sent) {
      String value = expiringValueRead(s);
      Sent witness = value == null ? null : gone.get(value);
      if (witness != null && witness.completedAt < s.sentAt) {
        return new Fault(
            FaultKind.EXPIRED_VALUE_REAPPEARED,
            value + " was gone for " + witness + ", and is back for " + s);
      }
    }
    return null;
  }

  /**
   * The value that a linearizable read returned for the key with a TTL; empty if there was none.
   */
  private static @Nullable String expiringValueRead(Sent s) {
    return s.hasTtl && s.isLinearizableRead() && s.reply != null ? s.seen() : null;
  }

  private static int observed(Sent s) {
    if (s.hasTtl) {
      return -1;
    }
    if (s.isWrite()) {
      return s.lengthAfter();
    }
    String seen = s.isLinearizableRead() ? s.seen() : null;
    return seen == null ? -1 : seen.length();
  }

  /**
   * Checks that each connection's commands take effect in order, whether or not their outcome is
   * known.
   */
  private static @Nullable Fault checkConnectionOrder(
      SimulatedShard world, Map<String, Integer> endOf) {
    for (Node node : world.order) {
      for (Connection c : node.connections) {
        int reached = 0;
        Sent last = null;
        for (Sent s : c.sent) {
          if (s.hasTtl) {
            continue;
          }
          Integer end = s.isWrite() ? endOf.get(s.token) : null;
          int position = end != null ? end : s.isWrite() ? -1 : observed(s);
          if (position >= 0) {
            if (position < reached) {
              return new Fault(
                  FaultKind.OUT_OF_ORDER, "out of its connection's order: " + s + " after " + last);
            }
            reached = position;
            last = s;
          }
        }
      }
    }
    return null;
  }
}
