package io.flotilla.node.admin;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.NodeRecords;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.node.rpc.PlacementRpcClient;
import io.flotilla.node.rpc.RpcErrors;
import io.flotilla.proto.admin.ReplaceNodeProgress;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReplaceNodeState;
import io.flotilla.proto.admin.ReplicaRole;
import io.flotilla.proto.metadata.Barrier;
import io.flotilla.proto.metadata.ChangeMetadataVoter;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.RegisterNode;
import io.flotilla.proto.metadata.ReplaceReplica;
import io.flotilla.proto.metadata.RetireNode;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.ChangeMembersRequest;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.nodes.LocalStatusRequest;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.proto.nodes.OpenReplicaRequest;
import io.flotilla.proto.text.Identifiers;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.grpc.Context;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces a node that is lost, or whose data cannot be trusted, with one that has not joined a
 * cluster yet.
 *
 * <pre>
 *   state             reached when                                        effect of stopping here
 *   REGISTERED        M: RegisterNode(new, replaces = old)                none: the new node is in no group
 *   ADOPTED           new: fsynced cluster id; listener in M's Raft group none
 *   SHARD_MOVED (×n)  shard's Raft configuration: old → new, then         the shard is complete; M may still list the old node
 *                     M: ReplaceReplica(old → new)
 *   METADATA_MOVED    M's Raft configuration: old → new, then the votes   likewise
 *   DONE              M: RetireNode(old): the id is never reused          –
 * </pre>
 *
 * <p>This class stores no progress: each step first checks whether it is already done, so repeating
 * the call on any node resumes an interrupted replacement, and concurrent calls are harmless. A
 * Raft group changes one member at a time by compare-and-set, and a new replica starts empty and
 * catches up before it counts toward the quorum. If two of three voters remain, the leader is asked
 * to swap the two nodes and chooses the order; if fewer remain, the new node is added first and the
 * old one removed afterward. The Raft configuration changes before the metadata, because the former
 * protects writes and the latter is only what users see.
 */
final class NodeReplacement {
  private static final Logger log = LoggerFactory.getLogger(NodeReplacement.class);

  /**
   * A new replica must fetch its shard's snapshot, which can be tens of gigabytes. One that stops
   * responding fails much earlier.
   */
  static final Duration MEMBER_TIMEOUT = Duration.ofHours(2);

  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(5);

  /** Polling interval and time limit when waiting for a leader or for a replica to open. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  private static final Duration POLL_TIMEOUT = Duration.ofSeconds(15);

  /** Delay between attempts at a step; about the duration of an election. */
  private static final Duration RETRY_PAUSE = Duration.ofMillis(500);

  /** Reason code from a leader that has another membership change in progress. */
  private static final String CHANGE_IN_PROGRESS = "change-under-way";

  /**
   * Minimum number of voters for swapping one in a single call: a majority of the new voters are
   * then also old voters.
   */
  private static final int MIN_VOTERS_FOR_SWAP = 3;

  /**
   * How long a step is retried after transient failures, such as a lost leader or a concurrent
   * change. Covers several elections on a busy host. A membership change in progress has its own
   * timeout.
   */
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(60);

  private final GroupId metadataGroup;
  private final Supplier<MetadataState> state;
  private final LeaderHints hints;
  private final GrpcNodeClient nodeClient;
  private final Function<MetadataEntry, ApplyResult> change;
  private final Consumer<ReplaceNodeProgress> progress;
  private boolean reportsWaits;
  private String lastWait = "";

  /**
   * Creates a replacement.
   *
   * @param state the metadata as applied on this node
   * @param change changes the metadata, or throws {@link AdminException}
   * @param progress notified of each state as it is reached
   */
  NodeReplacement(
      GroupId metadataGroup,
      Supplier<MetadataState> state,
      LeaderHints hints,
      GrpcNodeClient nodeClient,
      Function<MetadataEntry, ApplyResult> change,
      Consumer<ReplaceNodeProgress> progress) {
    this.metadataGroup = metadataGroup;
    this.state = state;
    this.hints = hints;
    this.nodeClient = nodeClient;
    this.change = change;
    this.progress = progress;
  }

