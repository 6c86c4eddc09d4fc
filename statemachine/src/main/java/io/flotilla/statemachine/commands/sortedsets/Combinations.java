package io.flotilla.statemachine.commands.sortedsets;

import static io.flotilla.statemachine.command.Flag.DENYOOM;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.OW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;
import static io.flotilla.statemachine.command.Row.read;
import static io.flotilla.statemachine.command.Row.write;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.command.SortedSetCosts;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.EventClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * ZUNION, ZINTER, ZDIFF and their kin: several sorted sets, or sets whose members all have score 1,
 * become one.
 */
final class Combinations {
  private static final String REFERENCE_OPTIONS =
      " numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]";
  private static final Reply.Error WRONG_TYPE =
      new Reply.Error("WRONGTYPE Operation against a key holding the wrong kind of value");
  private static final Reply.Error WEIGHT_NOT_A_FLOAT =
      new Reply.Error("ERR weight value is not a float");
  private static final Reply.Error NEGATIVE_LIMIT = new Reply.Error("ERR LIMIT can't be negative");

  /** What a member takes in a temporary tree beside its bytes. */
  private static final int TREE_NODE_BYTES = 64;

  /** The fewest members that ZINTERCARD visits before it looks at its limit again. */
  private static final int MIN_SCAN_COUNT = 16;

  static List<Row> rows() {
    return List.of(
        read(
                "ZUNION" + REFERENCE_OPTIONS + " [WITHSCORES]",
                (context, arguments) -> show(context, arguments, Operation.UNION))
            .summary("Answers the members of all of several sorted sets.")
            .since("6.2.0")
            .complexity("O(N)+O(M*log(M)) for N members in all sets and M answered")
            .arity(-3),
        write(
                "ZUNIONSTORE destination" + REFERENCE_OPTIONS,
                (context, arguments) -> store(context, arguments, Operation.UNION))
            .summary("Stores the members of all of several sorted sets.")
            .since("2.0.0")
            .complexity("O(N)+O(M*log(M)) for N members in all sets and M stored")
            .arity(-4)
            .flags(DENYOOM)
            .keys(KeySpec.at(1, OW, UPDATE), KeySpec.numbered(2, RO, ACCESS)),
        read(
                "ZINTER" + REFERENCE_OPTIONS + " [WITHSCORES]",
                (context, arguments) -> show(context, arguments, Operation.INTERSECTION))
            .summary("Answers the members that several sorted sets have in common.")
            .since("6.2.0")
            .complexity("O(N*K)+O(M*log(M)) for K sets, the smallest of N, and M answered")
            .arity(-3),
        write(
                "ZINTERSTORE destination" + REFERENCE_OPTIONS,
                (context, arguments) -> store(context, arguments, Operation.INTERSECTION))
            .summary("Stores the members that several sorted sets have in common.")
            .since("2.0.0")
            .complexity("O(N*K)+O(M*log(M)) for K sets, the smallest of N, and M stored")
            .arity(-4)
            .flags(DENYOOM)
            .keys(KeySpec.at(1, OW, UPDATE), KeySpec.numbered(2, RO, ACCESS)),
        read("ZINTERCARD numkeys key [key ...] [LIMIT limit]", Combinations::zintercard)
            .summary("Tells how many members several sorted sets have in common.")
            .since("7.0.0")
            .complexity("O(N*K) for K sets, the smallest of N members"),
        read(
                "ZDIFF numkeys key [key ...] [WITHSCORES]",
                (context, arguments) -> show(context, arguments, Operation.DIFFERENCE))
            .summary("Answers the members of a sorted set that no other has.")
            .since("6.2.0")
            .complexity("O(N*K)+O(M*log(M)) for K sets, the first of N, and M answered"),
        write(
                "ZDIFFSTORE destination numkeys key [key ...]",
                (context, arguments) -> store(context, arguments, Operation.DIFFERENCE))
            .summary("Stores the members of a sorted set that no other has.")
            .since("6.2.0")
            .complexity("O(N*K)+O(M*log(M)) for K sets, the first of N, and M stored")
            .flags(DENYOOM)
            .keys(KeySpec.at(1, OW, UPDATE), KeySpec.numbered(2, RO, ACCESS)));
  }

  private Combinations() {}

  private enum Operation {
    UNION("zunion"),
    INTERSECTION("zinter"),
    DIFFERENCE("zdiff");

    private final String command;

    Operation(String command) {
      this.command = command;
    }
  }

  private enum Aggregate {
    SUM,
    MIN,
    MAX;

    double of(double one, double other) {
      double result =
          switch (this) {
            case SUM -> one + other;
            case MIN -> other < one ? other : one;
            case MAX -> other > one ? other : one;
          };
      return Double.isNaN(result) ? 0 : result; // of two opposite infinities
    }
  }

