package io.flotilla.node.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.guards.FaultReport;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class FaultFramesTest {
  private static final FaultReport REPORT =
      new FaultReport(
          LeaderFitness.CUT_OFF,
          true,
          70_000,
          60,
          Map.of(
              new NodeId("a".repeat(40)),
              FaultReport.Port.RAFT,
              new NodeId("b".repeat(40)),
              FaultReport.Port.ADMIN));

  private final byte[] frame = FaultFrames.encode(REPORT, 0);

  @Test
  void reportIsDecodedDespiteFieldsOfALaterVersion() {
    assertThat(FaultFrames.decode(ByteBuffer.wrap(Arrays.copyOf(frame, frame.length + 3))))
        .isEqualTo(REPORT);
  }

  @Test
  void nodeOfEarlierVersionDoesNotCountAsPrompt() {
    assertThat(FaultFrames.decode(ByteBuffer.wrap(frame, 0, frame.length - 1)).delayPercent())
        .isEqualTo(100);
  }

  @Test
  void truncatedFrameIsRejected() {
    for (int length = 0; length < frame.length - 1; length++) {
      ByteBuffer truncated = ByteBuffer.wrap(frame, 0, length);
      assertThatThrownBy(() -> FaultFrames.decode(truncated))
          .isInstanceOf(MalformedFrameException.class);
    }
  }
}
