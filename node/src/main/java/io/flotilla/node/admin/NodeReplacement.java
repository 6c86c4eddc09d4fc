package io.flotilla.node.admin;

import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.Views;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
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
import io.flotilla.proto.nodes.HandOverRequest;
import io.flotilla.proto.nodes.LocalStatusRequest;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.proto.nodes.OpenReplicaRequest;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.Verdict;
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
 * The replacement of a node that is lost, or whose data cannot be trusted, by one that has joined
 * no cluster yet.
 *
 * <pre>
 *   state             is reached when                                     what is lost if it stops here
 *   REGISTERED        M: RegisterNode(new, replaces = old)                nothing: the new node is nobody's member
 *   ADOPTED           new: fsynced cluster id; listener in M's Raft group nothing
 *   SHARD_MOVED (×n)  shard's Raft configuration: old → new, then         the shard has its members; M may still name the old one
 *                     M: ReplaceReplica(old → new)
 *   METADATA_MOVED    M's Raft configuration: old → new, then the votes   likewise
 *   DONE              M: RetireNode(old): the id never comes back         –
 * </pre>
 *
 * <p>Nothing is remembered here: each step looks whether it is done already, so the same call
 * resumes wherever the process stopped, on whichever node it is asked, and two calls at once do no
 * harm. A Raft group changes one member at a time by compare-and-set, and its new replica has
 * started empty and has caught up before it counts. Where two of three voters stay, the leader is
 * asked for the exchange, and decides who comes or goes first; where fewer do, the new one is added
 * first, and the old one leaves when that is done. Raft's configuration is changed before the
 * metadata follows it, because the first is what protects writes, and the second what people see.
 */
final class NodeReplacement {
  private static final Logger log = LoggerFactory.getLogger(NodeReplacement.class);

  /** A new replica has to fetch a snapshot of its shard: minutes for large ones. */
  static final Duration MEMBER_TIMEOUT = Duration.ofMinutes(10);

  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(5);

  /** How often and how long to look for a leader or for a replica that opens. */
  private static final Duration PAUSE = Duration.ofMillis(100);

  private static final int LOOKS = 150;

  /** Between two attempts at a step: an election takes about as long. */
  private static final Duration RETRY_PAUSE = Duration.ofMillis(500);

  /** The reason of a leader that is making another change of members. */
  private static final String UNDER_WAY = "change-under-way";

  /** With so many voters one is exchanged by one call: a majority of the new ones is of the old. */
  private static final int EXCHANGED_VOTERS_LEAST = 3;

  /**
   * How long a step is tried again that fails for reasons that pass: a leader that is lost in the
   * middle, another change under way. Several elections on a busy machine; a change that is being
   * made is waited for by its own time.
   */
  private static final Duration STEP_PATIENCE = Duration.ofSeconds(60);

  private final GroupId metadataGroup;
  private final Supplier<MetadataState> state;
  private final LeaderHints hints;
  private final GrpcLinks links;
  private final Function<MetadataEntry, Verdict> change;
  private final Consumer<ReplaceNodeProgress> progress;

  /**
   * A replacement.
   *
   * @param state the metadata as this node has applied them
   * @param change changes the metadata, or throws {@link AdminException}
   * @param progress is told of each state as it is reached
   */
  NodeReplacement(
      GroupId metadataGroup,
      Supplier<MetadataState> state,
      LeaderHints hints,
      GrpcLinks links,
      Function<MetadataEntry, Verdict> change,
      Consumer<ReplaceNodeProgress> progress) {
    this.metadataGroup = metadataGroup;
    this.state = state;
    this.hints = hints;
    this.links = links;
    this.change = change;
    this.progress = progress;
  }

  /** Changes the metadata, and waits until this node has seen it. */
  private void change(MetadataEntry.Builder entry) throws InterruptedException {
    Verdict verdict = change.apply(entry.build());
    for (int i = 0; i < LOOKS && state.get().getVersion() < verdict.version(); i++) {
      Thread.sleep(PAUSE);
    }
    if (state.get().getVersion() < verdict.version()) {
      throw new AdminException(
          Kind.UNAVAILABLE, "behind", "this node does not follow the metadata group");
    }
  }