  /** What is asked, checked in Redis's order: the number of keys, their types, the options. */
  private record Wanted(List<Source> sources, Aggregate aggregate, boolean withScores, long limit) {
    /** The options that a command may have. */
    private record Allowed(boolean weights, boolean scores, boolean limit) {}

    static Wanted of(
        ReadContext context, Arguments arguments, int place, String command, Allowed allowed) {
      long keys = arguments.integer(place);
      if (keys < 1) {
        throw new CommandException(
            "ERR at least 1 input key is needed for '" + command + "' command");
      }
      if (keys > arguments.count() - place - 1) {
        throw arguments.syntaxError();
      }
      int count = (int) keys;
      List<@Nullable Value> values = new ArrayList<>();
      for (int i = 0; i < count; i++) {
        Value value = context.readAny(arguments.at(place + 1 + i));
        if (value != null && !(value instanceof SortedSetValue) && !(value instanceof SetValue)) {
          throw new CommandException(WRONG_TYPE);
        }
        values.add(value);
      }
      double[] weights = new double[count];
      Arrays.fill(weights, 1);
      Aggregate aggregate = Aggregate.SUM;
      boolean withScores = false;
      long limit = 0;
      int i = place + 1 + count;
      while (i < arguments.count()) {
        int left = arguments.count() - i;
        if (allowed.weights && left > count && arguments.is(i, "WEIGHTS")) {
          for (int j = 0; j < count; j++) {
            weights[j] = arguments.floating(i + 1 + j, WEIGHT_NOT_A_FLOAT);
          }
          i += 1 + count;
        } else if (allowed.weights && left >= 2 && arguments.is(i, "AGGREGATE")) {
          aggregate = aggregate(arguments, i + 1);
          i += 2;
        } else if (allowed.scores && arguments.is(i, "WITHSCORES")) {
          withScores = true;
          i++;
        } else if (allowed.limit && left >= 2 && arguments.is(i, "LIMIT")) {
          limit = arguments.integer(i + 1, 0, Long.MAX_VALUE, NEGATIVE_LIMIT);
          i += 2;
        } else {
          throw arguments.syntaxError();
        }
      }
      List<Source> sources = new ArrayList<>();
      Set<byte[]> named = new TreeSet<>(Arrays::compareUnsigned);
      context.meter().worked((long) count * SortedSetCosts.LOOKUP_STEPS);
      for (int j = 0; j < count; j++) {
        sources.add(new Source(values.get(j), weights[j], !named.add(arguments.at(place + 1 + j))));
      }
      return new Wanted(sources, aggregate, withScores, limit == 0 ? Long.MAX_VALUE : limit);
    }

    private static Aggregate aggregate(Arguments arguments, int place) {
      for (Aggregate aggregate : Aggregate.values()) {
        if (arguments.is(place, aggregate.name())) {
          return aggregate;
        }
      }
      throw arguments.syntaxError();
    }

    List<Source> smallestFirst() {
      List<Source> sorted = new ArrayList<>(sources);
      sorted.sort(Comparator.comparingLong(Source::size));
      return sorted;
    }
  }

  private static Reply show(ReadContext context, Arguments arguments, Operation operation) {
    Wanted wanted =
        Wanted.of(
            context,
            arguments,
            1,
            operation.command,
            new Wanted.Allowed(operation != Operation.DIFFERENCE, true, false));
    Meter meter = context.meter();
    SortedSetValue result = combined(context, wanted, operation, meter::scratch);
    List<Reply> shown =
        new RankRange(0, result.size()).replies(meter, result, false, wanted.withScores);
    return wanted.withScores ? new Reply.Pairs(shown) : Reply.array(shown);
  }

  private static Reply store(WriteContext context, Arguments arguments, Operation operation) {
    String command = operation.command + "store";
    Wanted wanted =
        Wanted.of(
            context,
            arguments,
            2,
            command,
            new Wanted.Allowed(operation != Operation.DIFFERENCE, false, false));
    SortedSetValue result = combined(context, wanted, operation, context.meter()::store);
    byte[] key = arguments.at(1);
    if (result.isEmpty()) {
      context.remove(key);
      return Reply.ZERO;
    }
    result.settle(context.limits());
    context.put(key, result, EventClass.SORTED_SET, command);
    return Reply.integer(result.size());
  }

  private static Reply zintercard(ReadContext context, Arguments arguments) {
    Wanted wanted =
        Wanted.of(context, arguments, 1, "zintercard", new Wanted.Allowed(false, false, true));
    long[] count = {0};
    SortedSetValue.Visitor counter =
        intersecting(context.meter(), wanted, (member, score) -> count[0]++);
    Source smallest = wanted.smallestFirst().getFirst();
    long cursor = 0;
    do {
      context.meter().worked(SortedSetCosts.LOOKUP_STEPS);
      cursor = smallest.scan(cursor, Math.max(MIN_SCAN_COUNT, wanted.limit - count[0]), counter);
    } while (cursor != 0 && count[0] < wanted.limit);
    return Reply.integer(Math.min(count[0], wanted.limit));
  }

