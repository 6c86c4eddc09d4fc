package io.flotilla.statemachine.modules.json;

import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonNumbers;
import io.flotilla.statemachine.modules.json.document.JsonStrings;
import io.flotilla.statemachine.modules.json.document.JsonWriter;
import io.flotilla.statemachine.modules.json.document.PackedNode;
import io.flotilla.statemachine.modules.json.path.JsonPath;
import io.flotilla.statemachine.modules.json.path.Match;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** JSON.GET and JSON.MGET: read values as text. */
final class JsonGetCommands {
  /** Text is assembled from tokens of a few bytes. */
  private static final int TEXT_BYTES_PER_STEP = 2;

  /** The values that one path selected. */
  private record Selection(List<JsonNode> values, boolean asArray) {
    void writeTo(JsonWriter writer) {
      if (asArray) {
        writer.begin(JsonKind.ARRAY);
        values.forEach(writer::value);
        writer.end(JsonKind.ARRAY);
      } else {
        writer.value(values.getFirst());
      }
    }

    long size() {
      long size = 0;
      for (JsonNode value : values) {
        size += value.size();
      }
      return size;
    }
  }

  static List<CommandSpec> specs() {
    return List.of(
        read(
                "JSON.GET key [INDENT indent] [NEWLINE newline] [SPACE space] [NOESCAPE] [path ...]",
                JsonGetCommands::get)
            .summary("Reads the values at one or more paths as JSON text.")
            .complexity(JsonCommands.PER_BYTE),
        read("JSON.MGET key [key ...] path", JsonGetCommands::mget)
            .summary("Reads the values at a path from several JSON documents.")
            .complexity(JsonCommands.PER_BYTE)
            .arity(-3)
            .keys(KeySpec.range(1, -2, 1, RO, ACCESS)));
  }

  private JsonGetCommands() {}

  private static Reply get(ReadContext context, Arguments arguments) {
    JsonWriter.Format format = JsonWriter.Format.COMPACT;
    List<byte[]> pathTexts = new ArrayList<>(1);
    for (int i = 2; i < arguments.count(); i++) {
      if (arguments.is(i, "INDENT")) {
        format = new JsonWriter.Format(option(arguments, ++i), format.newline(), format.space());
      } else if (arguments.is(i, "NEWLINE")) {
        format = new JsonWriter.Format(format.indent(), option(arguments, ++i), format.space());
      } else if (arguments.is(i, "SPACE")) {
        format = new JsonWriter.Format(format.indent(), format.newline(), option(arguments, ++i));
      } else if (arguments.is(i, "FORMAT") && i + 1 < arguments.count()) {
        throw new CommandException("ERR FORMAT argument is not supported");
      } else if (!arguments.is(i, "NOESCAPE")) {
        pathTexts.add(arguments.at(i));
      }
    }
    JsonNode root = JsonArguments.document(context, arguments.at(1));
    if (root == null) {
      return Reply.NIL;
    }
    Meter meter = context.meter();
    if (pathTexts.size() > 1) {
      return getSeveral(root, pathTexts, format, meter);
    }
    JsonBudget budget = JsonBudget.of(meter);
    JsonPath path =
        pathTexts.isEmpty() ? JsonPath.LEGACY_ROOT : JsonPath.parse(pathTexts.getFirst(), budget);
    Selection selection = select(root, path, !path.isLegacy(), budget);
    if (selection == null) {
      return JsonErrors.NO_PATH;
    }
    if (format.isCompact() && selection.values().size() == 1) {
      // No limit may prevent reading a stored document.
      int length = (int) JsonWriter.measure(format, selection::writeTo);
      meter.valueReply(length);
      meter.worked(length / TEXT_BYTES_PER_STEP);
      return build(format, length, selection::writeTo, meter);
    }
    return text(format, selection.size(), selection::writeTo, meter);
  }

  private static byte[] option(Arguments arguments, int index) {
    if (index == arguments.count()) {
      throw JsonArguments.wrongCount("json.get");
    }
    return arguments.at(index);
  }

