package io.flotilla.statemachine.scripting;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;

/** Tests that the work of {@code string.format} is linear in the length of its format. */
final class StringFormatTest {
  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  private static final int TEXT_BYTES = 100_000;
  private static final int SPECIFIERS = 1_000;

  /** The arguments and the result take a few times the format's length; a copy each takes 1,000. */
  private static final long MAX_ALLOCATED_BYTES = 50L * TEXT_BYTES;

  @Test
  void formatIsNotCopiedForEachSpecifier() {
    String script =
        """
        local text, count = string.rep('x', %d), %d
        local numbers = {}
        for i = 1, count do numbers[i] = 7 end
        local result = string.format(text .. string.rep('%%-+3d', count), unpack(numbers))
        return result == text .. string.rep('+7 ', count)
        """
            .formatted(TEXT_BYTES, SPECIFIERS);
    Scripts.run(script); // class loading also allocates

    long before = THREADS.getCurrentThreadAllocatedBytes();
    String result = Scripts.run(script);
    long allocated = THREADS.getCurrentThreadAllocatedBytes() - before;

    assertThat(result).isEqualTo("true");
    assertThat(allocated).isLessThan(MAX_ALLOCATED_BYTES);
  }
}
