package io.flotilla.node.replicas;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.UnusableDirectoryException;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.MembershipException;
import io.flotilla.node.raft.Peer;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.identity.HeldGroup;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;

/**
 * Keeps this node's replicas in sync with the groups recorded in the data directory.
 *
 * <pre>
 *   CREATING ──created (initial members) or counted as a voter (later ones)──▶ HELD ──removed──▶ LEAVING ──files deleted──▶ –
 * </pre>
 *
 * <p>A group that is HELD but has no files is a lost voter. Unless it is quarantined, the node
 * refuses to start.
 */
public final class ReplicaRegistry {
  /** How long Ratis may take to open or close a group on a busy disk. */
  private static final Duration OPEN_TIMEOUT = Duration.ofSeconds(30);

  private final DataDirectory directory;
  private final RaftHost raft;
  private final Set<GroupId> hidden = ConcurrentHashMap.newKeySet();

  /** A replica is briefly unlisted while it opens or closes, so changes to one must not overlap. */
  private final Map<GroupId, Object> locks = new ConcurrentHashMap<>();

  public ReplicaRegistry(DataDirectory directory, RaftHost raft) {
    this.directory = directory;
    this.raft = raft;
  }

  public static GroupId groupId(String text) {
    return new GroupId(UUID.fromString(text));
  }

  public static Peer peer(Node node) {
    return new Peer(new NodeId(node.getId()), node.getRaft().getHost(), node.getRaft().getPort());
  }

  /**
   * Reconciles the groups on disk with the data directory's records; called once, after the Raft
   * host has opened.
   *
   * @param barrier called once during cluster formation: after creating the replicas that other
   *     nodes should lead, and before those that this node should lead
   */
  public void open(Membership membership, FormationBarrier barrier)
      throws IOException, InterruptedException {
    Map<GroupId, HeldGroup.State> led = new LinkedHashMap<>();
    Map<GroupId, HeldGroup.State> others = new LinkedHashMap<>();
    Map<GroupId, NodeId> first = firstLeaders(membership);
    directory
        .groups()
        .forEach((group, state) ->
            (directory.nodeId().equals(first.get(group)) ? led : others).put(group, state));
    boolean creating = directory.groups().containsValue(HeldGroup.State.STATE_CREATING);
    open(membership, others);
    if (membership.hasPlan() && creating) {
      barrier.await(membership.getPlan());
    }
    open(membership, led);
    for (GroupId group : raft.groups()) {
      if (!directory.groups().containsKey(group)) {
        throw new UnusableDirectoryException(
            directory.path(),
            "it holds a replica of group " + group + ", which is not assigned to this node");
      }
    }
  }

  /**
   * A hook that runs after the node has created the replicas that other nodes should lead first.
   */
  @FunctionalInterface
  public interface FormationBarrier {
    /** Waits, with a timeout, for the other nodes in the plan. */
    void await(FormationPlan plan) throws InterruptedException;
  }

  /**
   * The preferred first leader of each group according to the formation plan: each shard's
   * preferred leader, and the first node for the metadata group. Removed nodes are omitted.
   */
  public static Map<GroupId, NodeId> firstLeaders(Membership membership) {
    Map<GroupId, NodeId> leaders = new LinkedHashMap<>();
    if (!membership.hasPlan()) {
      return leaders;
    }
    FormationPlan plan = membership.getPlan();
    Set<String> known =
        membership.getKnownNodesList().stream().map(Node::getId).collect(Collectors.toSet());
    if (known.contains(plan.getCluster().getNodes(0).getId())) {
      leaders.put(
          groupId(plan.getMetadataGroupId()), new NodeId(plan.getCluster().getNodes(0).getId()));
    }
    for (Shard shard : plan.getCluster().getShardsList()) {
      if (known.contains(shard.getPreferredLeader())) {
        leaders.put(groupId(shard.getGroupId()), new NodeId(shard.getPreferredLeader()));
      }
    }
    return leaders;
  }

  /** The groups whose replicas this node was removing when it stopped. */
  public static Set<GroupId> leaving(DataDirectory directory) {
    return inState(directory, HeldGroup.State.STATE_LEAVING);
  }

  /** The groups that count this node as a member. */
  public static Set<GroupId> counted(DataDirectory directory) {
    return inState(directory, HeldGroup.State.STATE_HELD);
  }

  private static Set<GroupId> inState(DataDirectory directory, HeldGroup.State state) {
    return directory.groups().entrySet().stream()
        .filter(held -> held.getValue() == state)
        .map(Map.Entry::getKey)
        .collect(Collectors.toSet());
  }

