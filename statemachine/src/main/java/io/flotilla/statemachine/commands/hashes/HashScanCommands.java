package io.flotilla.statemachine.commands.hashes;

import static io.flotilla.statemachine.command.CommandSpec.read;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReadFunction;
import io.flotilla.statemachine.command.ReplyElements;
import io.flotilla.statemachine.command.ScanOptions;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** HGETALL and related commands: read a whole hash, in one reply or incrementally. */
final class HashScanCommands {
  static List<CommandSpec> specs() {
    return List.of(
        wholeHashSpec(
            "HGETALL key",
            "Lists every field of a hash with its value.",
            HashScanCommands::hgetall),
        wholeHashSpec("HKEYS key", "Lists the field names of a hash.", HashScanCommands::hkeys),
        wholeHashSpec("HVALS key", "Lists the values of a hash.", HashScanCommands::hvals),
        read("HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]", HashScanCommands::hscan)
            .summary("Pages through a hash with a cursor.")
            .since("2.8.0")
            .complexity("O(1) per call, O(N) for a full iteration over N fields")
            .tips("nondeterministic_output"));
  }

  private static CommandSpec wholeHashSpec(String syntax, String summary, ReadFunction function) {
    return read(syntax, function)
        .summary(summary)
        .since("2.0.0")
        .complexity("O(N) for N fields")
        .tips("nondeterministic_output_order");
  }

  private HashScanCommands() {}

  private static Reply hgetall(ReadContext context, Arguments arguments) {
    HashValue hash = context.read(arguments.at(1), DataType.HASH);
    return hash == null ? Reply.EMPTY_MAP : new Reply.Map(pairs(context.meter(), hash));
  }

  /**
   * Reserves reply space for all fields and values and returns them; empty if no reply is needed.
   */
  static List<Reply> pairs(Meter meter, HashValue hash) {
    meter.reply(2 * hash.size(), hash.packedBytes());
    if (!meter.isReplyNeeded()) {
      return List.of();
    }
    List<Reply> pairs = new ArrayList<>((int) Math.min(hash.size() * 2, Integer.MAX_VALUE - 8));
    hash.forEach((field, value) -> {
      pairs.add(Reply.bulk(field));
      pairs.add(Reply.bulk(value));
    });
    return pairs;
  }

  /** Like {@link #pairs}, for only the fields or only the values. */
  static List<Reply> each(Meter meter, Consumer<Consumer<byte[]>> source) {
    ReplyElements elements = new ReplyElements(meter);
    source.accept(elements::add);
    return elements.list();
  }

  private static Reply hkeys(ReadContext context, Arguments arguments) {
    HashValue hash = context.read(arguments.at(1), DataType.HASH);
    return Reply.array(hash == null ? List.of() : each(context.meter(), hash::forEachField));
  }

  private static Reply hvals(ReadContext context, Arguments arguments) {
    HashValue hash = context.read(arguments.at(1), DataType.HASH);
    return Reply.array(hash == null ? List.of() : each(context.meter(), hash::forEachValue));
  }

  private static Reply hscan(ReadContext context, Arguments arguments) {
    long cursor = ScanOptions.cursor(context.featureLevel(), arguments, 2);
    HashValue hash = context.read(arguments.at(1), DataType.HASH);
    if (hash == null) {
      return ScanOptions.reply(0, List.of());
    }
    ScanOptions options = ScanOptions.of(context, arguments, 3);
    Meter meter = context.meter();
    ReplyElements found = new ReplyElements(meter);
    long next =
        hash.scan(
            cursor,
            options.count(),
            (field, value) -> {
              boolean matches = options.matches(field, meter);
              if (matches) {
                found.add(field);
              }
              if (matches && !options.namesOnly()) {
                found.add(value);
              } else {
                meter.worked(value.length / Meter.BYTES_PER_STEP);
              }
            });
    return ScanOptions.reply(next, found.list());
  }
}
