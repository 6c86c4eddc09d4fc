package io.flotilla.node.forwarding;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.Test;

final class InvalidationBarrierTest {
  private static final GroupId ONE = new GroupId(new UUID(0, 1));
  private static final GroupId TWO = new GroupId(new UUID(0, 2));

  private final List<String> events = new ArrayList<>();
  private final Set<GroupId> linked = new HashSet<>(List.of(ONE, TWO));
  private final InvalidationBarrier barrier =
      new InvalidationBarrier(
          () -> List.of(ONE, TWO),
          (group, round) -> linked.contains(group),
          group -> events.add("invalidate"));

  private void enter(String name) {
    barrier.afterRound(() -> events.add(name));
  }

  @Test
  void callersShareTheFirstRoundThatStartsAfterThem() {
    List.of("a", "b", "c").forEach(this::enter);
    barrier.onEcho(ONE, 1);
    assertThat(events).isEmpty();
    barrier.onEcho(TWO, 1);
    barrier.onEcho(TWO, 1);
    barrier.onEcho(ONE, 2);
    assertThat(events).containsExactly("a");
    barrier.onEcho(TWO, 2);
    assertThat(events).containsExactly("a", "b", "c");
  }

  @Test
  void lostLinksDelayNoCaller() {
    linked.remove(ONE);
    List.of("a", "b").forEach(this::enter);
    linked.remove(TWO);
    barrier.onLinkChanged(TWO);
    assertThat(events).containsExactly("a", "b");
  }

  @Test
  void silentLeaderInvalidatesEverythingAndIsSkippedUntilItResponds() {
    linked.remove(ONE);
    List.of("a", "b").forEach(this::enter);
    for (int i = 0; i < InvalidationBarrier.TIMEOUT_TICKS; i++) {
      barrier.tick();
    }
    barrier.onMessage(TWO);
    enter("c");
    assertThat(events).containsExactly("invalidate", "a", "b");
  }
}
