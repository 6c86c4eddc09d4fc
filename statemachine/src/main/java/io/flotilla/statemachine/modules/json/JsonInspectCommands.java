package io.flotilla.statemachine.modules.json;

import static io.flotilla.statemachine.command.CommandSpec.container;
import static io.flotilla.statemachine.command.CommandSpec.fixed;
import static io.flotilla.statemachine.command.CommandSpec.read;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Help;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReadFunction;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonNumbers;
import io.flotilla.statemachine.modules.json.document.JsonStrings;
import io.flotilla.statemachine.modules.json.document.MemberCursor;
import io.flotilla.statemachine.modules.json.path.JsonPath;
import io.flotilla.statemachine.modules.json.path.Match;
import io.flotilla.statemachine.reply.Reply;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** JSON.TYPE, JSON.RESP, the lengths and related commands: describe the values at a path. */
final class JsonInspectCommands {
  private static final Reply ARRAY_MARK = new Reply.Simple("[");
  private static final Reply OBJECT_MARK = new Reply.Simple("{");
  private static final Reply TRUE = new Reply.Simple("true");
  private static final Reply FALSE = new Reply.Simple("false");

  /**
   * A command's replies when it has nothing to describe, which Redis chose for each command.
   *
   * @param noKey for a JSONPath and a missing key
   */
  record Absent(Reply noKey, Reply legacyNoKey, Reply legacyNoMatch, Reply legacyWrongType) {}

  private static final Absent TYPE = new Absent(Reply.NIL, Reply.NIL, Reply.NIL, Reply.NIL);
  private static final Absent RESP =
      new Absent(Reply.NIL, Reply.NIL, JsonErrors.NO_PATH, Reply.NIL);
  private static final Absent MEMORY =
      new Absent(Reply.EMPTY_ARRAY, Reply.ZERO, JsonErrors.NO_PATH, Reply.NIL);
  private static final Absent STRLEN =
      new Absent(JsonErrors.NO_KEY, Reply.NIL, JsonErrors.NO_PATH, JsonErrors.NOT_A_STRING);
  private static final Absent ARRLEN =
      new Absent(JsonErrors.NO_KEY, Reply.NIL, JsonErrors.NO_PATH, JsonErrors.NO_ARRAY);
  private static final Absent OBJLEN =
      new Absent(JsonErrors.NO_OBJECT, Reply.NIL, Reply.NIL, JsonErrors.NOT_AN_OBJECT);
  private static final Absent OBJKEYS =
      new Absent(JsonErrors.NO_KEY, Reply.NIL, Reply.NIL, JsonErrors.NO_OBJECT);

  /** Describes a value, and reserves all of the reply but its outermost element. */
  @FunctionalInterface
  interface Description {
    /** Returns null for a value of the wrong type. */
    @Nullable Reply of(JsonNode value, Meter meter);
  }

  static List<CommandSpec> specs() {
    return List.of(
        read("JSON.TYPE key [path]", JsonInspectCommands::type)
            .summary("Returns the types of the JSON values at a path.")
            .complexity(JsonCommands.PER_MATCH),
        read("JSON.RESP key [path]", reader("json.resp", RESP, JsonInspectCommands::resp))
            .summary("Reads the JSON values at a path as nested RESP replies.")
            .complexity(JsonCommands.PER_BYTE),
        read("JSON.STRLEN key [path]", reader("json.strlen", STRLEN, JsonInspectCommands::length))
            .summary("Returns the lengths in bytes of the JSON strings at a path.")
            .complexity(JsonCommands.PER_BYTE),
        read("JSON.ARRLEN key [path]", reader("json.arrlen", ARRLEN, counter(JsonKind.ARRAY)))
            .summary("Counts the elements of the JSON arrays at a path.")
            .complexity(JsonCommands.PER_MATCH),
        read("JSON.OBJLEN key [path]", reader("json.objlen", OBJLEN, counter(JsonKind.OBJECT)))
            .summary("Counts the members of the JSON objects at a path.")
            .complexity(JsonCommands.PER_MATCH),
        read("JSON.OBJKEYS key [path]", reader("json.objkeys", OBJKEYS, JsonInspectCommands::names))
            .summary("Returns the member names of the JSON objects at a path.")
            .complexity(JsonCommands.PER_BYTE),
        container("JSON.DEBUG")
            .summary("A container for JSON diagnostics commands.")
            .complexity("Depends on subcommand."),
        read("JSON.DEBUG MEMORY key [path]", JsonInspectCommands::memory)
            .summary("Estimates the memory usage of the JSON values at a path.")
            .complexity(JsonCommands.PER_MATCH),
        fixed(
                "JSON.DEBUG HELP",
                Help.reply(
                    "JSON.DEBUG",
                    "MEMORY <key> [<path>]",
                    "    Estimate the memory usage, in bytes, of the values at the path."))
            .summary("Describes the JSON.DEBUG subcommands.")
            .complexity("O(1)"));
  }

