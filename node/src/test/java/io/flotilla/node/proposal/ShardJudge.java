package io.flotilla.node.proposal;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.metadata.MetadataGroup.Outcome;
import io.flotilla.node.proposal.ShardWorld.Asking;
import io.flotilla.node.proposal.ShardWorld.Connection;
import io.flotilla.node.proposal.ShardWorld.Node;
import io.flotilla.node.proposal.ShardWorld.Sent;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.metadata.MetadataInvariants;
import io.flotilla.statemachine.metadata.MetadataMachine;
import io.flotilla.statemachine.metadata.Verdict;
import io.flotilla.statemachine.reply.Reply;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Runs a {@link ShardWorld} to its end, and says what is wrong with what came of it.
 *
 * <p>All connections append their own tokens to one string and read it. The committed log, replayed
 * on a fresh machine, gives the one order of all tokens, and against it each outcome is checked:
 * what was acknowledged is there, once, at the place that the reply said; what was certainly not
 * done is not; what a connection sent took effect in its order; and no linearizable read misses
 * what had been seen or acknowledged when it was asked. Of the metadata likewise: what was decided
 * stands in its log with that verdict, every replica holds what a replay gives, its invariants hold
 * after every entry, and in the end the shard has the slots and the settings that it says.
 */
final class ShardJudge {
  private static final int STEPS = 800;

  private ShardJudge() {}

  /** What is wrong with a run. */
  enum FaultKind {
    IT_THREW,
    NEVER_AT_REST,
    NEVER_COMPLETED,
    PRESSURE_LEAKED,
    REPLICAS_DIFFER,
    DONE_TWICE,
    DONE_AFTER_ALL,
    LOST_OR_MISPLACED,
    NEVER_WAS,
    STALE,
    CAME_BACK,
    OUT_OF_ORDER,
    METADATA_DECIDED_OTHERWISE,
    METADATA_DIFFERS,
    NOT_FED
  }

  record Fault(FaultKind kind, String what) {}

  /** What a run should meet now and then, or it proves nothing. */
  enum Road {
    ACKNOWLEDGED,
    CERTAINLY_NOT,
    UNKNOWN,
    UNKNOWN_YET_DONE,
    LINEARIZABLE,
    REPLICA_READ,
    RIDDEN,
    BATCH,
    DEFERRED,
    SUSPENDED,
    LOGGED_READ,
    OUT_OF_MEMORY,
    OVERLOADED,
    GONE,
    BEHIND_TIME,
    SETTING_DECIDED,
    SETTING_UNKNOWN,
    CLOCK_SET,
    CUT,
    VOTERS_CHANGED
  }

  static final class Tally {
    private final Map<Road, Long> counts = new EnumMap<>(Road.class);

    void count(Road road, long times) {
      counts.merge(road, times, Long::sum);
    }

    long of(Road road) {
      return counts.getOrDefault(road, 0L);
    }

    synchronized void add(Tally other) {
      other.counts.forEach(this::count);
    }
  }

  /** What a run came to. */
  record Ended(ShardWorld world, @Nullable Fault fault) {}

  static Ended run(Tape tape, Sabotage sabotage, Tally tally, boolean isTold) {
    ShardWorld world = new ShardWorld(tape, sabotage);
    if (isTold) {
      List<String> told = world.told;
      world.model.trace = what -> told.add("step " + world.model.steps + ": " + what);
      world.metadata.trace = world.model.trace;
    }
    try {
      return new Ended(world, run(world, tally));
    } catch (AssertionError | RuntimeException e) {
      return new Ended(
          world, new Fault(FaultKind.IT_THREW, "it threw " + e + " at " + e.getStackTrace()[0]));
    }
  }

  private static @Nullable Fault run(ShardWorld world, Tally tally) {
    // Most worlds begin when the cluster stands; the others are formed in the midst of it all.
    if (world.random.nextInt(4) < 3) {
      world.calm(true);
      world.settle();
      world.calm(false);
    }
    int end = world.model.steps + STEPS;
    while (world.model.steps < end && !world.random.isOver()) {
      world.step();
    }
    world.calm(true);
    world.settle();
    // Shards have work of their own (what has expired is swept), which must not go on for ever.
    world.model.closed = true;
    world.settle();
    if (!world.isQuiet()) {
      return new Fault(FaultKind.NEVER_AT_REST, "it does not come to rest");
    }
    for (Sent s : world.sent) {
      if (s.reply == null && s.failure == null) {
        return new Fault(FaultKind.NEVER_COMPLETED, "never completed: " + s);
      }
    }
    for (Node node : world.order) {
      tally.count(Road.BEHIND_TIME, node.shards.counters().readsBehindTime());
      tally.count(Road.BATCH, node.shards.counters().batches());
      if (node.shard.queuedBytes() != 0) {
        return new Fault(FaultKind.PRESSURE_LEAKED, node.shard.queuedBytes() + " bytes are held");
      }
      for (Connection c : node.connections) {
        tally.count(Road.SUSPENDED, c.suspensions);
        if (!c.strand.isIdle()) {
          return new Fault(FaultKind.NEVER_COMPLETED, "a strand without open requests is not idle");
        }
      }
    }
    tally.count(Road.CLOCK_SET, world.clocksSet);
    tally.count(Road.CUT, world.model.cutsMade);
    tally.count(Road.VOTERS_CHANGED, world.model.configurationsMade);
    Fault fault = judge(world, tally);
    return fault != null ? fault : judgeMetadata(world, tally);
  }

