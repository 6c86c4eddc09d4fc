package io.flotilla.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.admin.ClusterStatus;
import org.junit.jupiter.api.Test;

final class WalkTimeoutTest {
  @Test
  void growsWithFullestHeap() {
    ClusterStatus.Builder status = ClusterStatus.newBuilder();
    status.addNodesBuilder().setHeapUsedBytes(100 << 20);
    assertThat(ChangeCommands.walkTimeout(status.build())).hasMinutes(2);
    status.addNodesBuilder().setHeapUsedBytes(12L << 30);
    assertThat(ChangeCommands.walkTimeout(status.build())).hasMinutes(26);
  }
}
