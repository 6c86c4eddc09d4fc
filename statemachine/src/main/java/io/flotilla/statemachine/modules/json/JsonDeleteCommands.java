package io.flotilla.statemachine.modules.json;

import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonComparison;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.PackedNode;
import io.flotilla.statemachine.modules.json.path.JsonPath;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** JSON.DEL, JSON.FORGET and JSON.CLEAR. A match inside another match is not counted. */
final class JsonDeleteCommands {
  static List<CommandSpec> specs() {
    return List.of(
        write("JSON.DEL key [path]", (context, arguments) -> del(context, arguments, "json.del"))
            .summary("Deletes the JSON values at a path, and the key if that empties the document.")
            .complexity(JsonCommands.PER_MATCH)
            .keyFlags(RW, DELETE),
        write(
                "JSON.FORGET key [path]",
                (context, arguments) -> del(context, arguments, "json.forget"))
            .summary("Another name for JSON.DEL.")
            .complexity(JsonCommands.PER_MATCH)
            .keyFlags(RW, DELETE),
        write("JSON.CLEAR key [path]", JsonDeleteCommands::clear)
            .summary("Empties the JSON arrays and objects at a path, and sets the numbers to 0.")
            .since("2.0.0")
            .complexity(JsonCommands.PER_MATCH));
  }

  private JsonDeleteCommands() {}

  private static Reply del(WriteContext context, Arguments arguments, String name) {
    JsonArguments.atMost(3, arguments, name);
    byte[] key = arguments.at(1);
    DocumentUpdate update = new DocumentUpdate(context, key);
    JsonPath path = JsonArguments.path(arguments, 2, update.budget());
    if (!update.exists()) {
      return Reply.ZERO;
    }
    int deleted = path.isRoot() ? 1 : replace(update, path, value -> null);
    if (path.isRoot() || (deleted > 0 && update.root().count() == 0)) {
      context.remove(key);
      context.notifyEvent(NotificationClass.MODULE, "json.del", key);
    } else {
      update.commit("json.del");
    }
    return Reply.integer(deleted);
  }

  private static Reply clear(WriteContext context, Arguments arguments) {
    JsonArguments.atMost(3, arguments, "json.clear");
    DocumentUpdate update = new DocumentUpdate(context, arguments.at(1));
    JsonPath path = JsonArguments.path(arguments, 2, update.budget());
    int cleared = replace(update, path, value -> cleared(value, update.budget()));
    update.commit("json.clear");
    return Reply.integer(cleared);
  }

  private static JsonNode cleared(JsonNode value, JsonBudget budget) {
    if (value.count() > 0) {
      return value.kind() == JsonKind.ARRAY ? PackedNode.EMPTY_ARRAY : PackedNode.EMPTY_OBJECT;
    }
    if (!value.kind().isNumber()) {
      return value;
    }
    return JsonComparison.order(value, PackedNode.ZERO, budget) == 0 ? value : PackedNode.ZERO;
  }

  /** Returns the number of values that were replaced or removed. */
  @SuppressWarnings("ReferenceEquality") // the same node means no change
  private static int replace(
      DocumentUpdate update, JsonPath path, Function<JsonNode, @Nullable JsonNode> replacement) {
    int[] count = {0};
    update.changeOutermost(
        update.select(path),
        (index, value) -> {
          JsonNode result = replacement.apply(value);
          count[0] += result == value ? 0 : 1;
          return result;
        });
    return count[0];
  }
}
