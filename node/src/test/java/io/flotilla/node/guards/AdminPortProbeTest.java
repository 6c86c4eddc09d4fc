package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

final class AdminPortProbeTest {
  private static final NodeId NODE = new NodeId("a".repeat(40));

  private final Queue<CompletableFuture<Boolean>> calls = new ArrayDeque<>();
  private final AdminPortProbe probe =
      new AdminPortProbe(node -> {
        CompletableFuture<Boolean> call = new CompletableFuture<>();
        calls.add(call);
        return call;
      });

  @Test
  void portIsUnreachableFromTheThirdConsecutiveFailureUntilItResponds() {
    for (boolean responded : List.of(false, false, true, false, false)) {
      assertThat(afterCall(responded)).isEmpty();
    }
    assertThat(afterCall(false)).containsExactly(NODE);
    assertThat(afterCall(true)).isEmpty();
  }

  @Test
  void failuresOfAStoppedNodeAreForgotten() {
    afterCall(false);
    afterCall(false);
    for (int i = 0; i < AdminPortProbe.PERIOD_TICKS; i++) {
      probe.tick(Set.of());
    }
    assertThat(afterCall(false)).isEmpty();
  }

  @Test
  void lateReportDoesNotRestartTheDetection() {
    afterCall(false);
    afterCall(false);
    probe.tick(Set.of());
    assertThat(afterCall(false)).containsExactly(NODE);
  }

  private List<NodeId> afterCall(boolean responded) {
    for (int i = 0; i < 3 * AdminPortProbe.PERIOD_TICKS; i++) {
      probe.tick(Set.of(NODE));
    }
    assertThat(calls).hasSize(1);
    calls.remove().complete(responded);
    return probe.tick(Set.of(NODE));
  }
}
