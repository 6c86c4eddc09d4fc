package io.flotilla.node.raft;

import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionHooks;
import org.apache.ratis.util.LifeCycle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a follower campaign before its election timeout when the leader's connection closes. A
 * process that exits closes its connections immediately; a slow one does not.
 *
 * <p>The follower starts with a pre-vote, as after a timeout, so a leader that still reaches a
 * quorum stays. The first to try is rejected by those that still consider the leader alive; each
 * later one finds one fewer of them. Followers take turns in id order to avoid split votes.
 */
final class ElectionOnDisconnect implements Runnable {
  private static final Logger log = LoggerFactory.getLogger(ElectionOnDisconnect.class);

  /** About two round trips and two vote fsyncs. */
  private static final Duration TURN = Duration.ofMillis(70);

  /** For the first followers, whose pre-votes are bound to fail: one round trip. */
  private static final Duration FIRST_TURNS = Duration.ofMillis(25);

  /** After this many rounds the regular election timeouts are about to expire. */
  private static final int ROUNDS = 3;

  private final Replica replica;
  private final RaftServer.Division division;
  private final LeaderHint lost;

  private ElectionOnDisconnect(Replica replica, RaftServer.Division division, LeaderHint lost) {
    this.replica = replica;
    this.division = division;
    this.lost = lost;
  }

  /** Starts if the disconnected node leads the replica's group; does not block. */
  static void maybeStart(Replica replica, NodeId disconnected) {
    LeaderHint leader = replica.leader();
    RaftServer.Division division = replica.division();
    if (division != null && leader != null && leader.node().equals(disconnected)) {
      Thread.ofVirtual()
          .name("flotilla-early-election")
          .start(new ElectionOnDisconnect(replica, division, leader));
    }
  }

  @Override
  public void run() {
    long beginNanos = System.nanoTime();
    List<NodeId> others =
        replica.voters().current().stream()
            .filter(voter -> !voter.equals(lost.node()))
            .sorted()
            .toList();
    try {
      for (int turn = 0; turn < ROUNDS * others.size(); turn++) {
        if (others.get(turn % others.size()).equals(replica.self())) {
          maybeCampaign(TURN.plusNanos(System.nanoTime() - beginNanos));
        }
        Thread.sleep(turn < others.size() / 2 ? FIRST_TURNS : TURN);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException e) {
      log.warn(
          "cannot start an election right after the leader's connection closed, waiting for"
              + " the election timeout instead: group={}",
          replica.group(),
          e);
    }
  }

  private void maybeCampaign(Duration silence) throws IOException {
    // Ratis's lock for the replica, so that no vote or append intervenes after the check.
    synchronized (division) {
      DivisionInfo info = division.getInfo();
      if (!replica.isClosing()
          && info.getLifeCycleState() == LifeCycle.State.RUNNING
          && info.isFollower()
          && supportsNoOtherNode(info, silence)) {
        ElectionHooks.campaign(division);
      }
    }
  }

  private boolean supportsNoOtherNode(DivisionInfo info, Duration silence) throws IOException {
    if (info.getCurrentTerm() == lost.term()) {
      return info.getLeaderId() == null
          || info.getRoleInfoProto().getFollowerInfo().getLeaderInfo().getLastRpcElapsedTimeMs()
              >= silence.toMillis();
    }
    return info.getLeaderId() == null
        && division.getId().equals(division.getRaftLog().loadMetadata().getVotedFor());
  }
}
