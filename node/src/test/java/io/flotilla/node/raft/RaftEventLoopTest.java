package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

/** The groups of a node share the event loop's wake-ups and its budget for applying entries. */
final class RaftEventLoopTest {
  private final Queue<Runnable> posted = new ArrayDeque<>();
  private final List<String> halts = new ArrayList<>();
  private final RaftEventLoop loop =
      new RaftEventLoop(posted::add, (reason, cause) -> halts.add(reason));
  private final List<Boolean> applied = new ArrayList<>();

  @Test
  void groupsShareOnePassAndItsBudget() {
    for (int pass = 0; pass < 2; pass++) {
      applied.clear();
      for (int group = 0; group < 4; group++) {
        loop.execute(() -> applied.add(loop.tryCharge(RaftEventLoop.APPLY_BUDGET / 2)));
      }
      assertThat(posted).hasSize(1);
      posted.remove().run();
      assertThat(applied).containsExactly(true, true, false, false);
    }
  }

  @Test
  void failingTaskDoesNotStopOtherGroups() {
    loop.execute(() -> {
      throw new IllegalStateException("expected by the test");
    });
    loop.execute(() -> applied.add(true));
    posted.remove().run();
    assertThat(applied).hasSize(1);
    assertThat(halts).isEmpty();
  }

  @Test
  void fatalErrorHaltsNode() {
    loop.execute(() -> {
      throw new OutOfMemoryError("expected by the test");
    });
    posted.remove().run();
    assertThat(halts).hasSize(1);
  }
}
