package io.flotilla.node.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.ScheduledSnapshot;
import io.flotilla.proto.nodes.CutEffects;
import java.io.IOException;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** Backups can pin only a few snapshots of a replica, and reserve the effects that they keep. */
final class LocalBackupSnapshotsTest {
  private static final GroupId SHARD = new GroupId(new UUID(0, 1));
  private static final int MIB = 1 << 20;

  private final LocalBackupSnapshots snapshots = new LocalBackupSnapshots(this::reserve);
  private long freeBytes = 3L * MIB;

  private boolean reserve(long bytes) {
    boolean fits = bytes <= freeBytes;
    freeBytes -= fits ? bytes : 0;
    return fits;
  }

  private static ScheduledSnapshot scheduled() {
    ScheduledSnapshot snapshot = new ScheduledSnapshot(() -> false, 0);
    snapshot.scheduled().complete(null);
    return snapshot;
  }

  private static CutEffects effects(int bytes) {
    CutEffects.Builder effects = CutEffects.newBuilder();
    effects.addChunksBuilder().setContent(ByteString.copyFrom(new byte[bytes]));
    return effects.build();
  }

  @Test
  void excessSnapshotIsCanceled() throws IOException {
    for (int id = 1; id <= LocalBackupSnapshots.MAX_PER_REPLICA; id++) {
      snapshots.add(SHARD, id, scheduled());
    }
    ScheduledSnapshot excess = scheduled();

    assertThatThrownBy(() -> snapshots.add(SHARD, 100, excess))
        .hasMessageContaining("already keeps");

    assertThat(excess.pinned()).isCompletedExceptionally();
    snapshots.add(new GroupId(new UUID(0, 2)), 100, scheduled());
    snapshots.release(SHARD, 1);
    snapshots.add(SHARD, 100, scheduled());
  }

  @Test
  void snapshotThatWasNeverPinnedDoesNotCount() throws IOException {
    for (int id = 1; id <= LocalBackupSnapshots.MAX_PER_REPLICA; id++) {
      ScheduledSnapshot expired = scheduled();
      snapshots.add(SHARD, id, expired);
      expired.pinned().completeExceptionally(new IOException("expired"));
    }
    ScheduledSnapshot next = scheduled();

    snapshots.add(SHARD, 100, next);

    assertThat(next.pinned()).isNotDone();
  }

  @Test
  void effectsAreReservedUntilTheRelease() throws IOException {
    snapshots.add(SHARD, 1, scheduled());
    snapshots.addEffects(SHARD, 1, effects(3 * MIB));

    assertThatThrownBy(() -> snapshots.addEffects(SHARD, 1, effects(MIB)))
        .hasMessageContaining("no space");

    snapshots.release(SHARD, 1);
    assertThat(freeBytes).isEqualTo(3L * MIB);
  }

  @Test
  void smallEffectsNeedNoFreeMemory() throws IOException {
    freeBytes = 0;
    snapshots.add(SHARD, 1, scheduled());

    snapshots.addEffects(SHARD, 1, effects(MIB));

    assertThat(freeBytes).isZero();
  }
}
