package io.flotilla.statemachine.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

/**
 * Tests XREAD and XREADGROUP with BLOCK when no entries are available. In a transaction they reply
 * as if they had timed out, as in Redis. Outside one they report that they would block and have no
 * effect.
 */
class BlockingStreamReadsTest {
  private final BareMachine machine = new BareMachine(new CommandTable(CommandGroups.ALL));

  private static byte[][] argv(String line) {
    return Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new);
  }

  private String run(String line) {
    return Notation.inline(machine.execute(argv(line)));
  }

  private String transaction(String... lines) {
    Reply reply = machine.transaction(Arrays.stream(lines).map(l -> argv(l)).toList());
    return Notation.inline(reply);
  }

  @Test
  void timesOutImmediatelyInTransaction() {
    assertThat(run("XGROUP CREATE s g $ MKSTREAM")).isEqualTo("OK");
    assertThat(
            transaction(
                "XREAD BLOCK 0 STREAMS s $",
                "XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
                "XADD s 1-1 a b",
                "XREAD BLOCK 0 STREAMS s 0",
                "XREADGROUP GROUP g c BLOCK 0 STREAMS s >"))
        .isEqualTo(
            "[nil[], nil[], \"1-1\", {(\"s\", [[\"1-1\", [\"a\", \"b\"]]])},"
                + " {(\"s\", [[\"1-1\", [\"a\", \"b\"]]])}]");
  }

  @Test
  void blocksOnlyWhenAppliedFromLog() {
    assertThat(run("XGROUP CREATE s g $ MKSTREAM")).isEqualTo("OK");
    assertThat(run("XREADGROUP GROUP g c BLOCK 5 STREAMS s >")).isEqualTo("waits");
    assertThat(run("XREAD BLOCK 5 STREAMS s $"))
        .as("a read served by a single replica")
        .contains("would wait");
  }
}
