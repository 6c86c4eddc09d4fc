package io.flotilla.node.heap;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class ShrinkingQueueTest {
  private static long liveBytes() {
    System.gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  @Test
  void emptiedQueuesReleaseTheirArrays() {
    List<ShrinkingQueue<String>> queues =
        Stream.generate(ShrinkingQueue<String>::new).limit(100).toList();
    long before = liveBytes();

    for (ShrinkingQueue<String> queue : queues) {
      IntStream.range(0, 30_000).forEach(i -> queue.add("request"));
      queue.clear();
    }

    assertThat(liveBytes() - before).as("of 12 MB").isLessThan(2 << 20);
    assertThat(queues).allMatch(ShrinkingQueue::isEmpty);
  }

  @Test
  void orderIsKeptAcrossTheReplacement() {
    ShrinkingQueue<Integer> queue = new ShrinkingQueue<>();
    for (int size : new int[] {1000, 3, 1000}) {
      IntStream.range(0, size).forEach(queue::add);
      assertThat(queue.peekLast()).isEqualTo(size - 1).isEqualTo(queue.descendingIterator().next());
      for (int i = 0; i < size; i++) {
        assertThat(queue.remove()).isEqualTo(i);
      }
      assertThat(queue.peek()).isNull();
    }
  }
}
