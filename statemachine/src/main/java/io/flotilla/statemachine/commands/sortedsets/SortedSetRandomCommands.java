package io.flotilla.statemachine.commands.sortedsets;

import static io.flotilla.statemachine.command.CommandSpec.read;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.RandomSample;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.SortedSetCosts;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** ZRANDMEMBER: samples random members, with or without replacement. */
final class SortedSetRandomCommands {
  static List<CommandSpec> specs() {
    return List.of(
        read("ZRANDMEMBER key [count [WITHSCORES]]", SortedSetRandomCommands::zrandmember)
            .summary("Samples members of a sorted set at random.")
            .since("6.2.0")
            .complexity("O(N) for N members returned")
            .tips("nondeterministic_output"));
  }

  private SortedSetRandomCommands() {}

  private static Reply zrandmember(ReadContext context, Arguments arguments) {
    if (arguments.count() == 2) {
      SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
      if (set == null) {
        return Reply.NIL;
      }
      long rank = context.random().below(set.size());
      List<Reply> one = new RankRange(rank, rank + 1).replies(context.meter(), set, false, false);
      return one.isEmpty() ? Reply.NIL : one.getFirst();
    }
    long count = RandomSample.count(arguments, 2);
    boolean withScores = arguments.is(3, "WITHSCORES");
    if (arguments.count() > (withScores ? 4 : 3)) {
      throw arguments.syntaxError();
    }
    if (withScores && (count < -Long.MAX_VALUE / 2 || count > Long.MAX_VALUE / 2)) {
      throw new CommandException(RedisErrors.OUT_OF_RANGE);
    }
    SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
    List<Reply> drawn = draw(set, count, withScores, context);
    return withScores ? new Reply.Pairs(drawn) : Reply.array(drawn);
  }

  private static List<Reply> draw(
      @Nullable SortedSetValue set, long count, boolean withScores, ReadContext context) {
    if (set == null || count == 0) {
      return List.of();
    }
    if (count >= set.size()) {
      return new RankRange(0, set.size()).replies(context.meter(), set, false, withScores);
    }
    return RandomSample.draw(
        context,
        set.size(),
        count,
        withScores ? 2 : 1,
        rank -> {
          context.meter().worked(set.isLarge() ? 0 : SortedSetCosts.lookupSteps(set));
          List<Reply> element = new ArrayList<>(2);
          set.visitRange(
              rank,
              1,
              false,
              (member, score) -> {
                element.add(Reply.bulk(member));
                if (withScores) {
                  element.add(new Reply.Double(score));
                }
              });
          return element;
        });
  }
}
