package io.flotilla.statemachine.commands.sortedsets;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.OW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.SortedSetCosts;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * ZUNION, ZINTER, ZDIFF and their variants. Inputs are sorted sets, or plain sets whose members all
 * count as score 1.
 */
final class SortedSetAggregateCommands {
  private static final String OPTIONS_SYNTAX =
      " numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]";
  private static final Reply.Error WRONG_TYPE =
      new Reply.Error("WRONGTYPE Operation against a key holding the wrong kind of value");
  private static final Reply.Error WEIGHT_NOT_A_FLOAT =
      new Reply.Error("ERR weight value is not a float");
  private static final Reply.Error NEGATIVE_LIMIT = new Reply.Error("ERR LIMIT can't be negative");

  /** Overhead per member in a temporary tree, in bytes. */
  private static final int TREE_NODE_BYTES = 64;

  /** Minimum number of members that ZINTERCARD visits between checks of its limit. */
  private static final int MIN_SCAN_COUNT = 16;

  static List<CommandSpec> specs() {
    return List.of(
        read(
                "ZUNION" + OPTIONS_SYNTAX + " [WITHSCORES]",
                (context, arguments) -> reply(context, arguments, Operation.UNION))
            .summary("Lists the members found in any of the given sorted sets.")
            .since("6.2.0")
            .complexity("O(N)+O(M*log(M)) for N members in all sets and M returned")
            .arity(-3),
        write(
                "ZUNIONSTORE destination" + OPTIONS_SYNTAX,
                (context, arguments) -> store(context, arguments, Operation.UNION))
            .summary("Stores the members found in any of the given sorted sets.")
            .since("2.0.0")
            .complexity("O(N)+O(M*log(M)) for N members in all sets and M stored")
            .arity(-4)
            .flags(DENYOOM)
            .keys(KeySpec.at(1, OW, UPDATE), KeySpec.numbered(2, RO, ACCESS)),
        read(
                "ZINTER" + OPTIONS_SYNTAX + " [WITHSCORES]",
                (context, arguments) -> reply(context, arguments, Operation.INTERSECTION))
            .summary("Lists the members common to all the given sorted sets.")
            .since("6.2.0")
            .complexity("O(N*K)+O(M*log(M)) for K sets, N members in the smallest and M returned")
            .arity(-3),
        write(
                "ZINTERSTORE destination" + OPTIONS_SYNTAX,
                (context, arguments) -> store(context, arguments, Operation.INTERSECTION))
            .summary("Stores the members common to all the given sorted sets.")
            .since("2.0.0")
            .complexity("O(N*K)+O(M*log(M)) for K sets, N members in the smallest and M stored")
            .arity(-4)
            .flags(DENYOOM)
            .keys(KeySpec.at(1, OW, UPDATE), KeySpec.numbered(2, RO, ACCESS)),
        read(
                "ZINTERCARD numkeys key [key ...] [LIMIT limit]",
                SortedSetAggregateCommands::zintercard)
            .summary("Counts the members common to all the given sorted sets.")
            .since("7.0.0")
            .complexity("O(N*K) for K sets, where the smallest has N members"),
        read(
                "ZDIFF numkeys key [key ...] [WITHSCORES]",
                (context, arguments) -> reply(context, arguments, Operation.DIFFERENCE))
            .summary("Lists the members of the first sorted set that are in none of the others.")
            .since("6.2.0")
            .complexity("O(N*K)+O(M*log(M)) for K sets, N members in the first and M returned"),
        write(
                "ZDIFFSTORE destination numkeys key [key ...]",
                (context, arguments) -> store(context, arguments, Operation.DIFFERENCE))
            .summary("Stores the members of the first sorted set that are in none of the others.")
            .since("6.2.0")
            .complexity("O(N*K)+O(M*log(M)) for K sets, N members in the first and M stored")
            .flags(DENYOOM)
            .keys(KeySpec.at(1, OW, UPDATE), KeySpec.numbered(2, RO, ACCESS)));
  }

  private SortedSetAggregateCommands() {}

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
    MAX,
    /** Sums the weights of the inputs that have the member. */
    COUNT;

    /** The score with which a member enters the aggregate, before its weight applies. */
    double input(double score) {
      return this == COUNT ? 1 : score;
    }

