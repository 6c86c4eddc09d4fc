package io.flotilla.statemachine.modules.json;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.modules.json.document.InvalidJsonException;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonNumbers;
import io.flotilla.statemachine.modules.json.document.MemberCursor;
import io.flotilla.statemachine.modules.json.document.ObjectEditor;
import io.flotilla.statemachine.modules.json.document.PackedNode;
import io.flotilla.statemachine.modules.json.path.JsonPath;
import io.flotilla.statemachine.modules.json.path.Match;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** JSON.SET, JSON.MSET and JSON.MERGE: create and replace values. */
final class JsonSetCommands {
  private static final Reply.Error NOT_AT_ROOT =
      new Reply.Error("ERR new objects must be created at the root");
  private static final Reply.Error NOT_STATIC = new Reply.Error("Err wrong static path");
  private static final Reply.Error NO_ELEMENT = new Reply.Error("ERR array index out of range");
  private static final List<JsonKind> PRECISIONS =
      List.of(JsonKind.FP16, JsonKind.BF16, JsonKind.FP32, JsonKind.FP64);

  private enum Condition {
    ALWAYS,
    IF_ABSENT,
    IF_PRESENT
  }

  static List<CommandSpec> specs() {
    return List.of(
        write(
                "JSON.SET key path value [NX | XX] [FPHA FP16 | BF16 | FP32 | FP64]",
                JsonSetCommands::set)
            .summary("Creates a JSON document, or sets the values at a path.")
            .complexity(JsonCommands.PER_BYTE)
            .flags(DENYOOM),
        write("JSON.MSET key path value [key path value ...]", JsonSetCommands::mset)
            .summary("Sets values in several JSON documents atomically.")
            .since("2.6.0")
            .complexity(JsonCommands.PER_BYTE)
            .flags(DENYOOM)
            .keys(KeySpec.range(1, -1, 3, RW, UPDATE)),
        write("JSON.MERGE key path value", JsonSetCommands::merge)
            .summary("Applies a merge patch (RFC 7396) to the values at a path.")
            .since("2.6.0")
            .complexity(JsonCommands.PER_BYTE)
            .flags(DENYOOM));
  }

  private JsonSetCommands() {}

  private static Reply set(WriteContext context, Arguments arguments) {
    Condition condition = Condition.ALWAYS;
    JsonKind precision = null;
    for (int i = 4; i < arguments.count(); i++) {
      if (condition == Condition.ALWAYS && (arguments.is(i, "NX") || arguments.is(i, "XX"))) {
        condition = arguments.is(i, "NX") ? Condition.IF_ABSENT : Condition.IF_PRESENT;
      } else if (precision == null && arguments.is(i, "FPHA")) {
        precision = precision(arguments, ++i);
      } else {
        throw arguments.syntaxError();
      }
    }
    DocumentUpdate update = new DocumentUpdate(context, arguments.at(1));
    JsonNode value = JsonArguments.value(arguments, 3, update.budget());
    if (precision != null) {
      try {
        value = JsonNumbers.withPrecision(value, precision, update.budget());
      } catch (InvalidJsonException e) {
        throw JsonArguments.rejection(e);
      }
    }
    if (!put(update, JsonArguments.path(arguments, 2, update.budget()), value, condition, false)) {
      return Reply.NIL;
    }
    update.commit("json.set");
    return Reply.OK;
  }

  private static JsonKind precision(Arguments arguments, int index) {
    return PRECISIONS.stream()
        .filter(kind -> arguments.is(index, kind.name()))
        .findFirst()
        .orElseThrow(() -> new CommandException("ERR invalid FPHA type"));
  }

