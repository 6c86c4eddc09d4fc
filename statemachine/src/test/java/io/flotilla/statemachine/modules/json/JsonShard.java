package io.flotilla.statemachine.modules.json;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.stream.Stream;

/** A shard for the JSON tests, whose arguments and replies are UTF-8 text. */
final class JsonShard {
  /** The budget of a node with 256 MiB to spare. */
  private static final EntryBudget BUDGET =
      new EntryBudget(256 << 20, 256 << 20, 256 << 20, EntryBudget.DEFAULT_STEPS);

  final BudgetedShard shard;

  JsonShard() {
    this(BudgetedShard.atLevel(FeatureLevel.JSON));
  }

  private JsonShard(BudgetedShard shard) {
    this.shard = shard;
  }

  /** A replica that starts from this shard's snapshot. */
  JsonShard restored() {
    return new JsonShard(BudgetedShard.restoredFrom(shard.snapshot()));
  }

  /** Runs a command whose arguments are byte arrays, or else have a text. */
  Reply call(Object... arguments) {
    return call(BUDGET, arguments);
  }

  Reply call(EntryBudget budget, Object... arguments) {
    return shard.run(
        budget,
        Stream.of(arguments)
            .map(each -> each instanceof byte[] bytes ? bytes : each.toString().getBytes(UTF_8))
            .toArray(byte[][]::new));
  }

  /** Runs a command, and returns the RESP2 reply as text. An error starts with a minus sign. */
  String run(Object... arguments) {
    return text(call(arguments));
  }

  static String text(Reply reply) {
    return switch (Notation.resp2(reply)) {
      case Reply.Bulk bulk -> new String(bulk.bytes(), UTF_8);
      case Reply.Error error -> "-" + error.text();
      case Reply.Simple simple -> simple.text();
      case Reply.Int number -> Long.toString(number.value());
      case Reply.Array array -> array.elements().stream().map(JsonShard::text).toList().toString();
      default -> "nil";
    };
  }
}
