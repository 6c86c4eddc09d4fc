package io.flotilla.statemachine.commands.keys;

import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Input collection of SORT.
 *
 * @param size the number of elements
 * @param hasOrder whether the collection has a meaningful order of its own (a list or sorted set)
 * @param elements the elements in that order
 */
record SortSource(long size, boolean hasOrder, Range elements) {
  private static final Reply.Error WRONG_TYPE =
      new Reply.Error("WRONGTYPE Operation against a key holding the wrong kind of value");

  /** The steps for finding the first element, which may scan a whole compact collection. */
  private static final int SEEK_STEPS = 256;

  /** Iterates over a range of elements. */
  @FunctionalInterface
  interface Range {
    /** Visits {@code count} elements starting at index {@code from}. */
    void forEach(long from, long count, Consumer<byte[]> visitor);
  }

  /** Wraps a key's value. A missing key gives an empty source. */
  static SortSource of(@Nullable Value value) {
    return switch (value) {
      case null -> new SortSource(0, true, (from, count, visitor) -> {});
      case ListValue list -> new SortSource(list.size(), true, list::forEach);
      case SetValue set -> new SortSource(set.size(), false, set::forEach);
      case SortedSetValue set ->
          new SortSource(
              set.size(),
              true,
              (from, count, visitor) ->
                  set.visitRange(from, count, false, (member, score) -> visitor.accept(member)));
      case StringValue string -> throw new CommandException(WRONG_TYPE);
      case HashValue hash -> throw new CommandException(WRONG_TYPE);
      case StreamValue stream -> throw new CommandException(WRONG_TYPE);
      case ModuleValue module -> throw new CommandException(WRONG_TYPE);
    };
  }

  /**
   * Returns the elements from {@code from} to {@code to}, exclusive, in a mutable list.
   *
   * @param replied whether all of them go into the reply, so that their bytes are reserved as reply
   *     space
   */
  List<byte[]> elements(long from, long to, Meter meter, boolean replied) {
    meter.scratch((to - from) * ReplySize.ELEMENT_BYTES);
    meter.work(SEEK_STEPS + (to - from) * Meter.ELEMENT_STEPS);
    List<byte[]> run = new ArrayList<>((int) (to - from));
    elements.forEach(
        from,
        to - from,
        element -> {
          if (replied) {
            meter.reply(1, element.length);
          } else {
            meter.scratch(element.length);
            meter.work(element.length / Meter.BYTES_PER_STEP);
          }
          run.add(element);
        });
    return run;
  }
}
