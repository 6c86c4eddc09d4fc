package io.flotilla.statemachine.modules.json;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.modules.json.document.ArrayEditor;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonNumbers;
import io.flotilla.statemachine.modules.json.document.JsonStrings;
import io.flotilla.statemachine.modules.json.document.PackedNode;
import io.flotilla.statemachine.modules.json.path.JsonPath;
import io.flotilla.statemachine.modules.json.path.Match;
import io.flotilla.statemachine.reply.Reply;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** JSON.NUMINCRBY, JSON.TOGGLE, JSON.STRAPPEND and related commands: modify scalars. */
final class JsonScalarCommands {
  private static final Reply.Error OVERFLOW = new Reply.Error("ERR numeric overflow");
  private static final Reply.Error NOT_FINITE = new Reply.Error("ERR result is not a number");
  private static final Reply.Error BAD_OPERAND = new Reply.Error("bad input number");

  private enum Operation {
    ADD("json.numincrby"),
    MULTIPLY("json.nummultby"),
    RAISE("json.numpowby");

    final String event;

    Operation(String event) {
      this.event = event;
    }
  }

  static List<CommandSpec> specs() {
    return List.of(
        arithmetic("JSON.NUMINCRBY key path value", Operation.ADD)
            .summary("Adds a number to the JSON numbers at a path."),
        arithmetic("JSON.NUMMULTBY key path value", Operation.MULTIPLY)
            .summary("Multiplies the JSON numbers at a path by a number."),
        arithmetic("JSON.NUMPOWBY key path value", Operation.RAISE)
            .summary("Raises the JSON numbers at a path to a power."),
        write("JSON.TOGGLE key path", JsonScalarCommands::toggle)
            .summary("Inverts the JSON booleans at a path.")
            .since("2.0.0")
            .complexity(JsonCommands.PER_MATCH)
            .keyFlags(RW, ACCESS, UPDATE),
        write("JSON.STRAPPEND key [path] value", JsonScalarCommands::strappend)
            .summary("Appends to the JSON strings at a path.")
            .complexity(JsonCommands.PER_BYTE)
            .arity(-3)
            .flags(DENYOOM));
  }

  private JsonScalarCommands() {}

  private static CommandSpec arithmetic(String syntax, Operation operation) {
    return write(syntax, (context, arguments) -> calculate(context, arguments, operation))
        .complexity(JsonCommands.PER_MATCH)
        .flags(DENYOOM)
        .keyFlags(RW, ACCESS, UPDATE);
  }

  private static Reply calculate(WriteContext context, Arguments arguments, Operation operation) {
    Meter meter = context.meter();
    DocumentUpdate update = new DocumentUpdate(context, arguments.at(1));
    JsonPath path = JsonArguments.path(arguments, 2, update.budget());
    List<Match> matches = update.select(path);
    JsonNode operand = JsonArguments.value(arguments, 3, update.budget());
    if (!operand.kind().isNumber()) {
      return BAD_OPERAND;
    }
    MatchResults results = new MatchResults(path, matches, meter);
    List<JsonNode> numbers = new ArrayList<>(Collections.nCopies(matches.size(), PackedNode.NULL));
    update.changeAll(
        matches,
        (index, value) -> {
          if (!value.kind().isNumber()) {
            return value;
          }
          meter.work(
              2 * (JsonNumbers.conversionSteps(value) + JsonNumbers.conversionSteps(operand)));
          JsonNode result = calculate(value, operation, operand);
          numbers.set(index, result);
          results.set(index, JsonInspectCommands.number(result, meter));
          return result;
        });
    Reply text = asText(numbers, path, meter);
    update.commit(operation.event);
    return new Reply.ByProtocol(text, results.all());
  }

  /** The RESP2 reply of a calculation. */
  private static Reply asText(List<JsonNode> numbers, JsonPath path, Meter meter) {
    if (!path.isLegacy()) {
      ArrayEditor all = new ArrayEditor(PackedNode.EMPTY_ARRAY, JsonBudget.of(meter));
      return JsonGetCommands.text(all.splice(0, 0, numbers).build(), meter);
    }
    for (JsonNode number : numbers.reversed()) {
      if (number.kind().isNumber()) {
        return JsonGetCommands.text(number, meter);
      }
    }
    return JsonErrors.NO_NUMBER;
  }

