package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.proto.changes.EntryChanges;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordedShard;
import io.flotilla.proto.nodes.ShardPosition;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.changes.ChangeRecorder;
import io.flotilla.statemachine.keyspace.Keyspace;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

final class ChangeLogsTest {

  private static final GroupId GROUP = new GroupId(new UUID(1, 2));

  private final AtomicLong nanos = new AtomicLong();
  private final MemoryPool pool = new MemoryPool(64 << 20);
  private final ChangeLogs logs = new ChangeLogs(pool, nanos::get);
  private final ChangeLogs.Log log = logs.open(GROUP);
  private final ChangeRecorder recorder = new ChangeRecorder();
  private final Keyspace keyspace = new Keyspace(new SipHash(1, 2));

  private void apply(long index, int bytes) {
    log.beforeEntry(index, recorder);
    recorder.removed(keyspace, new byte[bytes]);
    log.afterEntry(index, recorder);
  }

  private static ShardPosition position(long index) {
    return ShardPosition.newBuilder().setGroupId(GROUP.toString()).setIndex(index).build();
  }

  private RecordedShard lease(String stream, long received) {
    RecordChangesRequest request =
        RecordChangesRequest.newBuilder()
            .setReplicationId(stream)
            .addReceived(position(received))
            .build();
    return logs.renew(request, group -> true).getShards(0);
  }

  private List<Long> read(long after) throws IOException, InterruptedException {
    return logs.read(position(after), Duration.ZERO).getEntriesList().stream()
        .map(EntryChanges::getIndex)
        .toList();
  }

  @Test
  void keepsWhatTheSlowestStreamNeeds() throws Exception {
    lease("slow", -1);
    for (int index = 0; index < 5; index++) {
      apply(index, 10);
    }
    lease("fast", 4);
    lease("slow", 2);

    assertThat(read(2)).containsExactly(3L, 4L);
    assertThatThrownBy(() -> read(1)).hasMessageContaining("lacks the change records");
  }

  @Test
  void expiredLeaseFreesItsRecordsAndLeavesAGap() {
    lease("dead", -1);
    apply(0, 10);

    nanos.addAndGet(ChangeLogs.LEASE.toNanos());
    logs.trim();
    log.beforeEntry(1, recorder);
    log.afterEntry(1, recorder);

    assertThat(pool.reservedBytes()).isZero();
    assertThat(lease("dead", -1).getAfterIndex()).isEqualTo(1);
  }

  @Test
  void oldestRecordsGoWhenMemoryIsShort() throws Exception {
    lease("stalled", -1);
    for (int index = 0; index < 100; index++) {
      apply(index, 1 << 20);
    }

    assertThat(pool.reservedBytes()).isLessThanOrEqualTo(pool.limitBytes(MemoryUse.CHANGE_RECORDS));
    assertThat(lease("stalled", -1).getLoss()).contains("free memory");
    assertThat(read(98)).containsExactly(99L);
    assertThatThrownBy(() -> read(-1)).isInstanceOf(IOException.class);
  }

  @Test
  void installedSnapshotIsAGapButAReloadedOneIsNot() throws Exception {
    lease("stream", -1);
    apply(0, 10);
    apply(1, 10);

    log.restored(0);
    log.beforeEntry(1, recorder);
    log.afterEntry(1, recorder);
    assertThat(read(-1)).containsExactly(0L, 1L);

    log.restored(7);
    assertThatThrownBy(() -> read(1)).isInstanceOf(IOException.class);
    assertThat(read(7)).isEmpty();
  }

  @Test
  void removedReplicaCanBeReadToItsEnd() throws Exception {
    lease("stream", -1);
    apply(0, 10);
    log.close();

    assertThat(read(-1)).containsExactly(0L);
    assertThatThrownBy(() -> read(0)).hasMessageContaining("no replica");
  }

  @Test
  void removedReplicaIsNotKeptForAStreamThatNeverReadsIt() throws Exception {
    RecordChangesRequest elsewhere =
        RecordChangesRequest.newBuilder()
            .setReplicationId("stream")
            .addReceived(ShardPosition.newBuilder().setGroupId("another").setIndex(5))
            .build();
    logs.renew(elsewhere, group -> true);
    apply(0, 10);
    log.close();

    nanos.addAndGet(ChangeLogs.LEASE.toNanos() - 1);
    logs.renew(elsewhere, group -> true);
    assertThat(read(-1)).as("while the stream may yet learn of the shard").containsExactly(0L);

    nanos.incrementAndGet();
    assertThat(logs.renew(elsewhere, group -> true).getShardsList()).isEmpty();
    assertThat(pool.reservedBytes()).isZero();
  }
}
