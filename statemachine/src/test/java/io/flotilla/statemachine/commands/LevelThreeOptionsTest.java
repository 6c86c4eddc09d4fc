package io.flotilla.statemachine.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Below feature level 3, an older version applies the same log and must get the same results. */
final class LevelThreeOptionsTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private final BareMachine before = new BareMachine(TABLE, FeatureLevel.REDIS_8 - 1);
  private final BareMachine after = new BareMachine(TABLE, FeatureLevel.REDIS_8);

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SET k v IFEQ v",
        "SET k v IFNE v",
        "SET k v IFDEQ 0",
        "SET k v IFDNE 0",
        "BITOP DIFF k k k",
        "BITOP DIFF1 k k k",
        "BITOP ANDOR k k k",
        "BITOP ONE k k",
        "ZUNION 1 z AGGREGATE COUNT",
        "ZINTERSTORE z 1 z AGGREGATE COUNT",
        "ZSCAN z 0 NOSCORES",
        "GEOSEARCHSTORE z z BYPOLYGON 3 0 0 1 1 1 0"
      })
  void newOptionIsSyntaxErrorBelowItsLevel(String line) {
    run(before, "ZADD z 1 a");
    run(after, "ZADD z 1 a");
    assertThat(run(before, line)).isEqualTo(new Reply.Error("ERR syntax error"));
    assertThat(run(after, line)).isNotInstanceOf(Reply.Error.class);
  }

  @ParameterizedTest
  @ValueSource(strings = {"DIGEST k", "DELEX k", "DELIFEQ k v", "MSETEX 1 k v", "INCREX k"})
  void newCommandIsUnknownBelowItsLevel(String line) {
    assertThat(Notation.format(run(before, line))).contains("unknown command");
    assertThat(run(after, line)).isNotInstanceOf(Reply.Error.class);
  }

  @Test
  void setInThePastStoresAnExpiredKeyOnlyBelowLevelThree() {
    for (BareMachine machine : List.of(before, after)) {
      run(machine, "SET k v PXAT 1");
    }
    assertThat(run(before, "DBSIZE")).isEqualTo(Reply.ONE);
    assertThat(run(after, "DBSIZE")).isEqualTo(Reply.ZERO);
  }

  private static Reply run(BareMachine machine, String line) {
    return machine.execute(Notation.arguments(line));
  }
}
