package io.flotilla.statemachine.commands.hashes;

import static io.flotilla.statemachine.command.CommandSpec.read;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RandomSample;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** HRANDFIELD: samples random fields, with or without replacement. */
final class HashRandomCommands {
  static List<CommandSpec> specs() {
    return List.of(
        read("HRANDFIELD key [count [WITHVALUES]]", HashRandomCommands::hrandfield)
            .summary("Samples fields of a hash at random.")
            .since("6.2.0")
            .complexity("O(N) for N fields returned")
            .tips("nondeterministic_output"));
  }

  private HashRandomCommands() {}

  private static Reply hrandfield(ReadContext context, Arguments arguments) {
    if (arguments.count() == 2) {
      HashValue hash = context.read(arguments.at(1), DataType.HASH);
      if (hash == null) {
        return Reply.NIL;
      }
      context.meter().worked(RandomSample.DRAW_STEPS);
      return Reply.bulk(hash.fieldAt(context.random().below(hash.size())));
    }
    long count = RandomSample.count(arguments, 2);
    boolean withValues = arguments.is(3, "WITHVALUES");
    if (arguments.count() > (withValues ? 4 : 3)) {
      throw arguments.syntaxError();
    }
    if (withValues && (count < -Long.MAX_VALUE / 2 || count > Long.MAX_VALUE / 2)) {
      throw new CommandException(RedisErrors.OUT_OF_RANGE);
    }
    List<Reply> replies =
        sample(context.read(arguments.at(1), DataType.HASH), count, withValues, context);
    return withValues ? new Reply.Pairs(replies) : Reply.array(replies);
  }

  private static List<Reply> sample(
      @Nullable HashValue hash, long count, boolean withValues, ReadContext context) {
    if (hash == null || count == 0) {
      return List.of();
    }
    Meter meter = context.meter();
    if (count >= hash.size()) {
      return withValues
          ? HashScanCommands.pairs(meter, hash)
          : HashScanCommands.each(meter, hash::forEachField);
    }
    return withValues
        ? RandomSample.draw(context, hash.size(), count, 2, rank -> pairAt(hash, rank))
        : RandomSample.draw(
            context, hash.size(), count, 1, rank -> List.of(Reply.bulk(hash.fieldAt(rank))));
  }

  private static List<Reply.Bulk> pairAt(HashValue hash, long rank) {
    List<Reply.Bulk> pair = new ArrayList<>(2);
    hash.visitRank(
        rank,
        (field, value) -> {
          pair.add(Reply.bulk(field));
          pair.add(Reply.bulk(value));
        });
    return pair;
  }
}
