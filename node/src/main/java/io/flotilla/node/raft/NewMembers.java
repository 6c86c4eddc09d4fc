package io.flotilla.node.raft;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.jspecify.annotations.Nullable;

/**
 * Whom a leader of Ratis counts as new, and what it forgets of them.
 *
 * <p>Ratis fills a new member before it counts it. This goes wrong there (C: {@code
 * LeaderStateImpl}):
 *
 * <ul>
 *   <li>It looks at the new ones when one of them answers, or when nothing else has happened for an
 *       election timeout. One that is lost never answers, and a busy group is never quiet: the
 *       change does not fail, and no other can begin. So {@link #lookAgain} has it look.
 *   <li>It marks those that have caught up only if they became voters. A listener, and one that was
 *       promoted, is new for as long as this leader leads, and so is a member whose appender was
 *       made again. When a later change fails, Ratis stops the appenders of all that are new: such
 *       a member hears nothing any more. A fresh leader counts all members as old, so before
 *       somebody is added, {@link #needFreshLeader} tells whether there should be one.
 *   <li>An appender that ends in an error while its follower leaves the group is made again, and
 *       stays: to be sent something makes nobody new.
 * </ul>
 *
 * <p>Any thread.
 */
final class NewMembers {
  private final Map<RaftPeerId, FollowerInfo> followers = new HashMap<>();

  /** Those of them that were members when their appenders were made: nobody fills them. */
  private final Set<RaftPeerId> old = new HashSet<>();

  private @Nullable LeaderState leader;

  /** A transport makes an appender for a follower: called for each, by whatever transport. */
  static void met(RaftServer.Division division, LeaderState leader, FollowerInfo follower) {
    if (division.getStateMachine() instanceof RatisMachine machine) {
      boolean isMember = isMember(division.getRaftConf(), follower);
      machine.replica().newMembers().add(leader, follower, isMember);
    }
  }

  @SuppressWarnings("ReferenceEquality") // each leadership has a state of its own
  synchronized void add(LeaderState now, FollowerInfo follower, boolean isMember) {
    if (now != leader) {
      followers.clear();
      old.clear();
      leader = now;
    }
    followers.put(follower.getId(), follower);
    if (isMember) {
      old.add(follower.getId());
    } else {
      old.remove(follower.getId());
    }
  }

  /** Has Ratis look whether those that are being filled have caught up, or are lost. */
  void lookAgain(RaftServer.Division d) {
    LeaderState now;
    Optional<FollowerInfo> filled;
    synchronized (this) {
      now = leader;
      filled = filled(d);
    }
    // It looks at all of them then. Not under the lock: Ratis takes its own.
    if (now != null && filled.isPresent()) {
      now.onFollowerSuccessAppendEntries(filled.get());
    }
  }

  /** Whether the leader fills members that it does not count yet. */
  synchronized boolean areFilled(RaftServer.Division d) {
    return filled(d).isPresent();
  }

  /** One of those. After a change that failed their appenders are gone. */
  private Optional<FollowerInfo> filled(RaftServer.Division d) {
    Set<RaftPeerId> sentTo = sentTo(d);
    RaftConfiguration members = d.getRaftConf();
    return followers.values().stream()
        .filter(f -> !old.contains(f.getId()))
        .filter(f -> !isMember(members, f) && sentTo.contains(f.getId()))
        .findAny();
  }

  /** To whom a leader sends. */
  static Set<RaftPeerId> sentTo(RaftServer.Division d) {
    return d.getInfo().getRoleInfoProto().getLeaderInfo().getFollowerInfoList().stream()
        .map(follower -> RaftPeerId.valueOf(follower.getId().getId()))
        .collect(Collectors.toSet());
  }

  /** Whether this leader must add nobody; asked while it fills nobody. */
  boolean needFreshLeader(RaftServer.Division d) {
    RaftConfiguration members = d.getRaftConf();
    return holdMembers(members) || sentTo(d).stream().anyMatch(id -> !isMember(members, id));
  }

  /** Whether the leader still counts some members of this configuration as new. */
  private synchronized boolean holdMembers(RaftConfiguration members) {
    LeaderState now = leader;
    return now != null
        && followers.values().stream()
            .anyMatch(f -> isMember(members, f) && now.isFollowerBootstrapping(f));
  }

  /** Whether a follower is no member yet. */
  static boolean isFilled(RaftServer.Division d, FollowerInfo follower) {
    return !isMember(d.getRaftConf(), follower);
  }

  private static boolean isMember(RaftConfiguration members, FollowerInfo follower) {
    return isMember(members, follower.getId());
  }

  private static boolean isMember(RaftConfiguration members, RaftPeerId node) {
    return members.getPeer(node, RaftPeerRole.FOLLOWER, RaftPeerRole.LISTENER) != null;
  }
}
