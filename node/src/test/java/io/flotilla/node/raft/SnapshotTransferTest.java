package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Transfers a snapshot of several chunks over an unreliable link. */
@Tag("cluster")
class SnapshotTransferTest {
  /** With this many entries a snapshot has 22 MB. */
  private static final int ENTRIES = 370;

  private static final String TEXT = "x".repeat(60_000);

  private RaftCluster cluster;
  private GroupId group;
  private NodeId lagging;
  private LogPosition last;
  private Path stagingDir;
  private final AtomicInteger sent = new AtomicInteger();

  /** The data in the chunks that were passed on to the follower. */
  private final AtomicLong deliveredBytes = new AtomicLong();

  /** The link is down for chunks that begin at or beyond this offset. */
  private final AtomicLong brokenAt = new AtomicLong(Long.MAX_VALUE);

  private final AtomicBoolean broken = new AtomicBoolean();

  @BeforeEach
  void leaveOneBehind(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable());
    group = cluster.createGroup();
    lagging = cluster.others(cluster.leader(group)).getFirst();
    last = LaggingReplica.leaveBehind(cluster, group, lagging, ENTRIES, TEXT);
    stagingDir = cluster.groupDirectory(lagging, group).resolve("tmp");
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void transferResumesAfterBrokenLinks() throws Exception {
    startWithLinkBrokenAt(5_000_000);
    breakLinkAt(12_000_000);
    assertCatchesUpAfterReceiving(snapshotBytes(), last);
    assertThat(cluster.journal(lagging, group).entries()).hasSize(ENTRIES + 1);
  }

  @Test
  void transferResumesInALaterTerm() throws Exception {
    startWithLinkBrokenAt(12_000_000);
    NodeId first = cluster.leader(group);
    brokenAt.set(0);
    cluster.transferLeadership(group, otherThan(first));
    cluster.transferLeadership(group, first);
    assertCatchesUpAfterReceiving(snapshotBytes(), last);
  }

  @Test
  void anotherLeaderResumesAnEqualFile() throws Exception {
    startWithLinkBrokenAt(12_000_000);
    cluster.transferLeadership(group, otherThan(cluster.leader(group)));
    assertCatchesUpAfterReceiving(snapshotBytes(), last);
  }

  /** Meanwhile, the first leader is a follower, and takes more snapshots than it retains. */
  @Test
  void leaderResumesItsSnapshotDespiteNewerOnesAndAnotherLeader() throws Exception {
    NodeId first = cluster.leader(group);
    NodeId second = otherThan(first);
    long bytes = snapshotBytes();
    cluster.write(group, "only in the second leader's snapshot");
    cluster.awaitApplied(second, group, last.index() + 1);
    cluster.host(second).takeSnapshot(group).join();
    startWithLinkBrokenAt(12_000_000);
    long fromFirst = deliveredBytes.get();

    brokenAt.set(0);
    cluster.transferLeadership(group, second);
    breakLinkAt(5_000_000);
    await().until(() -> deliveredBytes.get() >= fromFirst + 5_000_000);
    brokenAt.set(0);
    LogPosition end = last;
    for (int i = 0; i < 3; i++) {
      end = writeAndSnapshot(5);
      cluster.awaitApplied(first, group, end.index());
      cluster.host(first).takeSnapshot(group).join();
    }
    cluster.transferLeadership(group, first);

    assertCatchesUpAfterReceiving(deliveredBytes.get() - fromFirst + bytes, end);
    assertThat(cluster.snapshots(lagging, group).latestIndex()).isEqualTo(last.index());
    await("the sent file's deletion")
        .until(() -> cluster.snapshots(first, group).named().size() == 2);
  }

  @Test
  void damagedPartIsNeverInstalled() throws Exception {
    startWithLinkBrokenAt(5_000_000);
    Path part = DurableFiles.list(DurableFiles.list(stagingDir).getFirst()).getFirst();
    try (RandomAccessFile file = new RandomAccessFile(part.toFile(), "rw")) {
      await().until(() -> file.length() > 1000);
      file.seek(1000);
      file.write('y');
    }
    assertCatchesUpAfterReceiving(2 * snapshotBytes(), last);
    assertThat(cluster.journal(lagging, group).entries())
        .isEqualTo(cluster.journal(cluster.leader(group), group).entries());
  }

