package io.flotilla.statemachine.commands.lists;

import static io.flotilla.statemachine.command.Flag.BLOCKING;
import static io.flotilla.statemachine.command.Flag.FAST;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.Row.write;

import io.flotilla.statemachine.blocking.Timeouts;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.command.Wait;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.keyspace.EventClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** LPOP, RPOP, LMPOP from the first of several lists that is there, and the forms that wait. */
final class Pops {
  private static final Reply.Error NO_KEYS =
      new Reply.Error("ERR numkeys should be greater than 0");
  private static final Reply.Error NO_COUNT = new Reply.Error("ERR count should be greater than 0");

  static List<Row> rows() {
    return List.of(
        write("LPOP key [count]", (context, arguments) -> pop(context, arguments, End.LEFT))
            .summary("Takes elements from the head of a list, and the list with its last one.")
            .complexity("O(N) for N elements taken")
            .flags(FAST)
            .keyFlags(RW, ACCESS, DELETE),
        write("RPOP key [count]", (context, arguments) -> pop(context, arguments, End.RIGHT))
            .summary("Takes elements from the tail of a list, and the list with its last one.")
            .complexity("O(N) for N elements taken")
            .flags(FAST)
            .keyFlags(RW, ACCESS, DELETE),
        write(
                "BLPOP key [key ...] timeout",
                (context, arguments) -> blockingPop(context, arguments, End.LEFT))
            .level(2)
            .summary("Takes the first element of the first list that is there, or waits for one.")
            .since("2.0.0")
            .complexity("O(N) for N keys")
            .flags(BLOCKING)
            .keys(KeySpec.range(1, -2, 1, RW, ACCESS, DELETE)),
        write(
                "BRPOP key [key ...] timeout",
                (context, arguments) -> blockingPop(context, arguments, End.RIGHT))
            .level(2)
            .summary("Takes the last element of the first list that is there, or waits for one.")
            .since("2.0.0")
            .complexity("O(N) for N keys")
            .flags(BLOCKING)
            .keys(KeySpec.range(1, -2, 1, RW, ACCESS, DELETE)),
        write("BLMPOP timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]", Pops::blmpop)
            .level(2)
            .summary("Takes elements from the first list that is there, or waits for some.")
            .since("7.0.0")
            .complexity("O(N+M) for N keys and M elements taken")
            .flags(BLOCKING)
            .keyFlags(RW, ACCESS, DELETE),
        write("LMPOP numkeys key [key ...] <LEFT | RIGHT> [COUNT count]", Pops::lmpop)
            .summary("Takes elements from the first list that is there.")
            .since("7.0.0")
            .complexity("O(N+M) for N keys and M elements taken")
            .keyFlags(RW, ACCESS, DELETE));
  }

  private Pops() {}

  private static Reply pop(WriteContext context, Arguments arguments, End end) {
    boolean counted = arguments.count() == 3;
    if (arguments.count() > 3) {
      throw new CommandException(Errors.wrongArity(end.popEvent));
    }
    long count = counted ? arguments.integer(2, 0, Long.MAX_VALUE, Errors.MUST_BE_POSITIVE) : 1;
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
            ? Reply.array(end.pop(list, count, context))
            : Reply.bulk(end.pop(list, context.limits()));
    context.changed(key, list, EventClass.LIST, end.popEvent);
    return reply;
  }

  private static Reply blockingPop(WriteContext context, Arguments arguments, End end) {
    int timeoutPlace = arguments.count() - 1;
    Timeouts.millis(arguments, timeoutPlace, context.nowMillis());
    for (int i = 1; i < timeoutPlace; i++) {
      ListValue list = context.modify(arguments.at(i), DataType.LIST);
      if (list != null) {
        byte[] element = end.pop(list, context.limits());
        context.changed(arguments.at(i), list, EventClass.LIST, end.popEvent);
        return Reply.array(Reply.bulk(arguments.at(i)), Reply.bulk(element));
      }
    }
    return context.await(wait(arguments, 1, timeoutPlace));
  }

  private static Wait wait(Arguments arguments, int firstKey, int behindKeys) {
    return new Wait(
        DataType.LIST,
        false,
        List.of(arguments.all()).subList(firstKey, behindKeys),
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
        ? context.await(wait(arguments, 3, 3 + (int) arguments.integer(2)))
        : reply;
  }

  /** LMPOP, whose number of keys stands at this place. */
  private static Reply lmpop(WriteContext context, Arguments arguments, int countPlace) {
    long keys = arguments.integer(countPlace, 1, Long.MAX_VALUE, NO_KEYS);
    if (keys > arguments.count() - countPlace - 2) {
      throw arguments.syntaxError();
    }
    int endPlace = countPlace + 1 + (int) keys;
    End end = End.of(arguments, endPlace);
    long count = Math.max(1, count(arguments, endPlace + 1));
    for (int i = countPlace + 1; i < endPlace; i++) {
      ListValue list = context.modify(arguments.at(i), DataType.LIST);
      if (list != null) {
        List<Reply> popped = end.pop(list, count, context);
        context.changed(arguments.at(i), list, EventClass.LIST, end.popEvent);
        return Reply.array(Reply.bulk(arguments.at(i)), Reply.array(popped));
      }
    }
    return Reply.NIL_ARRAY;
  }

  /** The option from this place on, or −1 without one. */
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
