package io.flotilla.statemachine.commands.lists;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/** LINDEX, LRANGE and related commands: address list elements by index; −1 is the last element. */
final class ListIndexCommands {
  /** LTRIM drops whole leaves without reading their elements. */
  private static final int DROPPED_BYTES_PER_STEP = 512;

  static List<CommandSpec> specs() {
    return List.of(
        read("LLEN key", ListIndexCommands::llen)
            .summary("Counts the elements of a list.")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RO),
        read("LINDEX key index", ListIndexCommands::lindex)
            .summary("Reads the list element at an index.")
            .complexity("O(N) for N elements traversed, O(1) for the first or last element"),
        read("LRANGE key start stop", ListIndexCommands::lrange)
            .summary("Reads the list elements between two indexes.")
            .complexity("O(S+N) for S elements traversed and N returned"),
        write("LSET key index element", ListIndexCommands::lset)
            .summary("Replaces the element at an index of a list.")
            .complexity("O(N) for N elements traversed, O(1) for the first or last element")
            .flags(DENYOOM),
        write("LTRIM key start stop", ListIndexCommands::ltrim)
            .summary("Trims a list to the elements between two indexes.")
            .complexity("O(N) for N elements to remove")
            .keyFlags(RW, DELETE));
  }

  private ListIndexCommands() {}

  private static Reply llen(ReadContext context, Arguments arguments) {
    ListValue list = context.read(arguments.at(1), DataType.LIST);
    return Reply.integer(list == null ? 0 : list.size());
  }

  private static Reply lindex(ReadContext context, Arguments arguments) {
    ListValue list = context.read(arguments.at(1), DataType.LIST);
    if (list == null) {
      return Reply.NIL;
    }
    long index = fromHead(arguments.integer(2), list.size());
    if (index < 0 || index >= list.size()) {
      return Reply.NIL;
    }
    ListCommands.chargeSeek(context.meter(), list, index);
    return Reply.bulk(list.get(index));
  }

  private static long fromHead(long index, long size) {
    return index < 0 ? index + size : index;
  }

  private static Reply lset(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    ListValue list = context.read(key, DataType.LIST);
    if (list == null) {
      throw new CommandException(RedisErrors.NO_SUCH_KEY);
    }
    long index = fromHead(arguments.integer(2), list.size());
    if (index < 0 || index >= list.size()) {
      throw new CommandException(RedisErrors.INDEX_OUT_OF_RANGE);
    }
    ListValue changed = context.modify(key, DataType.LIST);
    if (changed != null) {
      ListCommands.chargeSeek(context.meter(), changed, index);
      byte[] element = arguments.at(3);
      changed.prepareAdd(1, element.length, context.limits());
      changed.set(index, element);
      changed.compactAfterShrink(context.limits());
      context.changed(key, changed, NotificationClass.LIST, "lset");
    }
    return Reply.OK;
  }

  /** Indexes counted from the head, both within the list. */
  private record Range(long first, long last) {
    static Range of(Arguments arguments, int argIndex, long size) {
      long first = Math.max(0, fromHead(arguments.integer(argIndex), size));
      long last = Math.min(size - 1, fromHead(arguments.integer(argIndex + 1), size));
      return new Range(first, last);
    }

    boolean isEmpty() {
      return first > last;
    }

    long count() {
      return last - first + 1;
    }
  }

  private static Reply lrange(ReadContext context, Arguments arguments) {
    Range.of(arguments, 2, 0); // validate the integers before reading the key
    ListValue list = context.read(arguments.at(1), DataType.LIST);
    if (list == null) {
      return Reply.EMPTY_ARRAY;
    }
    Range range = Range.of(arguments, 2, list.size());
    if (range.isEmpty()) {
      return Reply.EMPTY_ARRAY;
    }
    Meter meter = context.meter();
    ListCommands.chargeSeek(meter, list, range.first);
    meter.reply(range.count(), 0); // first, because it limits the leaves to be summed
    meter.reply(0, list.bytes(range.first, range.count()));
    if (!meter.isReplyNeeded()) {
      return Reply.NIL;
    }
    List<Reply> elements = new ArrayList<>((int) range.count());
    list.forEach(range.first, range.count(), element -> elements.add(Reply.bulk(element)));
    return Reply.array(elements);
  }

  private static Reply ltrim(WriteContext context, Arguments arguments) {
    Range.of(arguments, 2, 0);
    byte[] key = arguments.at(1);
    ListValue list = context.modify(key, DataType.LIST);
    if (list == null) {
      return Reply.OK;
    }
    Range range = Range.of(arguments, 2, list.size());
    long before = list.footprint();
    if (range.isEmpty()) {
      list.removeLeft(list.size());
    } else {
      ListCommands.chargeSeek(context.meter(), list, range.first);
      ListCommands.chargeSeek(context.meter(), list, range.last);
      list.removeRight(list.size() - 1 - range.last);
      list.removeLeft(range.first);
    }
    context.meter().worked((before - list.footprint()) / DROPPED_BYTES_PER_STEP);
    list.compactAfterShrink(context.limits());
    context.changed(key, list, NotificationClass.LIST, "ltrim");
    return Reply.OK;
  }
}
