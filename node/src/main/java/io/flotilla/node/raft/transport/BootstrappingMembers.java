package io.flotilla.node.raft.transport;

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
 * Tracks the members that a Ratis leader is bootstrapping, to work around its handling of them.
 *
 * <p>Ratis lets a new member catch up before it counts it. {@code LeaderStateImpl} has these
 * problems (from reading its code):
 *
 * <ul>
 *   <li>It checks new members only when one responds or the leader has been idle for an election
 *       timeout. An unreachable member never responds and a busy group is never idle, so the change
 *       never fails and blocks all others. {@link #recheck} triggers the check.
 *   <li>It marks a member as caught up only if it became a voter. A listener, a promoted listener
 *       and a member whose appender was recreated stay new for the rest of this leadership. When a
 *       later change fails, Ratis stops the appenders of all new members, which then receive
 *       nothing. A fresh leader considers all members caught up, so {@link #needFreshLeader} checks
 *       whether one is needed before adding a member.
 *   <li>An appender that fails while its follower is leaving the group is recreated and keeps
 *       running, so having an appender does not imply being a new member.
 * </ul>
 *
 * <p>Thread-safe.
 */
public final class BootstrappingMembers {
  private final Map<RaftPeerId, FollowerInfo> followers = new HashMap<>();

  /**
   * Followers that were already members when their appenders were created, and so are not being
   * bootstrapped.
   */
  private final Set<RaftPeerId> old = new HashSet<>();

  private @Nullable LeaderState leader;

  /** Every transport must call this when it creates an appender for a follower. */
  static void onAppenderCreated(
      RaftServer.Division division, LeaderState leader, FollowerInfo follower) {
    if (division.getStateMachine() instanceof AppenderOwner owner) {
      boolean isMember = isMember(division.getRaftConf(), follower);
      owner.newMembers().add(leader, follower, isMember);
    }
  }

  @SuppressWarnings("ReferenceEquality") // each leadership has its own state object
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

  /** Makes Ratis check whether the bootstrapping members have caught up or are unreachable. */
  public void recheck(RaftServer.Division d) {
    LeaderState now;
    Optional<FollowerInfo> bootstrapping;
    synchronized (this) {
      now = leader;
      bootstrapping = bootstrapping(d);
    }
    // This checks all of them. Called outside the lock because Ratis takes its own.
    if (now != null && bootstrapping.isPresent()) {
      now.onFollowerSuccessAppendEntries(bootstrapping.get());
    }
  }

  /** Whether the leader is bootstrapping members that it does not count yet. */
  public synchronized boolean hasBootstrapping(RaftServer.Division d) {
    return bootstrapping(d).isPresent();
  }

  /** Any bootstrapping follower. After a failed change their appenders no longer exist. */
  private Optional<FollowerInfo> bootstrapping(RaftServer.Division d) {
    Set<RaftPeerId> appenderTargets = appenderTargets(d);
    RaftConfiguration members = d.getRaftConf();
    return followers.values().stream()
        .filter(f -> !old.contains(f.getId()))
        .filter(f -> !isMember(members, f) && appenderTargets.contains(f.getId()))
        .findAny();
  }

  /** The followers for which the leader has an appender. */
  public static Set<RaftPeerId> appenderTargets(RaftServer.Division d) {
    return d.getInfo().getRoleInfoProto().getLeaderInfo().getFollowerInfoList().stream()
        .map(follower -> RaftPeerId.valueOf(follower.getId().getId()))
        .collect(Collectors.toSet());
  }

  /** Whether this leader cannot add members safely. Call only while no member is bootstrapping. */
  public boolean needFreshLeader(RaftServer.Division d) {
    RaftConfiguration members = d.getRaftConf();
    return treatsMembersAsNew(members)
        || appenderTargets(d).stream().anyMatch(id -> !isMember(members, id));
  }

  /** Whether the leader still counts some members of this configuration as new. */
  private synchronized boolean treatsMembersAsNew(RaftConfiguration members) {
    LeaderState now = leader;
    return now != null
        && followers.values().stream()
            .anyMatch(f -> isMember(members, f) && now.isFollowerBootstrapping(f));
  }

  /** Whether a follower is not a member yet. */
  static boolean isBootstrapping(RaftServer.Division d, FollowerInfo follower) {
    return !isMember(d.getRaftConf(), follower);
  }

  private static boolean isMember(RaftConfiguration members, FollowerInfo follower) {
    return isMember(members, follower.getId());
  }

  private static boolean isMember(RaftConfiguration members, RaftPeerId node) {
    return members.getPeer(node, RaftPeerRole.FOLLOWER, RaftPeerRole.LISTENER) != null;
  }
}