  private static @Nullable Fault judgeMetadata(ShardWorld world, Tally tally) {
    MetadataMachine replayed = new MetadataMachine();
    Map<Long, Verdict> verdicts = new HashMap<>();
    Map<MetadataEntry, Long> places = new HashMap<>();
    world.metadata.replay((term, index, bytes) -> {
      MetadataState before = replayed.state();
      verdicts.put(index, replayed.apply(index, bytes));
      MetadataInvariants.check(replayed.state());
      MetadataInvariants.checkStep(before, replayed.state());
      try {
        places.put(MetadataEntry.parseFrom(bytes.rewind()), index);
      } catch (InvalidProtocolBufferException e) {
        throw new AssertionError("metadata entry " + index, e);
      }
    });
    for (Asking asking : world.asked) {
      Long place = places.get(asking.entry);
      switch (asking.outcome) {
        case Outcome.Decided decided -> {
          tally.count(Road.SETTING_DECIDED, 1);
          if (place == null
              || place != decided.position().index()
              || !decided.verdict().equals(verdicts.get(place))) {
            return new Fault(
                FaultKind.METADATA_DECIDED_OTHERWISE,
                decided + ", but in the log it is at " + place + ": " + asking.entry);
          }
        }
        case Outcome.NotDone not -> {
          if (place != null) {
            return new Fault(
                FaultKind.METADATA_DECIDED_OTHERWISE,
                not + ", but it is in the log at " + place + ": " + asking.entry);
          }
        }
        case Outcome.Unknown unknown -> tally.count(Road.SETTING_UNKNOWN, 1);
        case null -> tally.count(Road.SETTING_UNKNOWN, 1);
      }
    }
    MetadataState state = replayed.state();
    for (Node node : world.order) {
      String name = RaftModel.brief(node.member.id);
      if (!node.metadata.state().equals(state)) {
        return new Fault(
            FaultKind.METADATA_DIFFERS, name + " has other metadata than its log says");
      }
      long settings = node.look(ShardMachine::settingsVersion);
      if (settings != state.getSettingsVersion()) {
        return new Fault(
            FaultKind.NOT_FED,
            name
                + "'s shard has settings of version "
                + settings
                + ", the metadata "
                + state.getSettingsVersion());
      }
      List<Entry.SlotRange> owned = node.look(ShardMachine::owned);
      if (owned.size() != 1 || owned.getFirst().first() != 0 || owned.getFirst().last() != 16_383) {
        return new Fault(FaultKind.NOT_FED, name + "'s shard owns " + owned);
      }
    }
    return null;
  }

  private static @Nullable Fault judge(ShardWorld world, Tally tally) {
    ShardMachine replayed = new ShardMachine(ShardWorld.TABLE, 7, check -> {});
    world.model.replay((term, index, bytes) -> {
      for (Reply reply : replayed.apply(term, index, EntryCodec.decode(bytes))) {
        tally.count(Road.DEFERRED, reply instanceof Reply.Deferred ? 1 : 0);
      }
    });
    String all = "";
    if (replayed.hasBegun()
        && replayed.read(ShardWorld.GET, ShardWorld.argv("GET", "k"), 0, 0)
            instanceof Reply.Bulk bulk) {
      all = Ascii.text(bulk.bytes());
    }
    for (Node node : world.order) {
      for (byte[][] look : List.of(ShardWorld.argv("GET", "k"), ShardWorld.argv("GET", "t"))) {
        long now = replayed.machineTimeMillis();
        String held =
            node.look(machine -> {
              machine.limitReads(Long.MAX_VALUE);
              return shown(machine.read(ShardWorld.GET, look, now, 0));
            });
        String due =
            replayed.hasBegun() ? shown(replayed.read(ShardWorld.GET, look, now, 0)) : held;
        if (!held.equals(due)) {
          return new Fault(
              FaultKind.REPLICAS_DIFFER,
              RaftModel.brief(node.member.id)
                  + " holds another value than its log says: "
                  + held.length()
                  + " characters, not "
                  + due.length());
        }
      }
    }
    Map<String, Integer> endOf = new HashMap<>();
    int begin = 0;
    for (int end = all.indexOf(';') + 1; end > 0; end = all.indexOf(';', end) + 1) {
      String token = all.substring(begin, end);
      if (endOf.put(token, end) != null) {
        return new Fault(FaultKind.DONE_TWICE, "done twice: " + token);
      }
      begin = end;
    }
    for (Sent s : world.sent) {
      if (s.passing) {
        continue;
      }
      Integer end = endOf.get(s.token);
      if (s.isWrite()) {
        if (s.failure instanceof Failure.Unknown) {
          tally.count(Road.UNKNOWN, 1);
          tally.count(Road.UNKNOWN_YET_DONE, end != null ? 1 : 0);
        } else if (s.failure != null || s.reply instanceof Reply.Error) {
          tally.count(Road.OUT_OF_MEMORY, String.valueOf(s.reply).contains("OOM") ? 1 : 0);
          tally.count(Road.CERTAINLY_NOT, 1);
          tally.count(Road.OVERLOADED, s.failure instanceof Failure.Overloaded ? 1 : 0);
          if (end != null) {
            return new Fault(
                FaultKind.DONE_AFTER_ALL, "said to be certainly not done, and is: " + s);
          }
        } else if (s.lengthAfter() >= 0) {
          tally.count(Road.ACKNOWLEDGED, 1);
          if (end == null || end != s.lengthAfter()) {
            return new Fault(
                FaultKind.LOST_OR_MISPLACED, "acknowledged, but its place is " + end + ": " + s);
          }
        }
      } else if (s.reply != null && s.seen() != null) {
        String seen = requireNonNull(s.seen());
        if (!all.startsWith(seen)) {
          return new Fault(FaultKind.NEVER_WAS, "a read saw what never was: " + s);
        }
        tally.count(Road.LINEARIZABLE, s.isLinearizableRead() ? 1 : 0);
        tally.count(Road.REPLICA_READ, s.asked == Request.Kind.REPLICA_READ ? 1 : 0);
        tally.count(Road.RIDDEN, s.riding ? 1 : 0);
        tally.count(Road.LOGGED_READ, s.isLoggedRead ? 1 : 0);
      }
    }
    Fault fault = realTime(world);
    fault = fault != null ? fault : passing(world, tally);
    return fault != null ? fault : connectionOrder(world, endOf);
  }

