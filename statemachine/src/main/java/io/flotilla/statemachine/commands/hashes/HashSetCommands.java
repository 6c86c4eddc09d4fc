package io.flotilla.statemachine.commands.hashes;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.INSERT;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** HSET and related commands: set or delete hash fields. */
final class HashSetCommands {
  static List<CommandSpec> specs() {
    return List.of(
        write("HSET key field value [field value ...]", HashSetCommands::hset)
            .boundedCost()
            .summary("Writes hash fields, creating the hash if needed.")
            .since("2.0.0")
            .complexity("O(N) for N field-value pairs")
            .flags(DENYOOM, FAST)
            .keyFlags(RW, UPDATE),
        write("HMSET key field value [field value ...]", HashSetCommands::hmset)
            .boundedCost()
            .summary("Writes hash fields, like HSET.")
            .since("2.0.0")
            .complexity("O(N) for N field-value pairs")
            .flags(DENYOOM, FAST)
            .keyFlags(RW, UPDATE),
        write("HSETNX key field value", HashSetCommands::hsetnx)
            .boundedCost()
            .summary("Writes a hash field unless it already exists.")
            .since("2.0.0")
            .complexity("O(1)")
            .flags(DENYOOM, FAST)
            .keyFlags(RW, INSERT),
        write("HDEL key field [field ...]", HashSetCommands::hdel)
            .summary("Removes hash fields; an empty hash is deleted.")
            .since("2.0.0")
            .complexity("O(N) for N fields to remove")
            .flags(FAST)
            .keyFlags(RW, DELETE));
  }

  private HashSetCommands() {}

  private static Reply hset(WriteContext context, Arguments arguments) {
    return Reply.integer(set(context, arguments, "hset"));
  }

  private static Reply hmset(WriteContext context, Arguments arguments) {
    set(context, arguments, "hmset");
    return Reply.OK;
  }

  /** Sets all pairs. Returns the number of new fields. */
  private static int set(WriteContext context, Arguments arguments, String name) {
    if (arguments.count() % 2 == 1) {
      throw new CommandException(RedisErrors.wrongArity(name));
    }
    byte[] key = arguments.at(1);
    HashValue hash = modifyOrCreate(context, key);
    HashCommands.reserveLookups(context, hash, (arguments.count() - 2) / 2);
    int longest = 0;
    for (int i = 2; i < arguments.count(); i++) {
      longest = Math.max(longest, arguments.at(i).length);
    }
    hash.prepareAdd((arguments.count() - 2) / 2, longest, context.limits());
    int added = 0;
    for (int i = 2; i < arguments.count(); i += 2) {
      FieldTtls.persist(context, hash, arguments.at(i));
      added += hash.setKeepingTtl(arguments.at(i), arguments.at(i + 1), context.limits()) ? 1 : 0;
    }
    List<byte[]> pairs = Arrays.asList(arguments.all()).subList(2, arguments.count());
    context.fieldsChanged(key, hash, "hset", FieldArguments.fieldsOf(pairs));
    return added;
  }

  /** The hash of a key, or a new one that is not stored yet. */
  static HashValue modifyOrCreate(WriteContext context, byte[] key) {
    HashValue hash = context.modify(key, DataType.HASH);
    return hash == null ? HashValue.empty(context.hash()) : hash;
  }

  private static Reply hsetnx(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    HashValue existing = context.read(key, DataType.HASH);
    HashCommands.reserveLookups(context, existing, 2);
    if (existing != null && existing.contains(arguments.at(2))) {
      return Reply.ZERO;
    }
    HashValue hash = modifyOrCreate(context, key);
    hash.set(arguments.at(2), arguments.at(3), context.limits());
    context.fieldsChanged(key, hash, "hset", List.of(arguments.at(2)));
    return Reply.ONE;
  }

  private static Reply hdel(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    HashValue hash = context.modify(key, DataType.HASH);
    if (hash == null) {
      return Reply.ZERO;
    }
    HashCommands.reserveLookups(context, hash, arguments.count() - 2);
    List<byte[]> removed = new ArrayList<>();
    for (int i = 2; i < arguments.count(); i++) {
      if (hash.remove(arguments.at(i))) {
        removed.add(arguments.at(i));
      }
    }
    if (!removed.isEmpty()) {
      context.fieldsChanged(key, hash, "hdel", removed);
    }
    return Reply.integer(removed.size());
  }
}