  private void open(Membership membership, Map<GroupId, HeldGroup.State> groups)
      throws IOException {
    for (Map.Entry<GroupId, HeldGroup.State> held : groups.entrySet()) {
      GroupId group = held.getKey();
      if (raft.isQuarantined(group)) {
        continue; // It is empty, but its group may still count it.
      }
      boolean exists = raft.groups().contains(group);
      switch (held.getValue()) {
        case STATE_HELD -> {
          if (!exists) {
            throw new UnusableDirectoryException(
                directory.path(),
                "the replica of group "
                    + group
                    + " is missing. A recreated replica could vote twice in a term. Move"
                    + " the directory aside, start the node with an empty data directory,"
                    + " and run \"flotilla"
                    + " node replace\"");
          }
        }
        case STATE_CREATING -> {
          boolean initial = membership.hasPlan() && inPlan(membership.getPlan(), group);
          if (!exists && initial) {
            createInitial(membership.getPlan(), group);
          } else if (!exists) {
            await(group, raft.joinEmpty(group));
          }
          if (initial) {
            directory.mark(group, HeldGroup.State.STATE_HELD);
          }
        }
        case STATE_JOINING -> {
          GroupStatus status = raft.status(group);
          if (!exists || (status != null && Math.max(status.logLast(), status.snapshot()) < 0)) {
            discard(group); // Its creation may have been interrupted.
          }
        }
        case STATE_LEAVING -> discard(group);
        case STATE_UNSPECIFIED, UNRECOGNIZED ->
            throw new UnusableDirectoryException(
                directory.path(),
                "group "
                    + group
                    + " is in a state that this version does not recognize: upgrade this node");
      }
    }
  }

  private static boolean inPlan(FormationPlan plan, GroupId group) {
    return plan.getMetadataGroupId().equals(group.toString())
        || plan.getCluster().getShardsList().stream()
            .anyMatch(s -> s.getGroupId().equals(group.toString()));
  }

  private void createInitial(FormationPlan plan, GroupId group) throws IOException {
    List<Node> nodes = plan.getCluster().getNodesList();
    if (plan.getMetadataGroupId().equals(group.toString())) {
      await(
          group,
          raft.createGroup(
              group,
              nodes.stream().filter(Node::getMetadataVoter).map(ReplicaRegistry::peer).toList(),
              nodes.stream()
                  .filter(n -> !n.getMetadataVoter())
                  .map(ReplicaRegistry::peer)
                  .toList()));
      return;
    }
    for (Shard shard : plan.getCluster().getShardsList()) {
      if (shard.getGroupId().equals(group.toString())) {
        List<Peer> voters =
            nodes.stream()
                .filter(n -> shard.getReplicasList().contains(n.getId()))
                .map(ReplicaRegistry::peer)
                .toList();
        await(group, raft.createGroup(group, voters, List.of()));
      }
    }
  }

