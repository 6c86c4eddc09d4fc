package io.flotilla.bench.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.flotilla.statemachine.bytes.Ascii;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests how replies become latencies and errors. */
final class PendingRequestsTest {
  private static final long MILLI = 1_000_000;

  private final LoadStats stats = new LoadStats();
  private final PendingRequests pending = new PendingRequests(stats, true);

  private void reply(String replies, long millis) {
    pending.consume(ByteBuffer.wrap(Ascii.bytes(replies)), millis * MILLI);
  }

  @Test
  void repliesMayArriveOneByteAtATime() {
    for (int i = 0; i < 5; i++) {
      pending.add(0, false);
    }
    ByteBuffer in = ByteBuffer.allocate(32);
    for (byte next : Ascii.bytes("+OK\r\n$10\r\n-a\r\n-b\r\n-c\r\n$-1\r\n-OOM full\r\n:0\r\n")) {
      assertThat(pending.isEmpty()).isFalse();
      pending.consume(in.put(next).flip(), 0);
      in.compact();
    }

    assertThat(pending.isEmpty()).isTrue();
    assertThat(stats.errors()).isEqualTo(Map.of("missing key", 1L, "-OOM full", 1L));
  }

  @Test
  void pairEndsWithItsSecondReplyAndFailsWithEither() {
    for (String replies :
        List.of("+OK\r\n*2\r\n:1\r\n:1\r\n", "-OOM\r\n*2\r\n:1\r\n:2\r\n", "+OK\r\n-ERR\r\n")) {
      pending.add(0, true);
      for (int length = 0; length < replies.length(); length++) {
        reply(replies.substring(0, length), 0);
        assertThat(pending.isEmpty()).isFalse();
      }
      reply(replies, 0);
      assertThat(pending.isEmpty()).isTrue();
    }

    assertThat(stats.errors()).isEqualTo(Map.of("-OOM", 1L, "-ERR", 1L));
  }

  @Test
  void pauseCountsForEveryRequestThatItDelays() {
    for (int i = 0; i < 100; i++) {
      pending.add(i * MILLI, false);
    }
    reply("+OK\r\n".repeat(100), 100);

    assertThat(stats.percentileMillis(50)).isCloseTo(50, within(0.1));
    assertThat(stats.slowestMillis()).isCloseTo(100, within(0.1));
  }

  @Test
  void failedRequestsDoNotCountInTheRate() {
    for (int i = 0; i < 5; i++) {
      pending.add(0, false);
    }
    reply("+OK\r\n", 100);
    reply("$1\r\nx\r\n-TIMEOUT\r\n", 300);
    pending.failAll("closed", 600 * MILLI);
    stats.finish(1000 * MILLI);

    assertThat(stats.errorCount()).isEqualTo(3);
    assertThat(stats.perSecond()).isEqualTo(2);
  }
}
