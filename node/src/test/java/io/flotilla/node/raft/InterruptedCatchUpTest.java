package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.apache.ratis.util.LifeCycle;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A replica that is catching up when it restarts, loses its leader, or is asked for a vote. */
@Tag("cluster")
final class InterruptedCatchUpTest extends LostLeaderFixture {
  private static final long SNAPSHOT = 5;

  @BeforeEach
  void createGroup() throws IOException {
    log.voters(three);
    create(three, b, c);
  }

  /** The leader clears "initializing" as soon as it has appended the joint configuration. */
  @Test
  void newVoterWithoutJointEntryStillVotesAfterElectionTimeout() throws IOException {
    log.joint(three, four);
    log.deliver(b, 0, 1);
    log.deliver(c, 0, 1);
    join(d);
    log.deliver(d, 0, 0);

    RaftServer.Division joining = cluster.division(d, GROUP);
    Duration timeouts = RaftCluster.quick().electionTimeoutMax().multipliedBy(3);
    await("the new voter stays open")
        .during(timeouts)
        .failFast("the new voter has closed itself", () -> !joining.getInfo().isAlive())
        .until(() -> joining.getInfo().isAlive());

    assertServes();
  }

  @Test
  void deposedLeaderRestartsDuringSnapshotTransfer() throws Exception {
    log.joint(three, four).deliver(b, 0, 1);
    ScriptedLog second = log.successor(0).voters(three).noOps(4);
    snapshotOf(second);
    sendFirstChunk(second);

    restart(b);

    assertThat(cluster.status(b, GROUP).logLast()).isEqualTo(1);
  }

  @Test
  void startupForgetsConfigurationOfDiscardedEntry() throws Exception {
    log.noOps(2).joint(three, four).deliver(b, 0, 3);
    ScriptedLog second = log.successor(0).voters(three).noOps(4);
    Path snapshot = snapshotOf(second);
    sendFirstChunk(second);

    Path directory = cluster.snapshots(b, GROUP).directory();
    cluster.stop(b);
    Files.copy(snapshot, Files.createDirectories(directory).resolve(snapshot.getFileName()));
    cluster.start(b);

    assertThat(cluster.log(b, GROUP).voters().current()).doesNotContain(d);
  }

  @Test
  void replicaLoadingSnapshotRejectsCandidateWithShorterLog() throws Exception {
    var shorter = log.noOps(1).voteRequest(b);
    log.noOps(4).deliver(b, 0, 3);
    Path snapshot = snapshotOf(log);
    RaftServer.Division voter = cluster.division(b, GROUP);

    CompletableFuture<Void> loaded = new CompletableFuture<>();
    Objects.requireNonNull(cluster.host(b).replica(GROUP)).post(loaded::join);
    FutureTask<Boolean> install =
        new FutureTask<>(() -> {
          log.install(b, snapshot, SNAPSHOT);
          return true;
        });
    Thread.ofVirtual().start(install);
    boolean granted;
    try {
      await().until(() -> voter.getRaftLog().getLastCommittedIndex() == SNAPSHOT);
      granted = voter.getRaftServer().requestVote(shorter).getServerReply().getSuccess();
    } finally {
      loaded.complete(null);
    }

    assertThat(install).succeedsWithin(TestTimeouts.WAIT);
    assertThat(granted).as("vote for a log that ends at entry 1").isFalse();
  }

  /** A snapshot carries the leader's newest configuration, which need not be committed. */
  @Test
  void leaderServesWhenLogEndsBeforeSnapshotConfiguration() throws Exception {
    log.noOps(7).joint(three, four);
    log.install(b, snapshotOf(log), SNAPSHOT);
    log.deliver(b, SNAPSHOT + 1, SNAPSHOT + 1);
    join(d);
    log.deliverToJoining(d, SNAPSHOT);
    cluster.firewall().heal();

    assertServes();
  }

  @Test
  void listenerIsPromotedWhileElectionTimerWaitsForLock() throws Exception {
    log.joint(three, four);
    createListener(d);
    log.deliverToJoining(d, 0);
    RaftServer.Division listener = cluster.division(d, GROUP);
    assertThat(listener.getInfo().getLifeCycleState()).isEqualTo(LifeCycle.State.RUNNING);

    FutureTask<Boolean> append =
        new FutureTask<>(() -> {
          synchronized (listener) {
            await().until(this::electionTimerIsBlocked);
            return log.send(d, 1, 1) != null;
          }
        });
    Thread.ofPlatform().daemon().start(append);

    assertThat(append).succeedsWithin(TestTimeouts.WAIT);
  }

  private boolean electionTimerIsBlocked() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(t -> t.getName().startsWith(d.hex()) && t.getName().endsWith("FollowerState"))
        .anyMatch(t -> t.getState() == Thread.State.BLOCKED);
  }

  /** Starts a transfer to b. Every chunk carries the leader's configuration, here entry 1. */
  private void sendFirstChunk(ScriptedLog leader) throws IOException {
    InstallSnapshotRequestProto chunk =
        InstallSnapshotRequestProto.newBuilder()
            .setServerRequest(leader.voteRequest(b).getServerRequest())
            .setLeaderTerm(2)
            .setLastRaftConfigurationLogEntryProto(cluster.division(c, GROUP).getRaftLog().get(1))
            .setSnapshotChunk(
                SnapshotChunkProto.newBuilder()
                    .setRequestId("interrupted")
                    .setTermIndex(TermIndexProto.newBuilder().setTerm(2).setIndex(SNAPSHOT)))
            .build();
    assertThat(((RaftServerProtocol) cluster.division(b, GROUP)).installSnapshot(chunk).getResult())
        .isEqualTo(InstallSnapshotResult.SUCCESS);
  }

  private Path snapshotOf(ScriptedLog leader) throws IOException {
    leader.commit(SNAPSHOT).deliver(c, 0, SNAPSHOT);
    cluster.awaitApplied(c, GROUP, SNAPSHOT);
    cluster.host(c).takeSnapshot(GROUP).join();
    return cluster.snapshots(c, GROUP).named().getFirst().file();
  }
}
