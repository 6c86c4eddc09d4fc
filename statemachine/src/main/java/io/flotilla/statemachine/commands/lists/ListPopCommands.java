package io.flotilla.statemachine.commands.lists;

import static io.flotilla.statemachine.command.CommandFlag.BLOCKING;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.blocking.Timeouts;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** LPOP, RPOP, LMPOP (which pops from the first non-empty list) and their blocking variants. */
final class ListPopCommands {
  private static final Reply.Error NO_KEYS =
      new Reply.Error("ERR numkeys should be greater than 0");
  private static final Reply.Error NO_COUNT = new Reply.Error("ERR count should be greater than 0");

  static List<CommandSpec> specs() {
    return List.of(
        write("LPOP key [count]", (context, arguments) -> pop(context, arguments, ListEnd.LEFT))
            .summary("Pops elements from the head of a list; an empty list is deleted.")
            .complexity("O(N) for N elements popped")
            .flags(FAST)
            .keyFlags(RW, ACCESS, DELETE),
        write("RPOP key [count]", (context, arguments) -> pop(context, arguments, ListEnd.RIGHT))
            .summary("Pops elements from the tail of a list; an empty list is deleted.")
            .complexity("O(N) for N elements popped")
            .flags(FAST)
            .keyFlags(RW, ACCESS, DELETE),
        write(
                "BLPOP key [key ...] timeout",
                (context, arguments) -> blockingPop(context, arguments, ListEnd.LEFT))
            .level(FeatureLevel.BLOCKING)
            .summary("Pops the head of the first non-empty list, or blocks until there is one.")
            .since("2.0.0")
            .complexity("O(N) for N keys")
            .flags(BLOCKING)
            .keys(KeySpec.range(1, -2, 1, RW, ACCESS, DELETE)),
        write(
                "BRPOP key [key ...] timeout",
                (context, arguments) -> blockingPop(context, arguments, ListEnd.RIGHT))
            .level(FeatureLevel.BLOCKING)
            .summary("Pops the tail of the first non-empty list, or blocks until there is one.")
            .since("2.0.0")
            .complexity("O(N) for N keys")
            .flags(BLOCKING)
            .keys(KeySpec.range(1, -2, 1, RW, ACCESS, DELETE)),
        write(
                "BLMPOP timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
                ListPopCommands::blmpop)
            .level(FeatureLevel.BLOCKING)
            .summary("Like LMPOP, but blocks while all the lists are empty.")
            .since("7.0.0")
            .complexity("O(N+M) for N keys and M elements popped")
            .flags(BLOCKING)
            .keyFlags(RW, ACCESS, DELETE),
        write("LMPOP numkeys key [key ...] <LEFT | RIGHT> [COUNT count]", ListPopCommands::lmpop)
            .summary("Pops elements from the first non-empty list.")
            .since("7.0.0")
            .complexity("O(N+M) for N keys and M elements popped")
            .keyFlags(RW, ACCESS, DELETE));
  }

  private ListPopCommands() {}

  private static Reply pop(WriteContext context, Arguments arguments, ListEnd end) {
    boolean counted = arguments.count() == 3;
    if (arguments.count() > 3) {
      throw new CommandException(RedisErrors.wrongArity(end.popEvent));
    }
    long count =
        counted ? arguments.integer(2, 0, Long.MAX_VALUE, RedisErrors.MUST_BE_POSITIVE) : 1;
    byte[] key = arguments.at(1);
    if (count == 0) {
      return context.read(key, DataType.LIST) == null ? Reply.NIL_ARRAY : Reply.EMPTY_ARRAY;
    }
    ListValue list = context.modify(key, DataType.LIST);
    if (list == null) {
      return counted ? Reply.NIL_ARRAY : Reply.NIL;
    }
    Reply reply =
        counted
            ? Reply.array(end.pop(list, count, 0, context))
            : Reply.bulk(end.popOne(list, 0, context));
    context.changed(key, list, NotificationClass.LIST, end.popEvent);
    return reply;
  }

  private static Reply blockingPop(WriteContext context, Arguments arguments, ListEnd end) {
    int timeoutIndex = arguments.count() - 1;
    Timeouts.millis(arguments, timeoutIndex, context.nowMillis());
    for (int i = 1; i < timeoutIndex; i++) {
      ListValue list = context.modify(arguments.at(i), DataType.LIST);
      if (list != null) {
        byte[] element = end.popOne(list, arguments.at(i).length, context);
        context.changed(arguments.at(i), list, NotificationClass.LIST, end.popEvent);
        return Reply.array(Reply.bulk(arguments.at(i)), Reply.bulk(element));
      }
    }
    return context.await(blockingCondition(arguments, 1, timeoutIndex));
  }

  private static BlockingCondition blockingCondition(
      Arguments arguments, int firstKey, int keysEnd) {
    return new BlockingCondition(
        DataType.LIST,
        false,
        List.of(arguments.all()).subList(firstKey, keysEnd),
        arguments.all(),
        Reply.NIL_ARRAY);
  }

  private static Reply lmpop(WriteContext context, Arguments arguments) {
    return lmpop(context, arguments, 1);
  }

  private static Reply blmpop(WriteContext context, Arguments arguments) {
    Timeouts.millis(arguments, 1, context.nowMillis());
    Reply reply = lmpop(context, arguments, 2);
    return reply.equals(Reply.NIL_ARRAY)
        ? context.await(blockingCondition(arguments, 3, 3 + (int) arguments.integer(2)))
        : reply;
  }

  /** Runs LMPOP with numkeys at the given argument index. */
  private static Reply lmpop(WriteContext context, Arguments arguments, int numKeysIndex) {
    long keys = arguments.integer(numKeysIndex, 1, Long.MAX_VALUE, NO_KEYS);
    if (keys > arguments.count() - numKeysIndex - 2) {
      throw arguments.syntaxError();
    }
    int endIndex = numKeysIndex + 1 + (int) keys;
    ListEnd end = ListEnd.of(arguments, endIndex);
    long count = Math.max(1, count(arguments, endIndex + 1));
    for (int i = numKeysIndex + 1; i < endIndex; i++) {
      ListValue list = context.modify(arguments.at(i), DataType.LIST);
      if (list != null) {
        List<Reply> popped = end.pop(list, count, arguments.at(i).length, context);
        context.changed(arguments.at(i), list, NotificationClass.LIST, end.popEvent);
        return Reply.array(Reply.bulk(arguments.at(i)), Reply.array(popped));
      }
    }
    return Reply.NIL_ARRAY;
  }

  /** Parses the COUNT option starting at {@code from}. Returns −1 if it is absent. */
  private static long count(Arguments arguments, int from) {
    long count = -1;
    for (int i = from; i < arguments.count(); i += 2) {
      if (count > 0 || !arguments.is(i, "COUNT") || i + 1 == arguments.count()) {
        throw arguments.syntaxError();
      }
      count = arguments.integer(i + 1, 1, Long.MAX_VALUE, NO_COUNT);
    }
    return count;
  }
}
