package io.flotilla.statemachine.commands.lists;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.INSERT;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.command.WriteFunction;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** LPUSH and RPUSH, and LPUSHX and RPUSHX, which require an existing list. */
final class ListPushCommands {
  static List<CommandSpec> specs() {
    return List.of(
        push(
                "LPUSH key element [element ...]",
                "Pushes elements onto the head of a list, creating it if needed.",
                "1.0.0",
                (context, arguments) -> push(context, arguments, ListEnd.LEFT, true))
            .boundedCost(),
        push(
                "RPUSH key element [element ...]",
                "Pushes elements onto the tail of a list, creating it if needed.",
                "1.0.0",
                (context, arguments) -> push(context, arguments, ListEnd.RIGHT, true))
            .boundedCost(),
        push(
            "LPUSHX key element [element ...]",
            "Pushes elements onto the head of an existing list.",
            "2.2.0",
            (context, arguments) -> push(context, arguments, ListEnd.LEFT, false)),
        push(
            "RPUSHX key element [element ...]",
            "Pushes elements onto the tail of an existing list.",
            "2.2.0",
            (context, arguments) -> push(context, arguments, ListEnd.RIGHT, false)));
  }

  private static CommandSpec push(
      String syntax, String summary, String since, WriteFunction function) {
    return write(syntax, function)
        .summary(summary)
        .since(since)
        .complexity("O(N) for N elements to push")
        .flags(DENYOOM, FAST)
        .keyFlags(RW, INSERT);
  }

  private ListPushCommands() {}

  private static Reply push(
      WriteContext context, Arguments arguments, ListEnd end, boolean mayCreate) {
    byte[] key = arguments.at(1);
    ListValue list = context.modify(key, DataType.LIST);
    if (list == null) {
      if (!mayCreate) {
        return Reply.ZERO;
      }
      list = ListValue.empty();
    }
    long bytes = 0;
    for (int i = 2; i < arguments.count(); i++) {
      bytes += arguments.at(i).length;
    }
    list.prepareAdd(arguments.count() - 2, bytes, context.limits());
    for (int i = 2; i < arguments.count(); i++) {
      end.push(list, arguments.at(i));
    }
    context.changed(key, list, NotificationClass.LIST, end.pushEvent);
    return Reply.integer(list.size());
  }
}
