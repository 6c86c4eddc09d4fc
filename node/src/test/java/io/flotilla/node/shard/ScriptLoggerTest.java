package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class ScriptLoggerTest {
  private long nowNanos;
  private int built;

  @Test
  void messagesBeyondTheRateAreNotBuilt() {
    ScriptLogger logger = new ScriptLogger(() -> nowNanos);
    Supplier<byte[]> message = () -> Ascii.bytes("message " + ++built);

    IntStream.range(0, 1000).forEach(i -> logger.log(3, message));
    assertThat(built).isEqualTo(ScriptLogger.MAX_LINES_PER_SECOND);

    nowNanos += TimeUnit.SECONDS.toNanos(1);
    logger.log(3, message);
    assertThat(built).isEqualTo(ScriptLogger.MAX_LINES_PER_SECOND + 1);
  }
}