  private static String shown(@Nullable Reply reply) {
    return reply instanceof Reply.Bulk bulk ? Ascii.text(bulk.bytes()) : String.valueOf(reply);
  }

  /** What had been acknowledged or read when a request was asked is before it. */
  private static @Nullable Fault realTime(ShardWorld world) {
    for (Sent later : world.sent) {
      int length = observed(later);
      if (length < 0) {
        continue;
      }
      for (Sent earlier : world.sent) {
        if (earlier.answeredAt >= 0
            && earlier.answeredAt < later.askedAt
            && observed(earlier) > length) {
          return new Fault(FaultKind.STALE, "stale: " + later + " after " + earlier);
        }
      }
    }
    return null;
  }

  /** A value that was seen to be gone does not come back, whoever's clock is slow. */
  private static @Nullable Fault passing(ShardWorld world, Tally tally) {
    Map<String, Long> known = new HashMap<>();
    for (Sent s : world.sent) {
      String value = s.reply == null ? null : s.isWrite() ? s.value : passed(s);
      if (s.passing && value != null && !value.isEmpty()) {
        known.merge(value, s.answeredAt, Math::min);
      }
    }
    Map<String, Sent> gone = new HashMap<>();
    for (Sent s : world.sent) {
      String value = passed(s);
      if (value != null) {
        tally.count(Road.GONE, value.isEmpty() ? 1 : 0);
        known.forEach((other, since) -> {
          if (since < s.askedAt && !other.equals(value)) {
            gone.merge(other, s, (x, y) -> x.answeredAt <= y.answeredAt ? x : y);
          }
        });
      }
    }
    for (Sent s : world.sent) {
      String value = passed(s);
      Sent witness = value == null ? null : gone.get(value);
      if (witness != null && witness.answeredAt < s.askedAt) {
        return new Fault(
            FaultKind.CAME_BACK, value + " was gone for " + witness + ", and is back for " + s);
      }
    }
    return null;
  }

  /** What a linearizable read saw of the key whose values pass away; empty if nothing. */
  private static @Nullable String passed(Sent s) {
    return s.passing && s.isLinearizableRead() && s.reply != null ? s.seen() : null;
  }

  private static int observed(Sent s) {
    if (s.passing) {
      return -1;
    }
    if (s.isWrite()) {
      return s.lengthAfter();
    }
    String seen = s.isLinearizableRead() ? s.seen() : null;
    return seen == null ? -1 : seen.length();
  }

  /** The commands of one connection take effect in its order, known outcome or not. */
  private static @Nullable Fault connectionOrder(ShardWorld world, Map<String, Integer> endOf) {
    for (Node node : world.order) {
      for (Connection c : node.connections) {
        int reached = 0;
        Sent last = null;
        for (Sent s : c.sent) {
          if (s.passing) {
            continue;
          }
          Integer end = s.isWrite() ? endOf.get(s.token) : null;
          int place = end != null ? end : s.isWrite() ? -1 : observed(s);
          if (place >= 0) {
            if (place < reached) {
              return new Fault(
                  FaultKind.OUT_OF_ORDER, "out of its connection's order: " + s + " after " + last);
            }
            reached = place;
            last = s;
          }
        }
      }
    }
    return null;
  }
}