  private static JsonNode calculate(JsonNode value, Operation operation, JsonNode operand) {
    if (value.kind() == JsonKind.INTEGER && operand.kind() == JsonKind.INTEGER) {
      BigInteger b = JsonNumbers.integerValue(operand);
      if (operation != Operation.RAISE || b.signum() >= 0) {
        return calculate(JsonNumbers.integerValue(value), operation, b);
      }
    }
    double a = JsonNumbers.doubleValue(value);
    double b = JsonNumbers.doubleValue(operand);
    double result =
        switch (operation) {
          case ADD -> a + b;
          case MULTIPLY -> a * b;
          case RAISE -> StrictMath.pow(a, b);
        };
    if (!Double.isFinite(result)) {
      throw new CommandException(NOT_FINITE);
    }
    return JsonNumbers.of(result);
  }

  /** The result of two signed 64-bit integers must be one too. */
  private static JsonNode calculate(BigInteger a, Operation operation, BigInteger b) {
    BigInteger result =
        switch (operation) {
          case ADD -> a.add(b);
          case MULTIPLY -> a.multiply(b);
          case RAISE -> power(a, b);
        };
    boolean signed = a.bitLength() < Long.SIZE && b.bitLength() < Long.SIZE;
    if (signed ? result.bitLength() >= Long.SIZE : !JsonNumbers.isInRange(result)) {
      throw new CommandException(OVERFLOW);
    }
    return JsonNumbers.of(result);
  }

  private static BigInteger power(BigInteger base, BigInteger exponent) {
    if (exponent.compareTo(BigInteger.valueOf(Long.SIZE)) <= 0) {
      return base.pow(exponent.intValue());
    }
    if (base.abs().compareTo(BigInteger.ONE) > 0) {
      throw new CommandException(OVERFLOW);
    }
    return exponent.testBit(0) ? base : base.abs();
  }

  private static Reply toggle(WriteContext context, Arguments arguments) {
    DocumentUpdate update = new DocumentUpdate(context, arguments.at(1));
    JsonPath path = JsonArguments.path(arguments, 2, update.budget());
    List<Match> matches = update.select(path);
    MatchResults results = new MatchResults(path, matches, context.meter());
    update.changeAll(
        matches,
        (index, value) -> {
          if (value.kind() != JsonKind.TRUE && value.kind() != JsonKind.FALSE) {
            return value;
          }
          boolean on = value.kind() == JsonKind.FALSE;
          results.set(index, path.isLegacy() ? Reply.bulk(String.valueOf(on)) : Reply.yesNo(on));
          return on ? PackedNode.TRUE : PackedNode.FALSE;
        });
    update.commit("json.toggle");
    return results.reply(JsonErrors.NO_BOOLEAN);
  }

  private static Reply strappend(WriteContext context, Arguments arguments) {
    JsonArguments.atMost(4, arguments, "json.strappend");
    DocumentUpdate update = new DocumentUpdate(context, arguments.at(1));
    JsonBudget budget = update.budget();
    JsonPath path =
        arguments.count() == 3 ? JsonPath.LEGACY_ROOT : JsonArguments.path(arguments, 2, budget);
    List<Match> matches = update.select(path);
    JsonNode suffix = JsonArguments.value(arguments, arguments.count() - 1, budget);
    if (suffix.kind() != JsonKind.STRING) {
      return JsonErrors.NOT_A_STRING;
    }
    MatchResults results = new MatchResults(path, matches, context.meter());
    update.changeAll(
        matches,
        (index, value) -> {
          if (value.kind() != JsonKind.STRING) {
            return value;
          }
          budget.work(JsonStrings.scanSteps(value) + JsonStrings.scanSteps(suffix));
          budget.memory(value.size()); // the old string exists until the commit
          JsonNode result = JsonStrings.concat(value, suffix);
          results.set(index, Reply.integer(JsonStrings.length(result)));
          return result;
        });
    update.commit("json.strappend");
    return results.reply(JsonErrors.NO_STRING);
  }
}
