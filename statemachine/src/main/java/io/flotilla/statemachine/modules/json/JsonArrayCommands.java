package io.flotilla.statemachine.modules.json;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.modules.json.document.ArrayEditor;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonComparison;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.MemberCursor;
import io.flotilla.statemachine.modules.json.path.JsonPath;
import io.flotilla.statemachine.modules.json.path.Match;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** JSON.ARRAPPEND, JSON.ARRPOP and related commands. Index −1 is the last element. */
final class JsonArrayCommands {
  private static final Reply.Error OUT_OF_BOUNDS = new Reply.Error("ERR index out of bounds");
  private static final JsonInspectCommands.Absent ARRINDEX =
      new JsonInspectCommands.Absent(
          JsonErrors.NO_PATH, JsonErrors.NO_PATH, JsonErrors.NO_PATH, JsonErrors.NOT_AN_ARRAY);

  /** Records the splices for one array. */
  @FunctionalInterface
  private interface Edit {
    /** Returns the result for this array. */
    Reply apply(Match match, JsonNode array, ArrayEditor editor);
  }

  static List<CommandSpec> specs() {
    return List.of(
        write("JSON.ARRAPPEND key path value [value ...]", JsonArrayCommands::arrappend)
            .summary("Appends values to the JSON arrays at a path.")
            .complexity(JsonCommands.PER_BYTE)
            .flags(DENYOOM),
        write("JSON.ARRINSERT key path index value [value ...]", JsonArrayCommands::arrinsert)
            .summary("Inserts values before an index of the JSON arrays at a path.")
            .complexity(JsonCommands.PER_BYTE)
            .flags(DENYOOM),
        write("JSON.ARRPOP key [path [index]]", JsonArrayCommands::arrpop)
            .summary("Removes and returns one element of the JSON arrays at a path.")
            .complexity(JsonCommands.PER_BYTE)
            .keyFlags(RW, ACCESS, DELETE),
        write("JSON.ARRTRIM key path start stop", JsonArrayCommands::arrtrim)
            .summary("Trims the JSON arrays at a path to the elements between two indexes.")
            .complexity(JsonCommands.PER_MATCH)
            .keyFlags(RW, DELETE),
        read("JSON.ARRINDEX key path value [start [stop]]", JsonArrayCommands::arrindex)
            .summary("Finds the first index of a value in the JSON arrays at a path.")
            .complexity(JsonCommands.PER_BYTE));
  }

  private JsonArrayCommands() {}

  private static Reply arrappend(WriteContext context, Arguments arguments) {
    return insert(context, arguments, 3, null, "json.arrappend");
  }

  private static Reply arrinsert(WriteContext context, Arguments arguments) {
    return insert(context, arguments, 4, arguments.integer(3), "json.arrinsert");
  }

  /** Inserts the arguments from {@code first} on, at the index or else at the end. */
  private static Reply insert(
      WriteContext context, Arguments arguments, int first, @Nullable Long index, String event) {
    DocumentUpdate update = new DocumentUpdate(context, arguments.at(1));
    List<JsonNode> values = new ArrayList<>();
    for (int i = first; i < arguments.count(); i++) {
      values.add(JsonArguments.value(arguments, i, update.budget()));
    }
    int height = 1 + values.stream().mapToInt(JsonNode::height).max().orElseThrow();
    return edit(
        context,
        arguments,
        update,
        event,
        (match, array, editor) -> {
          long at = index == null ? array.count() : fromStart(index, array);
          if (at < 0 || at > array.count()) {
            throw new CommandException(OUT_OF_BOUNDS);
          }
          update.checkDepth(match, height);
          editor.splice((int) at, (int) at, values);
          return Reply.integer((long) array.count() + values.size());
        });
  }

  private static Reply arrpop(WriteContext context, Arguments arguments) {
    JsonArguments.atMost(4, arguments, "json.arrpop");
    long index = arguments.count() > 3 ? arguments.integer(3) : -1;
    return edit(
        context,
        arguments,
        new DocumentUpdate(context, arguments.at(1)),
        "json.arrpop",
        (match, array, editor) -> {
          if (array.count() == 0) {
            return Reply.NIL;
          }
          int at = Math.clamp(fromStart(index, array), 0, array.count() - 1);
          editor.splice(at, at + 1, List.of());
          return JsonGetCommands.text(array.child(at), context.meter());
        });
  }

  private static Reply arrtrim(WriteContext context, Arguments arguments) {
    long start = arguments.integer(3);
    long stop = arguments.integer(4);
    return edit(
        context,
        arguments,
        new DocumentUpdate(context, arguments.at(1)),
        "json.arrtrim",
        (match, array, editor) -> {
          int length = array.count();
          if (length == 0) {
            return Reply.ZERO;
          }
          int from = Math.clamp(fromStart(start, array), 0, length);
          int to = Math.max(from, Math.clamp(fromStart(stop, array), 0, length - 1) + 1);
          if (from > 0) {
            editor.splice(0, from, List.of());
          }
          if (to < length) {
            editor.splice(to, length, List.of());
          }
          return Reply.integer(to - from);
        });
  }

  private static Reply edit(
      WriteContext context, Arguments arguments, DocumentUpdate update, String event, Edit edit) {
    JsonPath path = JsonArguments.path(arguments, 2, update.budget());
    List<Match> matches = update.select(path);
    MatchResults results = new MatchResults(path, matches, context.meter());
    update.changeAll(
        matches,
        (index, value) -> {
          if (value.kind() != JsonKind.ARRAY) {
            return value;
          }
          ArrayEditor editor = new ArrayEditor(value, update.budget());
          results.set(index, edit.apply(matches.get(index), value, editor));
          return editor.build();
        });
    update.commit(event);
    return results.reply(JsonErrors.NO_ARRAY);
  }

  private static Reply arrindex(ReadContext context, Arguments arguments) {
    JsonArguments.atMost(6, arguments, "json.arrindex");
    JsonBudget budget = JsonBudget.of(context.meter());
    JsonNode wanted = JsonArguments.value(arguments, 3, budget);
    long start = arguments.count() > 4 ? arguments.integer(4) : 0;
    long stop = arguments.count() > 5 ? arguments.integer(5) : 0;
    return JsonInspectCommands.describe(
        context,
        arguments,
        1,
        ARRINDEX,
        (array, meter) -> {
          if (array.kind() != JsonKind.ARRAY) {
            return null;
          }
          meter.work(array.seekSteps());
          long end = stop == 0 ? array.count() : fromStart(stop, array);
          MemberCursor cursor =
              array.members(Math.clamp(fromStart(start, array), 0, array.count()));
          while (cursor.next() && cursor.position() < end) {
            if (JsonComparison.equal(cursor.value(), wanted, true, budget)) {
              return Reply.integer(cursor.position());
            }
          }
          return Reply.integer(-1);
        });
  }

  private static long fromStart(long index, JsonNode array) {
    return index < 0 ? index + array.count() : index;
  }
}
