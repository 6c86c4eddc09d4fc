package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RM;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.Predicate;

/** DEL, EXISTS, TYPE and related commands: check for and delete keys. */
final class KeyExistenceCommands {
  private static final Reply.Simple NONE = new Reply.Simple("none");

  static List<CommandSpec> specs() {
    return List.of(
        write("DEL key [key ...]", KeyExistenceCommands::del)
            .summary("Removes keys and returns how many existed.")
            .complexity("O(N) for N keys; values of any size are freed in the background")
            .keyFlags(RM, DELETE)
            .tips("request_policy:multi_shard", "response_policy:agg_sum"),
        write("UNLINK key [key ...]", KeyExistenceCommands::del)
            .summary("Removes keys and returns how many existed; in Flotilla, identical to DEL.")
            .since("4.0.0")
            .complexity("O(N) for N keys; values of any size are freed in the background")
            .flags(FAST)
            .keyFlags(RM, DELETE)
            .tips("request_policy:multi_shard", "response_policy:agg_sum"),
        read("EXISTS key [key ...]", KeyExistenceCommands::exists)
            .boundedCost()
            .summary("Counts how many of the keys exist; a repeated key is counted each time.")
            .complexity("O(N) for N keys")
            .flags(FAST)
            .keyFlags(RO)
            .tips("request_policy:multi_shard", "response_policy:agg_sum"),
        read("TOUCH key [key ...]", KeyExistenceCommands::touch)
            .summary("Records an access to each key and returns how many exist.")
            .since("3.2.1")
            .complexity("O(N) for N keys")
            .flags(FAST)
            .keyFlags(RO)
            .tips("request_policy:multi_shard", "response_policy:agg_sum"),
        read("TYPE key", KeyExistenceCommands::type)
            .summary("Reports the data type of a key.")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RO));
  }

  private KeyExistenceCommands() {}

  private static Reply del(WriteContext context, Arguments arguments) {
    int removed = 0;
    for (int i = 1; i < arguments.count(); i++) {
      removed += context.remove(arguments.at(i)) ? 1 : 0;
    }
    return Reply.integer(removed);
  }

  private static Reply exists(ReadContext context, Arguments arguments) {
    return count(arguments, context::exists);
  }

  private static Reply touch(ReadContext context, Arguments arguments) {
    return count(arguments, context.keyspace()::touch);
  }

  private static Reply count(Arguments arguments, Predicate<byte[]> isPresent) {
    int present = 0;
    for (int i = 1; i < arguments.count(); i++) {
      present += isPresent.test(arguments.at(i)) ? 1 : 0;
    }
    return Reply.integer(present);
  }

  private static Reply type(ReadContext context, Arguments arguments) {
    Value value = context.inspect(arguments.at(1));
    return value == null ? NONE : new Reply.Simple(value.type().toString());
  }
}
