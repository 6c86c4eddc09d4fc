package io.flotilla.statemachine.commands.lists;

import static io.flotilla.statemachine.command.CommandFlag.BLOCKING;
import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.INSERT;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.blocking.Timeouts;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.command.WriteFunction;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;

/**
 * LMOVE, RPOPLPUSH and their blocking variants: move an element between lists, or rotate a list.
 */
final class ListMoveCommands {
  /** Number of times a moved element is copied: unpacked, packed, and framed in the reply. */
  private static final long COPIES = 3;

  static List<CommandSpec> specs() {
    return List.of(
        write("LMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT>", ListMoveCommands::lmove)
            .summary("Moves an element from either end of one list to either end of another.")
            .since("6.2.0")
            .complexity("O(1)")
            .flags(DENYOOM)
            .keys(KeySpec.at(1, RW, ACCESS, DELETE), KeySpec.at(2, RW, INSERT)),
        write(
                "BLMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
                (context, arguments) -> moveOrBlock(context, arguments, 5, ListMoveCommands::lmove))
            .level(FeatureLevel.BLOCKING)
            .summary("Like LMOVE, but blocks while the source list is empty.")
            .since("6.2.0")
            .complexity("O(1)")
            .flags(DENYOOM, BLOCKING)
            .keys(KeySpec.at(1, RW, ACCESS, DELETE), KeySpec.at(2, RW, INSERT)),
        write(
                "BRPOPLPUSH source destination timeout",
                (context, arguments) ->
                    moveOrBlock(context, arguments, 3, ListMoveCommands::rpoplpush))
            .level(FeatureLevel.BLOCKING)
            .summary("Like RPOPLPUSH, but blocks while the source list is empty.")
            .since("2.2.0")
            .complexity("O(1)")
            .flags(DENYOOM, BLOCKING)
            .keys(KeySpec.at(1, RW, ACCESS, DELETE), KeySpec.at(2, RW, INSERT)),
        write("RPOPLPUSH source destination", ListMoveCommands::rpoplpush)
            .summary("Moves the last element of a list to the head of another.")
            .since("1.2.0")
            .complexity("O(1)")
            .flags(DENYOOM)
            .keys(KeySpec.at(1, RW, ACCESS, DELETE), KeySpec.at(2, RW, INSERT)));
  }

  private ListMoveCommands() {}

  /**
   * Runs the move, or blocks the client if the source does not exist. As in Redis, a timeout is a
   * null array, while a call that may not block returns a null string.
   */
  private static Reply moveOrBlock(
      WriteContext context, Arguments arguments, int timeoutIndex, WriteFunction move) {
    Timeouts.millis(arguments, timeoutIndex, context.nowMillis());
    Reply reply = move.execute(context, arguments);
    if (!reply.equals(Reply.NIL) || context.isInTransaction()) {
      return reply;
    }
    Reply timeoutReply =
        context.featureLevel() >= FeatureLevel.REDIS_8 ? Reply.NIL_ARRAY : Reply.NIL;
    return context.await(
        new BlockingCondition(
            DataType.LIST, false, List.of(arguments.at(1)), arguments.all(), timeoutReply));
  }

  private static Reply lmove(WriteContext context, Arguments arguments) {
    ListEnd from = ListEnd.of(arguments, 3);
    ListEnd to = ListEnd.of(arguments, 4);
    return move(context, arguments, from, to);
  }

  private static Reply rpoplpush(WriteContext context, Arguments arguments) {
    return move(context, arguments, ListEnd.RIGHT, ListEnd.LEFT);
  }

  private static Reply move(WriteContext context, Arguments arguments, ListEnd from, ListEnd to) {
    byte[] sourceKey = arguments.at(1);
    byte[] targetKey = arguments.at(2);
    ListValue source = context.modify(sourceKey, DataType.LIST);
    if (source == null) {
      return Reply.NIL;
    }
    boolean sameKey = Arrays.equals(sourceKey, targetKey);
    ListValue target = sameKey ? source : context.modify(targetKey, DataType.LIST);
    if (target == null) {
      target = ListValue.empty();
    }
    byte[] element = from.popOne(source, 0, context);
    context.meter().worked(COPIES * element.length / Meter.BYTES_PER_STEP);
    target.prepareAdd(1, element.length, context.limits());
    to.push(target, element);
    context.changed(targetKey, target, NotificationClass.LIST, to.pushEvent);
    context.changed(sourceKey, source, NotificationClass.LIST, from.popEvent);
    return Reply.bulk(element);
  }
}
