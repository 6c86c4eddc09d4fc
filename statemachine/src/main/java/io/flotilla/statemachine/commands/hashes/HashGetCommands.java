package io.flotilla.statemachine.commands.hashes;

import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReplyElements;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** HGET and related commands: read hash fields by name. */
final class HashGetCommands {
  static List<CommandSpec> specs() {
    return List.of(
        read("HGET key field", HashGetCommands::hget)
            .summary("Reads one field of a hash.")
            .since("2.0.0")
            .complexity("O(1)")
            .flags(FAST),
        read("HMGET key field [field ...]", HashGetCommands::hmget)
            .summary("Reads several fields of a hash.")
            .since("2.0.0")
            .complexity("O(N) for N requested fields")
            .flags(FAST),
        read("HEXISTS key field", HashGetCommands::hexists)
            .summary("Checks whether a hash contains a field.")
            .since("2.0.0")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RO),
        read("HSTRLEN key field", HashGetCommands::hstrlen)
            .summary("Reports the size of a hash field's value in bytes.")
            .since("3.2.0")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RO),
        read("HLEN key", HashGetCommands::hlen)
            .summary("Counts the fields of a hash.")
            .since("2.0.0")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RO));
  }

  private HashGetCommands() {}

  private static Reply hget(ReadContext context, Arguments arguments) {
    HashValue hash = hash(context, arguments);
    byte[] value = hash == null ? null : hash.get(arguments.at(2));
    return value == null ? Reply.NIL : Reply.bulk(value);
  }

  private static Reply hmget(ReadContext context, Arguments arguments) {
    HashValue hash = hash(context, arguments);
    ReplyElements values = new ReplyElements(context.meter());
    for (int i = 2; i < arguments.count(); i++) {
      byte[] value = hash == null ? null : hash.get(arguments.at(i));
      if (value == null) {
        values.add(Reply.NIL, 0);
      } else {
        values.add(value);
      }
    }
    return Reply.array(values.list());
  }

  /** Reads the hash and reserves one lookup for each field argument. */
  private static @Nullable HashValue hash(ReadContext context, Arguments arguments) {
    HashValue hash = context.read(arguments.at(1), DataType.HASH);
    HashCommands.reserveLookups(context, hash, arguments.count() - 2);
    return hash;
  }

  private static Reply hexists(ReadContext context, Arguments arguments) {
    HashValue hash = hash(context, arguments);
    return Reply.yesNo(hash != null && hash.contains(arguments.at(2)));
  }

  private static Reply hstrlen(ReadContext context, Arguments arguments) {
    HashValue hash = hash(context, arguments);
    return Reply.integer(hash == null ? 0 : hash.valueLength(arguments.at(2)));
  }

  private static Reply hlen(ReadContext context, Arguments arguments) {
    HashValue hash = context.read(arguments.at(1), DataType.HASH);
    return Reply.integer(hash == null ? 0 : hash.size());
  }
}
