package io.flotilla.node.resp;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.heap.MemoryPool;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Encoded replies stay within the direct memory, however much heap is free. */
final class ReplyMemoryLimitTest {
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
