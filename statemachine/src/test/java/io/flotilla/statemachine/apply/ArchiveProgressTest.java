package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.archive.Flush;
import io.flotilla.statemachine.log.LogEntry;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ArchiveProgressTest {
  private final PlainShard shard = new PlainShard().raised();

  @Test
  void recordsNothingWithoutAnArchive() {
    shard.run(0, "FLUSHALL");
    assertThat(shard.machine.archiveState().getSerializedSize()).isZero();
  }

  @Test
  void recordsEveryFlushThatRan() {
    archived(1, true, -1);
    shard.nowMillis += 5;
    shard.runAtClusterPort("flushall async");
    assertThat(flushes()).containsExactly(lastEntry(-1));
    assertFlushes(() -> shard.run(3, "FLUSHDB"), 3);
    assertFlushes(() -> shard.exec(4, "FLUSHDB", "SELECT 2", "FLUSHDB", "FLUSHDB"), 2, 4);
    assertFlushes(() -> shard.run(5, "EVAL redis.call('flushdb') 0"), 5);
    assertFlushes(() -> shard.run(0, "FLUSHALL NOW"));
    assertFlushes(() -> shard.run(0, "SCRIPT FLUSH"));
    assertFlushes(() -> shard.run(0, "SET FLUSHALL 1"));
  }

  @Test
  void progressDropsOnlyArchivedFlushes() {
    archived(1, true, -1);
    shard.run(0, "FLUSHALL");
    long first = shard.machine.appliedIndex();
    shard.run(0, "FLUSHALL");
    Flush second = lastEntry(-1);
    archived(1, true, first);
    assertThat(flushes()).containsExactly(second);
  }

  @Test
  void lateAndDuplicateEntriesChangeNothing() {
    archived(2, true, 3);
    archived(2, true, 1);
    archived(1, true, 5);
    archived(1, false, 5);
    assertThat(shard.machine.archiveState().getIndex()).isEqualTo(3);

    shard.run(0, "FLUSHALL");
    archived(2, false, 3);
    archived(2, true, 4);
    assertThat(shard.machine.archiveState().getOn()).isFalse();
    assertThat(flushes()).isEmpty();
  }

  @Test
  void newArchiveDoesNotInheritProgress() {
    archived(1, true, 4);
    archived(2, true, 1);
    assertThat(shard.machine.archiveState().getIndex()).isEqualTo(1);
  }

  @Test
  void frequentFlushesAreBoundedAndSpareOtherDatabases() {
    archived(1, true, -1);
    shard.run(1, "FLUSHDB");
    Flush earliest = lastEntry(1);
    Flush all = earliest;
    for (int i = 0; i < 2 * ArchiveProgress.MAX_FLUSHES_PER_DATABASE; i++) {
      if (i == ArchiveProgress.MAX_FLUSHES_PER_DATABASE) {
        shard.run(0, "FLUSHALL");
        all = lastEntry(-1);
      }
      shard.run(1, "FLUSHDB");
    }
    assertThat(flushes())
        .hasSize(ArchiveProgress.MAX_FLUSHES_PER_DATABASE + 1)
        .startsWith(earliest)
        .endsWith(all, lastEntry(1));
  }

  @Test
  void survivesSnapshot() throws IOException {
    archived(7, true, 2);
    shard.run(3, "FLUSHDB");
    shard.run(0, "FLUSHALL");
    PlainShard restored = new PlainShard();
    restored.restore(shard.snapshot());
    assertThat(restored.machine.archiveState()).isEqualTo(shard.machine.archiveState());
    assertThat(restored.machine.archiveState().getFlushesCount()).isEqualTo(2);
  }

  private void assertFlushes(Runnable entry, Integer... databases) {
    archived(1, true, shard.machine.appliedIndex());
    entry.run();
    assertThat(flushes()).isEqualTo(List.of(databases).stream().map(this::lastEntry).toList());
  }

  private void archived(long generation, boolean on, long index) {
    shard.apply(new LogEntry.Archived(shard.nowMillis, generation, on, index));
  }

  private List<Flush> flushes() {
    return shard.machine.archiveState().getFlushesList();
  }

  private Flush lastEntry(int database) {
    return Flush.newBuilder()
        .setIndex(shard.machine.appliedIndex())
        .setTimeMillis(shard.nowMillis)
        .setDatabase(database)
        .build();
  }
}
