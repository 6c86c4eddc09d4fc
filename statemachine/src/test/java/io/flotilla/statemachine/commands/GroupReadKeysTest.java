package io.flotilla.statemachine.commands;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

/** Replicas of different releases must find the same keys until the feature level is raised. */
final class GroupReadKeysTest {
  @Test
  void groupNamedStreamsIsToldFromTheKeywordFromLevel4On() {
    byte[][] argv =
        Arrays.stream("XREADGROUP CLAIM 5 GROUP streams c STREAMS k >".split(" ", -1))
            .map(Ascii::bytes)
            .toArray(byte[][]::new);
    Command command = requireNonNull(new CommandTable(CommandGroups.ALL).find(argv));

    assertThat(command.keyIndexesAt(3, argv)).containsExactly(5, 6);
    assertThat(command.keyIndexesAt(4, argv)).containsExactly(7);
  }
}
