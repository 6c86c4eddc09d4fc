package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.SizeInBytes;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Shows why {@code DurableAppendAcks} exists: Ratis's log reports entries as written before they
 * are. If a Ratis release fixes this, the test fails and the workaround can be removed.
 */
class RatisAcksBeforeFsyncTest {
  /** Completing this lets the log fsync. */
  private volatile CompletableFuture<Void> fsyncGate = new CompletableFuture<>();

  /** Completing this lets the log truncate. */
  private final CompletableFuture<Void> truncateGate = new CompletableFuture<>();

  private SegmentedRaftLog log;

  @BeforeEach
  void open(@TempDir Path dir) throws IOException {
    RaftProperties properties =
        RatisSettings.properties(RaftSettings.defaults(), "127.0.0.1", 7000, dir);
    RaftStorage storage =
        RaftStorage.newBuilder()
            .setDirectory(dir.resolve("group").toFile())
            .setOption(RaftStorage.StartupOption.FORMAT)
            .setStorageFreeSpaceMin(SizeInBytes.valueOf(0))
            .build();
    storage.initialize();
    log =
        SegmentedRaftLog.newBuilder()
            .setMemberId(
                RaftGroupMemberId.valueOf(RaftPeerId.valueOf("n1"), RaftGroupId.randomId()))
            .setStateMachine(new SlowDisk())
            .setStorage(storage)
            .setProperties(properties)
            .build();
    log.open(-1, null);
  }

  @AfterEach
  void close() throws IOException {
    fsyncGate.complete(null);
    truncateGate.complete(null);
    log.close();
  }

  @Test
  void resentEntriesReturnNoFutures() {
    assertThat(log.append(List.of(entry(1, 0)))).hasSize(1);
    assertThat(log.append(List.of(entry(1, 0)))).isEmpty();
    assertThat(log.getFlushIndex()).isEqualTo(-1);
  }

  @Test
  void entryAfterTruncationCompletesBeforeFsync() {
    List<CompletableFuture<Long>> old =
        log.append(List.of(entry(1, 0), entry(1, 1), entry(1, 2), entry(1, 3)));
    fsyncGate.complete(null);
    old.forEach(CompletableFuture::join);

    fsyncGate = new CompletableFuture<>();
    List<CompletableFuture<Long>> replacing = log.append(List.of(entry(2, 1)));
    List<CompletableFuture<Long>> next = log.append(List.of(entry(2, 2)));
    truncateGate.complete(null);
    await().until(() -> replacing.stream().allMatch(CompletableFuture::isDone));
    assertThat(log.getFlushIndex()).isLessThan(1);
    assertThat(next).noneMatch(CompletableFuture::isDone);
  }

  private static LogEntryProto entry(long term, long index) {
    return LogEntryProto.newBuilder()
        .setTerm(term)
        .setIndex(index)
        .setStateMachineLogEntry(
            StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFromUtf8("x")))
        .build();
  }

  /** Ratis calls it before each of its own flushes and truncations. */
  private final class SlowDisk extends BaseStateMachine {
    @Override
    public CompletableFuture<Void> flush(long index) {
      return fsyncGate;
    }

    @Override
    public CompletableFuture<Void> truncate(long index) {
      return truncateGate;
    }
  }
}
