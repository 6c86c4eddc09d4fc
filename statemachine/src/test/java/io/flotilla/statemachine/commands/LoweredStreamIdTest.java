package io.flotilla.statemachine.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests streams in which XSETID let a block start below an ID that the previous one once held. */
class LoweredStreamIdTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private BareMachine machine = new BareMachine(TABLE);

  private String run(String line) {
    Reply reply = machine.execute(Notation.arguments(line));
    assertThat(reply).as(line).isNotInstanceOf(Reply.Error.class);
    return Notation.inline(reply);
  }

  /** Leaves entry 1 in a full block of s, and entries 2 to 4 in the next; "plain" has the same. */
  private void fill(boolean byTrim) {
    for (int i = 1; i <= 100; i++) {
      run("XADD s " + i + " f v");
    }
    run("XGROUP CREATE s g 0");
    run("XREADGROUP GROUP g c STREAMS s >");
    for (int i = 2; i <= 100; i++) {
      run((byTrim ? "XACK s g " : "XDEL s ") + i);
    }
    run(byTrim ? "XTRIM s MAXLEN 0 ACKED" : "XSETID s 100 MAXDELETEDID 1");
    run("XSETID s 1");
    run("XADD plain 1 f v");
    for (int i = 2; i <= 4; i++) {
      run("XADD s " + i + " f v");
      run("XADD plain " + i + " f v");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void survivesSnapshotAndDump(boolean byTrim) {
    fill(byTrim);

    machine.restoreFromSnapshot();
    byte[] dump = ((Reply.Bulk) machine.execute(Notation.arguments("DUMP s"))).bytes();
    byte[][] restore = {Ascii.bytes("RESTORE"), Ascii.bytes("restored"), Ascii.bytes("0"), dump};

    assertThat(machine.execute(restore)).isEqualTo(Reply.OK);
    assertThat(List.of(run("XRANGE s - +"), run("XRANGE restored - +")))
        .containsOnly(run("XRANGE plain - +"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "XRANGE @ 2 3",
        "XREVRANGE @ 50 2",
        "XREVRANGE @ 3 -",
        "XDEL @ 1 3 50",
        "XTRIM @ MAXLEN 1",
        "XTRIM @ MINID 2",
        "XTRIM @ MINID 4",
        "XTRIM @ MINID 4 DELREF",
        "XTRIM @ MINID ~ 50"
      })
  void answersLikeAnyOtherStream(String command) {
    fill(true);

    assertThat(run(command.replace("@", "s"))).isEqualTo(run(command.replace("@", "plain")));
    assertThat(run("XRANGE s - +")).isEqualTo(run("XRANGE plain - +"));
  }

  @Test
  void previousFeatureLevelTrimsAsOlderReplicasDo() {
    machine = new BareMachine(TABLE, FeatureLevel.REDIS_8 - 1);
    fill(false);

    assertThat(machine.execute(Notation.arguments("XTRIM s MINID 4"))).isEqualTo(Reply.integer(1));
  }
}
