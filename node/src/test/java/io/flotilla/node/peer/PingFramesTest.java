package io.flotilla.node.peer;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.timing.MajorityClock.Reading;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

/** Pings carry clocks, also between this version and one without them. */
final class PingFramesTest {
  private static final Reading CLOCKS = new Reading(5, 6);

  @Test
  void pongHasTheRespondersClocks() {
    byte[] pong = PingFrames.pong(ByteBuffer.wrap(PingFrames.ping(4)), () -> CLOCKS);
    assertThat(PingFrames.decode(ByteBuffer.wrap(pong))).isEqualTo(new PingFrames.Pong(4, CLOCKS));
  }

  @Test
  void pingThatAnOlderVersionReturnsHasNoClocks() {
    assertThat(PingFrames.decode(ByteBuffer.wrap(PingFrames.ping(4))))
        .isEqualTo(new PingFrames.Pong(4, Reading.EMPTY));
  }

  @Test
  void olderVersionGetsItsPingBack() {
    byte[] ping = {1, 2, 3, 4, 5, 6, 7, 8};
    assertThat(PingFrames.pong(ByteBuffer.wrap(ping), () -> CLOCKS)).isEqualTo(ping);
  }
}
