package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.shard.ScriptedNode.Client;
import io.flotilla.node.shard.ScriptedNode.Shard;
import io.flotilla.node.shard.ScriptedNode.TermCheck;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The shards of a node share ReadIndex rounds, but none waits for another's lost voters. */
final class ReadIndexCoordinatorTest {
  private static final NodeId PEER = new NodeId("b".repeat(40));
  private static final NodeId LOST = new NodeId("c".repeat(40));
  private static final long MILLI = 1_000_000;

  private final ScriptedNode node = new ScriptedNode(ProposalSettings.defaults());

  @Test
  void readsOfAllShardsShareNextRound() {
    List<Shard> shards = List.of(shardWith(PEER), shardWith(PEER), shardWith(PEER));
    for (Shard shard : shards) {
      node.connect().get(shard);
      node.advance(MILLI / 2);
    }
    assertThat(respond()).containsExactly(1);
    node.advance(MILLI);
    assertThat(respond()).containsExactly(2);
  }

  @Test
  void peerThatCannotConfirmIsReplacedWithoutWaitingForTick() {
    Shard shard = node.lead();
    shard.log.voters = new Voters(Set.of(ScriptedNode.SELF, PEER, LOST), Set.of());
    Client client = node.connect();
    client.get(shard);
    node.advance(0);
    respond();
    client.get(shard);
    node.advance(0);
    assertThat(node.termChecks).extracting(TermCheck::to).containsExactly(PEER);

    TermCheckRequest request = node.termChecks.removeLast().request();
    TermCheckResponse empty =
        new TermCheckResponse(request.incarnation(), request.round(), List.of());
    node.home.now(() -> node.shards.onTermCheckResponse(PEER, empty));
    assertThat(node.flushedChecks).isEqualTo(node.termChecks.size()).isPositive();
  }

  @Test
  void shardWithoutQuorumDelaysOthersOnlyOnce() {
    Shard healthy = shardWith(PEER);
    Shard isolated = shardWith(LOST);
    Client client = node.connect();
    Client waiting = node.connect();
    waiting.get(isolated);
    node.advance(0);
    client.get(healthy);
    node.advance(0);
    node.advance(4 * MILLI);
    assertThat(respond()).containsExactly(1);

    // The isolated shard's rounds fail every second.
    for (int millis = 0; millis < 3000; millis++) {
      node.advance(MILLI);
      if (waiting.pending == 0) {
        waiting.get(isolated);
        node.advance(0);
      }
      client.get(healthy);
      node.advance(0);
      assertThat(respond()).as("after %d ms", millis).containsExactly(1);
    }
    assertThat(client.replies).isEqualTo(3001);
    assertThat(waiting.replies).isZero();
  }

  @Test
  void fastShardDoesNotWaitForRoundOfSlowShard() {
    Shard fast = shardWith(PEER);
    Shard slow = shardWith(PEER);
    Client client = node.connect();
    for (int i = 0; i < 20; i++) {
      for (Shard shard : List.of(slow, fast)) {
        client.get(shard);
        node.advance(0);
        node.advance(shard.equals(slow) ? 5 * MILLI / 2 : MILLI / 5);
        respond();
      }
    }
    client.get(slow);
    node.advance(0);
    node.connect().get(fast);
    node.advance(0);
    assertThat(respond()).containsExactly(1, 1);
  }

  private Shard shardWith(NodeId peer) {
    Shard shard = node.lead();
    shard.log.voters = new Voters(Set.of(ScriptedNode.SELF, peer), Set.of());
    return shard;
  }

  /** Confirms the frames sent to the reachable peer; returns the number of groups in each. */
  private List<Integer> respond() {
    List<TermCheckRequest> requests =
        node.termChecks.stream()
            .filter(check -> check.to().equals(PEER))
            .map(TermCheck::request)
            .toList();
    node.termChecks.clear();
    for (TermCheckRequest request : requests) {
      TermCheckResponse response =
          new TermCheckResponse(request.incarnation(), request.round(), request.groups());
      node.home.now(() -> node.shards.onTermCheckResponse(PEER, response));
    }
    node.advance(0);
    return requests.stream().map(request -> request.groups().size()).toList();
  }
}