  private static void await(GroupId group, CompletableFuture<Void> done) throws IOException {
    try {
      done.get(OPEN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while opening or closing group " + group, e);
    } catch (ExecutionException e) {
      throw new IOException(
          "group " + group + " could not be opened or closed: " + rootMessage(e), e);
    } catch (TimeoutException e) {
      throw new IOException(
          "group " + group + " was not opened or closed within " + OPEN_TIMEOUT, e);
    }
  }

  private static String rootMessage(Throwable e) {
    Throwable root = e;
    for (Throwable cause = e.getCause(); cause != null; cause = cause.getCause()) {
      root = cause;
    }
    return String.valueOf(root.getMessage());
  }

  /**
   * Marks replicas that joined later as HELD once their group counts them as voters; called
   * periodically.
   */
  public void markCounted() throws IOException {
    for (Map.Entry<GroupId, HeldGroup.State> held : directory.groups().entrySet()) {
      ShardLog log = raft.log(held.getKey());
      boolean counted = log != null && log.voters().current().contains(directory.nodeId());
      if (counted
          && held.getValue() != HeldGroup.State.STATE_HELD
          && raft.hasReachedFence(held.getKey())) {
        directory.markHeld(held.getKey());
      }
    }
  }

  /** Opens a replica that a leader can add: the existing one, or else an empty one. */
  public void join(GroupId group) throws IOException {
    synchronized (lockOf(group)) {
      HeldGroup.State state = directory.groups().get(group);
      if (raft.groups().contains(group)) {
        if (state != HeldGroup.State.STATE_LEAVING) {
          await(group, raft.reopenIfRemoved(group));
        }
        return;
      }
      if (state == HeldGroup.State.STATE_HELD) {
        throw new AdminException(
            Kind.FAILED_PRECONDITION,
            "lost-replica",
            "this node has lost its replica of group " + group);
      }
      directory.mark(group, HeldGroup.State.STATE_CREATING);
      await(group, raft.joinEmpty(group));
    }
  }

  /** Restarts a replica if it has shut down on learning that it is not a member. */
  public void reopenIfRemoved(GroupId group) throws IOException {
    synchronized (lockOf(group)) {
      await(group, raft.reopenIfRemoved(group));
    }
  }

  private Object lockOf(GroupId group) {
    return locks.computeIfAbsent(group, any -> new Object());
  }

  /** Sets whether {@link #visible} omits a replica. */
  public void hide(GroupId group, boolean hide) {
    if (hide) {
      hidden.add(group);
    } else {
      hidden.remove(group);
    }
  }

  /** The open replicas, excluding those that may be about to be deleted. */
  public List<GroupId> visible() {
    // In this order: a replica stops being hidden only after it has been closed.
    Set<GroupId> excluded = Set.copyOf(hidden);
    return raft.groups().stream().filter(group -> !excluded.contains(group)).toList();
  }

  /** The groups recorded in the data directory. */
  public Set<GroupId> held() {
    return directory.groups().keySet();
  }

  /**
   * Like {@link #join}, for a node that may have been a member before; see {@link RaftHost#rejoin}.
   */
  public void rejoin(GroupId group, LogPosition fence) throws IOException {
    synchronized (lockOf(group)) {
      if (directory.groups().get(group) == HeldGroup.State.STATE_LEAVING) {
        discard(group);
      }
      if (!held().contains(group)) {
        directory.mark(group, HeldGroup.State.STATE_JOINING);
      }
      await(group, raft.rejoin(group, fence));
    }
  }

  /** Creates a new group with this node as its only voter; does nothing if it exists. */
  public void createAsSoleVoter(GroupId group, Peer self) throws IOException {
    synchronized (lockOf(group)) {
      if (!raft.groups().contains(group)) {
        directory.mark(group, HeldGroup.State.STATE_JOINING);
        await(group, raft.createGroup(group, List.of(self), List.of()));
      }
    }
  }

  /** Closes a replica that is no longer a member of its group, and deletes its files. */
  public void leave(GroupId group) throws IOException {
    synchronized (lockOf(group)) {
      ShardLog log = raft.log(group);
      if (log != null && log.voters().current().contains(directory.nodeId())) {
        throw new AdminException(
            Kind.FAILED_PRECONDITION,
            "still-member",
            "this node is still a voter in group " + group);
      }
      discard(group);
    }
  }

  /**
   * Like {@link #leave}, but trusts the metadata group: the replica may not have learned of its
   * removal.
   */
  public void discard(GroupId group) throws IOException {
    synchronized (lockOf(group)) {
      if (directory.groups().containsKey(group)) {
        directory.mark(group, HeldGroup.State.STATE_LEAVING);
      }
      if (raft.groups().contains(group)) {
        await(group, raft.removeGroup(group, true));
      }
      ApplyProgressFile.delete(directory.applyMarkers(), group);
      directory.mark(group, null);
    }
  }

  /**
   * Waits for a membership or leadership change; a failure becomes an {@link AdminException} that
   * states what may have happened.
   */
  public static <T> T awaitChange(CompletableFuture<T> change, Duration timeout) {
    try {
      return change.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AdminException(Kind.UNKNOWN_OUTCOME, "interrupted", "the node is stopping");
    } catch (TimeoutException e) {
      throw new AdminException(Kind.UNKNOWN_OUTCOME, "timeout", "no response within " + timeout);
    } catch (ExecutionException e) {
      Throwable cause =
          e.getCause() instanceof CompletionException c && c.getCause() != null
              ? c.getCause()
              : e.getCause();
      if (cause instanceof MembershipException m) {
        Kind kind =
            switch (m.reason()) {
              case NO_SUCH_GROUP -> Kind.NOT_FOUND;
              case GROUP_EXISTS, NOT_ALLOWED, NEW_MEMBER_TOO_SLOW, TARGET_NOT_READY ->
                  Kind.FAILED_PRECONDITION;
              case NOT_LEADER -> Kind.UNAVAILABLE;
              case CHANGE_UNDER_WAY, DIFFERENT_MEMBERS -> Kind.ABORTED;
              case TIMED_OUT, UNKNOWN -> Kind.UNKNOWN_OUTCOME;
            };
        throw new AdminException(
            kind,
            m.reason().name().toLowerCase(java.util.Locale.ROOT).replace('_', '-'),
            m.detail());
      }
      throw new AdminException(Kind.INTERNAL, "internal", String.valueOf(cause));
    }
  }
}
