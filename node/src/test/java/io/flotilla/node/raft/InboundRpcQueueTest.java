package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.raft.storage.SnapshotBytes;
import io.flotilla.node.raft.transport.InboundRpcQueue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests which RPCs reach a replica, in which order and on which thread. */
class InboundRpcQueueTest {
  private static final InboundRpcQueue.Check NO_CHECK = () -> {};
  private static final byte[] FILE = SnapshotBytes.of(new LogPosition(5, 100), new byte[100]);

  /** Tasks for the blocking executor; the test runs them explicitly. */
  private final Queue<Runnable> tasks = new ArrayDeque<>();

  @TempDir Path stagingDir;
  private FakeRatisReplica replica;
  private InboundRpcQueue queue;

  @BeforeEach
  void open() {
    replica = new FakeRatisReplica(stagingDir);
    queue = new InboundRpcQueue(replica.division(), tasks::add);
  }

  private void runTasks() {
    for (Runnable next = tasks.poll(); next != null; next = tasks.poll()) {
      next.run();
    }
  }

  @Test
  void leadersAppendRunsOnCallingThread() {
    AppendEntriesRequestProto append = append(5, 1, 1);
    CompletableFuture<AppendEntriesReplyProto> response = queue.tryAppend(append);
    assertThat(replica.appends).hasSize(1);
    assertThat(tasks).isEmpty();
    assertThat(response).isNotNull().isNotDone();
    replica.written(0, append);
    assertThat(response).isDone();
  }

  /** It would wait for Ratis's lock, which a vote may hold while the disk is slow. */
  @Test
  void appendIsQueuedWhileAnotherRpcRuns() {
    CompletableFuture<String> vote =
        queue.enqueue(() -> CompletableFuture.completedFuture("granted"));
    assertThat(queue.tryAppend(append(5, 1, 1))).isNull();
    CompletableFuture<AppendEntriesReplyProto> response =
        queue.enqueueAppend(append(5, 1, 1), NO_CHECK);
    assertThat(replica.appends).isEmpty();
    runTasks();
    assertThat(vote).isCompletedWithValue("granted");
    assertThat(replica.appends).hasSize(1);
    assertThat(response).isNotDone();
    assertThat(queue.tryAppend(append(5, 2, 2))).isNotNull();
  }

  @Test
  void newLeadersAppendIsQueuedAndCheckedFirst() {
    assertThat(queue.tryAppend(append(6, 1, 1))).isNull();
    CompletableFuture<AppendEntriesReplyProto> response =
        queue.enqueueAppend(
            append(6, 1, 1),
            () -> {
              throw new IOException("the disk is full");
            });
    runTasks();
    assertThat(response).isCompletedExceptionally();
    assertThat(replica.appends).isEmpty();
  }

  /** Ratis's log blocks the caller when its queue is full. */
  @Test
  void appendBeyondQueueLimitDoesNotRunInline() {
    var filling = queue.enqueueAppend(append(5, 1, InboundRpcQueue.MAX_QUEUED_ENTRIES), NO_CHECK);
    runTasks();
    assertThat(filling).isNotDone();
    long next = InboundRpcQueue.MAX_QUEUED_ENTRIES + 1;
    assertThat(queue.tryAppend(append(5, next, next))).isNull();
    var unused = queue.enqueueAppend(append(5, 1, 3), NO_CHECK);
    runTasks();
    assertThat(replica.appends).as("entries that are sent again need no capacity").hasSize(2);
  }

  /** A hung disk blocks the fsync of a new term, while the leader keeps resending its entries. */
  @Test
  @Tag("slow")
  void appendsDoNotAccumulateBehindABlockedRpc() {
    var blocked = queue.enqueueAppend(append(6, 1, 1), NO_CHECK);

    await().until(() -> queue.enqueueAppend(append(6, 1, 1), NO_CHECK).isCompletedExceptionally());
    assertThat(queue.install(chunk(0, false), NO_CHECK)).isCompletedExceptionally();

    runTasks();
    assertThat(blocked).isNotCompletedExceptionally();
    assertThat(queue.enqueueAppend(append(6, 1, 1), NO_CHECK)).isNotDone();
  }

