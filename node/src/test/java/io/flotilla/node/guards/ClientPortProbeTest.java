package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.guards.ClientPortProbe.Outcome;
import io.flotilla.statemachine.ids.NodeId;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

final class ClientPortProbeTest {
  private static final NodeId A = new NodeId("a".repeat(40));
  private static final NodeId B = new NodeId("b".repeat(40));

  private final Map<NodeId, InetSocketAddress> addresses =
      new HashMap<>(Map.of(A, at(1), B, at(2)));
  private final Map<NodeId, Outcome> outcomes = new HashMap<>();
  private final Map<NodeId, Integer> attempts = new HashMap<>();
  private final ClientPortProbe probe =
      new ClientPortProbe((node, address) -> {
        attempts.merge(node, 1, Integer::sum);
        return CompletableFuture.completedFuture(outcomes.get(node));
      });

  @Test
  void portThatWasReachedIsUnreachableFromTheThirdFailureUntilItResponds() {
    run(1, Outcome.REACHED);
    assertThat(run(2, Outcome.FAILED)).isEmpty();
    assertThat(run(1, Outcome.FAILED)).containsExactly(A);
    assertThat(run(1, Outcome.SKIPPED)).containsExactly(A);
    assertThat(run(1, Outcome.REACHED)).isEmpty();
  }

  @Test
  void portThatWasNeverReachedIsNoFaultAndIsRarelyTried() {
    assertThat(run(720, Outcome.FAILED)).isEmpty();
    assertThat(attempts).containsEntry(A, 6);
  }

  @Test
  void firewallInFrontOfAllNodesIsNoFault() {
    run(1, Outcome.REACHED);
    assertThat(run(10, Outcome.FAILED, Outcome.FAILED)).isEmpty();
  }

  @Test
  void closedPortSlowResponseAndNewAddressAreNoFaults() {
    run(1, Outcome.REACHED);
    assertThat(run(10, Outcome.SKIPPED)).isEmpty();
    assertThat(run(10, Outcome.UNRECOGNIZED)).isEmpty();
    addresses.put(A, at(3));
    assertThat(run(10, Outcome.FAILED)).isEmpty();
  }

  private List<NodeId> run(int rounds, Outcome ofA) {
    return run(rounds, ofA, Outcome.REACHED);
  }

  private List<NodeId> run(int rounds, Outcome ofA, Outcome ofB) {
    outcomes.putAll(Map.of(A, ofA, B, ofB));
    attempts.clear();
    while (attempts.getOrDefault(B, 0) < rounds) {
      probe.tick(addresses);
    }
    return probe.tick(addresses);
  }

  private static InetSocketAddress at(int port) {
    return InetSocketAddress.createUnresolved("localhost", port);
  }

  @Test
  void portFailsOnlyIfAllItsAddressesFail() {
    InetSocketAddress open = InetSocketAddress.createUnresolved("open", 1);
    InetSocketAddress closed = InetSocketAddress.createUnresolved("closed", 1);
    Function<InetSocketAddress, CompletableFuture<Outcome>> attempt =
        address ->
            CompletableFuture.completedFuture(
                address.equals(open) ? Outcome.REACHED : Outcome.FAILED);

    assertThat(ClientPortProbe.tryEach(List.of(closed, open, closed), attempt))
        .isCompletedWithValue(Outcome.REACHED);
    assertThat(ClientPortProbe.tryEach(List.of(closed, closed), attempt))
        .isCompletedWithValue(Outcome.FAILED);
  }
}
