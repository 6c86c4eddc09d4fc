package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class OffsetReporterTest {
  private final Queue<Runnable> tasks = new ArrayDeque<>();
  private final List<Long> received = new ArrayList<>();
  private final OffsetReporter reporter = new OffsetReporter(tasks::add, this::receive);

  /** A thousand more offsets arrive while the receiver is blocked with offset 2. */
  private void receive(long offset) {
    if (offset == 2) {
      LongStream.rangeClosed(3, 1_002).forEach(reporter::add);
    }
    received.add(offset);
  }

  @Test
  void offsetsBehindABlockedReceiverStartNoTask() {
    reporter.add(1);
    reporter.add(2);
    tasks.remove().run();

    assertThat(tasks).isEmpty();
    assertThat(received).containsExactly(2L, 1_002L);

    reporter.add(1_003);
    reporter.add(-1);
    tasks.remove().run();
    assertThat(received).endsWith(1_003L);
  }
}
