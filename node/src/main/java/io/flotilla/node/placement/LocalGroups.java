package io.flotilla.node.placement;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** This node's replicas as topology changes use them. Calls block and throw on failure. */
public interface LocalGroups {
  /** A group's membership as seen by its leader, by node id. */
  record LeaderView(GroupId group, long term, List<String> voters, List<String> listeners) {
    boolean has(String node) {
      return voters.contains(node) || listeners.contains(node);
    }
  }

  /** This node's id. */
  String self();

  /** Whether the link to that node is up. */
  boolean isAlive(String node);

  /** Whether the node is connected and, if it is a voter, has a healthy replica of the group. */
  boolean isHealthy(LeaderView group, String node);

  GroupId metadataGroup();

  /** Returns the leader's view of the group, or null unless this node leads it. */
  @Nullable LeaderView leaderView(GroupId group);

  /** Changes the members if the group still matches the expected view. */
  void change(LeaderView expected, List<String> voters, List<String> listeners);

  /**
   * Confirms with a quorum that the group matches the expected view and has no membership change in
   * progress. Returns a committed position after the last change.
   */
  LogPosition confirm(LeaderView expected);

  /** Transfers leadership to the first of the candidates that can take over. */
  void transferLeadership(GroupId group, List<String> candidates);

  /** Returns the memory used by the replica's keys. */
  long bytes(GroupId group);

  /** Returns the groups that have a replica in the data directory. */
  Set<GroupId> held();

  /**
   * Whether the replica participates in its group; false once it has learned that it is not a
   * member.
   */
  boolean isOpen(GroupId group);

  /** Creates a group whose only voter is this node. */
  void createGroup(GroupId group);

  /**
   * Opens the existing replica, or an empty one that does not vote for any candidate whose log ends
   * before {@code fence}.
   */
  void open(GroupId group, LogPosition fence);

  /** Sets whether the replica is omitted from this node's status, so that no leader adds it. */
  void hide(GroupId group, boolean hidden);

  /** Closes a replica and deletes its files. */
  void discard(GroupId group);
}
