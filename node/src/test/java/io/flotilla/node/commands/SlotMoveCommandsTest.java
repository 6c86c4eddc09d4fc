package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.session.TestNode;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Redis tools depend on these replies, and a rejected command must not start a move. No moves are
 * executed in these tests.
 */
final class SlotMoveCommandsTest {
  private static final String OWNER = "0".repeat(40);
  private static final String OTHER = "1".repeat(40);

  @Test
  void movesAreStartedListedAndCanceled() {
    try (TestNode node = TestNode.leading(1);
        var client = node.connect()) {
      assertThat(client.call("CLUSTER SETSLOT 7 NODE " + OWNER)).isEqualTo("OK");
      assertThat(client.call("CLUSTER SETSLOT 7 IMPORTING " + OWNER)).isEqualTo("OK");
      assertThat(client.call("CLUSTER SETSLOT 7 MIGRATING " + OTHER)).isEqualTo("OK");
      assertThat(client.call("CLUSTER SETSLOT 7 MIGRATING " + OTHER))
          .as("repeated")
          .isEqualTo("OK");
      assertThat(client.call("CLUSTER MIGRATESLOTS SLOTSRANGE 0 9 NODE " + OTHER))
          .contains("slot 7 is already moving");
      assertThat(client.call("CLUSTER SETSLOT 7 STABLE")).isEqualTo("OK");
      assertThat(client.call("CLUSTER MIGRATESLOTS SLOTSRANGE 0 9 20 29 NODE " + OTHER))
          .isEqualTo("OK");
      assertThat(client.call("CLUSTER GETSLOTMIGRATIONS"))
          .containsSubsequence("0-9 20-29", OTHER, "replicating", "7-7", "cancelled");
      assertThat(client.call("CLUSTER CANCELSLOTMIGRATIONS")).isEqualTo("OK");
      assertThat(client.call("CLUSTER GETSLOTMIGRATIONS")).doesNotContain("replicating");
    }
  }

  @Test
  void commandThatFailsAfterItsFirstMoveHasAnUnknownOutcome() {
    String unknown = "(error) TIMEOUT partially applied: ";
    try (TestNode node = TestNode.leading(1);
        var client = node.connect()) {
      loseQuorumWhen(node, () -> SlotOperations.running(node.moves.metadata()).count() == 1);
      assertThat(
              client.call(
                  "CLUSTER MIGRATESLOTS SLOTSRANGE 1 2 NODE %s SLOTSRANGE 3 4 NODE %s"
                      .formatted(OTHER, OTHER)))
          .startsWith(unknown);

      node.moves.between = () -> {};
      client.expect("CLUSTER MIGRATESLOTS SLOTSRANGE 3 4 NODE " + OTHER, "OK");
      loseQuorumWhen(node, () -> SlotOperations.running(node.moves.metadata()).count() == 1);
      assertThat(client.call("CLUSTER CANCELSLOTMIGRATIONS")).startsWith(unknown);
    }
  }

  /** Rejects every change after the one that makes the condition true. */
  private static void loseQuorumWhen(TestNode node, BooleanSupplier condition) {
    AtomicBoolean lost = new AtomicBoolean();
    node.moves.between =
        () -> {
          if (lost.getAndSet(condition.getAsBoolean())) {
            throw new MetadataUnavailableException(false, "no leader");
          }
        };
  }

  @ParameterizedTest
  @CsvSource({
    "SETSLOT 16384 STABLE, Invalid or out of range slot",
    "SETSLOT 1 SIDEWAYS OTHER, Invalid CLUSTER SETSLOT action",
    "SETSLOT 1 NODE nobody, know about node nobody",
    "MIGRATESLOTS SLOTSRANGE 9 1 NODE OTHER, greater than end slot",
    "MIGRATESLOTS SLOTSRANGE 1 2 NODE, syntax error",
    "MIGRATESLOTS SLOTSRANGE 1 2 NODE OTHER SLOTSRANGE 2 3 NODE OTHER, overlap",
    "MIGRATESLOTS SLOTSRANGE 1 2 NODE OTHER SLOTSRANGE 3 4 NODE nobody, know about node"
  })
  void rejectedCommandStartsNoMove(String line, String expectedError) {
    try (TestNode node = TestNode.leading(1);
        var client = node.connect()) {
      assertThat(client.call("CLUSTER " + line.replace("OTHER", OTHER)))
          .startsWith("(error) ERR ")
          .contains(expectedError);
      assertThat(client.call("CLUSTER CANCELSLOTMIGRATIONS")).contains("No migrations ongoing");
    }
  }
}
