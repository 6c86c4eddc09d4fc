package io.flotilla.node.resp;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

final class DecodingTurnsTest implements ConnectionLoop {
  private static final int TURNS_PER_PASS = 10;

  private final Queue<Runnable> timers = new ArrayDeque<>();
  private final Queue<Runnable> tasks = new ArrayDeque<>();
  private final List<Character> log = new ArrayList<>();
  private long nanos;
  private final DecodingTurns turns = new DecodingTurns(this, () -> nanos);

  @Test
  void endlessPipelinesGetATurnInEachPassAndShareItsTime() {
    "abc".chars().forEach(name -> decode((char) name));
    for (int pass = 1; pass < 6; pass++) {
      assertThat(log).hasSize(pass * (TURNS_PER_PASS + 3));
      assertThat(log.subList(log.size() - TURNS_PER_PASS - 3, log.size())).contains('a', 'b', 'c');
      timers.remove().run();
      while (!tasks.isEmpty()) {
        tasks.remove().run();
      }
    }

    for (char name : "abc".toCharArray()) {
      assertThat(log).filteredOn(each -> each == name).hasSize(2 * (TURNS_PER_PASS + 3));
    }
  }

  private void decode(char name) {
    do {
      log.add(name);
      nanos += DecodingTurns.PASS_NANOS / TURNS_PER_PASS;
    } while (turns.mayContinue());
    turns.await(() -> decode(name));
  }

  @Override
  public void execute(Runnable task) {
    tasks.add(task);
  }

  @Override
  public void schedule(Runnable task, long delayNanos) {
    timers.add(task);
  }

  @Override
  public boolean isOnLoop() {
    return true;
  }
}
