package io.flotilla.node.rpc;

import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.Setting;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.ChangeMembersRequest;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.List;

/**
 * Operations that this node executes locally for network requests; implemented by the wiring.
 *
 * <p>Methods are called on virtual threads and may block. Failures throw {@link AdminException}.
 * Until the node belongs to a cluster, only the first group of methods works; the others throw
 * FORBIDDEN_NOW.
 */
public interface LocalNode {
  // Always available

  Identity identity();

  Greeting greet(GreetRequest request);

  Node adopt(AdoptRequest request);

  FormationPlan init(
      List<io.flotilla.node.metadata.ClusterView.Endpoint> admins, int shards, int replicas);

  /** Starts shutting the node down. Called after the response has been sent. */
  void stop();

  // Available to cluster members

  /**
   * Proposes an entry to the local metadata replica. Throws FORBIDDEN_NOW "not-leader" if the entry
   * was definitely not applied.
   */
  MetadataVerdict propose(MetadataEntry entry, Duration timeout);

  /** Returns the status of this node and its replicas. */
  LocalStatusResponse status();

  /** Commits a CHECK entry in a group that this node leads. */
  LogPosition check(GroupId group, long checkId, Duration timeout);

  /** Returns the digest that the local replica computed at that CHECK entry. */
  Digest digest(GroupId group, long checkId, Duration timeout);

  /**
   * Asynchronously checks whether the local replica differs from the majority at that CHECK entry.
   */
  void verifySuspectedReplica(GroupId group, long checkId, long index);

  /** A digest and the log index at which it was computed. */
  record Digest(long index, String hex) {}

  /** Takes a snapshot of the local replica and returns its index. */
  long snapshot(GroupId group, Duration timeout);

  /** Transfers the leadership of a group that this node leads to another node. */
  void transferLeadership(GroupId group, NodeId to, Duration timeout);

  /** Opens an empty replica; does nothing if it is already open. */
  void openReplica(GroupId group);

  /** Closes the replica of a group that this node is no longer a member of. */
  void closeReplica(GroupId group);

  /** Changes the members of a group that this node leads. */
  void changeMembers(ChangeMembersRequest request, Duration timeout);

  /**
   * Executes an import batch in a group that this node leads, and returns an outcome for each item.
   */
  LoadResponse load(LoadRequest request, Duration timeout);

  /**
   * Schedules a point-in-time snapshot of the local replica at the future CHECK entry with this id.
   */
  void scheduleBackupSnapshot(GroupId group, long snapshotId);

  /**
   * Pauses client writes for at most {@code maxDuration} in a group that this node leads, and
   * returns the leader's term.
   */
  long holdWrites(GroupId group, long snapshotId, Duration maxDuration);

  /** Commits the CHECK entry with this id, which ends the write pause. */
  LogPosition commitBackupSnapshot(GroupId group, long snapshotId, Duration timeout);

  /** Returns the backup snapshots retained by this node's replicas. */
  LocalBackupSnapshots backupSnapshots();

  /** Commits a slot migration step in a group that this node leads. */
  MoveStanding commitMoveStep(GroupId group, MoveStep step, Duration timeout);

  /** Returns this node's free capacity and the size of these slots in its replicas. */
  WeighResponse weigh(SlotSet slots, Duration timeout);

  /**
   * Same, per slot, optionally with the command counts of the next few seconds. Also works before
   * the node is a member.
   */
  SurveyResponse survey(boolean load, Duration timeout) throws InterruptedException;

  /** Returns the maximum argument length of a command forwarded to another node. */
  int commandBytesMax();

  /** Same, for an element that cannot be split: the maximum that any client may write. */
  default int elementBytesMax() {
    return commandBytesMax();
  }

  /** Transfers all leaderships and accepts none until undrained. Returns the number transferred. */
  int drain(boolean undrain);

  /** Returns this node's own settings. */
  List<Setting> nodeSettings();

  /** Returns the cluster settings known to this version, with their defaults. */
  List<ClusterSetting> clusterSettings();

  /** A cluster-wide setting. */
  interface ClusterSetting {
    String name();

    String defaultValue();

    String description();

    /**
     * Returns the value in its stored form.
     *
     * @throws IllegalArgumentException if the value is invalid
     */
    String normalize(String value);
  }

  /**
   * Creates the users of an ACL file and returns their names, or throws the error that a client
   * would receive.
   */
  List<String> importUsers(String file);
}
