package io.flotilla.node.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.impl.FileListSnapshotInfo;
import org.junit.jupiter.api.Test;

final class SnapshotTransfersTest {
  private static final NodeId FOLLOWER = new NodeId("a".repeat(40));

  private final SnapshotInfo begun = new FileListSnapshotInfo(List.of(), 1, 10);
  private final SnapshotInfo latest = new FileListSnapshotInfo(List.of(), 1, 20);
  private long nowNanos;
  private final SnapshotTransfers transfers = new SnapshotTransfers(() -> nowNanos);

  @Test
  void earlierSnapshotIsResumedOnlyIfTheLogContinuesIt() {
    transfers.onChunkAccepted(FOLLOWER, begun);
    assertThat(transfers.choose(FOLLOWER, latest, index -> index >= 10)).isSameAs(begun);
    assertThat(transfers.choose(FOLLOWER, latest, index -> index >= 11)).isSameAs(latest);
  }

  @Test
  void installationReleasesTheFileButNotTheLog() {
    transfers.onChunkAccepted(FOLLOWER, begun);
    transfers.onMatched(FOLLOWER, 3);
    assertThat(transfers.snapshotIndexes()).containsExactly(10L);
    transfers.onMatched(FOLLOWER, 10);
    assertThat(transfers.snapshotIndexes()).isEmpty();
    assertThat(transfers.firstIndexes()).containsExactly(10L);
  }

  @Test
  void lowDiskReleasesTheFileOfARunningTransfer() {
    transfers.onChunkAccepted(FOLLOWER, begun);
    assertThat(transfers.isKept(begun, latest)).isTrue();

    assertThat(transfers.setLowOnDisk(true)).isTrue();
    assertThat(transfers.setLowOnDisk(true)).isFalse();
    transfers.onChunkAccepted(FOLLOWER, begun);
    assertThat(transfers.snapshotIndexes()).isEmpty();
    assertThat(transfers.choose(FOLLOWER, latest, index -> true)).isSameAs(latest);
    assertThat(transfers.isKept(begun, latest)).isFalse();
    assertThat(transfers.isKept(latest, latest)).isTrue();

    assertThat(transfers.setLowOnDisk(false)).isFalse();
    transfers.onChunkAccepted(FOLLOWER, latest);
    assertThat(transfers.snapshotIndexes()).containsExactly(20L);
  }

  @Test
  void transferWithoutProgressExpires() {
    transfers.onChunkAccepted(FOLLOWER, begun);
    nowNanos += SnapshotTransfers.EXPIRY_NANOS;
    assertThat(transfers.firstIndexes()).containsExactly(10L);
    nowNanos++;
    assertThat(transfers.firstIndexes()).isEmpty();
    assertThat(transfers.choose(FOLLOWER, latest, index -> true)).isSameAs(latest);
  }
}