  /** Version 0.3.0 passes each chunk to Ratis, which checks their order and the MD5 sum. */
  @Test
  void followerThatCannotResumeGetsEveryChunkInOrder() throws Exception {
    Set<String> transfers = ConcurrentHashMap.newKeySet();
    CompletableFuture<RaftServerProtocol> follower = new CompletableFuture<>();
    cluster.interceptRequests((to, subject, body, request) -> {
      if (subject != Subject.SNAPSHOT) {
        return request.get();
      }
      if (!follower.isDone() || sent.incrementAndGet() == 3) {
        throw new IOException("the link broke");
      }
      InstallSnapshotRequestProto chunk = InstallSnapshotRequestProto.parseFrom(body);
      transfers.add(chunk.getSnapshotChunk().getRequestId());
      return CompletableFuture.completedFuture(
          follower.join().installSnapshot(chunk).toByteArray());
    });
    cluster.start(lagging);
    await().until(() -> cluster.log(lagging, group).leader() != null);
    follower.complete((RaftServerProtocol) cluster.division(lagging, group));

    cluster.awaitApplied(lagging, group, last.index());
    assertThat(transfers).hasSize(1);
  }

  @Test
  void logIsRetainedForAFollowerThatIsInstalling() throws Exception {
    CompletableFuture<Void> resumed = startAndHoldSecondChunk();
    LogPosition end = writeAndSnapshot(20);
    // The deleter would wait for the purge of a linked segment, and block the next snapshot.
    Path links = cluster.groupDirectory(cluster.leader(group), group).resolve("flotilla/spent");
    assertThat(DurableFiles.list(links))
        .map(link -> link.getFileName().toString())
        .filteredOn(name -> name.startsWith("log_"))
        .noneMatch(name -> Long.parseLong(name.substring(name.indexOf('-') + 1)) > last.index());
    resumed.complete(null);

    cluster.awaitApplied(lagging, group, end.index());
    assertThat(cluster.snapshots(lagging, group).latestIndex()).isEqualTo(last.index());

    writeAndSnapshot(1);
    await("a purged log")
        .until(() -> cluster.status(cluster.leader(group), group).logFirst() > last.index() + 1);
  }

  @Test
  void lowDiskSpaceEndsTheRetention() throws Exception {
    CompletableFuture<Void> resumed = startAndHoldSecondChunk();
    NodeId leader = cluster.leader(group);
    writeAndSnapshot(20);
    cluster.host(leader).setDiskSpace(DiskSpace.LOW);
    long first = cluster.status(leader, group).logFirst();
    assertThat(first).isGreaterThan(last.index() + 1);

    LogPosition end = writeAndSnapshot(20);
    assertThat(cluster.status(leader, group).logFirst()).isGreaterThan(first);
    resumed.complete(null);
    cluster.awaitApplied(lagging, group, end.index());
  }

  @Test
  void nearlyLowDiskKeepsTheFileAndTheLogOfATransfer() throws Exception {
    NodeId leader = cluster.leader(group);
    cluster.host(leader).setDiskSpace(DiskSpace.NEARLY_LOW);
    startWithLinkBrokenAt(12_000_000);
    long bytes = snapshotBytes();
    LogPosition end = writeAndSnapshot(20);
    cluster.host(leader).setDiskSpace(DiskSpace.NEARLY_LOW);

    assertCatchesUpAfterReceiving(bytes, end);
    assertThat(cluster.snapshots(lagging, group).latestIndex()).isEqualTo(last.index());
    await()
        .untilAsserted(() -> {
          cluster.host(leader).setDiskSpace(DiskSpace.NEARLY_LOW);
          assertThat(cluster.snapshots(leader, group).named()).hasSize(1);
          assertThat(cluster.status(leader, group).logFirst()).isGreaterThan(last.index() + 1);
        });
  }

