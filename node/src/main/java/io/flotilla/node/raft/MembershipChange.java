package io.flotilla.node.raft;

import io.flotilla.node.raft.MembershipException.Reason;
import io.flotilla.node.raft.RaftHost.Members;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;

/**
 * A membership change, with the preconditions to check before submitting it to Ratis.
 *
 * <p>Ratis rejects some changes with its own messages and accepts others that it should not: it
 * promotes a listener however far it lags, and that voter then counts against every quorum.
 */
final class MembershipChange {
  /** Poll interval while waiting for a listener to catch up before its promotion. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

  /** How long a responsive listener may take to catch up; a snapshot takes minutes. */
  private static final Duration CATCH_UP_TIMEOUT = Duration.ofMinutes(10);

  private final Replica replica;
  private final Members expected;
  private final Members wanted;
  private final RaftSettings settings;

  MembershipChange(Replica replica, Members expected, Members wanted, RaftSettings settings) {
    this.replica = replica;
    this.expected = expected;
    this.wanted = wanted;
    this.settings = settings;
  }

  private MembershipException rejected(Reason reason, String detail) {
    return new MembershipException(replica.group(), reason, detail, null);
  }

  /**
   * Checks the preconditions.
   *
   * @throws MembershipException if the change is not possible now or not allowed; nothing was
   *     changed
   */
  void check(RaftServer.Division d) {
    Set<NodeId> voters = nodes(wanted.voters());
    if (!voters.contains(replica.self())) {
      throw rejected(
          Reason.NOT_ALLOWED, "a leader does not remove itself: transfer the leadership first");
    }
    if (!replica.isLeader()) {
      throw rejected(Reason.NOT_LEADER, "another replica leads the group");
    }
    RaftConfiguration now = d.getRaftConf();
    if (!now.getPreviousPeers().isEmpty() || replica.newMembers().hasBootstrapping(d)) {
      throw rejected(Reason.CHANGE_UNDER_WAY, "another membership change is in progress");
    }
    Set<NodeId> counted = nodes(now, RaftPeerRole.FOLLOWER);
    if (!counted.equals(nodes(expected.voters()))
        || !nodes(now, RaftPeerRole.LISTENER).equals(nodes(expected.listeners()))) {
      throw rejected(Reason.DIFFERENT_MEMBERS, "the group's members differ from the expected ones");
    }
    long added = voters.stream().filter(v -> !counted.contains(v)).count();
    if (2 * added >= voters.size() && !(counted.size() == 1 && voters.size() == 2)) {
      throw rejected(
          Reason.NOT_ALLOWED,
          "half of the group's voters would be new at once: add members first, then remove");
    }
  }

  /**
   * The members after the first step, which adds or removes at most one voter.
   *
   * <p>During a rolling upgrade, a leader elected in the middle of a step may run a release that
   * counts only the new voters. That is safe only if every quorum of the new voters intersects
   * every quorum of the old ones.
   *
   * <p>A listener is promoted by removing it and adding it again with its existing log: during a
   * step that changes its role, Ratis would create two appenders for it, and no node could lead.
   *
   * <p>A lagging voter is removed first if the others form a quorum without it: as one of four it
   * would make the group depend on the new member. An up-to-date voter is removed last.
   */
  Members firstStep(RaftServer.Division d) {
    List<Peer> joining = without(wanted.voters(), nodes(expected.voters()));
    List<Peer> leaving = without(expected.voters(), nodes(wanted.voters()));
    List<Peer> unpromoted = without(expected.listeners(), nodes(joining));
    if (unpromoted.size() < expected.listeners().size()) {
      return new Members(expected.voters(), unpromoted);
    }
    if (joining.size() + leaving.size() <= 1) {
      return wanted;
    }
    Set<NodeId> keepingUp = new HashSet<>(Set.of(replica.self()));
    Replica.followers(d, d.getInfo().getRoleInfoProto()).stream()
        .filter(f -> hasCaughtUp(f, d))
        .forEach(f -> keepingUp.add(f.node()));
    List<Peer> lost = without(leaving, keepingUp);
    if (!lost.isEmpty() && Watchdog.isMajority(nodes(expected.voters()), keepingUp)) {
      return withoutVoter(lost.getFirst());
    }
    return joining.isEmpty()
        ? withoutVoter(leaving.getFirst())
        : expected.with(List.of(joining.getFirst()), List.of());
  }

  private Members withoutVoter(Peer voter) {
    return new Members(without(expected.voters(), Set.of(voter.node())), expected.listeners());
  }

  private static List<Peer> without(List<Peer> peers, Set<NodeId> nodes) {
    return peers.stream().filter(peer -> !nodes.contains(peer.node())).toList();
  }

  /** Whether the change adds a node that is neither a voter nor a listener. */
  boolean addsNewMembers() {
    Set<NodeId> before = nodes(expected.voters());
    before.addAll(nodes(expected.listeners()));
    Set<NodeId> after = nodes(wanted.voters());
    after.addAll(nodes(wanted.listeners()));
    return !before.containsAll(after);
  }

  /**
   * Waits until the listeners being promoted have nearly all of the log, as Ratis does for new
   * members.
   *
   * @throws MembershipException if one of them is unresponsive or too slow
   */
  void awaitPromoted(RaftServer.Division d) throws InterruptedException {
    Set<NodeId> promoted = nodes(wanted.voters());
    promoted.retainAll(nodes(expected.listeners()));
    Duration maxSilence = RatisSettings.newMemberSilence(settings);
    for (Duration left = CATCH_UP_TIMEOUT; replica.isLeader(); left = left.minus(POLL_INTERVAL)) {
      List<GroupStatus.Follower> behind =
          Replica.followers(d, d.getInfo().getRoleInfoProto()).stream()
              .filter(f -> promoted.contains(f.node()) && !hasCaughtUp(f, d))
              .toList();
      if (behind.isEmpty()) {
        return;
      }
      if (left.isNegative()
          || behind.stream().anyMatch(f -> f.silentMillis() > maxSilence.toMillis())) {
        throw rejected(
            Reason.NEW_MEMBER_TOO_SLOW,
            "node "
                + behind.getFirst().node().brief()
                + (left.isNegative()
                    ? " is not catching up with the group's log"
                    : " has not responded for " + maxSilence.toSeconds() + " s"));
      }
      Thread.sleep(POLL_INTERVAL);
    }
  }

  /** Uses Ratis's criteria: the follower must have at least the current configuration entry. */
  private boolean hasCaughtUp(GroupStatus.Follower follower, RaftServer.Division d) {
    return follower.matched() >= d.getRaftConf().getLogEntryIndex()
        && follower.matched() + RatisSettings.CAUGHT_UP_ENTRIES > replica.committedIndex()
        && follower.silentMillis() <= settings.electionTimeoutMax().toMillis();
  }

  private static Set<NodeId> nodes(Collection<Peer> peers) {
    return peers.stream().map(Peer::node).collect(Collectors.toCollection(HashSet::new));
  }

  private static Set<NodeId> nodes(RaftConfiguration members, RaftPeerRole role) {
    return members.getCurrentPeers(role).stream()
        .map(RaftPeer::getId)
        .map(id -> new NodeId(id.toString()))
        .collect(Collectors.toSet());
  }
}
