package io.flotilla.statemachine.modules.sketch;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Replies, costs and checks that the commands of several probabilistic types share. */
public final class SketchCommands {
  /** A filter's error for a missing key. */
  public static final Reply.Error NOT_FOUND = new Reply.Error("ERR not found");

  /** A filter's error for a key that it must create. */
  public static final Reply.Error ITEM_EXISTS = new Reply.Error("ERR item exists");

  /** The error for a value that would exceed {@link Sketch#MAX_BYTES}. */
  public static final Reply.Error TOO_LARGE =
      new Reply.Error("ERR a filter or sketch may take at most 256 MiB");

  private static final Reply TRUE = new Reply.Bool(true);
  private static final Reply FALSE = new Reply.Bool(false);
  private static final int HASHED_BYTES_PER_STEP = 8;

  private SketchCommands() {}

  /** Creates a command group at the feature level of the probabilistic types. */
  public static CommandGroup group(String name, AclCategory category, List<CommandSpec> specs) {
    specs.forEach(spec -> spec.since("8.0.0").level(FeatureLevel.PROBABILISTIC_TYPES));
    return CommandGroup.of(name, category, List.of(specs));
  }

  /** A boolean in RESP3, and 1 or 0 in RESP2. */
  public static Reply bool(boolean value) {
    return value ? TRUE : FALSE;
  }

  /** The arguments from this index on. */
  public static List<byte[]> itemsFrom(Arguments arguments, int first) {
    return Arrays.asList(arguments.all()).subList(first, arguments.count());
  }

  /** An array with a reply for each item, in order. */
  public static Reply each(List<byte[]> items, Function<byte[], Reply> reply) {
    List<Reply> replies = new ArrayList<>(items.size());
    for (byte[] item : items) {
      replies.add(reply.apply(item));
    }
    return Reply.array(replies);
  }

  /** The steps for hashing each item once and accessing one place in a table. */
  public static long hashSteps(List<byte[]> items) {
    long steps = 0;
    for (byte[] item : items) {
      steps += 2 + item.length / HASHED_BYTES_PER_STEP;
    }
    return steps;
  }

  /** Returns the value, or fails with this error if the key does not exist. */
  public static <T> T existing(@Nullable T value, Reply.Error missing) {
    if (value == null) {
      throw new CommandException(missing);
    }
    return value;
  }

  /** Fails with this error unless the condition holds. */
  public static void check(boolean condition, Reply.Error error) {
    if (!condition) {
      throw new CommandException(error);
    }
  }

  /** Fails if a value of this size would exceed {@link Sketch#MAX_BYTES}. */
  public static void checkSize(long bytes) {
    if (bytes > Sketch.MAX_BYTES) {
      throw CommandException.ofLimit(TOO_LARGE);
    }
  }

  /** Fails with the command's arity error unless the condition holds. */
  public static void checkArity(boolean condition, String command) {
    if (!condition) {
      throw new CommandException(RedisErrors.wrongArity(command));
    }
  }

  /** Reserves the memory of a new value with one table of this length. */
  public static void reserveTable(WriteContext context, long bytes) {
    checkSize(bytes);
    context.meter().store(Sketch.layerFootprint(bytes));
    context.meter().worked(bytes / Meter.BYTES_PER_STEP); // also if the first items are rejected
  }

  /** Stores a changed or new value. The event is the name of the command. */
  public static void changed(
      WriteContext context, Arguments arguments, Sketch value, String event) {
    context.changed(arguments.at(1), value, NotificationClass.MODULE, event);
  }
}
