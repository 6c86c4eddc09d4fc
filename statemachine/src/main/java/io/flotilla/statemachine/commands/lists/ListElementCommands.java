package io.flotilla.statemachine.commands.lists;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.INSERT;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReplyElements;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** LPOS, LINSERT and LREM: commands that find list elements by value. */
final class ListElementCommands {
  /** The steps for moving the bytes of a leaf, and for splitting or joining it. */
  private static final int LEAF_CHANGE_STEPS = 128;

  private static final Reply.Error RANK_IS_ZERO =
      new Reply.Error(
          "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use"
              + " negative to start from the end of the list");
  private static final Reply.Error NEGATIVE_COUNT = new Reply.Error("ERR COUNT can't be negative");
  private static final Reply.Error NEGATIVE_LENGTH =
      new Reply.Error("ERR MAXLEN can't be negative");

  static List<CommandSpec> specs() {
    return List.of(
        read(
                "LPOS key element [RANK rank] [COUNT num-matches] [MAXLEN len]",
                ListElementCommands::lpos)
            .summary("Finds the indexes at which a value occurs in a list.")
            .since("6.0.6")
            .complexity("O(N) for N elements traversed"),
        write("LINSERT key <BEFORE | AFTER> pivot element", ListElementCommands::linsert)
            .summary("Inserts an element next to a pivot element.")
            .since("2.2.0")
            .complexity("O(N) for N elements before the pivot")
            .flags(DENYOOM)
            .keyFlags(RW, INSERT),
        write("LREM key count element", ListElementCommands::lrem)
            .summary("Removes occurrences of a value from a list; an empty list is deleted.")
            .complexity("O(N+M) for N elements in the list and M to remove")
            .keyFlags(RW, DELETE));
  }

  private ListElementCommands() {}

  /**
   * The parsed LPOS options.
   *
   * @param skip matches to skip
   * @param count matches to return; −1 returns one match that is not wrapped in an array
   * @param max maximum elements to compare
   */
  private record Search(boolean fromTail, long skip, long count, long max) {
    static Search of(Arguments arguments) {
      long rank = 1;
      long count = -1;
      long max = 0;
      for (int i = 3; i < arguments.count(); i += 2) {
        if (i + 1 == arguments.count()) {
          throw arguments.syntaxError();
        }
        if (arguments.is(i, "RANK")) {
          rank = arguments.integer(i + 1, -Long.MAX_VALUE, Long.MAX_VALUE);
          if (rank == 0) {
            throw new CommandException(RANK_IS_ZERO);
          }
        } else if (arguments.is(i, "COUNT")) {
          count = arguments.integer(i + 1, 0, Long.MAX_VALUE, NEGATIVE_COUNT);
        } else if (arguments.is(i, "MAXLEN")) {
          max = arguments.integer(i + 1, 0, Long.MAX_VALUE, NEGATIVE_LENGTH);
        } else {
          throw arguments.syntaxError();
        }
      }
      return new Search(rank < 0, Math.abs(rank) - 1, count, max == 0 ? Long.MAX_VALUE : max);
    }

    long matchLimit() {
      return count < 0 ? 1 : count == 0 ? Long.MAX_VALUE : count;
    }
  }

  private static Reply lpos(ReadContext context, Arguments arguments) {
    Search search = Search.of(arguments);
    ListValue list = context.read(arguments.at(1), DataType.LIST);
    ReplyElements found = new ReplyElements(context.meter());
    if (list != null) {
      byte[] element = arguments.at(2);
      long[] skipped = {0};
      long[] compared = {0};
      try {
        compared[0] =
            list.find(
                element,
                search.fromTail,
                search.max,
                index -> {
                  if (skipped[0] < search.skip) {
                    skipped[0]++;
                    return true;
                  }
                  compared[0] = search.fromTail ? list.size() - index : index + 1;
                  found.add(Reply.integer(index), 0);
                  return found.count() < search.matchLimit();
                });
      } finally { // charge the search even if its reply is rejected
        ListCommands.chargeComparisons(context.meter(), list, compared[0], element.length);
      }
    }
    if (search.count >= 0) {
      return Reply.array(found.list());
    }
    return found.list().isEmpty() ? Reply.NIL : found.list().getFirst();
  }

  /** Counts up to {@code max} matches and charges for this search and for repeating it. */
  private static long matches(
      Meter meter, ListValue list, byte[] element, boolean fromTail, long max) {
    long[] matches = {0};
    long compared = list.find(element, fromTail, Long.MAX_VALUE, index -> ++matches[0] < max);
    ListCommands.chargeComparisons(
        meter, list, matches[0] > 0 ? 2 * compared : compared, element.length);
    meter.worked(matches[0] > 0 ? LEAF_CHANGE_STEPS : 0);
    return matches[0];
  }

  private static Reply linsert(WriteContext context, Arguments arguments) {
    boolean before = arguments.is(2, "BEFORE");
    if (!before && !arguments.is(2, "AFTER")) {
      throw arguments.syntaxError();
    }
    byte[] key = arguments.at(1);
    ListValue list = context.modify(key, DataType.LIST);
    if (list == null) {
      return Reply.ZERO;
    }
    byte[] pivot = arguments.at(3);
    if (matches(context.meter(), list, pivot, false, 1) == 0
        || !list.insertAtPivot(pivot, before, arguments.at(4), context.limits())) {
      return Reply.integer(-1);
    }
    context.changed(key, list, NotificationClass.LIST, "linsert");
    return Reply.integer(list.size());
  }

  private static Reply lrem(WriteContext context, Arguments arguments) {
    long count =
        context.featureLevel() >= FeatureLevel.REDIS_8
            ? arguments.integer(2, -Long.MAX_VALUE, Long.MAX_VALUE)
            : arguments.integer(2);
    byte[] key = arguments.at(1);
    ListValue list = context.modify(key, DataType.LIST);
    if (list == null) {
      return Reply.ZERO;
    }
    long max = count == 0 || count == Long.MIN_VALUE ? Long.MAX_VALUE : Math.abs(count);
    long removed = matches(context.meter(), list, arguments.at(3), count < 0, max);
    if (removed > 0) {
      list.remove(arguments.at(3), count < 0, removed);
      list.compactAfterShrink(context.limits());
      context.changed(key, list, NotificationClass.LIST, "lrem");
    }
    return Reply.integer(removed);
  }
}
