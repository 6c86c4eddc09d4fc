package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Transfers a snapshot of several chunks over an unreliable link. */
@Tag("cluster")
class SnapshotTransferTest {
  /** With this many entries a snapshot has six chunks. */
  private static final int ENTRIES = 370;

  private static final String TEXT = "x".repeat(60_000);

  private RaftCluster cluster;
  private GroupId group;
  private NodeId lagging;
  private LogPosition last;
  private Path stagingDir;
  private final AtomicInteger sent = new AtomicInteger();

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

  /**
   * Each link failure used to restart the transfer, so with frequent failures it never finished.
   */
  @Test
  void brokenLinkResendsOnlyOneChunk() throws Exception {
    long chunks =
        Math.ceilDiv(
            cluster.snapshots(cluster.leader(group), group).latestBytes(),
            (long) RatisSettings.SNAPSHOT_CHUNK_BYTES);
    Set<Integer> lostRequests = Set.of(3, 6);
    int lostResponse = 5;
    cluster.interceptRpcs((subject, request) -> {
      if (subject == Subject.SNAPSHOT && sent.get() == 0) {
        // The first chunk is retried until the starting node is reachable.
        return request.get().whenComplete((response, failure) -> sent.set(failure == null ? 1 : 0));
      }
      int number = subject == Subject.SNAPSHOT ? sent.incrementAndGet() : 0;
      return lostRequests.contains(number)
          ? CompletableFuture.failedFuture(new IOException("the link broke"))
          : number == lostResponse
              ? request
                  .get()
                  .thenCompose(
                      response -> CompletableFuture.failedFuture(new IOException("the link broke")))
              : request.get();
    });
    cluster.start(lagging);
    cluster.awaitApplied(lagging, group, last.index());
    assertThat(sent).hasValue((int) chunks + 3);
    assertThat(cluster.journal(lagging, group).entries()).hasSize(ENTRIES + 1);
    await("an empty staging directory").until(() -> DurableFiles.list(stagingDir).isEmpty());
  }

  /** Abandoned transfers once filled the disk of a node that took long to catch up. */
  @Test
  void newTransferDeletesRemainsOfPreviousOne() throws Exception {
    Queue<Integer> transfers = new ConcurrentLinkedQueue<>();
    cluster.interceptRpcs((subject, request) -> {
      if (subject != Subject.SNAPSHOT) {
        return request.get();
      }
      int number = sent.incrementAndGet();
      transfers.add(transfersOnDisk());
      return number == 3 || number == 6
          ? CompletableFuture.failedFuture(new IllegalStateException("restart the transfer"))
          : request.get();
    });
    cluster.start(lagging);
    cluster.awaitApplied(lagging, group, last.index());
    assertThat(sent.get()).isGreaterThan(8);
    assertThat(transfers).allSatisfy(count -> assertThat(count).isLessThanOrEqualTo(1));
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
    cluster.host(leader).setLowOnDisk(true);
    long first = cluster.status(leader, group).logFirst();
    assertThat(first).isGreaterThan(last.index() + 1);

    LogPosition end = writeAndSnapshot(20);
    assertThat(cluster.status(leader, group).logFirst()).isGreaterThan(first);
    resumed.complete(null);
    cluster.awaitApplied(lagging, group, end.index());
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
    await("the second chunk").until(() -> sent.get() == 2);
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

  private int transfersOnDisk() {
    try {
      return DurableFiles.list(stagingDir).size();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