  @Test
  void transferDelaysASnapshotThatFreesSpaceUntilTheDiskIsLow() throws Exception {
    NodeId leader = cluster.leader(group);
    startWithLinkBrokenAt(5_000_000);
    for (int i = 0; i < 80; i++) { // More than the smallest gain that is worth a snapshot.
      cluster.write(group, TEXT);
    }

    cluster.host(leader).setDiskSpace(DiskSpace.NEARLY_LOW);
    cluster.host(leader).snapshotToFreeSpace(() -> Long.MAX_VALUE);
    assertThat(cluster.snapshots(leader, group).latestIndex()).isEqualTo(last.index());

    cluster.host(leader).setDiskSpace(DiskSpace.LOW);
    cluster.host(leader).snapshotToFreeSpace(() -> Long.MAX_VALUE);
    assertThat(cluster.snapshots(leader, group).latestIndex()).isGreaterThan(last.index());
  }

  /** Ratis's election timer is off while it counts an operation as outstanding. */
  @Test
  void restartDuringATransferLeavesNoOperationOutstanding() throws Exception {
    CompletableFuture<Void> resumed = startAndHoldSecondChunk();
    cluster.stop(lagging);
    cluster.start(lagging);
    await().until(() -> cluster.log(lagging, group).leader() != null);
    resumed.complete(null);

    cluster.awaitApplied(lagging, group, last.index());
    await()
        .untilAsserted(() ->
            assertThat(
                    cluster
                        .division(lagging, group)
                        .getInfo()
                        .getRoleInfoProto()
                        .getFollowerInfo()
                        .getOutstandingOp())
                .isZero());
  }

  /** Starts the follower, and holds the transfer until the returned future is completed. */
  private CompletableFuture<Void> startAndHoldSecondChunk() throws IOException {
    CompletableFuture<Void> resumed = new CompletableFuture<>();
    cluster.interceptRpcs((subject, request) -> {
      if (subject != Subject.SNAPSHOT) {
        return request.get();
      }
      if (sent.get() == 0) {
        return request.get().whenComplete((response, failure) -> sent.set(failure == null ? 1 : 0));
      }
      sent.incrementAndGet();
      return resumed.thenCompose(now -> request.get());
    });
    cluster.start(lagging);
    await("the second chunk").until(() -> sent.get() >= 2);
    return resumed;
  }

  /** Returns the position of an entry that the leader has applied after purging its log. */
  private LogPosition writeAndSnapshot(int entries) {
    for (int i = 0; i < entries; i++) {
      cluster.write(group, TEXT);
    }
    cluster.host(cluster.leader(group)).takeSnapshot(group).join();
    return cluster.write(group, "after the snapshot");
  }

  private void startWithLinkBrokenAt(long offset) throws IOException {
    brokenAt.set(0);
    Set<String> brokenAttempts = ConcurrentHashMap.newKeySet();
    cluster.interceptRequests((to, subject, body, request) -> {
      if (subject == Subject.SNAPSHOT) {
        SnapshotChunkProto attempt = InstallSnapshotRequestProto.parseFrom(body).getSnapshotChunk();
        FileChunkProto chunk = attempt.getFileChunks(0);
        if (chunk.getOffset() >= brokenAt.get()
            || brokenAttempts.contains(attempt.getRequestId())) {
          brokenAttempts.add(attempt.getRequestId());
          broken.compareAndSet(false, chunk.getOffset() > 0);
          throw new IOException("the link broke");
        }
        deliveredBytes.addAndGet(chunk.getData().size());
      }
      return request.get();
    });
    cluster.start(lagging);
    await().until(() -> cluster.log(lagging, group).leader() != null);
    breakLinkAt(offset);
  }

  /** Lets the transfer continue up to this offset. */
  private void breakLinkAt(long offset) {
    brokenAt.set(offset);
    broken.set(false);
    await("a chunk at byte " + offset).until(() -> broken.get() && deliveredBytes.get() >= offset);
  }

  private void assertCatchesUpAfterReceiving(long bytes, LogPosition end) {
    brokenAt.set(Long.MAX_VALUE);
    cluster.awaitApplied(lagging, group, end.index());
    assertThat(deliveredBytes).hasValue(bytes);
    await("an empty staging directory").until(() -> DurableFiles.list(stagingDir).isEmpty());
    assertThat(cluster.halts()).isEmpty();
  }

  private long snapshotBytes() {
    return cluster.snapshots(cluster.leader(group), group).latestBytes();
  }

  private NodeId otherThan(NodeId leader) {
    return cluster.others(leader).stream().filter(n -> !n.equals(lagging)).findAny().orElseThrow();
  }
}
