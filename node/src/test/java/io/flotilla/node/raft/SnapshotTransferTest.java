package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LogPosition;
import io.flotilla.node.raft.RaftLinks.Subject;
import io.flotilla.statemachine.metadata.NodeId;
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

/** A snapshot of several pieces, over a link that does not hold. */
@Tag("cluster")
class SnapshotTransferTest {
  /** With so many entries a snapshot has six pieces. */
  private static final int ENTRIES = 370;

  private static final String TEXT = "x".repeat(60_000);

  private RaftCluster cluster;
  private GroupId group;
  private NodeId lagging;
  private LogPosition last;
  private Path arriving;
  private final AtomicInteger sent = new AtomicInteger();

  @BeforeEach
  void leaveOneBehind(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable());
    group = cluster.createGroup();
    lagging = cluster.others(cluster.leader(group)).getFirst();
    last = LaggingReplica.leaveBehind(cluster, group, lagging, ENTRIES, TEXT);
    arriving = cluster.folder(lagging, group).resolve("tmp");
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  /** Each break once began the transfer again, and one that broke often enough never ended. */
  @Test
  void aBrokenLinkCostsOnePieceAndNotTheTransfer() throws Exception {
    long pieces =
        Math.ceilDiv(
            cluster.snapshots(cluster.leader(group), group).latestBytes(),
            (long) RatisSettings.SNAPSHOT_CHUNK_BYTES);
    Set<Integer> unheard = Set.of(3, 6);
    int unanswered = 5;
    cluster.road((subject, question) -> {
      if (subject == Subject.SNAPSHOT && sent.get() == 0) {
        // Until the node that starts can be reached, it is asked again and again.
        return question.get().whenComplete((answer, failure) -> sent.set(failure == null ? 1 : 0));
      }
      int number = subject == Subject.SNAPSHOT ? sent.incrementAndGet() : 0;
      return unheard.contains(number)
          ? CompletableFuture.failedFuture(new IOException("the link broke"))
          : number == unanswered
              ? question
                  .get()
                  .thenCompose(
                      answer -> CompletableFuture.failedFuture(new IOException("the link broke")))
              : question.get();
    });
    cluster.start(lagging);
    cluster.awaitApplied(lagging, group, last.index());
    assertThat(sent).hasValue((int) pieces + 3);
    assertThat(cluster.journal(lagging, group).entries()).hasSize(ENTRIES + 1);
    await("nothing left of it").until(() -> Disk.list(arriving).isEmpty());
  }

  /** They filled the disk of a node that was filled for long. */
  @Test
  void theNextTransferRemovesWhatIsLeftOfTheLast() throws Exception {
    Queue<Integer> transfers = new ConcurrentLinkedQueue<>();
    cluster.road((subject, question) -> {
      if (subject != Subject.SNAPSHOT) {
        return question.get();
      }
      int number = sent.incrementAndGet();
      transfers.add(transfersOnDisk());
      return number == 3 || number == 6
          ? CompletableFuture.failedFuture(new IllegalStateException("begin anew"))
          : question.get();
    });
    cluster.start(lagging);
    cluster.awaitApplied(lagging, group, last.index());
    assertThat(sent.get()).isGreaterThan(8);
    assertThat(transfers).allSatisfy(count -> assertThat(count).isLessThanOrEqualTo(1));
  }

  private int transfersOnDisk() {
    try {
      return Disk.list(arriving).size();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
