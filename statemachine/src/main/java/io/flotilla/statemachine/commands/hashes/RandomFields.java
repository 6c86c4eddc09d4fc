package io.flotilla.statemachine.commands.hashes;

import static io.flotilla.statemachine.command.Row.read;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.command.Sample;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** HRANDFIELD: fields by chance, different ones or each drawn from all. */
final class RandomFields {
  static List<Row> rows() {
    return List.of(
        read("HRANDFIELD key [count [WITHVALUES]]", RandomFields::hrandfield)
            .summary("Answers one or more random fields of a hash.")
            .since("6.2.0")
            .complexity("O(N) for N fields answered")
            .tips("nondeterministic_output"));
  }

  private RandomFields() {}

  private static Reply hrandfield(ReadContext context, Arguments arguments) {
    if (arguments.count() == 2) {
      HashValue hash = context.read(arguments.at(1), DataType.HASH);
      if (hash == null) {
        return Reply.NIL;
      }
      context.meter().worked(Sample.DRAW_STEPS);
      return Reply.bulk(hash.fieldAt(context.dice().below(hash.size())));
    }
    long count = Sample.count(arguments, 2);
    boolean withValues = arguments.is(3, "WITHVALUES");
    if (arguments.count() > (withValues ? 4 : 3)) {
      throw arguments.syntaxError();
    }
    if (withValues && (count < -Long.MAX_VALUE / 2 || count > Long.MAX_VALUE / 2)) {
      throw new CommandException(Errors.OUT_OF_RANGE);
    }
    List<Reply> replies =
        drawn(context.read(arguments.at(1), DataType.HASH), count, withValues, context);
    return withValues ? new Reply.Pairs(replies) : Reply.array(replies);
  }

  private static List<Reply> drawn(
      @Nullable HashValue hash, long count, boolean withValues, ReadContext context) {
    if (hash == null || count == 0) {
      return List.of();
    }
    Meter meter = context.meter();
    if (count >= hash.size()) {
      return withValues ? WholeHash.pairs(meter, hash) : WholeHash.each(meter, hash::forEachField);
    }
    return withValues
        ? Sample.draw(context, hash.size(), count, 2, rank -> pairAt(hash, rank))
        : Sample.draw(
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