    double of(double one, double other) {
      double result =
          switch (this) {
            case SUM, COUNT -> one + other;
            case MIN -> other < one ? other : one;
            case MAX -> other > one ? other : one;
          };
      return Double.isNaN(result) ? 0 : result; // NaN from opposite infinities
    }
  }

  /** Parsed arguments, validated in Redis's order: numkeys, key types, then options. */
  private record Query(
      List<AggregateInput> sources, Aggregate aggregate, boolean withScores, long limit) {
    /** The options that a command accepts. */
    private record Allowed(boolean weights, boolean scores, boolean limit) {}

    static Query of(
        ReadContext context,
        Arguments arguments,
        int numKeysIndex,
        String command,
        Allowed allowed) {
      long keys = arguments.integer(numKeysIndex);
      if (keys < 1) {
        throw new CommandException(
            "ERR at least 1 input key is needed for '" + command + "' command");
      }
      if (keys > arguments.count() - numKeysIndex - 1) {
        throw arguments.syntaxError();
      }
      int count = (int) keys;
      List<@Nullable Value> values = new ArrayList<>();
      Map<byte[], Integer> firstPositions = new TreeMap<>(Arrays::compareUnsigned);
      boolean[] repeated = new boolean[count];
      for (int i = 0; i < count; i++) {
        byte[] key = arguments.at(numKeysIndex + 1 + i);
        context.countLookup(key);
        Value value = context.readAny(key);
        if (value != null && !(value instanceof SortedSetValue) && !(value instanceof SetValue)) {
          throw new CommandException(WRONG_TYPE);
        }
        // A lookup may return a copy. Keeping one per key bounds their memory, and lets ZDIFF
        // recognize its first input by identity.
        Integer first = firstPositions.putIfAbsent(key, i);
        repeated[i] = first != null;
        values.add(first == null ? value : values.get(first));
      }
      double[] weights = new double[count];
      Arrays.fill(weights, 1);
      Aggregate aggregate = Aggregate.SUM;
      boolean withScores = false;
      long limit = 0;
      int i = numKeysIndex + 1 + count;
      while (i < arguments.count()) {
        int remaining = arguments.count() - i;
        if (allowed.weights && remaining > count && arguments.is(i, "WEIGHTS")) {
          for (int j = 0; j < count; j++) {
            weights[j] = arguments.floating(i + 1 + j, WEIGHT_NOT_A_FLOAT);
          }
          i += 1 + count;
        } else if (allowed.weights && remaining >= 2 && arguments.is(i, "AGGREGATE")) {
          aggregate = aggregate(arguments, i + 1, context.featureLevel());
          i += 2;
        } else if (allowed.scores && arguments.is(i, "WITHSCORES")) {
          withScores = true;
          i++;
        } else if (allowed.limit && remaining >= 2 && arguments.is(i, "LIMIT")) {
          limit = arguments.integer(i + 1, 0, Long.MAX_VALUE, NEGATIVE_LIMIT);
          i += 2;
        } else {
          throw arguments.syntaxError();
        }
      }
      List<AggregateInput> sources = new ArrayList<>();
      context.meter().worked((long) count * SortedSetCosts.LOOKUP_STEPS);
      for (int j = 0; j < count; j++) {
        sources.add(new AggregateInput(values.get(j), weights[j], repeated[j]));
      }
      return new Query(sources, aggregate, withScores, limit == 0 ? Long.MAX_VALUE : limit);
    }

    private static Aggregate aggregate(Arguments arguments, int index, int featureLevel) {
      for (Aggregate aggregate : Aggregate.values()) {
        if (arguments.is(index, aggregate.name())
            && (aggregate != Aggregate.COUNT || featureLevel >= FeatureLevel.REDIS_8)) {
          return aggregate;
        }
      }
      throw arguments.syntaxError();
    }

    /**
     * Whether Redis gets the same scores, although it may combine inputs of one size in any order.
     * Visits no more scores than the command has.
     */
    boolean isReproducible(Operation operation, SortedSetValue result) {
      List<AggregateInput> inputs = sources.stream().filter(each -> each.size() > 0).toList();
      if (operation == Operation.DIFFERENCE
          || inputs.stream().mapToLong(AggregateInput::size).distinct().count() == inputs.size()) {
        return true;
      }
      boolean commutes = aggregate != Aggregate.SUM || inputs.size() <= 2;
      double maxExact = 0x1p53 / inputs.size();
      boolean[] exact = {true};
      for (AggregateInput input : inputs) {
        SortedSetValue.Visitor check =
            (member, score) -> {
              double term = input.weight() * score;
              exact[0] &=
                  commutes
                      ? !Double.isNaN(term)
                      : term == Math.rint(term) && Math.abs(term) <= maxExact;
            };
        if (operation == Operation.UNION) {
          input.forEach(check);
        } else {
          result.forEach((member, sum) -> check.visit(member, input.score(member)));
        }
      }
      return exact[0];
    }

    List<AggregateInput> smallestFirst() {
      List<AggregateInput> sorted = new ArrayList<>(sources);
      sorted.sort(Comparator.comparingLong(AggregateInput::size));
      return sorted;
    }
  }

  private static Reply reply(ReadContext context, Arguments arguments, Operation operation) {
    Query query =
        Query.of(
            context,
            arguments,
            1,
            operation.command,
            new Query.Allowed(operation != Operation.DIFFERENCE, true, false));
    Meter meter = context.meter();
    SortedSetValue result = combined(context, query, operation, meter::scratch);
    List<Reply> replies =
        new RankRange(0, result.size()).replies(meter, result, false, query.withScores);
    return query.withScores ? new Reply.Pairs(replies) : Reply.array(replies);
  }

  private static Reply store(WriteContext context, Arguments arguments, Operation operation) {
    String command = operation.command + "store";
    Query query =
        Query.of(
            context,
            arguments,
            2,
            command,
            new Query.Allowed(operation != Operation.DIFFERENCE, false, false));
    SortedSetValue result = combined(context, query, operation, context.meter()::store);
    byte[] key = arguments.at(1);
    if (result.isEmpty()) {
      context.remove(key);
      return Reply.ZERO;
    }
    context.propagateIf(
        arguments,
        () ->
            Arrays.stream(arguments.all(), 3 + query.sources.size(), arguments.count())
                    .noneMatch(each ->
                        Doubles.mayBeUnportable(each) || Ascii.equalsIgnoreCase(each, "COUNT"))
                && query.isReproducible(operation, result));
    result.compactIfFits(context.limits());
    context.put(key, result, NotificationClass.SORTED_SET, command);
    return Reply.integer(result.size());
  }

  private static Reply zintercard(ReadContext context, Arguments arguments) {
    Query query =
        Query.of(context, arguments, 1, "zintercard", new Query.Allowed(false, false, true));
    long[] count = {0};
    SortedSetValue.Visitor counter =
        intersecting(context.meter(), query, (member, score) -> count[0]++);
    AggregateInput smallest = query.smallestFirst().getFirst();
    long cursor = 0;
    do {
      context.meter().worked(SortedSetCosts.LOOKUP_STEPS);
      cursor = smallest.scan(cursor, Math.max(MIN_SCAN_COUNT, query.limit - count[0]), counter);
    } while (cursor != 0 && count[0] < query.limit);
    return Reply.integer(Math.min(count[0], query.limit));
  }

  /**
   * Computes the result in the large encoding, which keeps the sign of zero for the reply; the
   * compact encoding drops it. A stored result is re-encoded afterward, as in Redis.
   *
   * @param reserve reserves the memory for a member before it is added
   */
  private static SortedSetValue combined(
      ReadContext context, Query query, Operation operation, LongConsumer reserve) {
    Meter meter = context.meter();
    SortedSetValue result = SortedSetValue.empty(context.hash(), true);
    SortedSetValue.Visitor add =
        (member, score) -> {
          reserve.accept(SortedSetCosts.storedBytes(1, member.length));
          meter.worked(SortedSetCosts.buildSteps(1, member.length));
          result.putExactly(member, score);
        };
    switch (operation) {
      case UNION -> union(meter, query, result, add);
      case INTERSECTION ->
          query.smallestFirst().getFirst().forEach(intersecting(meter, query, add));
      case DIFFERENCE -> subtract(meter, query.sources, add);
    }
    return result;
  }

  private static void union(
      Meter meter, Query query, SortedSetValue result, SortedSetValue.Visitor add) {
    for (AggregateInput source : query.sources) {
      if (source.repeated()) {
        meter.work(SortedSetCosts.buildSteps(source.size(), 0) + 3 * source.hashSteps());
      }
    }
    for (AggregateInput source : query.smallestFirst()) {
      source.forEach((member, score) -> {
        double weighted = source.weighted(query.aggregate.input(score));
        double existing = result.score(member);
        if (Double.isNaN(existing)) {
          add.visit(member, weighted);
        } else {
          meter.worked(source.repeated() ? 0 : SortedSetCosts.buildSteps(1, member.length));
          result.putExactly(member, query.aggregate.of(existing, weighted));
        }
      });
    }
  }

  /** Returns a visitor for the smallest input that forwards the members present in all others. */
  private static SortedSetValue.Visitor intersecting(
      Meter meter, Query query, SortedSetValue.Visitor visitor) {
    List<AggregateInput> sources = query.smallestFirst();
    AggregateInput smallest = sources.getFirst();
    for (AggregateInput source : sources) {
      if (source.repeated()) {
        meter.work(smallest.size() * source.lookupSteps() + smallest.hashSteps());
      }
    }
    return (member, score) -> {
      long hashSteps = member.length / SortedSetCosts.HASHED_BYTES_PER_STEP;
      meter.worked(Meter.ELEMENT_STEPS / 2 + member.length / Meter.BYTES_PER_STEP);
      double sum = smallest.weighted(query.aggregate.input(score));
      for (int i = 1; i < sources.size(); i++) {
        AggregateInput source = sources.get(i);
        meter.worked(source.repeated() ? 0 : source.lookupSteps() + hashSteps);
        double otherScore = source.score(member);
        if (Double.isNaN(otherScore)) {
          return;
        }
        sum = query.aggregate.of(sum, query.aggregate.input(otherScore) * source.weight());
      }
      visitor.visit(member, sum);
    };
  }

  /**
   * Visits the members of the first source that no other has. Each other source is either probed
   * for every member of the first, or read once, whichever is less work; so the total is linear.
   */
  private static void subtract(
      Meter meter, List<AggregateInput> sources, SortedSetValue.Visitor visitor) {
    AggregateInput first = sources.getFirst();
    List<AggregateInput> probed = new ArrayList<>();
    Set<byte[]> excluded = new TreeSet<>(Arrays::compareUnsigned);
    for (AggregateInput other : sources.subList(1, sources.size())) {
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

  private static boolean isInNone(List<AggregateInput> sources, byte[] member) {
    for (AggregateInput source : sources) {
      if (!Double.isNaN(source.score(member))) {
        return false;
      }
    }
    return true;
  }
}
