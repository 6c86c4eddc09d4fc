package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.transport.SerializedRaftServer;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.util.List;
import org.apache.ratis.server.RaftServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A live majority elects a leader, whatever each member has received of a membership change. In
 * each test the previous leader is lost permanently, and every remaining vote is needed.
 */
@Tag("cluster")
final class MajorityElectsTest extends LostLeaderFixture {
  @Test
  void voterThatMissedReplacementVotesForNewMember() throws IOException {
    List<NodeId> replaced = List.of(lost, b, d);
    log.voters(three).joint(three, four).voters(four).joint(four, replaced).voters(replaced);
    create(three, b);
    log.deliver(b, 0, 0);
    join(d);
    log.deliver(d, 0, 4);

    assertServesWith(replaced);
  }

  @Test
  void joiningReplicaVotesBeforeItKnowsThatItIsCounted() throws IOException {
    log.voters(three).joint(three, four);
    create(three, b, c);
    log.deliver(b, 0, 1);
    log.deliver(c, 0, 1);
    join(d);
    log.deliverToJoining(d, 0);

    assertServesWith(four);
  }

  @Test
  void listenerVotesBeforeItKnowsThatItIsCounted() throws IOException {
    log.voters(three).joint(three, four);
    create(three, b, c);
    log.deliver(b, 0, 1);
    log.deliver(c, 0, 1);
    createListener(d);
    log.deliverToJoining(d, 0);

    assertServesWith(four);
  }

  @Test
  void initialVoterWithEmptyLogIsCounted() throws IOException {
    log.voters(three).commit(0);
    create(three, b, c);
    log.deliver(b, 0, 0);

    assertServesWith(three);
  }

  @ParameterizedTest(name = "restarted: {0}")
  @ValueSource(booleans = {false, true})
  void leavingVoterWithLongestLogCompletesItsRemoval(boolean restarted) throws IOException {
    log.voters(four).joint(four, three);
    create(four, b, c, d);
    log.deliver(b, 0, 0);
    log.deliver(c, 0, 0);
    log.deliver(d, 0, 1);
    if (restarted) {
      restart(d);
    }

    assertServesWith(three);
  }

  @ParameterizedTest(name = "a listener until then: {0}")
  @ValueSource(booleans = {false, true})
  void newVoterWithLongestLogCampaigns(boolean listener) throws IOException {
    log.voters(three).joint(three, four).noOps(1);
    create(three, b, c);
    log.deliver(b, 0, 1);
    log.deliver(c, 0, 1);
    if (listener) {
      createListener(d);
      log.deliver(d, 0, 2);
    } else {
      join(d);
      log.deliver(d, 0, 2);
      restart(d);
    }

    assertServesWith(four);
  }

  @Test
  void replicaThatHasReceivedNothingDoesNotVote() throws IOException {
    log.voters(four);
    join(d);

    RaftServer server = cluster.division(d, GROUP).getRaftServer();
    assertThat(server.requestVote(log.voteRequest(d)).getServerReply().getSuccess()).isFalse();
  }

  @Test
  void replicaBelowFenceDoesNotVoteOverGrpc() throws IOException {
    log.voters(three).noOps(2);
    cluster.start(d).rejoin(GROUP, new LogPosition(1, 2)).join();
    RaftServer server = SerializedRaftServer.of(cluster.division(d, GROUP).getRaftServer());

    log.deliverToJoining(d, 1);
    assertThatThrownBy(() -> server.requestVote(log.voteRequest(d)))
        .hasMessageContaining("catching up");

    log.deliverToJoining(d, 2);
    assertThat(server.requestVote(log.voteRequest(d)).getServerReply().getSuccess()).isTrue();
  }

  private void assertServesWith(List<NodeId> voters) {
    assertServes();
    assertThat(cluster.log(b, GROUP).voters().current())
        .containsExactlyInAnyOrderElementsOf(voters);
  }
}