  private Greeting greetSuccessor(ClusterView.Endpoint admin, String oldNode)
      throws InterruptedException {
    try {
      return NodeCalls.remote(
          admin.toString(), links.greet(admin, GreetRequest.getDefaultInstance(), CALL_TIMEOUT));
    } catch (AdminException e) {
      if (e.kind() != Kind.UNAVAILABLE) {
        throw e;
      }
      throw new AdminException(
          Kind.UNAVAILABLE,
          "node-failed",
          e.getMessage()
              + ". Start the node that is to replace "
              + oldNode
              + " there first, with an empty directory; if the old disk is whole, start it with that and replace nothing");
    }
  }

  void run(ReplaceNodeRequest request) throws InterruptedException {
    if (request.getOldNode().isEmpty()) {
      throw new AdminException(Kind.INVALID, "incomplete", "which node is to be replaced?");
    }
    // What an earlier call has done may not have come here yet.
    change(MetadataEntry.newBuilder().setBarrier(Barrier.getDefaultInstance()));
    ClusterView.Endpoint admin =
        request.hasNewAdmin()
            ? new ClusterView.Endpoint(
                request.getNewAdmin().getHost(), request.getNewAdmin().getPort())
            : NodeCalls.admin(atAddressOf(request.getOldNode()));
    Greeting greeting = greetSuccessor(admin, request.getOldNode());
    String clusterId = state.get().getClusterId();
    if (!greeting.getClusterId().isEmpty() && !greeting.getClusterId().equals(clusterId)) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "foreign-node",
          "the node at " + admin + " belongs to cluster " + greeting.getClusterId());
    }
    String newId = greeting.getNode().getId();
    String oldId = oldId(request.getOldNode(), newId);
    if (oldId.equals(newId)) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "same-node",
          "the node at "
              + admin
              + " is the one to be replaced, with its data: start one with an empty directory");
    }

    Node member = Names.maybeNode(state.get(), newId);
    if (member != null
        && member.getReplaces().isEmpty()
        && state.get().getFeatureLevel() > FeatureLevel.FIRST) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "member",
          member.getName()
              + " is a member already: 'flotilla node remove' gives a node's replicas to the others");
    }
    register(greeting.getNode(), oldId);
    say(ReplaceNodeState.REPLACE_NODE_STATE_REGISTERED, newId, -1, "the new node's id is " + newId);
    adopt(admin, newId);
    listen(newId);
    say(
        ReplaceNodeState.REPLACE_NODE_STATE_ADOPTED,
        newId,
        -1,
        "the new node follows the metadata group");
    takeOver(chain(oldId), newId, admin);
    say(
        ReplaceNodeState.REPLACE_NODE_STATE_DONE,
        newId,
        -1,
        "node id " + oldId + " is retired for ever");
  }

  /**
   * Puts the new node everywhere in the place of the lost ones, and retires them. They are handled
   * together, because a group may count one of them where the metadata still lists another.
   */
  private void takeOver(List<String> lost, String newId, ClusterView.Endpoint admin)
      throws InterruptedException {
    for (Shard shard : state.get().getShardsList()) {
      if (!Collections.disjoint(shard.getReplicasList(), lost)) {
        moveShard(shard, lost, newId, admin);
        say(
            ReplaceNodeState.REPLACE_NODE_STATE_SHARD_MOVED,
            newId,
            shard.getNumber(),
            "shard " + shard.getNumber() + " has its new replica");
      }
    }
    moveMetadata(lost, newId);
    say(
        ReplaceNodeState.REPLACE_NODE_STATE_METADATA_MOVED,
        newId,
        -1,
        "the metadata group no longer counts " + String.join(", ", lost));
    for (String node : lost) {
      change(MetadataEntry.newBuilder().setRetireNode(RetireNode.newBuilder().setNode(node)));
    }
  }

  /**
   * The node to be replaced, behind those whose replacement it had not finished when it was lost
   * itself: they are retired first, because only it leads to them.
   */
  private List<String> chain(String oldId) {
    List<String> lost = new ArrayList<>(List.of(oldId));
    Node node = Names.maybeNode(state.get(), oldId);
    while (node != null && !node.getReplaces().isEmpty()) {
      node = Names.maybeNode(state.get(), node.getReplaces());
      if (node != null) {
        lost.addFirst(node.getId());
      }
    }
    return lost;
  }

  /** The old node, or the one that took its place and its address in an earlier call. */
  private Node atAddressOf(String nameOrId) {
    for (Node node : state.get().getNodesList()) {
      if (node.getReplaces().equals(nameOrId) && Names.maybeNode(state.get(), nameOrId) == null) {
        return node;
      }
    }
    return Names.node(state.get(), nameOrId);
  }

  /**
   * The id of the node to be replaced; on a resumed call its name may already be the new node's.
   */
  private String oldId(String nameOrId, String newId) {
    MetadataState now = state.get();
    Node named = Names.maybeNode(now, nameOrId);
    Node replacing = Names.maybeNode(now, newId);
    if (replacing != null && !replacing.getReplaces().isEmpty()) {
      boolean same =
          nameOrId.equals(replacing.getReplaces())
              || (named != null
                  && (named.getId().equals(newId)
                      || named.getId().equals(replacing.getReplaces())));
      if (same) {
        return replacing.getReplaces();
      }
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "replaces-other",
          "the new node replaces " + replacing.getReplaces() + " already");
    }
    return named != null ? named.getId() : Names.node(now, nameOrId).getId();
  }

  private void register(Node greeted, String oldId) throws InterruptedException {
    if (Names.maybeNode(state.get(), greeted.getId()) == null) {
      change(
          MetadataEntry.newBuilder()
              .setRegisterNode(
                  RegisterNode.newBuilder()
                      .setNode(greeted.toBuilder().setReplaces(oldId).setMetadataVoter(false))));
    }
  }

  private void adopt(ClusterView.Endpoint admin, String newId) throws InterruptedException {
    MetadataState now = state.get();
    NodeCalls.remote(
        admin.toString(),
        links.adopt(admin, PlacementCalls.adoption(now, metadataGroup, newId), CALL_TIMEOUT));
  }

  /** Makes the new node a listener of the metadata group, unless it is a member already. */
  private void listen(String newId) throws InterruptedException {
    settle(
        metadataGroup,
        led -> led.members().contains(newId),
        led -> {
          awaitReplica(newId, metadataGroup);
          List<String> listeners = new ArrayList<>(led.listeners());
          listeners.add(newId);
          changeMembers(metadataGroup, led, led.voters(), listeners);
        });
  }

  private void moveShard(
      Shard shard, List<String> lost, String newId, ClusterView.Endpoint newAdmin)
      throws InterruptedException {
    GroupId group = Views.group(shard);
    settle(
        group,
        led -> led.voters().contains(newId) && haveLeft(group, led, lost),
        led -> {
          NodeCalls.remote(
              "new",
              () ->
                  links
                      .node(newAdmin, CALL_TIMEOUT)
                      .openReplica(
                          OpenReplicaRequest.newBuilder().setGroupId(group.toString()).build()));
          exchange(group, led, nextToLeave(led, lost), newId);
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
        !listedVoters.isEmpty() || !Collections.disjoint(led(metadataGroup).voters(), lost);
    settle(
        metadataGroup,
        led -> (!votes || led.voters().contains(newId)) && haveLeft(metadataGroup, led, lost),
        led -> {
          String oldId = nextToLeave(led, lost);
          if (votes) {
            exchange(metadataGroup, led, oldId, newId);
          } else {
            Led next = leadAway(metadataGroup, led, oldId);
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
  private boolean haveLeft(GroupId group, Led led, List<String> lost) {
    if (!Collections.disjoint(led.members(), lost)) {
      return false;
    }
    changeMembers(group, led, led.voters(), led.listeners());
    return true;
  }

  /** Voters leave before listeners, and a lost successor before the node that it was to replace. */
  private static String nextToLeave(Led led, List<String> lost) {
    return Stream.of(led.voters(), led.listeners())
        .flatMap(members -> lost.reversed().stream().filter(members::contains))
        .findFirst()
        .orElse(lost.getLast());
  }

  /** Brings the new node nearer to voting in the old one's place: by one change of members. */
  private void exchange(GroupId group, Led led, String oldId, String newId)
      throws InterruptedException {
    if (!led.voters().contains(newId) && led.voters().size() < EXCHANGED_VOTERS_LEAST) {
      List<String> more = new ArrayList<>(led.voters());
      more.add(newId);
      changeMembers(group, led, more, without(led.listeners(), newId, newId));
      return;
    }
    Led next = leadAway(group, led, oldId);
    changeMembers(
        group, next, swapped(next.voters(), oldId, newId), without(next.listeners(), oldId, newId));
  }

  private void voter(String node, boolean voter) throws InterruptedException {
    change(
        MetadataEntry.newBuilder()
            .setChangeMetadataVoter(
                ChangeMetadataVoter.newBuilder().setNode(node).setVoter(voter)));
  }

  // Raft groups, as their leaders see them

  /** A group as its leader sees it. */
  private record Led(Node leader, List<String> voters, List<String> listeners) {
    Set<String> members() {
      Set<String> members = new HashSet<>(voters);
      members.addAll(listeners);
      return members;
    }
  }

  /** A change of a group, made at the leader that was seen. */
  @FunctionalInterface
  private interface Step {
    void at(Led led) throws InterruptedException;
  }

  /**
   * Brings a group to where it should be: looks, changes, and looks again until it is so. A change
   * that failed is not believed to have failed, and one that succeeded is looked for too: what
   * counts is what the group's leader says.
   */
  private void settle(GroupId group, Predicate<Led> done, Step step) throws InterruptedException {
    long begin = System.nanoTime();
    String told = "";
    while (true) {
      long tookNanos = System.nanoTime() - begin;
      try {
        Led led = led(group);
        if (done.test(led)) {
          return;
        }
        step.at(led);
      } catch (AdminException e) {
        boolean passes = e.kind() != Kind.INVALID;
        // A new member is being filled, at an earlier caller's wish perhaps.
        boolean underWay = e.reason().equals(UNDER_WAY);
        Duration patience = underWay ? MEMBER_TIMEOUT : STEP_PATIENCE;
        if (!passes || tookNanos >= patience.toNanos() || Context.current().isCancelled()) {
          throw new AdminException(e.kind(), e.reason(), named(group) + ": " + e.message());
        }
        if (!e.message().equals(told)) {
          told = e.message();
          log.info("replacement: {}: tried again, because {}", named(group), told);
        }
        Thread.sleep(RETRY_PAUSE);
      }
    }
  }

  /** A group as an operator knows it. */
  private String named(GroupId group) {
    return state.get().getShardsList().stream()
        .filter(s -> s.getGroupId().equals(group.toString()))
        .findFirst()
        .map(s -> "shard " + s.getNumber())
        .orElse("the metadata group");
  }

  /** Waits until a leader tells how its group stands. */
  private Led led(GroupId group) throws InterruptedException {
    for (int i = 0; i < LOOKS; i++) {
      for (Node candidate : candidates(group)) {
        LocalStatusResponse answer = maybeStatus(candidate);
        if (answer == null) {
          continue;
        }
        for (LocalStatusResponse.LocalReplica replica : answer.getReplicasList()) {
          if (replica.getGroupId().equals(group.toString())
              && replica.getStatus().getRole() == ReplicaRole.REPLICA_ROLE_LEADER
              && replica.getReady()) {
            return new Led(candidate, replica.getVotersList(), replica.getListenersList());
          }
        }
      }
      Thread.sleep(PAUSE);
    }
    throw new AdminException(
        Kind.UNAVAILABLE,
        "no-leader",
        "it has no leader that answers; to replace a replica takes a majority of them");
  }

  /** The hinted leader first, then all. */
  private List<Node> candidates(GroupId group) {
    MetadataState now = state.get();
    LeaderHint hint = hints.leader(group);
    Node hinted = hint == null ? null : Names.maybeNode(now, hint.node().hex());
    Set<Node> candidates = new LinkedHashSet<>();
    if (hinted != null) {
      candidates.add(hinted);
    }
    candidates.addAll(now.getNodesList());
    return List.copyOf(candidates);
  }

  /** What the node says of itself; null if it does not answer, or another is at its address. */
  private @Nullable LocalStatusResponse maybeStatus(Node node) {
    try {
      LocalStatusResponse answer =
          links
              .node(NodeCalls.admin(node), CALL_TIMEOUT)
              .localStatus(LocalStatusRequest.getDefaultInstance());
      return answer.getNode().getNodeId().equals(node.getId()) ? answer : null;
    } catch (StatusRuntimeException e) {
      return null;
    }
  }

  private void awaitReplica(String nodeId, GroupId group) throws InterruptedException {
    for (int i = 0; i < LOOKS; i++) {
      Node node = Names.maybeNode(state.get(), nodeId);
      LocalStatusResponse answer = node == null ? null : maybeStatus(node);
      if (answer != null
          && answer.getReplicasList().stream()
              .anyMatch(r -> r.getGroupId().equals(group.toString()))) {
        return;
      }
      Thread.sleep(PAUSE);
    }
    throw new AdminException(
        Kind.UNAVAILABLE, "not-open", "the new node has not opened group " + group);
  }

  /** If the old node leads, hands its leadership to another voter. */
  private Led leadAway(GroupId group, Led led, String oldId) throws InterruptedException {
    if (!led.leader().getId().equals(oldId)) {
      return led;
    }
    String to =
        led.voters().stream()
            .filter(v -> !v.equals(oldId))
            .filter(v -> maybeStatus(Names.node(state.get(), v)) != null)
            .findFirst()
            .orElseThrow(() ->
                new AdminException(
                    Kind.UNAVAILABLE,
                    "no-successor",
                    "the node leads it, and no other voter answers"));
    NodeCalls.remote(
        led.leader().getName(),
        () ->
            links
                .node(NodeCalls.admin(led.leader()), CALL_TIMEOUT)
                .handOver(
                    HandOverRequest.newBuilder()
                        .setGroupId(group.toString())
                        .setToNodeId(to)
                        .build()));
    return led(group);
  }

  private void changeMembers(GroupId group, Led led, List<String> voters, List<String> listeners) {
    MetadataState now = state.get();
    ChangeMembersRequest.Builder b =
        ChangeMembersRequest.newBuilder()
            .setGroupId(group.toString())
            .addAllExpectedVoters(led.voters())
            .addAllExpectedListeners(led.listeners());
    voters.forEach(v -> b.addVoters(Names.node(now, v)));
    listeners.forEach(l -> b.addListeners(Names.node(now, l)));
    NodeCalls.remote(
        led.leader().getName(),
        () -> {
          try {
            return links
                .node(NodeCalls.admin(led.leader()), MEMBER_TIMEOUT)
                .changeMembers(b.build());
          } catch (StatusRuntimeException e) {
            throw plainly(e);
          }
        });
  }

  /** A leader's refusal in words for an operator, whatever version of the program it runs. */
  private static RuntimeException plainly(StatusRuntimeException refusal) {
    String reason = Errors.reason(refusal);
    return switch (reason) {
      case UNDER_WAY ->
          new AdminException(Kind.OVERTAKEN, reason, "another change of its members is under way");
      case "different-members" ->
          new AdminException(Kind.OVERTAKEN, reason, "its members have changed meanwhile");
      case "new-member-too-slow" ->
          new AdminException(
              Kind.FORBIDDEN_NOW, reason, "the new node does not answer, or does not catch up");
      case "not-leader" ->
          new AdminException(Kind.UNAVAILABLE, reason, "its leader has changed meanwhile");
      default -> refusal;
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

  private void say(ReplaceNodeState state, String newId, int shard, String message) {
    ReplaceNodeProgress.Builder b =
        ReplaceNodeProgress.newBuilder().setState(state).setNewNodeId(newId).setMessage(message);
    if (shard >= 0) {
      b.setShardNumber(shard);
    }
    progress.accept(b.build());
  }
}