  @Test
  void longAppendDoesNotRunInline() {
    assertThat(queue.tryAppend(append(5, 1, InboundRpcQueue.MAX_INLINE_ENTRIES + 1))).isNull();
    assertThat(queue.tryAppend(append(5, 1, InboundRpcQueue.MAX_INLINE_ENTRIES))).isNotNull();
  }

  /** A truncation fsyncs the durability marker on the appending thread. */
  @Test
  void appendThatMayTruncateDoesNotRunInline() {
    assertThat(queue.tryAppend(append(5, 1, 3))).isNotNull();
    replica.term = 6; // The new leader's heartbeat has arrived.

    assertThat(queue.tryAppend(append(6, 3, 4))).isNull();
    assertThat(queue.tryAppend(append(6, 1, 0))).as("a heartbeat").isNotNull();
    assertThat(queue.tryAppend(append(6, 4, 4))).isNotNull();
  }

  @Test
  void snapshotIsInstalledAfterFsyncAndPendingAppends() throws IOException {
    AppendEntriesRequestProto append = append(5, 1, 1);
    assertThat(queue.tryAppend(append)).isNotNull();
    CompletableFuture<InstallSnapshotReplyProto> first = queue.install(chunk(0, false), NO_CHECK);
    runTasks();
    assertThat(first).isDone();
    CompletableFuture<InstallSnapshotReplyProto> last = queue.install(chunk(1, true), NO_CHECK);
    runTasks();
    assertThat(replica.chunks).hasSize(2);
    assertThat(replica.chunks.getLast().getSnapshotChunk().getDone()).isFalse();
    assertThat(last).isNotDone();
    assertThat(stagedFile()).hasBinaryContent(FILE);

    replica.written(0, append);
    runTasks();
    assertThat(replica.chunks).hasSize(3);
    SnapshotChunkProto end = replica.chunks.getLast().getSnapshotChunk();
    assertThat(end.getDone()).isTrue();
    assertThat(end.getFileChunksList()).isEmpty();
    assertThat(stagingDir).as("the leftovers are deleted").isEmptyDirectory();
    assertThat(last.join().getRequestIndex()).as("the response identifies the chunk").isEqualTo(1);
  }

  /** The replica still receives appends during the fsync, which may take seconds. */
  @Test
  void snapshotFsyncDoesNotBlockAppends() {
    CompletableFuture<InstallSnapshotReplyProto> last = queue.install(chunk(1, true), NO_CHECK);
    tasks.remove().run();
    assertThat(tasks).as("the fsync task").hasSize(1);
    assertThat(queue.tryAppend(append(5, 1, 1))).isNotNull();
    assertThat(last).isNotDone();
  }

  /** Its response was lost. */
  @Test
  void resentChunkIsWrittenOnce() throws IOException {
    for (int number : new int[] {0, 1, 1}) {
      assertThat(deliver(chunk(number, false)).join().getRequestIndex()).isEqualTo(number);
    }
    assertThat(stagedFile()).hasBinaryContent(FILE);
  }

  @Test
  void incompleteSnapshotIsNotInstalled() {
    assertThat(deliver(chunk(0, true))).isCompletedExceptionally();
    assertThat(replica.chunks).noneMatch(chunk -> chunk.getSnapshotChunk().getDone());
  }

  @Test
  void chunksDoNotAccumulateBehindASlowDisk() {
    assertThat(IntStream.range(0, 1000).mapToObj(i -> queue.install(chunk(0, false), NO_CHECK)))
        .anyMatch(CompletableFuture::isCompletedExceptionally);
    runTasks();
    assertThat(deliver(chunk(0, false))).isCompleted();
  }

  @Test
  void firstChunkDeletesEarlierTransfers() throws IOException {
    Path left = Files.createDirectories(stagingDir.resolve("snapshot-earlier")).resolve("piece");
    Files.writeString(left, "some megabytes");
    InstallSnapshotRequestProto first = chunk(0, false);
    assertThat(deliver(first.toBuilder().setLeaderTerm(4).build())).isCompleted();
    assertThat(left).as("after a deposed leader's chunk").exists();

    assertThat(deliver(first)).isCompleted();
    assertThat(left).doesNotExist();
    assertThat(replica.chunks).hasSize(1);
  }

