package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.LocalLog;
import io.flotilla.statemachine.log.LogEntry;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class RetainedLogsTest {
  private static final long NOTHING = Long.MAX_VALUE;

  private final FakeArchive cluster = new FakeArchive();
  private final RetainedLogs retained = new RetainedLogs(1000, (1 << 20) / 20);
  private final FakeShard small = archiving(1, 300);
  private final FakeShard large = archiving(2, 700);

  private FakeShard archiving(int number, long backlogBytes) {
    FakeShard shard = new FakeShard(cluster, new GroupId(new UUID(0, number)));
    shard.commit(now -> new LogEntry.Archived(now, 1, true, 1));
    shard.purgeable = new LocalLog.Extent(backlogBytes, 1);
    return shard;
  }

  private List<Long> firstIndexes(long generation, boolean lowOnDisk) {
    retained.enforceLimits(List.of(small, large), generation, lowOnDisk);
    return Stream.of(small, large)
        .map(shard -> retained.firstIndex(shard.group(), shard.archiveState()))
        .toList();
  }

  @Test
  void overflowReleasesOnlyTheLargestBacklog() {
    assertThat(firstIndexes(1, false)).containsExactly(2L, 2L);
    large.purgeable = new LocalLog.Extent(701, 1);
    assertThat(firstIndexes(1, false)).containsExactly(2L, NOTHING);
    large.purgeable = new LocalLog.Extent(1, 10_000);
    assertThat(firstIndexes(1, false)).containsExactly(2L, NOTHING);
  }

  @Test
  void nearlyFullDiskReleasesAll() {
    assertThat(firstIndexes(1, true)).containsOnly(NOTHING);
  }

  @Test
  void onlyTheShardsOwnLogEndsTheRetention() {
    small.commit(now -> new LogEntry.Archived(now, 1, false, 1));

    assertThat(firstIndexes(0, false)).containsExactly(NOTHING, 2L);
    assertThat(firstIndexes(2, false)).containsOnly(0L);
  }
}