  /**
   * The result, in the large form: it keeps the sign of a zero, which a reply shows, and which the
   * compact form drops. What is stored settles afterwards. As in Redis.
   *
   * @param reserve reserves the memory for a member before it is added
   */
  private static SortedSetValue combined(
      ReadContext context, Wanted wanted, Operation operation, LongConsumer reserve) {
    Meter meter = context.meter();
    SortedSetValue result = SortedSetValue.empty(context.hash(), true);
    SortedSetValue.Visitor add =
        (member, score) -> {
          reserve.accept(SortedSetCosts.storedBytes(1, member.length));
          meter.worked(SortedSetCosts.buildSteps(1, member.length));
          result.putExactly(member, score);
        };
    switch (operation) {
      case UNION -> unite(meter, wanted, result, add);
      case INTERSECTION ->
          wanted.smallestFirst().getFirst().forEach(intersecting(meter, wanted, add));
      case DIFFERENCE -> subtract(meter, wanted.sources, add);
    }
    return result;
  }

  private static void unite(
      Meter meter, Wanted wanted, SortedSetValue result, SortedSetValue.Visitor add) {
    for (Source source : wanted.sources) {
      if (source.repeated()) {
        meter.work(SortedSetCosts.buildSteps(source.size(), 0) + 3 * source.hashSteps());
      }
    }
    for (Source source : wanted.smallestFirst()) {
      source.forEach((member, score) -> {
        double weighted = source.weighted(score);
        double known = result.score(member);
        if (Double.isNaN(known)) {
          add.visit(member, weighted);
        } else {
          meter.worked(source.repeated() ? 0 : SortedSetCosts.buildSteps(1, member.length));
          result.putExactly(member, wanted.aggregate.of(known, weighted));
        }
      });
    }
  }

  /** A visitor of the smallest source, which passes on the members that all others have too. */
  private static SortedSetValue.Visitor intersecting(
      Meter meter, Wanted wanted, SortedSetValue.Visitor visitor) {
    List<Source> sources = wanted.smallestFirst();
    Source smallest = sources.getFirst();
    for (Source source : sources) {
      if (source.repeated()) {
        meter.work(smallest.size() * source.lookupSteps() + smallest.hashSteps());
      }
    }
    return (member, score) -> {
      long hashSteps = member.length / SortedSetCosts.HASHED_BYTES_PER_STEP;
      meter.worked(Meter.ELEMENT_STEPS / 2 + member.length / Meter.BYTES_PER_STEP);
      double sum = smallest.weighted(score);
      for (int i = 1; i < sources.size(); i++) {
        Source source = sources.get(i);
        meter.worked(source.repeated() ? 0 : source.lookupSteps() + hashSteps);
        double there = source.score(member);
        if (Double.isNaN(there)) {
          return;
        }
        sum = wanted.aggregate.of(sum, there * source.weight());
      }
      visitor.visit(member, sum);
    };
  }

  /**
   * Visits the members of the first source that no other has. Each other source is either probed
   * for every member of the first, or read once, whichever is less work; so the total is linear.
   */
  private static void subtract(Meter meter, List<Source> sources, SortedSetValue.Visitor visitor) {
    Source first = sources.getFirst();
    List<Source> probed = new ArrayList<>();
    Set<byte[]> excluded = new TreeSet<>(Arrays::compareUnsigned);
    for (Source other : sources.subList(1, sources.size())) {
      if (other.repeated()) {
        if (other.value() != null && other.value().equals(first.value())) {
          return;
        }
        continue;
      }
      long probeSteps = first.size() * other.lookupSteps() + first.hashSteps();
      long readSteps = SortedSetCosts.buildSteps(other.size(), 0) + other.hashSteps();
      meter.worked(Math.min(probeSteps, readSteps));
      if (probeSteps <= readSteps) {
        probed.add(other);
        continue;
      }
      other.forEach((member, score) -> {
        if (!Double.isNaN(first.score(member)) && !excluded.contains(member)) {
          meter.scratch(TREE_NODE_BYTES + (long) member.length);
          excluded.add(member);
        }
      });
    }
    meter.worked(first.size() * Meter.ELEMENT_STEPS + first.hashSteps());
    first.forEach((member, score) -> {
      if (!excluded.contains(member) && isInNone(probed, member)) {
        visitor.visit(member, score);
      }
    });
  }

  private static boolean isInNone(List<Source> sources, byte[] member) {
    for (Source source : sources) {
      if (!Double.isNaN(source.score(member))) {
        return false;
      }
    }
    return true;
  }
}
