package io.flotilla.statemachine.commands.sortedsets;

import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.ScanOptions;
import io.flotilla.statemachine.command.SortedSetCosts;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** ZSCORE, ZRANK and related commands: address sorted set members by name. */
final class SortedSetMemberCommands {
  /** Typical size of a score as text, also used as the steps for formatting it. */
  private static final int SCORE_BYTES = 16;

  static List<CommandSpec> specs() {
    return List.of(
        read("ZCARD key", SortedSetMemberCommands::zcard)
            .summary("Counts the members of a sorted set.")
            .since("1.2.0")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RO),
        read("ZSCORE key member", SortedSetMemberCommands::zscore)
            .boundedCost()
            .summary("Reads a member's score.")
            .since("1.2.0")
            .complexity("O(1)")
            .flags(FAST),
        read("ZMSCORE key member [member ...]", SortedSetMemberCommands::zmscore)
            .summary("Reads the scores of several members.")
            .since("6.2.0")
            .complexity("O(N) for N requested members")
            .flags(FAST),
        read(
                "ZRANK key member [WITHSCORE]",
                (context, arguments) -> rank(context, arguments, false))
            .summary("Reports a member's rank, counting from the lowest score.")
            .since("2.0.0")
            .complexity("O(log(N)) in a set of N members")
            .flags(FAST),
        read(
                "ZREVRANK key member [WITHSCORE]",
                (context, arguments) -> rank(context, arguments, true))
            .summary("Reports a member's rank, counting from the highest score.")
            .since("2.0.0")
            .complexity("O(log(N)) in a set of N members")
            .flags(FAST),
        write("ZREM key member [member ...]", SortedSetMemberCommands::zrem)
            .boundedCost()
            .summary("Removes members from a sorted set; an empty set is deleted.")
            .since("1.2.0")
            .complexity("O(M*log(N)) for M members to remove from a set of N")
            .flags(FAST)
            .keyFlags(RW, DELETE),
        read(
                "ZSCAN key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
                SortedSetMemberCommands::zscan)
            .summary("Pages through a sorted set with a cursor.")
            .since("2.8.0")
            .complexity("O(1) per call, O(N) for a full iteration over N members")
            .tips("nondeterministic_output"));
  }

  private SortedSetMemberCommands() {}

  private static Reply zcard(ReadContext context, Arguments arguments) {
    SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
    return Reply.integer(set == null ? 0 : set.size());
  }

  private static Reply zscore(ReadContext context, Arguments arguments) {
    SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
    context.meter().worked(SortedSetCosts.lookupSteps(set));
    return score(set, arguments.at(2));
  }

  private static Reply zmscore(ReadContext context, Arguments arguments) {
    SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
    context.meter().worked((arguments.count() - 2) * SortedSetCosts.lookupSteps(set));
    List<Reply> scores = new ArrayList<>();
    for (int i = 2; i < arguments.count(); i++) {
      scores.add(score(set, arguments.at(i)));
    }
    return Reply.array(scores);
  }

  private static Reply score(@Nullable SortedSetValue set, byte[] member) {
    double score = set == null ? Double.NaN : set.score(member);
    return Double.isNaN(score) ? Reply.NIL : new Reply.Double(score);
  }

  private static Reply rank(ReadContext context, Arguments arguments, boolean fromHighest) {
    if (arguments.count() > 4) {
      throw new CommandException(RedisErrors.wrongArity(fromHighest ? "zrevrank" : "zrank"));
    }
    boolean withScore = arguments.is(3, "WITHSCORE");
    if (arguments.count() == 4 && !withScore) {
      throw arguments.syntaxError();
    }
    SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
    context.meter().worked(2 * SortedSetCosts.lookupSteps(set));
    long rank = set == null ? -1 : set.rank(arguments.at(2));
    if (set == null || rank < 0) {
      return withScore ? Reply.NIL_ARRAY : Reply.NIL;
    }
    Reply rankReply = Reply.integer(fromHighest ? set.size() - 1 - rank : rank);
    return withScore ? Reply.array(rankReply, score(set, arguments.at(2))) : rankReply;
  }

  private static Reply zrem(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    SortedSetValue set = context.modify(key, DataType.SORTED_SET);
    if (set == null) {
      return Reply.ZERO;
    }
    final long lookupSteps = SortedSetCosts.lookupSteps(set);
    context.meter().worked((arguments.count() - 2) * lookupSteps);
    int removed = 0;
    for (int i = 2; i < arguments.count(); i++) {
      removed += set.remove(arguments.at(i)) ? 1 : 0;
    }
    long lookups = (SortedSetCosts.LOOKUPS_PER_UPDATE - 1L) * removed;
    context.meter().worked(lookups * lookupSteps);
    if (removed > 0) {
      context.changed(key, set, NotificationClass.SORTED_SET, "zrem");
    }
    return Reply.integer(removed);
  }

  private static Reply zscan(ReadContext context, Arguments arguments) {
    long cursor = ScanOptions.cursor(context.featureLevel(), arguments, 2);
    SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
    if (set == null) {
      return ScanOptions.reply(0, List.of());
    }
    ScanOptions options = ScanOptions.of(context, arguments, 3);
    Meter meter = context.meter();
    meter.worked(SortedSetCosts.LOOKUP_STEPS);
    List<Reply> found = new ArrayList<>();
    long next =
        set.scan(
            cursor,
            options.count(),
            (member, score) -> {
              if (!options.matches(member, meter)) {
                return;
              }
              if (options.namesOnly()) {
                meter.reply(1, member.length);
                found.add(Reply.bulk(member));
              } else {
                meter.reply(2, (long) member.length + SCORE_BYTES);
                meter.worked(SCORE_BYTES);
                found.add(Reply.bulk(member));
                found.add(Reply.bulk(Doubles.format(score)));
              }
            });
    return ScanOptions.reply(next, found);
  }
}
