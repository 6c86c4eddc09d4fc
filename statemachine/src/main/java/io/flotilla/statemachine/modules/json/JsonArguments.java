package io.flotilla.statemachine.modules.json;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.keyspace.WrongTypeException;
import io.flotilla.statemachine.modules.json.document.InvalidJsonException;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonParser;
import io.flotilla.statemachine.modules.json.path.JsonPath;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/** Parsers for the arguments of the JSON commands, and the lookup of a document for reading. */
final class JsonArguments {
  private JsonArguments() {}

  /** Returns the document of a key, or null if the key does not exist. */
  static @Nullable JsonNode document(ReadContext context, byte[] key) {
    try {
      JsonValue value = context.read(key, JsonType.DATA_TYPE);
      return value == null ? null : value.root();
    } catch (WrongTypeException e) {
      throw new CommandException(JsonErrors.WRONG_KEY_TYPE);
    }
  }

  /** Parses the path at this index. Past the last argument, it is the legacy root. */
  static JsonPath path(Arguments arguments, int index, JsonBudget budget) {
    return index < arguments.count()
        ? JsonPath.parse(arguments.at(index), budget)
        : JsonPath.LEGACY_ROOT;
  }

  /** Parses the JSON text at this index. */
  static JsonNode value(Arguments arguments, int index, JsonBudget budget) {
    try {
      return JsonParser.parse(arguments.at(index), budget);
    } catch (InvalidJsonException e) {
      throw rejection(e);
    }
  }

  /** The failure of a command whose document is invalid. */
  static CommandException rejection(InvalidJsonException invalid) {
    Reply.Error error = new Reply.Error(String.valueOf(invalid.getMessage()));
    return invalid.isTooLarge() ? CommandException.ofLimit(error) : new CommandException(error);
  }

  /** Rejects a command that has more than this many arguments, its name included. */
  static void atMost(int count, Arguments arguments, String command) {
    if (arguments.count() > count) {
      throw wrongCount(command);
    }
  }

  static CommandException wrongCount(String command) {
    return new CommandException(RedisErrors.wrongArity(command));
  }
}
