package io.flotilla.statemachine.commands.sortedsets;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.OW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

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
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.DoubleSummaryStatistics;
import java.util.List;

/**
 * ZRANGE, its legacy variants and ZRANGESTORE: ranges by rank, score or lexicographic order,
 * ascending or descending.
 */
final class SortedSetRangeCommands {
  private static final Reply.Error LIMIT_BY_RANK =
      new Reply.Error(
          "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  private static final Reply.Error SCORES_BY_MEMBER =
      new Reply.Error("ERR syntax error, WITHSCORES not supported in combination with BYLEX");

  static List<CommandSpec> specs() {
    return List.of(
        read(
                "ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
                (context, arguments) -> range(context, arguments, By.ANY, Direction.ANY))
            .summary("Lists a range of a sorted set by rank, score or lexicographic order.")
            .since("1.2.0")
            .complexity("O(log(N)+M) for M members returned from a set of N"),
        read(
                "ZREVRANGE key start stop [WITHSCORES]",
                (context, arguments) -> range(context, arguments, By.RANK, Direction.DOWN))
            .summary("Lists the members between two ranks, highest score first.")
            .since("1.2.0")
            .complexity("O(log(N)+M) for M members returned from a set of N"),
        read(
                "ZRANGEBYSCORE key min max [WITHSCORES] [LIMIT offset count]",
                (context, arguments) -> range(context, arguments, By.SCORE, Direction.UP))
            .summary("Lists the members between two scores.")
            .since("1.0.5")
            .complexity("O(log(N)+M) for M members returned from a set of N"),
        read(
                "ZREVRANGEBYSCORE key max min [WITHSCORES] [LIMIT offset count]",
                (context, arguments) -> range(context, arguments, By.SCORE, Direction.DOWN))
            .summary("Lists the members between two scores, highest score first.")
            .since("2.2.0")
            .complexity("O(log(N)+M) for M members returned from a set of N"),
        read(
                "ZRANGEBYLEX key min max [LIMIT offset count]",
                (context, arguments) -> range(context, arguments, By.MEMBER, Direction.UP))
            .summary("Lists the members between two lexicographic bounds; scores must be equal.")
            .since("2.8.9")
            .complexity("O(log(N)+M) for M members returned from a set of N"),
        read(
                "ZREVRANGEBYLEX key max min [LIMIT offset count]",
                (context, arguments) -> range(context, arguments, By.MEMBER, Direction.DOWN))
            .summary("Lists the members between two lexicographic bounds, in descending order.")
            .since("2.8.9")
            .complexity("O(log(N)+M) for M members returned from a set of N"),
        write(
                "ZRANGESTORE dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
                SortedSetRangeCommands::zrangestore)
            .summary("Copies a range of a sorted set to another key.")
            .since("6.2.0")
            .complexity("O(log(N)+M) for M members stored from a set of N")
            .flags(DENYOOM)
            .keys(KeySpec.at(1, OW, UPDATE), KeySpec.at(2, RO, ACCESS)));
  }

  private SortedSetRangeCommands() {}

  private enum By {
    ANY,
    RANK,
    SCORE,
    MEMBER
  }

  private enum Direction {
    ANY,
    UP,
    DOWN
  }

  /** A parsed range, not yet applied to a set. */
  private record Query(
      By by,
      RankRange.Bounds bounds,
      boolean descending,
      long offset,
      long limit,
      boolean withScores) {
    static Query of(
        Arguments arguments,
        int keyIndex,
        By commandBy,
        Direction commandDirection,
        boolean stores) {
      By by = commandBy;
      Direction direction = commandDirection;
      boolean withScores = false;
      long offset = 0;
      long limit = -1;
      for (int i = keyIndex + 3; i < arguments.count(); i++) {
        if (!stores && arguments.is(i, "WITHSCORES")) {
          withScores = true;
        } else if (arguments.is(i, "LIMIT") && i + 2 < arguments.count()) {
          offset = arguments.integer(i + 1);
          limit = arguments.integer(i + 2);
          i += 2;
        } else if (direction == Direction.ANY && arguments.is(i, "REV")) {
          direction = Direction.DOWN;
        } else if (by == By.ANY && arguments.is(i, "BYLEX")) {
          by = By.MEMBER;
        } else if (by == By.ANY && arguments.is(i, "BYSCORE")) {
          by = By.SCORE;
        } else {
          throw arguments.syntaxError();
        }
      }
      if (by == By.ANY) {
        by = By.RANK;
      }
      if (limit != -1 && by == By.RANK) {
        throw new CommandException(LIMIT_BY_RANK);
      }
      if (withScores && by == By.MEMBER) {
        throw new CommandException(SCORES_BY_MEMBER);
      }
      boolean descending = direction == Direction.DOWN;
      int first = keyIndex + 1;
      int minIndex = descending ? first + 1 : first;
      int maxIndex = descending ? first : first + 1;
      RankRange.Bounds bounds =
          switch (by) {
            case SCORE -> RankRange.byScore(arguments, minIndex, maxIndex);
            case MEMBER -> RankRange.byMember(arguments, minIndex, maxIndex);
            case RANK, ANY -> RankRange.byRank(arguments, first, first + 1, descending);
          };
      return new Query(by, bounds, descending, offset, limit, withScores);
    }

    RankRange in(SortedSetValue set, Meter meter) {
      RankRange range = bounds.in(set, meter);
      return by == By.RANK ? range : range.limited(offset, limit, descending);
    }
  }

  private static Reply range(ReadContext context, Arguments arguments, By by, Direction direction) {
    Query query = Query.of(arguments, 1, by, direction, false);
    SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
    if (set == null) {
      return Reply.EMPTY_ARRAY;
    }
    Meter meter = context.meter();
    List<Reply> replies =
        query.in(set, meter).replies(meter, set, query.descending, query.withScores);
    return query.withScores ? new Reply.Pairs(replies) : Reply.array(replies);
  }

  private static Reply zrangestore(WriteContext context, Arguments arguments) {
    Query query = Query.of(arguments, 2, By.ANY, Direction.ANY, true);
    byte[] target = arguments.at(1);
    context.countLookup(arguments.at(2));
    SortedSetValue set = context.read(arguments.at(2), DataType.SORTED_SET);
    RankRange range = set == null ? new RankRange(0, 0) : query.in(set, context.meter());
    if (set == null || range.count() == 0) {
      context.remove(target);
      return Reply.ZERO;
    }
    context.propagateIf(
        arguments,
        () ->
            query.by == By.MEMBER
                ? hasOneScore(set)
                : !Doubles.mayBeUnportable(arguments.at(3))
                    && !Doubles.mayBeUnportable(arguments.at(4)));
    context.meter().store(SortedSetCosts.storedBytes(range.count(), 0));
    context.meter().worked(range.count());
    long bytes = range.bytes(set);
    context.meter().store(SortedSetCosts.storedBytes(0, bytes));
    context.meter().worked(SortedSetCosts.buildSteps(range.count(), bytes));
    // Redis 7.2 starts in the large encoding unless it knows the size up front.
    SortedSetValue stored =
        query.by == By.RANK || context.featureLevel() >= FeatureLevel.REDIS_8_ENCODINGS
            ? SortedSetValue.sizedFor(context.hash(), range.count(), 0, context.limits())
            : SortedSetValue.empty(context.hash(), true);
    range.forEach(
        set, query.descending, (member, score) -> stored.put(member, score, context.limits()));
    context.put(target, stored, NotificationClass.SORTED_SET, "zrangestore");
    return Reply.integer(stored.size());
  }

  /** Otherwise a lexicographic range depends on the server's encoding. */
  private static boolean hasOneScore(SortedSetValue set) {
    DoubleSummaryStatistics ends = new DoubleSummaryStatistics();
    new RankRange(0, 1).forEach(set, false, (member, score) -> ends.accept(score));
    new RankRange(set.size() - 1, set.size())
        .forEach(set, false, (member, score) -> ends.accept(score));
    return ends.getMin() == ends.getMax();
  }
}