  private JsonInspectCommands() {}

  private static ReadFunction reader(String name, Absent absent, Description description) {
    return (context, arguments) -> {
      JsonArguments.atMost(3, arguments, name);
      return describe(context, arguments, 1, absent, description);
    };
  }

  /**
   * Describes every match of a JSONPath, or the first of a legacy path. The path follows the key.
   */
  static Reply describe(
      ReadContext context, Arguments arguments, int keyIndex, Absent absent, Description what) {
    Meter meter = context.meter();
    JsonBudget budget = JsonBudget.of(meter);
    JsonNode root = JsonArguments.document(context, arguments.at(keyIndex));
    JsonPath path = JsonArguments.path(arguments, keyIndex + 1, budget);
    if (root == null) {
      return path.isLegacy() ? absent.legacyNoKey() : absent.noKey();
    }
    List<Match> matches = path.select(root, budget);
    meter.reply(path.isLegacy() ? 1 : 1L + matches.size(), 0);
    if (path.isLegacy()) {
      return matches.isEmpty()
          ? absent.legacyNoMatch()
          : Objects.requireNonNullElse(
              what.of(matches.getFirst().node(), meter), absent.legacyWrongType());
    }
    List<Reply> replies = new ArrayList<>(matches.size());
    for (Match match : matches) {
      replies.add(Objects.requireNonNullElse(what.of(match.node(), meter), Reply.NIL));
    }
    return Reply.array(replies);
  }

  private static Reply type(ReadContext context, Arguments arguments) {
    JsonArguments.atMost(3, arguments, "json.type");
    Reply types =
        describe(
            context,
            arguments,
            1,
            TYPE,
            (value, meter) -> {
              String name = value.kind().typeName();
              meter.reply(1, 2L * name.length()); // it occurs in both forms
              return Reply.bulk(name);
            });
    return new Reply.ByProtocol(types, Reply.array(types));
  }

  private static Reply memory(ReadContext context, Arguments arguments) {
    JsonArguments.atMost(4, arguments, "json.debug|memory");
    return describe(
        context,
        arguments,
        2,
        MEMORY,
        (value, meter) -> Reply.integer(JsonValue.footprintOf(value)));
  }

  private static Description counter(JsonKind kind) {
    return (value, meter) -> value.kind() == kind ? Reply.integer(value.count()) : null;
  }

  private static @Nullable Reply length(JsonNode value, Meter meter) {
    if (value.kind() != JsonKind.STRING) {
      return null;
    }
    meter.work(JsonStrings.scanSteps(value));
    return Reply.integer(JsonStrings.length(value));
  }

  private static @Nullable Reply names(JsonNode value, Meter meter) {
    if (value.kind() != JsonKind.OBJECT) {
      return null;
    }
    meter.reply(value.count(), 0);
    List<Reply> names = new ArrayList<>(value.count());
    for (MemberCursor member = value.members(0); member.next(); ) {
      names.add(string(member.name(), meter));
    }
    return Reply.array(names);
  }

  private static Reply resp(JsonNode value, Meter meter) {
    meter.work(Meter.ELEMENT_STEPS);
    return switch (value.kind()) {
      case NULL -> Reply.NIL;
      case TRUE -> TRUE;
      case FALSE -> FALSE;
      case STRING -> string(value, meter);
      case INTEGER, FP64, FP32, FP16, BF16 -> number(value, meter);
      case ARRAY, OBJECT -> {
        boolean named = value.kind() == JsonKind.OBJECT;
        int count = 1 + value.count() * (named ? 2 : 1);
        meter.reply(count, 0);
        List<Reply> elements = new ArrayList<>(count);
        elements.add(named ? OBJECT_MARK : ARRAY_MARK);
        for (MemberCursor member = value.members(0); member.next(); ) {
          if (named) {
            elements.add(string(member.name(), meter));
          }
          elements.add(resp(member.value(), meter));
        }
        yield Reply.array(elements);
      }
    };
  }

  /** A number as an integer, a big number or a double. */
  static Reply number(JsonNode number, Meter meter) {
    meter.work(JsonNumbers.conversionSteps(number));
    if (number.kind() != JsonKind.INTEGER) {
      return new Reply.Double(JsonNumbers.doubleValue(number));
    }
    BigInteger value = JsonNumbers.integerValue(number);
    return value.bitLength() < Long.SIZE
        ? Reply.integer(value.longValue())
        : new Reply.BigNumber(value.toString());
  }

  private static Reply string(JsonNode string, Meter meter) {
    meter.reply(0, string.size());
    meter.work(Meter.ELEMENT_STEPS + 2 * JsonStrings.scanSteps(string));
    return Reply.bulk(JsonStrings.content(string));
  }
}
