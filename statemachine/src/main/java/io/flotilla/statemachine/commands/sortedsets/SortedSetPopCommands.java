package io.flotilla.statemachine.commands.sortedsets;

import static io.flotilla.statemachine.command.CommandFlag.BLOCKING;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.blocking.Timeouts;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/**
 * ZPOPMIN, ZPOPMAX, ZMPOP (which pops from the first non-empty sorted set) and their blocking
 * variants.
 */
final class SortedSetPopCommands {
  private static final Reply.Error NO_KEYS =
      new Reply.Error("ERR numkeys should be greater than 0");
  private static final Reply.Error NO_COUNT = new Reply.Error("ERR count should be greater than 0");

  static List<CommandSpec> specs() {
    return List.of(
        write("ZPOPMIN key [count]", (context, arguments) -> pop(context, arguments, false))
            .summary("Pops the members with the lowest scores; an empty set is deleted.")
            .since("5.0.0")
            .complexity("O(log(N)*M) for M members popped from a set of N")
            .flags(FAST)
            .keyFlags(RW, ACCESS, DELETE),
        write("ZPOPMAX key [count]", (context, arguments) -> pop(context, arguments, true))
            .summary("Pops the members with the highest scores; an empty set is deleted.")
            .since("5.0.0")
            .complexity("O(log(N)*M) for M members popped from a set of N")
            .flags(FAST)
            .keyFlags(RW, ACCESS, DELETE),
        write(
                "BZPOPMIN key [key ...] timeout",
                (context, arguments) -> blockingPop(context, arguments, false))
            .level(FeatureLevel.BLOCKING)
            .summary(
                "Pops the minimum of the first non-empty sorted set, or blocks until there is one.")
            .since("5.0.0")
            .complexity("O(log(N)) for a set of N members")
            .flags(FAST, BLOCKING)
            .keys(KeySpec.range(1, -2, 1, RW, ACCESS, DELETE)),
        write(
                "BZPOPMAX key [key ...] timeout",
                (context, arguments) -> blockingPop(context, arguments, true))
            .level(FeatureLevel.BLOCKING)
            .summary(
                "Pops the maximum of the first non-empty sorted set, or blocks until there is one.")
            .since("5.0.0")
            .complexity("O(log(N)) for a set of N members")
            .flags(FAST, BLOCKING)
            .keys(KeySpec.range(1, -2, 1, RW, ACCESS, DELETE)),
        write(
                "BZMPOP timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
                SortedSetPopCommands::bzmpop)
            .level(FeatureLevel.BLOCKING)
            .summary("Like ZMPOP, but blocks while all the sorted sets are empty.")
            .since("7.0.0")
            .complexity("O(K)+O(M*log(N)) for K keys and M members popped from a set of N")
            .flags(BLOCKING)
            .keyFlags(RW, ACCESS, DELETE),
        write("ZMPOP numkeys key [key ...] <MIN | MAX> [COUNT count]", SortedSetPopCommands::zmpop)
            .summary("Pops members from the first non-empty sorted set.")
            .since("7.0.0")
            .complexity("O(K)+O(M*log(N)) for K keys and M members popped from a set of N")
            .keyFlags(RW, ACCESS, DELETE));
  }

  private SortedSetPopCommands() {}

  private static Reply pop(WriteContext context, Arguments arguments, boolean highest) {
    if (arguments.count() > 3) {
      throw arguments.syntaxError();
    }
    boolean counted = arguments.count() == 3;
    long count =
        counted ? arguments.integer(2, 0, Long.MAX_VALUE, RedisErrors.MUST_BE_POSITIVE) : 1;
    byte[] key = arguments.at(1);
    SortedSetValue set =
        count == 0
            ? context.read(key, DataType.SORTED_SET)
            : context.modify(key, DataType.SORTED_SET);
    if (set == null || count == 0) {
      return Reply.EMPTY_ARRAY;
    }
    List<Reply> popped = take(context, key, set, highest, count);
    return counted ? new Reply.Pairs(popped) : Reply.array(popped);
  }

