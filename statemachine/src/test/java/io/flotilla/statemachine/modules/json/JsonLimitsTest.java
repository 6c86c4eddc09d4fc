package io.flotilla.statemachine.modules.json;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Input beyond a limit gets an error and changes nothing, and work is proportional to the part. */
final class JsonLimitsTest {
  private static final EntryBudget ONE_MEBIBYTE =
      new EntryBudget(BudgetedShard.PLENTY, 1 << 20, 1 << 20, EntryBudget.DEFAULT_STEPS);

  private final JsonShard shard = new JsonShard();

  private static String nested(int depth) {
    return "[".repeat(depth) + "]".repeat(depth);
  }

  private void assertRejected(String error, Object... command) {
    String before = shard.run("JSON.GET", "k");
    shard.shard.events.clear();

    assertThat(JsonShard.text(shard.call(ONE_MEBIBYTE, command))).startsWith("-").contains(error);

    assertThat(shard.run("JSON.GET", "k")).isEqualTo(before);
    assertThat(shard.shard.events).isEmpty();
  }

  @Test
  void everyWriteChecksTheDepth() {
    shard.run("JSON.SET", "k", "$", "{\"a\":[0],\"o\":{}}");

    String error = "recursion limit exceeded";
    assertRejected(error, "JSON.SET", "k", "$", "[".repeat(200_000));
    assertRejected(error, "JSON.SET", "k", "$.a", nested(127));
    assertRejected(error, "JSON.SET", "k", "$.o.new", nested(126));
    assertRejected(error, "JSON.MSET", "k", "$.b", "1", "k", "$.a[0]", nested(126));
    assertRejected(error, "JSON.MERGE", "k", "$.o", "{\"x\":" + nested(126) + "}");
    assertRejected(error, "JSON.ARRAPPEND", "k", "$.a", "1", nested(126));
    assertRejected(error, "JSON.ARRINSERT", "k", "$.a", "0", nested(126));
    assertThat(shard.run("JSON.ARRAPPEND", "k", ".a", nested(125))).isEqualTo("2");
    assertThat(shard.run("JSON.SET", "k", "$.o.new", nested(125))).isEqualTo("OK");
    assertThat(shard.run("RESTORE", "other", 0, ((Reply.Bulk) shard.call("DUMP", "k")).bytes()))
        .isEqualTo("OK");
  }

  @Test
  void explosivePathsAndRepliesAreRejected() {
    shard.run("JSON.SET", "k", "$", nested(127));

    assertRejected("OOM", "JSON.DEL", "k", "$" + "..*".repeat(20));
    assertRejected("OOM", "JSON.GET", "k", "$" + "[0,0]".repeat(100));
    assertRejected("OOM", "JSON.GET", "k", "INDENT", " ".repeat(1000), "$");
    assertRejected("OOM", "JSON.ARRAPPEND", "k", "$..*", '"' + "x".repeat(100_000) + '"');
    assertRejected("path is longer than 65536 bytes", "JSON.GET", "k", "$" + ".a".repeat(40_000));
    assertRejected("64 nested expressions", "JSON.GET", "k", "$[?" + "(".repeat(5000));
    assertRejected("64 nested expressions", "JSON.GET", "k", "$" + "[?@".repeat(65));
    assertRejected("64 nested groups", "JSON.GET", "k", "$[?@=~'" + "(".repeat(100) + "']");
  }

  @Test
  void regularExpressionReservesItsWorkBeforeMatching() {
    shard.run("JSON.SET", "k", "$", "[\"" + "a".repeat(500_000) + "\"]");

    assertRejected("command-max-steps", "JSON.DEL", "k", "$[?@=~'(.*a){100}b']");
  }

  /** This thread has half of the default stack. */
  @Test
  @Tag("slow")
  void deepestFiltersAndLargestPatternFitTheStack() {
    shard.run("JSON.SET", "k", "$", "[".repeat(127) + "\"a\"" + "]".repeat(127));
    String filters = "$" + "..[?$".repeat(63) + "..[?@==$]" + "]".repeat(63);
    String pattern = "$" + "[?@".repeat(63) + "..[?@=~'a{0,490}']" + "]".repeat(63);

    List<String> replies =
        CompletableFuture.supplyAsync(
                () ->
                    List.of(
                        shard.run("JSON.GET", "k", filters),
                        shard.run("JSON.ARRLEN", "k", pattern)),
                task -> new Thread(null, task, "json", 512 << 10).start())
            .join();

    assertThat(replies.getFirst()).endsWith("(command-max-steps)");
    assertThat(replies.getLast()).isEqualTo("[1]");
  }

  @Test
  @Tag("slow")
  void largestDocumentCanBeReadWithAnyBudget() {
    String piece = '"' + "x".repeat((1 << 20) - 3) + '"';
    shard.run("JSON.SET", "k", "$", "[" + "0,".repeat(62) + "0,\"\"]");
    shard.run("JSON.SET", "k", "$[:63]", piece);
    shard.run("JSON.STRAPPEND", "k", "$[63]", '"' + "x".repeat((1 << 20) - 4) + '"');

    assertThat(((Reply.Bulk) shard.call(ONE_MEBIBYTE, "JSON.GET", "k")).bytes().length)
        .isEqualTo(64 << 20);
    assertThat(shard.run("JSON.ARRAPPEND", "k", "$", "0")).endsWith("(64 MiB)");
    assertThat(shard.run("JSON.STRAPPEND", "k", "$[0]", "\"x\"")).endsWith("(64 MiB)");
    assertThat(shard.run("JSON.ARRLEN", "k")).isEqualTo("64");
  }

  @Test
  void updateOfLargeDocumentCopiesAndChargesOnlyItsPart() {
    String users = BudgetedShard.tokens(20_000, i -> ",\"u" + i + "\":{\"n\":1,\"l\":[1,2]}");
    shard.run("JSON.SET", "k", "$", "{\"users\":{" + users.substring(1) + "}}");

    for (String command :
        List.of(
            "JSON.SET k $.users.u777.n 2",
            "JSON.SET k $.users.new 2",
            "JSON.NUMINCRBY k $.users.u19999.n 2",
            "JSON.ARRAPPEND k $.users.u5.l 3",
            "JSON.MERGE k $.users {\"u6\":null,\"u7\":{\"n\":3}}",
            "JSON.DEL k $.users.u8",
            "JSON.GET k $.users.u9")) {
      assertThat(shard.shard.takesMoreThan(20_000, command)).as(command).isFalse();
    }
    assertThat(shard.run("JSON.GET", "k", "$.users['u777','u7','u8'].n")).isEqualTo("[2,3]");
    assertThat(shard.shard.takesMoreThan(20_000, "JSON.GET k")).isTrue();
  }

  @Test
  void numbersThatAreSlowToConvertCostMore() {
    assertThat(shard.shard.takesMoreThan(20_000, "JSON.SET k $ [" + "1e-10,".repeat(100) + "1]"))
        .isFalse();
    assertThat(shard.shard.takesMoreThan(20_000, "JSON.SET k $ [" + "1e-308,".repeat(100) + "1]"))
        .isTrue();
    assertThat(shard.shard.takesMoreThan(20_000, "JSON.GET k $[?@>1]")).isTrue();
  }

  @Test
  void commandsAreUnknownBelowTheirLevel() {
    BudgetedShard old = BudgetedShard.atLevel(FeatureLevel.JSON - 1);

    assertThat(JsonShard.text(old.run("JSON.SET k $ 1"))).startsWith("-ERR unknown command");
  }
}