  /** The later transfer would remove the file that the earlier one is about to install. */
  @Test
  void laterTransferWaitsForAnInstallation() throws IOException {
    AppendEntriesRequestProto append = append(5, 1, 1);
    assertThat(queue.tryAppend(append)).isNotNull();
    assertThat(deliver(chunk(0, false))).isCompleted();
    CompletableFuture<InstallSnapshotReplyProto> earlier = deliver(chunk(1, true));
    InstallSnapshotRequestProto.Builder first = chunk(0, false).toBuilder();
    first.getSnapshotChunkBuilder().setRequestId("later");
    CompletableFuture<InstallSnapshotReplyProto> later = deliver(first.build());
    assertThat(later).isNotDone();
    assertThat(stagedFile()).hasBinaryContent(FILE);

    replica.written(0, append);
    runTasks();
    assertThat(earlier).isCompleted();
    assertThat(later).isCompleted();
  }

  @Test
  void leaderThatIsDeposedDuringTheVerificationInstallsNothing() {
    AppendEntriesRequestProto append = append(5, 1, 1);
    assertThat(queue.tryAppend(append)).isNotNull();
    assertThat(deliver(chunk(0, false))).isCompleted();
    CompletableFuture<InstallSnapshotReplyProto> last = deliver(chunk(1, true));

    replica.term = 6;
    replica.written(0, append);
    runTasks();
    assertThat(last.join().getResult()).isEqualTo(InstallSnapshotResult.NOT_LEADER);
    assertThat(replica.chunks).noneMatch(chunk -> chunk.getSnapshotChunk().getDone());
  }

  /** Ratis adopts the configuration in a chunk, whatever it responds. */
  @Test
  void staleConfigurationDoesNotReachRatis() {
    CompletableFuture<InstallSnapshotReplyProto> deposed =
        queue.install(chunk(1, false).toBuilder().setLeaderTerm(4).build(), NO_CHECK);
    runTasks();
    assertThat(deposed.join().getResult()).isEqualTo(InstallSnapshotResult.NOT_LEADER);
    assertThat(deposed.join().getTerm()).isEqualTo(5);
    assertThat(replica.chunks).isEmpty();

    assertThat(deliver(chunk(0, false))).isCompleted();
    assertThat(replica.chunks.getLast().hasLastRaftConfigurationLogEntryProto()).isTrue();
    replica.committed = 100;
    assertThat(deliver(chunk(1, false))).isCompleted();
    assertThat(replica.chunks.getLast().hasLastRaftConfigurationLogEntryProto()).isFalse();
  }

  private CompletableFuture<InstallSnapshotReplyProto> deliver(InstallSnapshotRequestProto chunk) {
    CompletableFuture<InstallSnapshotReplyProto> response = queue.install(chunk, NO_CHECK);
    runTasks();
    return response;
  }

  private Path stagedFile() throws IOException {
    return DurableFiles.list(stagingDir).getFirst().resolve("snapshot.5_100");
  }

  private static RaftRpcRequestProto leaderHeader() {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(FakeRatisReplica.LEADER.toByteString())
        .build();
  }

  private static AppendEntriesRequestProto append(long term, long first, long last) {
    AppendEntriesRequestProto.Builder append =
        AppendEntriesRequestProto.newBuilder().setServerRequest(leaderHeader()).setLeaderTerm(term);
    for (long i = first; i <= last; i++) {
      append.addEntries(LogEntryProto.newBuilder().setTerm(term).setIndex(i));
    }
    return append.build();
  }

  /** One of the two chunks of {@link #FILE}. */
  private static InstallSnapshotRequestProto chunk(int number, boolean last) {
    int half = FILE.length / 2;
    return InstallSnapshotRequestProto.newBuilder()
        .setServerRequest(leaderHeader())
        .setLeaderTerm(5)
        .setLastRaftConfigurationLogEntryProto(LogEntryProto.newBuilder().setIndex(7))
        .setSnapshotChunk(
            SnapshotChunkProto.newBuilder()
                .setRequestId("transfer")
                .setRequestIndex(number)
                .setTermIndex(TermIndexProto.newBuilder().setTerm(5).setIndex(100))
                .addFileChunks(
                    FileChunkProto.newBuilder()
                        .setOffset((long) number * half)
                        .setData(ByteString.copyFrom(FILE, number * half, half)))
                .setDone(last))
        .build();
  }
}
