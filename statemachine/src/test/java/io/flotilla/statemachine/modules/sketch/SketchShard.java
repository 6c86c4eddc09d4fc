package io.flotilla.statemachine.modules.sketch;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** A shard with shorthands for the tests of the probabilistic types. */
final class SketchShard {
  final BudgetedShard shard;

  SketchShard() {
    this(BudgetedShard.atLevel(FeatureLevel.NEWEST));
  }

  private SketchShard(BudgetedShard shard) {
    this.shard = shard;
  }

  /** Creates a replica from this shard's snapshot. */
  SketchShard restored() {
    return new SketchShard(BudgetedShard.restoredFrom(shard.snapshot()));
  }

  /** Runs commands that are separated by semicolons and must succeed. Returns the last reply. */
  Reply run(String lines) {
    Reply reply = Reply.NIL;
    for (String line : lines.split("; ", -1)) {
      reply = shard.run(EntryBudget.UNLIMITED, BudgetedShard.argv(line));
      assertThat(reply).as("%.80s", line).isNotInstanceOf(Reply.Error.class);
    }
    return reply;
  }

  /** Runs a command whose last argument is binary. */
  Reply run(String line, byte[] last) {
    byte[][] argv = BudgetedShard.argv(line + " last");
    argv[argv.length - 1] = last;
    return shard.run(new EntryBudget(BudgetedShard.PLENTY, 4 << 20, 4 << 20, 0), argv);
  }

  List<? extends Reply> elements(String line) {
    return ((Reply.Array) run(line)).elements();
  }

  long[] integers(String line) {
    return elements(line).stream().mapToLong(reply -> ((Reply.Int) reply).value()).toArray();
  }

  double[] doubles(String line) {
    return elements(line).stream().mapToDouble(reply -> ((Reply.Double) reply).value()).toArray();
  }

  long countTrue(String line) {
    return elements(line).stream().filter(new Reply.Bool(true)::equals).count();
  }

  byte[] dump(String key) {
    return ((Reply.Bulk) run("DUMP " + key)).bytes();
  }
}
