package io.flotilla.statemachine.commands.sortedsets;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.SortedSetCosts;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** ZADD and ZINCRBY: set or increment member scores, optionally with conditions. */
final class SortedSetAddCommands {
  private static final Reply.Error NX_AND_XX =
      new Reply.Error("ERR XX and NX options at the same time are not compatible");
  private static final Reply.Error GT_LT_AND_NX =
      new Reply.Error("ERR GT, LT, and/or NX options at the same time are not compatible");
  private static final Reply.Error INCR_SINGLE_PAIR =
      new Reply.Error("ERR INCR option supports a single increment-element pair");
  private static final Reply.Error NOT_A_NUMBER =
      new Reply.Error("ERR resulting score is not a number (NaN)");

  static List<CommandSpec> specs() {
    return List.of(
        write(
                "ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
                SortedSetAddCommands::zadd)
            .boundedCost()
            .summary("Inserts members into a sorted set or changes their scores.")
            .since("1.2.0")
            .complexity("O(log(N)) for each member, in a set of N members")
            .arity(-4)
            .flags(DENYOOM, FAST)
            .keyFlags(RW, UPDATE),
        write("ZINCRBY key increment member", SortedSetAddCommands::zincrby)
            .boundedCost()
            .summary("Adds a number to a member's score.")
            .since("1.2.0")
            .complexity("O(log(N)) in a set of N members")
            .flags(DENYOOM, FAST)
            .keyFlags(RW, ACCESS, UPDATE));
  }

  private SortedSetAddCommands() {}

  /** The parsed ZADD options. The score-member pairs start at index {@code first}. */
  private record Options(
      boolean nx, boolean xx, boolean gt, boolean lt, boolean ch, boolean incr, int first) {
    /**
     * Parses the options.
     *
     * @param increments whether the command always increments, regardless of its options
     */
    static Options of(Arguments arguments, boolean increments) {
      boolean nx = false;
      boolean xx = false;
      boolean gt = false;
      boolean lt = false;
      boolean ch = false;
      boolean incr = increments;
      int index = 2;
      for (; index < arguments.count(); index++) {
        if (arguments.is(index, "NX")) {
          nx = true;
        } else if (arguments.is(index, "XX")) {
          xx = true;
        } else if (arguments.is(index, "GT")) {
          gt = true;
        } else if (arguments.is(index, "LT")) {
          lt = true;
        } else if (arguments.is(index, "CH")) {
          ch = true;
        } else if (arguments.is(index, "INCR")) {
          incr = true;
        } else {
          break;
        }
      }
      int remaining = arguments.count() - index;
      if (remaining == 0 || remaining % 2 != 0) {
        throw arguments.syntaxError();
      }
      if (nx && xx) {
        throw new CommandException(NX_AND_XX);
      }
      if ((nx && (gt || lt)) || (gt && lt)) {
        throw new CommandException(GT_LT_AND_NX);
      }
      if (incr && remaining > 2) {
        throw new CommandException(INCR_SINGLE_PAIR);
      }
      return new Options(nx, xx, gt, lt, ch, incr, index);
    }

    /** Returns whether the options allow the update. The old score is NaN for a new member. */
    boolean allows(double old, double score) {
      if (Double.isNaN(old)) {
        return !xx;
      }
      return !nx && !(gt && score <= old) && !(lt && score >= old);
    }
  }

  private static Reply zadd(WriteContext context, Arguments arguments) {
    return add(context, arguments, Options.of(arguments, false));
  }

  /** As in Redis, an argument that matches a ZADD option is not parsed as the increment. */
  private static Reply zincrby(WriteContext context, Arguments arguments) {
    return add(context, arguments, Options.of(arguments, true));
  }

  private static Reply add(WriteContext context, Arguments arguments, Options options) {
    int pairs = (arguments.count() - options.first) / 2;
    double[] scores = new double[pairs];
    for (int i = 0; i < pairs; i++) {
      scores[i] = arguments.floating(options.first + 2 * i);
    }
    byte[] key = arguments.at(1);
    SortedSetValue set =
        SortedSetCosts.prepareToAdd(context, arguments, options.first + 1, 2, !options.xx);
    if (set == null) {
      return options.incr ? Reply.NIL : Reply.ZERO;
    }
    int added = 0;
    int updated = 0;
    double last = Double.NaN;
    for (int i = 0; i < pairs; i++) {
      byte[] member = arguments.at(options.first + 2 * i + 1);
      if (options.nx && !options.incr && set.isLarge()) { // one lookup instead of three
        added += set.putIfAbsent(member, scores[i]) ? 1 : 0;
        continue;
      }
      double old = set.score(member);
      double score = options.incr && !Double.isNaN(old) ? old + scores[i] : scores[i];
      if (Double.isNaN(score) && !options.nx) {
        throw new CommandException(NOT_A_NUMBER); // single pair, so nothing has changed yet
      }
      if (options.allows(old, score)) {
        added += set.put(member, score, context.limits()) ? 1 : 0;
        updated += !Double.isNaN(old) && old != score ? 1 : 0;
        last = score;
      }
    }
    if (added + updated > 0) {
      context.changed(key, set, NotificationClass.SORTED_SET, options.incr ? "zincr" : "zadd");
    }
    if (options.incr) {
      return Double.isNaN(last) ? Reply.NIL : new Reply.Double(last);
    }
    return Reply.integer(options.ch ? added + updated : added);
  }
}
