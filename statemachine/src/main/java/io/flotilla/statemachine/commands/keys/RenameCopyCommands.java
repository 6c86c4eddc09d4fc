package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.INSERT;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.OW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;
import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** RENAME, COPY and MOVE: move or copy a value and its TTL to another key or database. */
final class RenameCopyCommands {
  private static final int NEGLIGIBLE_FRACTION = 64;
  private static final Reply.Error SAME_OBJECT =
      new Reply.Error("ERR source and destination objects are the same");

  static List<CommandSpec> specs() {
    return List.of(
        write("RENAME key newkey", RenameCopyCommands::rename)
            .summary("Changes a key's name, replacing any value under the new name.")
            .complexity("O(1)")
            .keys(KeySpec.at(1, RW, ACCESS, DELETE), KeySpec.at(2, OW, UPDATE)),
        write("RENAMENX key newkey", RenameCopyCommands::renamenx)
            .summary("Changes a key's name unless the new name is taken.")
            .complexity("O(1)")
            .flags(FAST)
            .keys(KeySpec.at(1, RW, ACCESS, DELETE), KeySpec.at(2, OW, INSERT)),
        write("COPY source destination [DB destination-db] [REPLACE]", RenameCopyCommands::copy)
            .summary("Copies a value to another key.")
            .since("6.2.0")
            .complexity("O(N) for the N elements of a collection, O(1) for a string")
            .flags(DENYOOM)
            .keys(KeySpec.at(1, RO, ACCESS), KeySpec.at(2, OW, UPDATE)),
        write("MOVE key db", RenameCopyCommands::move)
            .summary("Moves a key to another database. Only at the plain port.")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RW, ACCESS, UPDATE));
  }

  private RenameCopyCommands() {}

  private static Reply rename(WriteContext context, Arguments arguments) {
    byte[] from = arguments.at(1);
    byte[] to = arguments.at(2);
    checkExists(context, from);
    if (!Arrays.equals(from, to)) {
      moveValue(context, from, to);
    }
    return Reply.OK;
  }

  private static Reply renamenx(WriteContext context, Arguments arguments) {
    byte[] from = arguments.at(1);
    byte[] to = arguments.at(2);
    checkExists(context, from);
    if (context.exists(to)) { // possibly the source key itself
      return Reply.ZERO;
    }
    moveValue(context, from, to);
    return Reply.ONE;
  }

  private static void checkExists(WriteContext context, byte[] key) {
    if (!context.exists(key)) {
      throw new CommandException(RedisErrors.NO_SUCH_KEY);
    }
  }

  private static void moveValue(WriteContext context, byte[] from, byte[] to) {
    if (context.featureLevel() >= FeatureLevel.CHECKED_GROWTH
        && to.length > from.length
        && !context.exists(to)
        && !isNegligibleName(context.inspect(from), to)) {
      context.checkFree(to.length - from.length);
    }
    long expiresAtMillis = context.expiresAtMillis(from);
    Value value = context.take(from);
    if (value == null) {
      throw new AssertionError("existing key has no value");
    }
    context.recreate(
        to,
        ObjectCommands.keepingEncoding(context, value, from, to),
        expiresAtMillis,
        () -> {
          context.notifyEvent(NotificationClass.GENERIC, "rename_from", from);
          context.notifyEvent(NotificationClass.GENERIC, "rename_to", to);
        });
  }

  /** An import renames each large value once it is complete, which must not fail. */
  private static boolean isNegligibleName(@Nullable Value value, byte[] name) {
    return value != null && name.length <= value.footprint() / NEGLIGIBLE_FRACTION;
  }

  private static Reply copy(WriteContext context, Arguments arguments) {
    boolean replaces = false;
    int database = context.scope().database();
    for (int i = 3; i < arguments.count(); i++) {
      if (arguments.is(i, "REPLACE")) {
        replaces = true;
      } else if (arguments.is(i, "DB") && i + 1 < arguments.count()) {
        database = DatabaseArguments.require(arguments, ++i);
        if (database != Databases.FIRST && !context.scope().isPlain()) {
          throw new CommandException(DatabaseArguments.OUT_OF_RANGE);
        }
      } else {
        throw arguments.syntaxError();
      }
    }
    byte[] from = arguments.at(1);
    byte[] to = arguments.at(2);
    if (database == context.scope().database() && Arrays.equals(from, to)) {
      throw new CommandException(SAME_OBJECT);
    }
    Keyspace destination = context.databases().at(database);
    context.countLookup(from);
    Value value = context.readAny(from);
    if (value == null || (!replaces && destination.exists(to))) {
      return Reply.ZERO;
    }
    context.meter().store(value.footprint());
    context.recreate(
        destination,
        to,
        ObjectCommands.keepingEncoding(context, value.copy(), from, to),
        context.expiresAtMillis(from),
        () -> destination.notifyEvent(NotificationClass.GENERIC, "copy_to", to));
    return Reply.ONE;
  }

  private static Reply move(WriteContext context, Arguments arguments) {
    if (!context.scope().isPlain()) {
      throw new CommandException("ERR MOVE is not allowed in cluster mode");
    }
    int database = DatabaseArguments.require(arguments, 2);
    if (database == context.scope().database()) {
      throw new CommandException(SAME_OBJECT);
    }
    byte[] key = arguments.at(1);
    Keyspace destination = context.databases().at(database);
    if (!context.exists(key) || destination.exists(key)) {
      return Reply.ZERO;
    }
    context.checkFree(destination.size() == 0 ? 1 : 0); // its first key allocates its tables
    long expiresAtMillis = context.expiresAtMillis(key);
    destination.putSilently(key, requireNonNull(context.take(key)), expiresAtMillis);
    context.notifyEvent(NotificationClass.GENERIC, "move_from", key);
    destination.notifyEvent(NotificationClass.GENERIC, "move_to", key);
    return Reply.ONE;
  }
}
