package io.flotilla.statemachine.commands.streams;

import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** XLEN, XRANGE and XREVRANGE: read the contents of a stream. */
final class StreamRangeCommands {
  static List<CommandSpec> specs() {
    return List.of(
        read("XLEN key", StreamRangeCommands::xlen)
            .summary("Counts the entries of a stream.")
            .since("5.0.0")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RO),
        read(
                "XRANGE key start end [COUNT count]",
                (context, arguments) -> range(context, arguments, false))
            .summary("Lists the entries between two IDs.")
            .since("5.0.0")
            .complexity("O(log(N)+M) for M entries returned from a stream of N"),
        read(
                "XREVRANGE key end start [COUNT count]",
                (context, arguments) -> range(context, arguments, true))
            .summary("Lists the entries between two IDs, newest first.")
            .since("5.0.0")
            .complexity("O(log(N)+M) for M entries returned from a stream of N"));
  }

  private StreamRangeCommands() {}

  private static Reply xlen(ReadContext context, Arguments arguments) {
    StreamValue stream = context.read(arguments.at(1), DataType.STREAM);
    return stream == null ? Reply.ZERO : Reply.integer(stream.size());
  }

  private static Reply range(ReadContext context, Arguments arguments, boolean backwards) {
    StreamId from = StreamIds.startAt(arguments, backwards ? 3 : 2);
    StreamId to = StreamIds.endAt(arguments, backwards ? 2 : 3);
    long count = Long.MAX_VALUE;
    for (int i = 4; i < arguments.count(); i += 2) {
      if (!arguments.is(i, "COUNT") || i + 1 == arguments.count()) {
        throw arguments.syntaxError();
      }
      count = Math.max(0, arguments.integer(i + 1));
    }
    StreamValue stream = context.read(arguments.at(1), DataType.STREAM);
    if (stream == null) {
      return Reply.EMPTY_ARRAY;
    }
    return count == 0
        ? Reply.NIL_ARRAY
        : EntryReplies.range(context.meter(), stream, from, to, count, backwards);
  }
}
