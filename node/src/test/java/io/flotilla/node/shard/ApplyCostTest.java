package io.flotilla.node.shard;

import static io.flotilla.node.consensus.ReplicatedStateMachine.UNBOUNDED_COST;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.shard.ScriptedNode.Client;
import io.flotilla.node.shard.ScriptedNode.Shard;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.LogEntry;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A batch that is wrongly reported as cheap would stop the heartbeats of all groups. */
final class ApplyCostTest {
  private final ScriptedNode node = new ScriptedNode(ProposalSettings.defaults());
  private final Shard shard = node.lead();
  private final Client client = node.connect();

  @Test
  void boundedCommandsExistAndAreQuick() {
    CommandTable table = new CommandTable(CommandGroups.ALL);
    assertThat(ApplyCost.BOUNDED_COMMANDS)
        .allMatch(
            name -> requireNonNull(table.find(name.getBytes(StandardCharsets.UTF_8))).isQuick());
  }

  @Test
  void costGrowsWithCommandsAndBytes() {
    client.set(shard);
    client.set(shard);
    client.send(shard, Request.Kind.WRITE, "SET", "key", "x".repeat(10 << 10));
    assertThat(cost()).isEqualTo(13);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"EVAL return 0", "SPOP key 1000000", "SETRANGE key 100000000 x", "FLUSHALL"})
  void oneExpensiveCommandMakesBatchUnbounded(String command) {
    client.set(shard);
    client.send(shard, Request.Kind.WRITE, command.split(" ", -1));
    assertThat(cost()).isEqualTo(UNBOUNDED_COST);
  }

  @Test
  void pushIsUnboundedWhileClientsAreBlocked() {
    var raised = shard.replica.propose(time -> new LogEntry.Raise(time, FeatureLevel.NEWEST));
    shard.apply();
    assertThat(raised).isCompleted();
    node.connect().send(shard, Request.Kind.WRITE, "BLPOP", "list", "0");
    node.advance(0);
    shard.apply();
    client.send(shard, Request.Kind.WRITE, "LPUSH", "list", "element");
    assertThat(cost()).isEqualTo(UNBOUNDED_COST);
  }

  @Test
  void writeIsUnboundedWhileReadWaitsForIt() {
    client.set(shard);
    node.advance(0);
    shard.log.committed++;
    node.connect().get(shard);
    assertThat(cost()).isEqualTo(UNBOUNDED_COST);
  }

  @Test
  void writeIsUnboundedWhileKeyspaceIsScanned() {
    var check = shard.replica.propose(time -> new LogEntry.Check(time, 1));
    assertThat(cost()).as("an internal entry").isEqualTo(UNBOUNDED_COST);
    shard.apply();
    assertThat(check).isCompleted();
    client.set(shard);
    assertThat(cost()).isEqualTo(UNBOUNDED_COST);
    shard.loop.pass();
    assertThat(cost()).isEqualTo(1);
  }

  private int cost() {
    node.advance(0);
    return shard.replica.applyCost(shard.log.proposed.element());
  }
}