  /** Changes the metadata and waits until this node has applied the change. */
  private void change(MetadataEntry.Builder entry) {
    ApplyResult result = change.apply(entry.build());
    if (!new RetryBudget(POLL_TIMEOUT)
        .retryUntil(() -> state.get().getVersion() >= result.version())) {
      throw new AdminException(
          Kind.UNAVAILABLE, "behind", "this node is behind the metadata group; retry");
    }
  }

  private Greeting greetSuccessor(ClusterView.Endpoint admin, String oldNode) {
    try {
      return NodeRpcClient.remote(
          admin.toString(),
          () ->
              nodeClient
                  .requestWhenStarted(
                      admin,
                      CALL_TIMEOUT,
                      () -> reportWait("the new node at " + admin + " is not responding yet"))
                  .greet(GreetRequest.getDefaultInstance()));
    } catch (AdminException e) {
      if (e.kind() != Kind.UNKNOWN_OUTCOME) {
        throw e;
      }
      throw new AdminException(
          Kind.UNAVAILABLE,
          "node-failed",
          e.getMessage()
              + ". First start the replacement for "
              + oldNode
              + " at that address with an empty directory. If the old disk is intact, restart"
              + " the node on it instead of replacing it");
    }
  }

  void run(ReplaceNodeRequest request) throws InterruptedException {
    if (request.getOldNode().isEmpty()) {
      throw new AdminException(
          Kind.INVALID, "incomplete", "missing argument: the name or id of the node to replace");
    }
    reportsWaits = request.getReportWaits();
    // Changes made by an earlier call may not have reached this node yet.
    change(MetadataEntry.newBuilder().setBarrier(Barrier.getDefaultInstance()));
    ClusterView.Endpoint admin =
        request.hasNewAdmin()
            ? new ClusterView.Endpoint(
                request.getNewAdmin().getHost(), request.getNewAdmin().getPort())
            : NodeRpcClient.admin(atAddressOf(request.getOldNode()));
    Greeting greeting = greetSuccessor(admin, request.getOldNode());
    String clusterId = state.get().getClusterId();
    if (!greeting.getClusterId().isEmpty() && !greeting.getClusterId().equals(clusterId)) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "foreign-node",
          "the node at " + admin + " belongs to cluster " + greeting.getClusterId());
    }
    String newId = greeting.getNode().getId();
    String oldId = oldId(request.getOldNode(), newId);
    if (oldId.equals(newId)) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "same-node",
          "the node at "
              + admin
              + " is the node to be replaced and still has its data: start one with an empty"
              + " directory");
    }

    Node member = DisplayNames.maybeNode(state.get(), newId);
    if (member != null
        && member.getReplaces().isEmpty()
        && state.get().getFeatureLevel() >= FeatureLevel.TOPOLOGY_CHANGES) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "member",
          member.getName()
              + " is already a member: use 'flotilla node remove' to move a node's replicas to"
              + " the others");
    }
    register(NodeRecords.atLevel(greeting.getNode(), state.get().getFeatureLevel()), oldId);
    report(
        ReplaceNodeState.REPLACE_NODE_STATE_REGISTERED, newId, -1, "the new node's id is " + newId);
    adopt(admin, newId);
    addMetadataListener(newId);
    report(
        ReplaceNodeState.REPLACE_NODE_STATE_ADOPTED,
        newId,
        -1,
        "the new node follows the metadata group");
    takeOver(replacementChain(oldId), newId, admin);
    report(
        ReplaceNodeState.REPLACE_NODE_STATE_DONE,
        newId,
        -1,
        "node id " + oldId + " is permanently retired");
  }

  /**
   * Substitutes the new node for the lost ones in every group and retires them. They are handled
   * together because a group's configuration may contain one while the metadata still lists
   * another.
   */
  private void takeOver(List<String> lost, String newId, ClusterView.Endpoint admin)
      throws InterruptedException {
    for (Shard shard : state.get().getShardsList()) {
      if (!Collections.disjoint(shard.getReplicasList(), lost)) {
        moveShard(shard, lost, newId, admin);
        report(
            ReplaceNodeState.REPLACE_NODE_STATE_SHARD_MOVED,
            newId,
            shard.getNumber(),
            "shard " + shard.getNumber() + " has its new replica");
      }
    }
    moveMetadata(lost, newId);
    report(
        ReplaceNodeState.REPLACE_NODE_STATE_METADATA_MOVED,
        newId,
        -1,
        "the metadata group no longer includes " + String.join(", ", lost));
    for (String node : lost) {
      change(MetadataEntry.newBuilder().setRetireNode(RetireNode.newBuilder().setNode(node)));
    }
  }

  /**
   * Returns the node to be replaced, preceded by the nodes it had not finished replacing when it
   * was lost. Those are retired first because they can only be found through it.
   */
  private List<String> replacementChain(String oldId) {
    List<String> lost = new ArrayList<>(List.of(oldId));
    Node node = DisplayNames.maybeNode(state.get(), oldId);
    while (node != null && !node.getReplaces().isEmpty()) {
      node = DisplayNames.maybeNode(state.get(), node.getReplaces());
      if (node != null) {
        lost.addFirst(node.getId());
      }
    }
    return lost;
  }

  /** Returns the old node, or the node that took over its role and address in an earlier call. */
  private Node atAddressOf(String nameOrId) {
    for (Node node : state.get().getNodesList()) {
      if (Identifiers.matches(nameOrId, node.getReplaces())
          && DisplayNames.maybeNode(state.get(), nameOrId) == null) {
        return node;
      }
    }
    return DisplayNames.node(state.get(), nameOrId);
  }

  /**
   * Returns the id of the node to be replaced. On a resumed call its name may already belong to the
   * new node.
   */
  private String oldId(String nameOrId, String newId) {
    MetadataState now = state.get();
    Node named = DisplayNames.maybeNode(now, nameOrId);
    Node replacing = DisplayNames.maybeNode(now, newId);
    if (replacing != null && !replacing.getReplaces().isEmpty()) {
      boolean same =
          Identifiers.matches(nameOrId, replacing.getReplaces())
              || (named != null
                  && (named.getId().equals(newId)
                      || named.getId().equals(replacing.getReplaces())));
      if (same) {
        return replacing.getReplaces();
      }
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "replaces-other",
          "the new node already replaces " + replacing.getReplaces());
    }
    return named != null ? named.getId() : DisplayNames.node(now, nameOrId).getId();
  }

  private void register(Node greeted, String oldId) throws InterruptedException {
    if (DisplayNames.maybeNode(state.get(), greeted.getId()) == null) {
      change(
          MetadataEntry.newBuilder()
              .setRegisterNode(
                  RegisterNode.newBuilder()
                      .setNode(greeted.toBuilder().setReplaces(oldId).setMetadataVoter(false))));
    }
  }

  private void adopt(ClusterView.Endpoint admin, String newId) throws InterruptedException {
    MetadataState now = state.get();
    NodeRpcClient.remote(
        admin.toString(),
        nodeClient.adopt(
            admin, PlacementRpcClient.adoption(now, metadataGroup, newId), CALL_TIMEOUT));
  }

  /** Makes the new node a listener of the metadata group, unless it is a member already. */
  private void addMetadataListener(String newId) throws InterruptedException {
    reconcile(
        metadataGroup,
        leaderView -> leaderView.members().contains(newId),
        leaderView -> {
          awaitReplica(newId, metadataGroup);
          List<String> listeners = new ArrayList<>(leaderView.listeners());
          listeners.add(newId);
          changeMembers(metadataGroup, leaderView, leaderView.voters(), listeners);
        });
  }

  private void moveShard(
      Shard shard, List<String> lost, String newId, ClusterView.Endpoint newAdmin)
      throws InterruptedException {
    GroupId group = ClusterViewBuilder.group(shard);
    reconcile(
        group,
        leaderView -> leaderView.voters().contains(newId) && haveLeft(group, leaderView, lost),
        leaderView -> {
          NodeRpcClient.remote(
              "new",
              () ->
                  nodeClient
                      .request(newAdmin, CALL_TIMEOUT)
                      .openReplica(
                          OpenReplicaRequest.newBuilder().setGroupId(group.toString()).build()));
          swapVoter(group, leaderView, nextToLeave(leaderView, lost), newId);
        });
    String listed = lost.stream().filter(shard.getReplicasList()::contains).findAny().orElseThrow();
    change(
        MetadataEntry.newBuilder()
            .setReplaceReplica(
                ReplaceReplica.newBuilder()
                    .setShard(shard.getId())
                    .setOldNode(listed)
                    .setNewNode(newId)));
  }

  private void moveMetadata(List<String> lost, String newId) throws InterruptedException {
    List<Node> known =
        state.get().getNodesList().stream().filter(node -> lost.contains(node.getId())).toList();
    if (known.isEmpty()) {
      return;
    }
    List<String> listedVoters =
        known.stream().filter(Node::getMetadataVoter).map(Node::getId).toList();
    boolean votes =
        !listedVoters.isEmpty() || !Collections.disjoint(leaderView(metadataGroup).voters(), lost);
    reconcile(
        metadataGroup,
        leaderView ->
            (!votes || leaderView.voters().contains(newId))
                && haveLeft(metadataGroup, leaderView, lost),
        leaderView -> {
          String oldId = nextToLeave(leaderView, lost);
          if (votes) {
            swapVoter(metadataGroup, leaderView, oldId, newId);
          } else {
            LeaderView next = transferLeadershipAway(metadataGroup, leaderView, oldId);
            changeMembers(
                metadataGroup, next, next.voters(), without(next.listeners(), oldId, oldId));
          }
        });
    if (votes) {
      // The metadata accepts one voter more than a full group has, and never none.
      for (String surplus : listedVoters.stream().skip(1).toList()) {
        voter(surplus, false);
      }
      voter(newId, true);
      if (!listedVoters.isEmpty()) {
        voter(listedVoters.getFirst(), false);
      }
    }
  }

  /**
   * Whether the group's committed configuration has none of these nodes. A leader reports its
   * newest configuration, but refuses any change, even an empty one, until that is committed.
   *
   * @throws AdminException if the reported configuration has none of them and is not committed
   */
  private boolean haveLeft(GroupId group, LeaderView leaderView, List<String> lost) {
    if (!Collections.disjoint(leaderView.members(), lost)) {
      return false;
    }
    changeMembers(group, leaderView, leaderView.voters(), leaderView.listeners());
    return true;
  }

  /** Voters are removed before listeners, and a lost successor before the node it was replacing. */
  private static String nextToLeave(LeaderView leaderView, List<String> lost) {
    return Stream.of(leaderView.voters(), leaderView.listeners())
        .flatMap(members -> lost.reversed().stream().filter(members::contains))
        .findFirst()
        .orElse(lost.getLast());
  }

  /**
   * Performs the next membership change toward making the new node a voter instead of the old one.
   */
  private void swapVoter(GroupId group, LeaderView leaderView, String oldId, String newId)
      throws InterruptedException {
    if (!leaderView.voters().contains(newId) && leaderView.voters().size() < MIN_VOTERS_FOR_SWAP) {
      List<String> votersWithNew = new ArrayList<>(leaderView.voters());
      votersWithNew.add(newId);
      changeMembers(
          group, leaderView, votersWithNew, without(leaderView.listeners(), newId, newId));
      return;
    }
    LeaderView next = transferLeadershipAway(group, leaderView, oldId);
    changeMembers(
        group, next, swapped(next.voters(), oldId, newId), without(next.listeners(), oldId, newId));
  }

  private void voter(String node, boolean voter) throws InterruptedException {
    change(
        MetadataEntry.newBuilder()
            .setChangeMetadataVoter(
                ChangeMetadataVoter.newBuilder().setNode(node).setVoter(voter)));
  }

  // Raft groups as reported by their leaders

  /** A group's membership as reported by its leader. */
  private record LeaderView(Node leader, List<String> voters, List<String> listeners) {
    Set<String> members() {
      Set<String> members = new HashSet<>(voters);
      members.addAll(listeners);
      return members;
    }
  }

  /** A change to a group, executed on the observed leader. */
  @FunctionalInterface
  private interface Step {
    void run(LeaderView leaderView) throws InterruptedException;
  }

  /**
   * Reconciles a group with the desired state: checks, changes, and checks again until {@code done}
   * holds. Neither the failure nor the success of a change is trusted; only the state reported by
   * the group's leader counts.
   */
  private void reconcile(GroupId group, Predicate<LeaderView> done, Step action)
      throws InterruptedException {
    long startNanos = System.nanoTime();
    String lastLogged = "";
    while (true) {
      long tookNanos = System.nanoTime() - startNanos;
      try {
        LeaderView leaderView = leaderView(group);
        if (done.test(leaderView)) {
          return;
        }
        action.run(leaderView);
      } catch (AdminException e) {
        boolean retryable = e.kind() != Kind.INVALID;
        // A new member is catching up, possibly for an earlier caller.
        boolean inProgress = e.reason().equals(CHANGE_IN_PROGRESS);
        Duration timeout = inProgress ? MEMBER_TIMEOUT : STEP_TIMEOUT;
        if (!retryable || tookNanos >= timeout.toNanos() || Context.current().isCancelled()) {
          throw new AdminException(e.kind(), e.reason(), named(group) + ": " + e.message());
        }
        reportWait(group, e.message());
        if (!e.message().equals(lastLogged)) {
          lastLogged = e.message();
          log.info(
              "node replacement step failed, retrying: group={} cause={}",
              named(group),
              lastLogged);
        }
        Thread.sleep(RETRY_PAUSE);
      }
    }
  }

  /** Returns the operator-facing name of a group. */
  private String named(GroupId group) {
    return state.get().getShardsList().stream()
        .filter(s -> s.getGroupId().equals(group.toString()))
        .findFirst()
        .map(s -> "shard " + s.getNumber())
        .orElse("the metadata group");
  }

  /** Waits until a leader reports its group's membership. */
  private LeaderView leaderView(GroupId group) throws InterruptedException {
    RetryBudget budget = new RetryBudget(POLL_TIMEOUT);
    do {
      for (Node candidate : candidates(group)) {
        LocalStatusResponse response = maybeStatus(candidate);
        if (response == null) {
          continue;
        }
        for (LocalStatusResponse.LocalReplica replica : response.getReplicasList()) {
          if (replica.getGroupId().equals(group.toString())
              && replica.getStatus().getRole() == ReplicaRole.REPLICA_ROLE_LEADER
              && replica.getReady()) {
            return new LeaderView(candidate, replica.getVotersList(), replica.getListenersList());
          }
        }
      }
      reportWait(group, "it has no reachable leader");
    } while (budget.awaitRetry(POLL_INTERVAL));
    throw new AdminException(
        Kind.UNAVAILABLE,
        "no-leader",
        "it has no reachable leader; replacing a replica requires a quorum");
  }

  /** Returns the hinted leader first, then all other nodes. */
  private List<Node> candidates(GroupId group) {
    MetadataState now = state.get();
    LeaderHint hint = hints.leader(group);
    Node hinted = hint == null ? null : DisplayNames.maybeNode(now, hint.node().hex());
    Set<Node> candidates = new LinkedHashSet<>();
    if (hinted != null) {
      candidates.add(hinted);
    }
    candidates.addAll(now.getNodesList());
    return List.copyOf(candidates);
  }

  /** Returns the node's status, or null if it does not respond or another node has its address. */
  private @Nullable LocalStatusResponse maybeStatus(Node node) {
    try {
      LocalStatusResponse response =
          nodeClient
              .probe(NodeRpcClient.admin(node), CALL_TIMEOUT)
              .localStatus(LocalStatusRequest.getDefaultInstance());
      return response.getNode().getNodeId().equals(node.getId()) ? response : null;
    } catch (StatusRuntimeException e) {
      return null;
    }
  }

  private void awaitReplica(String nodeId, GroupId group) throws InterruptedException {
    RetryBudget budget = new RetryBudget(POLL_TIMEOUT);
    do {
      Node node = DisplayNames.maybeNode(state.get(), nodeId);
      LocalStatusResponse response = node == null ? null : maybeStatus(node);
      if (response != null
          && response.getReplicasList().stream()
              .anyMatch(r -> r.getGroupId().equals(group.toString()))) {
        return;
      }
      reportWait(group, "the new node is opening its replica");
    } while (budget.awaitRetry(POLL_INTERVAL));
    throw new AdminException(
        Kind.UNAVAILABLE, "not-open", "the new node has not opened group " + group);
  }

  /** Transfers the leadership to another voter if the old node is the leader. */
  private LeaderView transferLeadershipAway(GroupId group, LeaderView leaderView, String oldId)
      throws InterruptedException {
    if (!leaderView.leader().getId().equals(oldId)) {
      return leaderView;
    }
    AdminException failure =
        new AdminException(
            Kind.UNAVAILABLE,
            "no-successor",
            "the node being replaced leads the group, and no other voter is reachable to take over");
    for (String to : leaderView.voters()) {
      if (!to.equals(oldId) && maybeStatus(DisplayNames.node(state.get(), to)) != null) {
        try {
          LeaderTransfer.request(nodeClient, leaderView.leader(), group, to, CALL_TIMEOUT);
          return leaderView(group);
        } catch (AdminException e) {
          if (e.kind() != Kind.FAILED_PRECONDITION) {
            throw e;
          }
          failure = e; // The leader rejected this target, but may accept the next.
        }
      }
    }
    throw failure;
  }

  private void changeMembers(
      GroupId group, LeaderView leaderView, List<String> voters, List<String> listeners) {
    if (!leaderView.voters().containsAll(voters) || !leaderView.members().containsAll(listeners)) {
      reportWait(group, "the new replica is catching up with " + leaderView.leader().getName());
    }
    MetadataState now = state.get();
    ChangeMembersRequest.Builder b =
        ChangeMembersRequest.newBuilder()
            .setGroupId(group.toString())
            .addAllExpectedVoters(leaderView.voters())
            .addAllExpectedListeners(leaderView.listeners());
    voters.forEach(v -> b.addVoters(DisplayNames.node(now, v)));
    listeners.forEach(l -> b.addListeners(DisplayNames.node(now, l)));
    NodeRpcClient.remote(
        leaderView.leader().getName(),
        () -> {
          try {
            return nodeClient
                .request(NodeRpcClient.admin(leaderView.leader()), MEMBER_TIMEOUT)
                .changeMembers(b.build());
          } catch (StatusRuntimeException e) {
            throw translateRejection(e);
          }
        });
  }

  /**
   * Translates a leader's rejection into a message for the operator, independent of the leader's
   * version.
   */
  private static RuntimeException translateRejection(StatusRuntimeException rejection) {
    String reason = RpcErrors.reason(rejection);
    return switch (reason) {
      case CHANGE_IN_PROGRESS ->
          new AdminException(
              Kind.ABORTED, reason, "another membership change is in progress; retry later");
      case "different-members" ->
          new AdminException(Kind.ABORTED, reason, "its membership changed concurrently");
      case "new-member-too-slow" ->
          new AdminException(
              Kind.FAILED_PRECONDITION,
              reason,
              "the new node is not responding or not catching up");
      case "not-leader" -> new AdminException(Kind.UNAVAILABLE, reason, "its leader changed");
      default -> rejection;
    };
  }

  private static List<String> swapped(List<String> voters, String oldId, String newId) {
    List<String> next = new ArrayList<>(voters);
    next.remove(oldId);
    if (!next.contains(newId)) {
      next.add(newId);
    }
    return next;
  }

  private static List<String> without(List<String> listeners, String one, String other) {
    return listeners.stream().filter(l -> !l.equals(one) && !l.equals(other)).toList();
  }

  private void reportWait(GroupId group, String reason) {
    reportWait(named(group) + ": " + reason);
  }

  private void reportWait(String wait) {
    if (reportsWaits && !wait.equals(lastWait)) {
      lastWait = wait;
      progress.accept(ReplaceNodeProgress.newBuilder().setWaiting(wait).build());
    }
  }

  private void report(ReplaceNodeState state, String newId, int shard, String message) {
    ReplaceNodeProgress.Builder b =
        ReplaceNodeProgress.newBuilder().setState(state).setNewNodeId(newId).setMessage(message);
    if (shard >= 0) {
      b.setShardNumber(shard);
    }
    progress.accept(b.build());
  }
}
