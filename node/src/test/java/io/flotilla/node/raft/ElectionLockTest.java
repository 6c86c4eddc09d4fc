package io.flotilla.node.raft;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionHooks;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * An election thread changes the term, the vote and the role only under the replica's lock. The
 * tests hold that lock as an incoming vote or append does.
 */
@Tag("cluster")
final class ElectionLockTest {
  @TempDir Path dir;

  @Test
  void electionDoesNotChangeTermWhileAnotherThreadHoldsLock() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      cluster.write(group, "first");
      NodeId node = cluster.leader(group);
      RaftServer.Division replica = cluster.division(node, group);
      long term = replica.getInfo().getCurrentTerm() + 1;
      synchronized (cluster.division(node, group)) {
        becomeFollower(replica, term);
        ElectionHooks.campaign(replica);
        var unused = awaitBlockedElection(replica);

        assertThat(replica.getInfo().getCurrentTerm()).isEqualTo(term);
        assertThat(replica.getRaftLog().loadMetadata().getTerm()).isEqualTo(term);
      }
      await("the election continues").until(() -> replica.getInfo().isLeader());
    }
  }

  @Test
  void winnerOfEarlierTermDoesNotLeadLaterTerm() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      long last = cluster.write(group, "first").index();
      cluster.nodes().forEach(node -> cluster.awaitApplied(node, group, last));
      NodeId leader = cluster.leader(group);
      NodeId node = cluster.others(leader).getFirst();
      RaftServer.Division candidate = cluster.division(node, group);
      CompletableFuture<Void> firstVotes = new CompletableFuture<>();
      CompletableFuture<Void> laterVotes = new CompletableFuture<>();
      CompletableFuture<Void> asked = delayVotes(cluster, firstVotes);
      try {
        startElection(cluster.division(leader, group), candidate);
        assertThat(asked).succeedsWithin(TestTimeouts.WAIT);
        Thread winner;
        synchronized (cluster.division(node, group)) {
          firstVotes.complete(null);
          winner = awaitBlockedElection(candidate);
          var unused = delayVotes(cluster, laterVotes);
          becomeFollower(candidate, candidate.getInfo().getCurrentTerm() + 1);
          ElectionHooks.campaign(candidate);
        }

        assertThat(winner.join(TestTimeouts.WAIT)).isTrue();
        assertThat(candidate.getInfo().isLeader()).as("leads without a vote").isFalse();
      } finally {
        firstVotes.complete(null);
        laterVotes.complete(null);
      }
    }
  }

  /** Delays vote requests until released. The result completes with the first request. */
  private static CompletableFuture<Void> delayVotes(
      RaftCluster cluster, CompletableFuture<Void> released) {
    CompletableFuture<Void> asked = new CompletableFuture<>();
    cluster.interceptRpcs((subject, request) -> {
      if (subject != Subject.VOTE) {
        return request.get();
      }
      asked.complete(null);
      return released.thenCompose(now -> request.get());
    });
    return asked;
  }

  /** Starts an election without a pre-vote, as a leadership transfer does. */
  private static void startElection(RaftServer.Division leader, RaftServer.Division follower)
      throws IOException {
    StartLeaderElectionRequestProto request =
        StartLeaderElectionRequestProto.newBuilder()
            .setServerRequest(
                RaftRpcRequestProto.newBuilder()
                    .setRequestorId(leader.getId().toByteString())
                    .setReplyId(follower.getId().toByteString())
                    .setRaftGroupId(
                        RaftGroupIdProto.newBuilder()
                            .setId(leader.getMemberId().getGroupId().toByteString())))
            .setLeaderLastEntry(
                requireNonNull(follower.getRaftLog().getLastEntryTermIndex()).toProto())
            .build();
    assertThat(
            ((RaftServerProtocol) follower)
                .startLeaderElection(request)
                .getServerReply()
                .getSuccess())
        .isTrue();
  }

  private static Thread awaitBlockedElection(RaftServer.Division replica) {
    return await("an election thread that waits for the lock")
        .until(() -> blockedElection(replica), Optional::isPresent)
        .orElseThrow();
  }

  private static Optional<Thread> blockedElection(RaftServer.Division replica) {
    var blocked = BlockedThreads.on(replica);
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().contains("LeaderElection"))
        .filter(thread -> blocked.contains(thread.getName()))
        .findAny();
  }

  /** What an append from the leader of a later term does. */
  private static void becomeFollower(RaftServer.Division replica, long term)
      throws ReflectiveOperationException {
    Method change =
        replica
            .getClass()
            .getDeclaredMethod(
                "changeToFollowerAndPersistMetadata", long.class, boolean.class, Object.class);
    change.setAccessible(true);
    change.invoke(replica, term, false, "test");
  }
}
