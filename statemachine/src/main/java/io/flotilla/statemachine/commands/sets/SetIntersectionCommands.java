package io.flotilla.statemachine.commands.sets;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.OW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReplyElements;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;

/** SINTER and its variants. The intersection iterates over the smallest set. */
final class SetIntersectionCommands {
  private static final int MIN_BATCH = 32;

  private static final Reply.Error NO_KEYS =
      new Reply.Error("ERR numkeys should be greater than 0");
  private static final Reply.Error TOO_MANY_KEYS =
      new Reply.Error("ERR Number of keys can't be greater than number of args");
  private static final Reply.Error NEGATIVE_LIMIT = new Reply.Error("ERR LIMIT can't be negative");

  static List<CommandSpec> specs() {
    return List.of(
        read("SINTER key [key ...]", SetIntersectionCommands::sinter)
            .summary("Lists the members common to all the given sets.")
            .complexity("O(N*M) for M sets, where the smallest has N members")
            .tips("nondeterministic_output_order"),
        read("SINTERCARD numkeys key [key ...] [LIMIT limit]", SetIntersectionCommands::sintercard)
            .summary("Counts the members common to all the given sets.")
            .since("7.0.0")
            .complexity("O(N*M) for M sets, where the smallest has N members"),
        write("SINTERSTORE destination key [key ...]", SetIntersectionCommands::sinterstore)
            .summary("Stores the members common to all the given sets.")
            .complexity("O(N*M) for M sets, where the smallest has N members")
            .flags(DENYOOM)
            .keys(KeySpec.at(1, OW, UPDATE), KeySpec.range(2, -1, 1, RO, ACCESS)));
  }

  private SetIntersectionCommands() {}

  private static Reply sinter(ReadContext context, Arguments arguments) {
    List<SetValue> sets = smallestFirst(context, arguments, 1, arguments.count());
    ReplyElements common = new ReplyElements(context.meter());
    intersect(context.meter(), sets, Long.MAX_VALUE, common::add);
    return new Reply.Set(common.list());
  }

  private static Reply sintercard(ReadContext context, Arguments arguments) {
    long keys = arguments.integer(1, 1, Long.MAX_VALUE, NO_KEYS);
    if (keys > arguments.count() - 2) {
      throw new CommandException(TOO_MANY_KEYS);
    }
    long limit = 0;
    int end = (int) keys + 2;
    for (int i = end; i < arguments.count(); i += 2) {
      if (!arguments.is(i, "LIMIT") || i + 1 == arguments.count()) {
        throw arguments.syntaxError();
      }
      limit = arguments.integer(i + 1, 0, Long.MAX_VALUE, NEGATIVE_LIMIT);
    }
    return Reply.integer(
        intersect(
            context.meter(),
            smallestFirst(context, arguments, 2, end),
            limit == 0 ? Long.MAX_VALUE : limit,
            member -> {}));
  }

  private static Reply sinterstore(WriteContext context, Arguments arguments) {
    List<SetValue> sets = smallestFirst(context, arguments, 2, arguments.count());
    byte[] key = arguments.at(1);
    SetValue.Form form =
        !sets.isEmpty() && sets.get(0).form() == SetValue.Form.INTEGERS
            ? SetValue.Form.INTEGERS
            : SetValue.Form.SMALL;
    ResultSet result = ResultSet.stored(context, form);
    boolean[] onlyIntegers = {true};
    intersect(
        context.meter(),
        sets,
        Long.MAX_VALUE,
        member -> {
          onlyIntegers[0] &= Integers.isStrict(member);
          result.add(member);
        });
    if (onlyIntegers[0]) {
      result.set().maybeConvertToIntset(context.limits());
    }
    return store(context, key, result.set(), "sinterstore");
  }

  /**
   * Replaces the key's value with the result, or deletes the key if it is empty. Returns its size.
   */
  static Reply store(WriteContext context, byte[] key, SetValue result, String event) {
    if (result.isEmpty()) {
      context.remove(key);
      return Reply.ZERO;
    }
    context.put(key, result, NotificationClass.SET, event);
    return Reply.integer(result.size());
  }

  /**
   * Returns the sets, smallest first. Type-checks all keys, then returns none if one is missing.
   */
  private static List<SetValue> smallestFirst(
      ReadContext context, Arguments arguments, int from, int to) {
    List<SetValue> sets = new ArrayList<>();
    for (SetValue set : SetCommands.distinct(context, arguments, from, to)) {
      if (set == null) {
        return List.of();
      }
      sets.add(set);
    }
    sets.sort(Comparator.comparingLong(SetValue::size));
    return sets;
  }

  /** Visits up to {@code max} common members. Returns the number visited. */
  private static long intersect(
      Meter meter, List<SetValue> sets, long max, Consumer<byte[]> visitor) {
    if (sets.isEmpty()) {
      return 0;
    }
    long[] found = {0};
    Consumer<byte[]> candidate =
        member -> {
          meter.work(Meter.ELEMENT_STEPS / 2 + member.length / Meter.BYTES_PER_STEP);
          if (found[0] < max && inAllButFirst(meter, sets, member)) {
            found[0]++;
            visitor.accept(member);
          }
        };
    long cursor = 0;
    do { // in batches, so that a limit stops the scan early
      cursor = sets.getFirst().scan(cursor, Math.max(max - found[0], MIN_BATCH), candidate);
    } while (cursor != 0 && found[0] < max);
    return found[0];
  }

  private static boolean inAllButFirst(Meter meter, List<SetValue> sets, byte[] member) {
    for (int i = 1; i < sets.size(); i++) {
      SetCommands.reserveLookup(meter, sets.get(i), member);
      if (!sets.get(i).contains(member)) {
        return false;
      }
    }
    return true;
  }
}
