package io.flotilla.node.resp;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.reply.Reply;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Encoded replies stay within the direct memory, however much heap is free. */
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
