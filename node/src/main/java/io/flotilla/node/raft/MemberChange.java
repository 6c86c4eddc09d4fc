package io.flotilla.node.raft;

import io.flotilla.node.raft.MembershipException.Reason;
import io.flotilla.node.raft.RaftHost.Members;
import io.flotilla.statemachine.metadata.NodeId;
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
 * A change of a group's members, and what must be true before Ratis is asked for it.
 *
 * <p>Ratis refuses some changes in words of its own, and takes others that it should not: a
 * listener becomes a voter however far it is behind, and then counts against every majority.
 */
final class MemberChange {
  /** How often a listener that is to vote is looked at. */
  private static final Duration LOOK = Duration.ofMillis(50);

  /** How long it may take to catch up, if it answers all the time: a snapshot takes minutes. */
  private static final Duration CATCH_UP_MOST = Duration.ofMinutes(10);

  private final Replica replica;
  private final Members expected;
  private final Members wanted;
  private final RaftSettings settings;

  MemberChange(Replica replica, Members expected, Members wanted, RaftSettings settings) {
    this.replica = replica;
    this.expected = expected;
    this.wanted = wanted;
    this.settings = settings;
  }

  private MembershipException refused(Reason why, String what) {
    return new MembershipException(replica.group(), why, what, null);
  }

  /**
   * Checks what can be known before.
   *
   * @throws MembershipException if it cannot be done now, or never; nothing was changed
   */
  void check(RaftServer.Division d) {
    Set<NodeId> voters = nodes(wanted.voters());
    if (!voters.contains(replica.self())) {
      throw refused(
          Reason.NOT_ALLOWED, "a leader does not remove itself: transfer the leadership first");
    }
    if (!replica.isLeader()) {
      throw refused(Reason.NOT_LEADER, "another replica leads the group");
    }
    RaftConfiguration now = d.getRaftConf();
    if (!now.getPreviousPeers().isEmpty() || replica.newMembers().areFilled(d)) {
      throw refused(Reason.CHANGE_UNDER_WAY, "another change of the group's members is under way");
    }
    Set<NodeId> counted = nodes(now, RaftPeerRole.FOLLOWER);
    if (!counted.equals(nodes(expected.voters()))
        || !nodes(now, RaftPeerRole.LISTENER).equals(nodes(expected.listeners()))) {
      throw refused(
          Reason.DIFFERENT_MEMBERS, "the group has other members than those that were expected");
    }
    long added = voters.stream().filter(v -> !counted.contains(v)).count();
    if (2 * added >= voters.size() && !(counted.size() == 1 && voters.size() == 2)) {
      throw refused(
          Reason.NOT_ALLOWED,
          "half of the group's voters would be new at once: add first, remove when that is done");
    }
  }

  /**
   * The members after the first step, in which at most one voter comes or goes.
   *
   * <p>During a rolling upgrade, a leader that is elected in the middle of a step may be of a
   * release that counts the new voters alone. That is safe only if each majority of them shares a
   * node with each majority of the old ones.
   *
   * <p>A listener that is to vote leaves, and comes again with the log that it has: in the middle
   * of a step that changes its part, Ratis would make two appenders for it, and nobody could lead.
   *
   * <p>A voter that does not keep up leaves first, if the others are a majority without it: as one
   * of four it would make the group depend on the newcomer. One that keeps up leaves last.
   */
  Members firstStep(RaftServer.Division d) {
    List<Peer> coming = without(wanted.voters(), nodes(expected.voters()));
    List<Peer> leaving = without(expected.voters(), nodes(wanted.voters()));
    List<Peer> unpromoted = without(expected.listeners(), nodes(coming));
    if (unpromoted.size() < expected.listeners().size()) {
      return new Members(expected.voters(), unpromoted);
    }
    if (coming.size() + leaving.size() <= 1) {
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
    return coming.isEmpty()
        ? withoutVoter(leaving.getFirst())
        : expected.with(List.of(coming.getFirst()), List.of());
  }

  private Members withoutVoter(Peer voter) {
    return new Members(without(expected.voters(), Set.of(voter.node())), expected.listeners());
  }

  private static List<Peer> without(List<Peer> peers, Set<NodeId> nodes) {
    return peers.stream().filter(peer -> !nodes.contains(peer.node())).toList();
  }

  /** Whether somebody is to be added who is no member of any kind. */
  boolean addsNewMembers() {
    Set<NodeId> before = nodes(expected.voters());
    before.addAll(nodes(expected.listeners()));
    Set<NodeId> after = nodes(wanted.voters());
    after.addAll(nodes(wanted.listeners()));
    return !before.containsAll(after);
  }

  /**
   * Waits until the listeners that are to vote have nearly all of the log, as Ratis does for those
   * that were no members.
   *
   * @throws MembershipException if one of them does not answer, or is too slow
   */
  void awaitPromoted(RaftServer.Division d) throws InterruptedException {
    Set<NodeId> promoted = nodes(wanted.voters());
    promoted.retainAll(nodes(expected.listeners()));
    Duration silenceMost = RatisSettings.newMemberSilence(settings);
    for (Duration left = CATCH_UP_MOST; replica.isLeader(); left = left.minus(LOOK)) {
      List<GroupStatus.Follower> behind =
          Replica.followers(d, d.getInfo().getRoleInfoProto()).stream()
              .filter(f -> promoted.contains(f.node()) && !hasCaughtUp(f, d))
              .toList();
      if (behind.isEmpty()) {
        return;
      }
      if (left.isNegative()
          || behind.stream().anyMatch(f -> f.silentMillis() > silenceMost.toMillis())) {
        throw refused(
            Reason.NEW_MEMBER_TOO_SLOW,
            "node "
                + behind.getFirst().node().brief()
                + (left.isNegative()
                    ? " does not catch up with the group's log"
                    : " has not answered for " + silenceMost.toSeconds() + " s"));
      }
      Thread.sleep(LOOK);
    }
  }

  /** As Ratis judges it: the members of now are the least that it must have heard of. */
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
