package io.flotilla.node.placement;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LogPosition;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** This node's replicas, as reshaping handles them. Calls block, and throw where they fail. */
public interface LocalGroups {
  /** A group as its leader has it, by the ids of nodes. */
  record Led(GroupId group, long term, List<String> voters, List<String> listeners) {
    boolean has(String node) {
      return voters.contains(node) || listeners.contains(node);
    }
  }

  /** This node's id. */
  String self();

  /** Whether the link to that node is up. */
  boolean isAlive(String node);

  GroupId metadataGroup();

  /** Null unless this node leads the group. */
  @Nullable Led led(GroupId group);

  /** Changes the members, if the group still is as it was seen. */
  void change(Led seen, List<String> voters, List<String> listeners);

  /**
   * Has a majority confirm that the group is as it was seen, with no change under way; a committed
   * place behind the last one.
   */
  LogPosition confirm(Led seen);

  void handOver(GroupId group, String to);

  /** What the replica's keys take of the memory. */
  long bytes(GroupId group);

  /** The groups of which the data directory has a replica. */
  Set<GroupId> held();

  /**
   * Whether the replica takes part in its group; one that has heard that it is no member does not.
   */
  boolean isOpen(GroupId group);

  /** Makes a group whose only voter is this node. */
  void found(GroupId group);

  /**
   * Opens the replica that there is, or an empty one that will back nobody whose log ends before
   * {@code floor}.
   */
  void open(GroupId group, LogPosition floor);

  /** Whether the replica is left out of this node's status, so that no leader adds it. */
  void hide(GroupId group, boolean hidden);

  /** Closes a replica and deletes its files. */
  void discard(GroupId group);
}