  /** Returns an object with a member for each distinct path. */
  private static Reply getSeveral(
      JsonNode root, List<byte[]> pathTexts, JsonWriter.Format format, Meter meter) {
    JsonBudget budget = JsonBudget.of(meter);
    List<JsonPath> paths = new ArrayList<>();
    List<PackedNode> names = new ArrayList<>();
    TreeSet<byte[]> seen = new TreeSet<>(Arrays::compare);
    for (byte[] text : pathTexts) {
      if (seen.add(text)) {
        paths.add(JsonPath.parse(text, budget)); // which also verifies that it is UTF-8
        names.add(JsonStrings.of(text, 0, text.length));
      }
    }
    boolean asArrays = !paths.stream().allMatch(JsonPath::isLegacy);
    List<Selection> selections = new ArrayList<>();
    long size = 0;
    for (JsonPath path : paths) {
      Selection selection = select(root, path, asArrays, budget);
      if (selection == null) {
        return JsonErrors.NO_PATH;
      }
      selections.add(selection);
      size += selection.size();
    }
    return text(
        format,
        size,
        writer -> {
          writer.begin(JsonKind.OBJECT);
          for (int i = 0; i < names.size(); i++) {
            writer.name(names.get(i));
            selections.get(i).writeTo(writer);
          }
          writer.end(JsonKind.OBJECT);
        },
        meter);
  }

  private static Reply mget(ReadContext context, Arguments arguments) {
    Meter meter = context.meter();
    JsonBudget budget = JsonBudget.of(meter);
    JsonPath path = JsonArguments.path(arguments, arguments.count() - 1, budget);
    meter.reply(arguments.count(), 0);
    List<Reply> replies = new ArrayList<>();
    for (int i = 1; i < arguments.count() - 1; i++) {
      Selection selection =
          context.readAny(arguments.at(i)) instanceof JsonValue value
              ? select(value.root(), path, !path.isLegacy(), budget)
              : null;
      replies.add(
          selection == null
              ? Reply.NIL
              : text(JsonWriter.Format.COMPACT, selection.size(), selection::writeTo, meter));
    }
    return Reply.array(replies);
  }

  /** Selects all matches for an array. Otherwise selects the first, or returns null if none. */
  private static @Nullable Selection select(
      JsonNode root, JsonPath path, boolean asArray, JsonBudget budget) {
    List<Match> matches = path.select(root, budget);
    if (!asArray && matches.isEmpty()) {
      return null;
    }
    List<JsonNode> values = new ArrayList<>(asArray ? matches.size() : 1);
    for (Match match : asArray ? matches : matches.subList(0, 1)) {
      values.add(JsonNumbers.widened(match.node(), budget));
    }
    return new Selection(values, asArray);
  }

  /** Reserves and builds the compact text of one value. */
  static Reply text(JsonNode value, Meter meter) {
    JsonNode shown = JsonNumbers.widened(value, JsonBudget.of(meter));
    return text(JsonWriter.Format.COMPACT, shown.size(), writer -> writer.value(shown), meter);
  }

  private static Reply text(
      JsonWriter.Format format, long packedSize, Consumer<JsonWriter> content, Meter meter) {
    if (!format.isCompact()) {
      meter.work(2 * packedSize);
    }
    long length = JsonWriter.measure(format, content);
    meter.reply(1, length);
    if (length > StringValue.MAX_LENGTH) {
      throw CommandException.ofLimit(RedisErrors.STRING_TOO_LONG);
    }
    meter.work(length / TEXT_BYTES_PER_STEP);
    return build(format, (int) length, content, meter);
  }

  private static Reply build(
      JsonWriter.Format format, int length, Consumer<JsonWriter> content, Meter meter) {
    return meter.isReplyNeeded() ? Reply.bulk(JsonWriter.text(format, length, content)) : Reply.NIL;
  }
}