  /** Removes members and returns each with its score. The caller reserves the rest of its reply. */
  private static List<Reply> take(
      WriteContext context, byte[] key, SortedSetValue set, boolean highest, long max) {
    long count = Math.min(max, set.size());
    RankRange range =
        highest ? new RankRange(set.size() - count, set.size()) : new RankRange(0, count);
    List<Reply> popped = range.replies(context.meter(), set, highest, true);
    range.remove(context.meter(), set);
    context.changed(key, set, NotificationClass.SORTED_SET, highest ? "zpopmax" : "zpopmin");
    return popped;
  }

  private static Reply blockingPop(WriteContext context, Arguments arguments, boolean highest) {
    int timeoutIndex = arguments.count() - 1;
    Timeouts.millis(arguments, timeoutIndex, context.nowMillis());
    for (int i = 1; i < timeoutIndex; i++) {
      SortedSetValue set = context.modify(arguments.at(i), DataType.SORTED_SET);
      if (set != null) {
        context.meter().reply(1, arguments.at(i).length);
        List<Reply> popped = new ArrayList<>();
        popped.add(Reply.bulk(arguments.at(i)));
        popped.addAll(take(context, arguments.at(i), set, highest, 1));
        return Reply.array(popped);
      }
    }
    return context.await(blockingCondition(arguments, 1, timeoutIndex));
  }

  private static BlockingCondition blockingCondition(
      Arguments arguments, int firstKey, int keysEnd) {
    return new BlockingCondition(
        DataType.SORTED_SET,
        false,
        List.of(arguments.all()).subList(firstKey, keysEnd),
        arguments.all(),
        Reply.NIL_ARRAY);
  }

  private static Reply zmpop(WriteContext context, Arguments arguments) {
    return zmpop(context, arguments, 1);
  }

  private static Reply bzmpop(WriteContext context, Arguments arguments) {
    Timeouts.millis(arguments, 1, context.nowMillis());
    Reply reply = zmpop(context, arguments, 2);
    return reply.equals(Reply.NIL_ARRAY)
        ? context.await(blockingCondition(arguments, 3, 3 + (int) arguments.integer(2)))
        : reply;
  }

  /** Runs ZMPOP with numkeys at the given argument index. */
  private static Reply zmpop(WriteContext context, Arguments arguments, int numKeysIndex) {
    long keys = arguments.integer(numKeysIndex, 1, Long.MAX_VALUE, NO_KEYS);
    if (keys > arguments.count() - numKeysIndex - 2) {
      throw arguments.syntaxError();
    }
    int whereIndex = numKeysIndex + 1 + (int) keys;
    boolean highest = arguments.is(whereIndex, "MAX");
    if (!highest && !arguments.is(whereIndex, "MIN")) {
      throw arguments.syntaxError();
    }
    long count = -1;
    for (int i = whereIndex + 1; i < arguments.count(); i += 2) {
      if (count > 0 || !arguments.is(i, "COUNT") || i + 1 == arguments.count()) {
        throw arguments.syntaxError();
      }
      count = arguments.integer(i + 1, 1, Long.MAX_VALUE, NO_COUNT);
    }
    for (int i = numKeysIndex + 1; i < whereIndex; i++) {
      SortedSetValue set = context.modify(arguments.at(i), DataType.SORTED_SET);
      if (set != null) {
        long pairs = Math.clamp(count, 1, set.size());
        context.meter().reply(2 + pairs, arguments.at(i).length);
        List<Reply> flat = take(context, arguments.at(i), set, highest, pairs);
        List<Reply> popped = new ArrayList<>();
        for (int at = 0; at < flat.size(); at += 2) {
          popped.add(Reply.array(flat.get(at), flat.get(at + 1)));
        }
        return Reply.array(Reply.bulk(arguments.at(i)), Reply.array(popped));
      }
    }
    return Reply.NIL_ARRAY;
  }
}
