package io.flotilla.node.raft;

import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.statemachine.metadata.NodeId;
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
 * A follower stands without waiting for its time-out, because its leader's connection has closed: a
 * process that ends says so at once, a slow one never does.
 *
 * <p>It stands as after a time-out, asking first, so a leader that a majority still hears stays.
 * The first to ask is refused by those who still believe in that leader; the next finds one fewer
 * of them. They take turns by their ids, so that votes are not split.
 */
final class EarlyElection implements Runnable {
  private static final Logger log = LoggerFactory.getLogger(EarlyElection.class);

  /** About two rounds of messages and two votes on disk. */
  private static final Duration TURN = Duration.ofMillis(70);

  /** Of those who only ask in vain: one round of messages. */
  private static final Duration FIRST_TURNS = Duration.ofMillis(25);

  /** Then the ordinary time-outs are near. */
  private static final int ROUNDS = 3;

  private final Replica replica;
  private final RaftServer.Division division;
  private final LeaderHint lost;

  private EarlyElection(Replica replica, RaftServer.Division division, LeaderHint lost) {
    this.replica = replica;
    this.division = division;
    this.lost = lost;
  }

  /** Begins if that node leads the replica's group; does not block. */
  static void maybeBegin(Replica replica, NodeId gone) {
    LeaderHint leader = replica.leader();
    RaftServer.Division division = replica.division();
    if (division != null && leader != null && leader.node().equals(gone)) {
      Thread.ofVirtual()
          .name("flotilla-early-election")
          .start(new EarlyElection(replica, division, leader));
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
          maybeStand(TURN.plusNanos(System.nanoTime() - beginNanos));
        }
        Thread.sleep(turn < others.size() / 2 ? FIRST_TURNS : TURN);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException e) {
      log.warn("group {}: waits for its time-out to stand for election", replica.group(), e);
    }
  }

  private void maybeStand(Duration silence) throws IOException {
    // Ratis's lock for the replica, so that no vote or append intervenes after the check.
    synchronized (division) {
      DivisionInfo info = division.getInfo();
      if (!replica.isClosing()
          && info.getLifeCycleState() == LifeCycle.State.RUNNING
          && info.isFollower()
          && backsNobody(info, silence)) {
        ElectionHooks.campaign(division);
      }
    }
  }

  private boolean backsNobody(DivisionInfo info, Duration silence) throws IOException {
    if (info.getCurrentTerm() == lost.term()) {
      return info.getLeaderId() == null
          || info.getRoleInfoProto().getFollowerInfo().getLeaderInfo().getLastRpcElapsedTimeMs()
              >= silence.toMillis();
    }
    return info.getLeaderId() == null
        && division.getId().equals(division.getRaftLog().loadMetadata().getVotedFor());
  }
}
