package io.flotilla.node.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.admin.ClockOffset;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.nodes.LocalStatusResponse;
import org.junit.jupiter.api.Test;

/** The clock offset that a status call measures. */
final class NodeRpcClientTest {
  private static NodeStatus measure(long sentMillis, long remoteMillis, long receivedMillis) {
    LocalStatusResponse response =
        LocalStatusResponse.newBuilder().setWallMillis(remoteMillis).build();
    return NodeRpcClient.withClockOffset(response, sentMillis, receivedMillis).getNode();
  }

  @Test
  void offsetIsFromTheMiddleOfTheCall() {
    assertThat(measure(10_000, 7_020, 10_040).getClock())
        .isEqualTo(ClockOffset.newBuilder().setMillis(-3_000).setErrorMillis(20).build());
  }

  @Test
  void offsetIsAbsentForAnOlderNodeOrAfterTheClockWentBack() {
    assertThat(measure(10_000, 0, 10_040).hasClock()).isFalse();
    assertThat(measure(10_000, 10_020, 9_000).hasClock()).isFalse();
  }
}
