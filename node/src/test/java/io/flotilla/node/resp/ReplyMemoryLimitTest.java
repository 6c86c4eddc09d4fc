package io.flotilla.node.resp;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.ReplyParts;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.testing.TestSeed;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Unsent replies reserve the heap that they occupy, and stay within the direct memory. */
final class ReplyMemoryLimitTest {
  @Test
  void repliesCountSharedPagesOnceAndWithoutPadding() {
    MemoryPool pool = new MemoryPool(1 << 30);
    ReplyMemoryLimit memory = new ReplyMemoryLimit(pool);
    PagedBytes pages = PagedBytes.copyOf(new byte[1 << 20], 1 << 20);

    ReplyMemoryLimit.Held first = memory.hold(new Reply.Bulk(pages));
    ReplyMemoryLimit.Held second = memory.hold(new Reply.Bulk(pages));
    assertThat(pool.reservedBytes()).isBetween(1L << 20, (1L << 20) + 1024);

    memory.release(first);
    memory.release(second);
    assertThat(pool.reservedBytes()).isZero();
  }

  @Test
  void sharedMessageIsChargedForEveryQueueThatItWaitsIn() {
    MemoryPool pool = new MemoryPool(1 << 30);
    ReplyMemoryLimit memory = new ReplyMemoryLimit(pool);
    Reply message = Reply.bulk(new byte[2000]);

    List<ReplyMemoryLimit.Held> queues =
        Stream.generate(() -> memory.hold(message)).limit(10_000).toList();
    assertThat(pool.reservedBytes()).isGreaterThan(10_000L * ReplyMemoryLimit.HOLDER_BYTES);
    queues.forEach(memory::release);
    assertThat(pool.reservedBytes()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"1, 0", "1, 1", "1, 3", "2, 1", "2, 4", "3, 2", "10, 1", "10, 2"})
  void repliesOfShortStringsReserveWhatTheyOccupy(int width, int depth) {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    SplittableRandom random = new SplittableRandom(TestSeed.get());
    var unused = tree(random, width, 1); // Loading classes allocates too.
    int count = 2000;
    long before = threads.getCurrentThreadAllocatedBytes();
    List<Reply> trees = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      trees.add(tree(random, width, depth));
    }
    long occupied = threads.getCurrentThreadAllocatedBytes() - before;
    Reply reply = Reply.array(trees);
    MemoryPool pool = new MemoryPool(1 << 30);

    var unusedHeld = new ReplyMemoryLimit(pool).hold(reply);

    assertThat(pool.reservedBytes()).as("at its connection").isBetween(occupied, 2 * occupied);
    assertThat(ReplyParts.heapBytes(reply, ReplySize.of(reply)))
        .as("behind another reply")
        .isBetween(occupied, 2 * occupied);
  }

  /** Up to a width of 10, no list grows, so the reply retains all that this allocates. */
  private static Reply tree(SplittableRandom random, int width, int depth) {
    if (depth == 0) {
      return Reply.bulk(new byte[random.nextInt(1, 24)]);
    }
    List<Reply> elements = new ArrayList<>();
    for (int i = 0; i < width; i++) {
      elements.add(tree(random, width, depth - 1));
    }
    return Reply.array(elements);
  }

  @ParameterizedTest
  @CsvSource({"500, false, false", "501, true, false", "1001, true, true"})
  void repliesWaitAtHalfOfTheDirectMemory(long bufferedBytes, boolean waits, boolean disconnects) {
    ReplyMemoryLimit memory = new ReplyMemoryLimit(new MemoryPool(1 << 30));
    memory.limitBuffers(1000);

    memory.addBuffered(bufferedBytes);

    assertThat(memory.isFull()).isEqualTo(waits);
    assertThat(memory.isFullForOthers()).isEqualTo(waits);
    assertThat(memory.isOverdrawn()).isEqualTo(disconnects);
  }
}