  private static Reply mset(WriteContext context, Arguments arguments) {
    if (arguments.count() % 3 != 1) {
      throw JsonArguments.wrongCount("json.mset");
    }
    Map<byte[], DocumentUpdate> byKey = new TreeMap<>(Arrays::compare);
    List<DocumentUpdate> updates = new ArrayList<>();
    for (int i = 1; i < arguments.count(); i += 3) {
      DocumentUpdate update = byKey.get(arguments.at(i));
      if (update == null) {
        update = new DocumentUpdate(context, arguments.at(i));
        byKey.put(arguments.at(i), update);
        updates.add(update);
      }
      JsonNode value = JsonArguments.value(arguments, i + 2, update.budget());
      JsonPath path = JsonArguments.path(arguments, i + 1, update.budget());
      if (!put(update, path, value, Condition.ALWAYS, false)) {
        return JsonErrors.NO_PATH;
      }
    }
    updates.forEach(update -> update.commit("json.mset"));
    return Reply.OK;
  }

  private static Reply merge(WriteContext context, Arguments arguments) {
    DocumentUpdate update = new DocumentUpdate(context, arguments.at(1));
    JsonNode patch = JsonArguments.value(arguments, 3, update.budget());
    JsonPath path = JsonArguments.path(arguments, 2, update.budget());
    if (!put(update, path, patch, Condition.ALWAYS, true)) {
      return Reply.NIL;
    }
    update.commit("json.merge");
    return Reply.OK;
  }

  /** Replaces or patches the matches, or else creates the value. Returns whether it did either. */
  private static boolean put(
      DocumentUpdate update, JsonPath path, JsonNode value, Condition condition, boolean patches) {
    if (path.isRoot() && !(patches && update.exists())) {
      boolean sets = condition != (update.exists() ? Condition.IF_ABSENT : Condition.IF_PRESENT);
      if (sets) {
        update.setRoot(value);
      }
      return sets;
    }
    if (!update.exists()) {
      throw new CommandException(NOT_AT_ROOT);
    }
    List<Match> matches = update.select(path);
    if (matches.isEmpty() || condition == Condition.IF_ABSENT) {
      if (condition != Condition.IF_PRESENT && !path.isStatic()) {
        throw new CommandException(NOT_STATIC);
      }
      return condition != Condition.IF_PRESENT && matches.isEmpty() && create(update, path, value);
    }
    int height = value.height();
    matches.forEach(match -> update.checkDepth(match, height));
    if (patches) {
      update.changeAll(matches, (index, current) -> patched(current, value, update.budget()));
    } else {
      update.changeOutermost(matches, (index, current) -> value);
    }
    return true;
  }

  /** Adds the last member of a static path, if its parent is an object. */
  private static boolean create(DocumentUpdate update, JsonPath path, JsonNode value) {
    List<Match> parents = update.select(path.parent());
    if (parents.isEmpty()) {
      return false;
    }
    PackedNode name = path.lastName();
    if (name == null) {
      throw new CommandException(NO_ELEMENT);
    }
    if (parents.getFirst().node().kind() != JsonKind.OBJECT) {
      return false;
    }
    update.checkDepth(parents.getFirst(), 1 + value.height());
    update.changeAll(
        parents,
        (index, object) -> {
          ObjectEditor editor = new ObjectEditor(object, update.budget());
          editor.add(name, value);
          return editor.build();
        });
    return true;
  }

  /** The MergePatch function of RFC 7396. */
  private static JsonNode patched(JsonNode target, JsonNode patch, JsonBudget budget) {
    if (patch.kind() != JsonKind.OBJECT) {
      return patch;
    }
    ObjectEditor editor =
        new ObjectEditor(
            target.kind() == JsonKind.OBJECT ? target : PackedNode.EMPTY_OBJECT, budget);
    for (MemberCursor member = patch.members(0); member.next(); ) {
      int position = editor.find(member.name());
      if (member.value().kind() == JsonKind.NULL) {
        if (position >= 0) {
          editor.remove(position);
        }
      } else if (position >= 0) {
        editor.set(position, patched(editor.value(position), member.value(), budget));
      } else {
        editor.add(member.name(), patched(PackedNode.NULL, member.value(), budget));
      }
    }
    return editor.build();
  }
}
