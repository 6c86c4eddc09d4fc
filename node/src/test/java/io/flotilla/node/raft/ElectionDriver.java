package io.flotilla.node.raft;

import io.flotilla.statemachine.ids.NodeId;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.impl.ElectionHooks;
import org.apache.ratis.util.LifeCycle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces the election timers of servers that run with {@link RaftCluster#stable}.
 *
 * <p>A timer cannot distinguish a failed leader from a stalled JVM or disk. This driver can,
 * because it sees all replicas and the {@link Firewall}: it starts an election only in a group that
 * has no leader connected to a majority. The election itself, with pre-vote, is Ratis's own.
 */
final class ElectionDriver implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ElectionDriver.class);

  private static final long PERIOD_MILLIS = 20;

  /** Roles are not read atomically, so a single check can miss a leader during a transfer. */
  private static final int CHECKS_PER_ELECTION = 3;

  private final Supplier<List<Division>> replicas;
  private final Firewall firewall;
  private final Map<RaftGroupId, Integer> leaderlessChecks = new HashMap<>();
  private final Map<RaftGroupId, Integer> attempts = new HashMap<>();
  private final ScheduledExecutorService executor =
      Executors.newSingleThreadScheduledExecutor(
          Thread.ofPlatform().name("election-driver").daemon().factory());

  /** Starts to check the groups of the supplied replicas. */
  ElectionDriver(Supplier<List<Division>> replicas, Firewall firewall) {
    this.replicas = replicas;
    this.firewall = firewall;
    var unused =
        executor.scheduleWithFixedDelay(
            this::checkAll, PERIOD_MILLIS, PERIOD_MILLIS, TimeUnit.MILLISECONDS);
  }

  private void checkAll() {
    try {
      replicas.get().stream()
          .filter(replica -> replica.getInfo().isAlive())
          .collect(Collectors.groupingBy(replica -> replica.getMemberId().getGroupId()))
          .forEach(this::check);
    } catch (RuntimeException e) {
      // An exception would cancel all later checks.
      log.warn("failed to check for leaderless groups", e);
    }
  }

  private void check(RaftGroupId group, List<Division> members) {
    if (members.stream().anyMatch(member -> leadsOrCampaigns(member, members))) {
      leaderlessChecks.remove(group);
      return;
    }
    if (leaderlessChecks.merge(group, 1, Integer::sum) < CHECKS_PER_ELECTION) {
      return;
    }
    leaderlessChecks.remove(group);
    List<Division> eligible =
        members.stream()
            .filter(member -> mayCampaign(member) && reachesMajority(member, members))
            .toList();
    if (!eligible.isEmpty()) {
      // Round-robin, because a replica with a shorter log cannot win.
      ElectionHooks.campaign(
          eligible.get(attempts.merge(group, 1, Integer::sum) % eligible.size()));
    }
  }

  private boolean leadsOrCampaigns(Division replica, List<Division> members) {
    // In this order, so that a candidate that wins between the two reads is not missed.
    return (replica.getInfo().isCandidate() || replica.getInfo().isLeader())
        && reachesMajority(replica, members);
  }

  private boolean reachesMajority(Division replica, List<Division> members) {
    Collection<RaftPeer> voters = replica.getRaftConf().getCurrentPeers();
    long reached =
        members.stream()
            .filter(member -> replica.getRaftConf().getPeer(member.getId()) != null)
            .filter(member -> firewall.passes(node(replica), node(member)))
            .count();
    return 2 * reached > voters.size();
  }

  private static NodeId node(Division replica) {
    return new NodeId(replica.getId().toString());
  }

  private static boolean mayCampaign(Division replica) {
    return replica.getInfo().getLifeCycleState() == LifeCycle.State.RUNNING
        && replica.getInfo().isFollower()
        && replica.getRaftConf().getPeer(replica.getId()) != null;
  }

  @Override
  public void close() {
    executor.shutdown();
  }
}
