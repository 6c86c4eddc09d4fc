package io.flotilla.node.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.forwarding.Call;
import io.flotilla.node.forwarding.ScriptCallReport;
import io.flotilla.proto.admin.CrossShardLoad;
import io.flotilla.proto.admin.NameCount;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Scope;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class CrossShardStatsTest {
  private final CrossShardStats stats = new CrossShardStats(SimulatedNode.TABLE);

  private void add(Program program) {
    stats.add(
        new Call(program.toItem(List.of()), Scope.plain(0, true), true, false, false, null),
        ScriptCallReport.EMPTY);
  }

  @ParameterizedTest
  @CsvSource({
    "queue:default, queue:",
    "{bull}:jobs:1, {bull}:",
    "user7:name, ''",
    "ada@example.com:cart, ''",
    ":1:cache, ''",
    "counter, ''"
  })
  void prefixIsAWordThatCannotBeAnId(String key, String prefix) {
    assertThat(CrossShardStats.prefixOf(Ascii.bytes(key))).isEqualTo(prefix);
  }

  @Test
  void commonNamesOutlastManyRareOnes() {
    stats.compareWith(() -> 20_000);
    for (int i = 0; i < 2000; i++) {
      String rare =
          Integer.toString(i)
              .chars()
              .mapToObj(digit -> "" + (char) (digit + 49))
              .reduce("", String::concat);
      add(Program.command("MGET", rare + ":1", "job:" + i));
      if (i % 2 == 0) {
        add(Program.multi("INCR stat:a", "INCR stat:b"));
      }
    }

    CrossShardLoad load = CrossShardStats.sum(List.of(stats.load(), stats.load()));
    assertThat(load.getCommands()).isEqualTo(2 * (2000 + 4 * 1000));
    assertThat(load.getAllCommands()).isEqualTo(40_000);
    assertThat(load.getRequestsList())
        .extracting(NameCount::getName)
        .containsExactly("mget", "multi");
    assertThat(load.getKeyPrefixesList())
        .extracting(NameCount::getName)
        .containsExactly("job:", "stat:");
  }
}
