package io.flotilla.node.metadata;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a node with an empty directory a cluster member; happens once per directory
 * (docs/internals/cluster.md#metadata-group).
 *
 * <pre>
 *   ALONE ──all initial members report that they have no cluster──▶ the first member PLANS: generates ids, fsyncs the plan,
 *     │                                                             and only then publishes it
 *     ├──a member returns a plan that contains this node's id─────▶ MEMBER: fsyncs the plan, then creates its groups
 *     ├──another node adopts it (flotilla node replace, init)─────▶ MEMBER
 *     └──a member belongs to a cluster that does not know this id─▶ stays ALONE and reports that it must replace a lost node
 * </pre>
 *
 * <p><b>Why this cannot create an empty voter.</b> Ids are generated per directory ({@link
 * DataDirectory}), so a node that lost its disk is in no plan and no group. A plan is created only
 * if all members are seen empty at the same time, and is on the planner's disk before any other
 * node sees it. So there is exactly one plan or, if the planner lost its disk before publishing,
 * none that matters. A node that crashes between seeing a plan and persisting it sees the same plan
 * again. {@link FormationGuard} covers the loss of all initial members' disks.
 *
 * <p>{@link #run} blocks until the node is a member. The other methods serve requests from other
 * nodes, on any thread.
 */
public final class ClusterJoin implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ClusterJoin.class);

  /** Delay between polling rounds; short because it delays the startup of the whole cluster. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  /** Timeout of a greeting; a freshly started JVM on a busy host responds slowly. */
  private static final Duration GREETING_TIMEOUT = Duration.ofSeconds(2);

  /** An initial member from the configuration. */
  public record InitialMember(String name, Endpoint admin) {
    @Override
    public String toString() {
      return name + "=" + admin;
    }
  }

  /**
   * Bootstrap settings: the ordered members (empty means wait to be adopted) and the shard and
   * replica counts.
   */
  public record BootstrapConfig(List<InitialMember> members, int shards, int replicas) {}

  private final DataDirectory directory;
  private final Node self;
  private final BootstrapConfig config;
  private final MetadataRpc rpc;
  private final FormationGuard guard;
  private final Predicate<String> knowsNode;
  private final SecureRandom random = new SecureRandom();
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private boolean closed;
  private boolean rejectionLogged;
  private boolean newPeerSeen;
  private boolean holdsReplicas;
  private final Set<String> greetedBy = new HashSet<>();
  private final Set<String> nodesWithReplicas = new HashSet<>();
  private volatile String state = "contacting the other initial members";

  /**
   * Creates the join process.
   *
   * @param self this node as it will be registered, with the directory's id
   * @param knowsNode whether the locally known metadata has a node with this id
   */
  public ClusterJoin(
      DataDirectory directory,
      Node self,
      BootstrapConfig config,
      MetadataRpc rpc,
      Predicate<String> knowsNode) {
    this(directory, self, config, rpc, knowsNode, System::nanoTime);
  }

  ClusterJoin(
      DataDirectory directory,
      Node self,
      BootstrapConfig config,
      MetadataRpc rpc,
      Predicate<String> knowsNode,
      LongSupplier nanoClock) {
    this.directory = directory;
    this.self = self;
    this.config = config;
    this.rpc = rpc;
    this.knowsNode = knowsNode;
    this.guard = new FormationGuard(directory, self, nanoClock);
  }

  public FormationGuard guard() {
    return guard;
  }

  /** Returns a human-readable description of what the node is waiting for. */
  public String state() {
    return directory.membership() == null ? state : "loading its data";
  }

  /** Returns when the node is a member; throws if interrupted or closed. */
  public Membership run() throws InterruptedException, IOException {
    Membership existing = directory.membership();
    if (existing != null) {
      warnOfIgnoredMembers(existing);
    } else if (config.members().size() == 1) {
      listenForExistingCluster();
    }
    lock.lock();
    try {
      while (true) {
        Membership membership = directory.membership();
        if (membership != null) {
          return membership;
        }
        if (closed) {
          throw new InterruptedException("the node is shutting down");
        }
        newPeerSeen = false;
        lock.unlock();
        try {
          pollMembers();
        } finally {
          lock.lock();
        }
        if (directory.membership() == null && !closed && !newPeerSeen) {
          boolean ignored =
              changed.await(POLL_INTERVAL.toMillis(), java.util.concurrent.TimeUnit.MILLISECONDS);
        }
      }
    } finally {
      lock.unlock();
    }
  }

  /** Greets itself first, because a new JVM may need the whole wait to serve its first call. */
  private void listenForExistingCluster() throws InterruptedException {
    try {
      rpc.greet(admin(self), GreetRequest.getDefaultInstance(), GREETING_TIMEOUT).get();
    } catch (ExecutionException e) {
      log.debug("this node cannot reach its own admin endpoint", e);
    }
    Thread.sleep(FormationGuard.LISTEN_TIME);
  }

  private void warnOfIgnoredMembers(Membership membership) {
    List<InitialMember> ignored =
        config.members().stream()
            .filter(member -> !hasName(membership.getKnownNodesList(), member.name()))
            .filter(
                member -> !hasName(membership.getPlan().getCluster().getNodesList(), member.name()))
            .toList();
    if (membership.hasPlan() && !ignored.isEmpty()) {
      log.warn(
          "cluster.members lists nodes that are not members, but the cluster is already formed: nodes={}. Add them with \"flotilla node add\"",
          ignored);
    }
  }

  private static boolean hasName(List<Node> nodes, String name) {
    return nodes.stream().anyMatch(node -> node.getName().equals(name));
  }

  private String joinAdvice(Greeting greeting, Endpoint member) {
    return greeting.getAskerNameUnknown()
        ? "It was formed without this node: run \"flotilla node add "
            + admin(self)
            + " -e "
            + member
            + "\""
        : guard.replaceAdvice(member.toString());
  }

  /** Greets every initial member once and acts on the responses. */
  void pollMembers() throws InterruptedException, IOException {
    Responses responses = greetAll(config.members());
    Map<InitialMember, Greeting> greetings = responses.greetings();
    String rejection = guard.obstacle(greetings.values());
    for (Map.Entry<InitialMember, Greeting> response : greetings.entrySet()) {
      Greeting greeting = response.getValue();
      if (greeting.hasPlan() && hasSelf(greeting.getPlan())) {
        join(greeting.getPlan());
        return;
      }
      if (!greeting.getClusterId().isEmpty() && !greeting.getKnowsAsker()) {
        rejection =
            "member "
                + response.getKey()
                + " belongs to cluster "
                + greeting.getClusterId()
                + ", which does not know this node's id "
                + self.getId()
                + ". "
                + joinAdvice(greeting, response.getKey().admin());
      }
    }
    if (rejection != null) {
      state = rejection;
      if (!rejectionLogged) {
        rejectionLogged = true;
        log.warn("this node cannot join the cluster: node={} cause={}", self.getName(), rejection);
      }
      return;
    }
    if (config.members().isEmpty()) {
      setState("waiting for flotilla init, node add or node replace (cluster.members is not set)");
      return;
    }
    String obstacle =
        responses.rejections().isEmpty() ? obstacle(greetings) : responses.rejections().getFirst();
    if (obstacle != null) {
      setState(obstacle);
      return;
    }
    if (!config.members().getFirst().name().equals(self.getName())) {
      setState("waiting for " + config.members().getFirst() + " to plan the cluster");
      return;
    }
    List<Node> nodes = new ArrayList<>();
    for (InitialMember member : config.members()) {
      Greeting greeting = greetings.get(member);
      nodes.add(greeting == null ? self : greeting.getNode());
    }
    FormationPlan plan = newCluster(nodes, config.shards(), config.replicas());
    join(plan);
    // Push the plan so that the other nodes need not wait for their next poll.
    for (Node node : nodes) {
      if (!node.getId().equals(self.getId())) {
        rpc.adopt(admin(node), adoption(plan, node), GREETING_TIMEOUT)
            .exceptionally(e -> {
              log.debug(
                  "could not send the bootstrap plan to {}, which will poll for it",
                  node.getName(),
                  e);
              return null;
            });
      }
    }
  }

  private FormationPlan newCluster(List<Node> nodes, int shards, int replicas) {
    return BootstrapPlan.plan(nodes, shards, replicas, random).toBuilder()
        .addAllSettings(BootstrapPlan.INITIAL_SETTINGS)
        .build();
  }

  private static Endpoint admin(Node node) {
    return new Endpoint(node.getAdmin().getHost(), node.getAdmin().getPort());
  }

  private static AdoptRequest adoption(FormationPlan plan, Node node) {
    return AdoptRequest.newBuilder()
        .setClusterId(plan.getCluster().getClusterId())
        .setMetadataGroupId(plan.getMetadataGroupId())
        .setNodeId(node.getId())
        .setPlan(plan)
        .build();
  }

  /** The members' greetings, and a description of each member that rejected the call. */
  private record Responses(Map<InitialMember, Greeting> greetings, List<String> rejections) {}

  private Responses greetAll(List<InitialMember> members) throws InterruptedException {
    GreetRequest request =
        GreetRequest.newBuilder()
            .setNodeId(self.getId())
            .setName(self.getName())
            .addAllMembers(memberTexts())
            .build();
    Map<InitialMember, CompletableFuture<Greeting>> futures = new LinkedHashMap<>();
    for (InitialMember member : members) {
      if (!member.name().equals(self.getName())) {
        futures.put(member, rpc.greet(member.admin(), request, GREETING_TIMEOUT));
      }
    }
    Map<InitialMember, Greeting> greetings = new LinkedHashMap<>();
    List<String> rejections = new ArrayList<>();
    for (Map.Entry<InitialMember, CompletableFuture<Greeting>> each : futures.entrySet()) {
      try {
        greetings.put(each.getKey(), each.getValue().get());
      } catch (ExecutionException e) {
        if (e.getCause() instanceof MetadataRpc.RejectedException rejected) {
          rejections.add(
              "member " + each.getKey() + " rejects this node: " + rejected.getMessage());
        } else {
          log.debug("no response from member {}", each.getKey(), e.getCause());
        }
      }
    }
    return new Responses(greetings, rejections);
  }

  /**
   * Returns the reason why these greetings do not allow planning a cluster yet, or null if they do.
   */
  private @Nullable String obstacle(Map<InitialMember, Greeting> greetings) {
    Set<String> ids = new HashSet<>(Set.of(self.getId()));
    for (InitialMember member : config.members()) {
      if (member.name().equals(self.getName())) {
        continue;
      }
      Greeting greeting = greetings.get(member);
      if (greeting == null) {
        return "waiting for member " + member + " to respond";
      }
      if (!greeting.getClusterId().isEmpty()) {
        return "waiting for member " + member + " to add this node";
      }
      if (!greeting.getNode().getName().equals(member.name())) {
        return "the node at "
            + member.admin()
            + " is "
            + greeting.getNode().getName()
            + ", not "
            + member.name();
      }
      if (!ids.add(greeting.getNode().getId())) {
        return "member " + member + " has another member's id: a directory was copied";
      }
      boolean sameConfig =
          greeting.getMembersList().equals(memberTexts())
              && greeting.getShards() == config.shards()
              && greeting.getReplicas() == config.replicas();
      if (!sameConfig) {
        return "member "
            + member
            + " has different cluster.members, cluster.shards or cluster.replicas settings: "
            + greeting.getMembersList()
            + ", "
            + greeting.getShards()
            + ", "
            + greeting.getReplicas();
      }
    }
    return null;
  }

  private List<String> memberTexts() {
    return config.members().stream().map(InitialMember::toString).toList();
  }

  private boolean hasSelf(FormationPlan plan) {
    return plan.getCluster().getNodesList().stream().anyMatch(n -> n.getId().equals(self.getId()));
  }

  private void join(FormationPlan plan) throws IOException {
    lock.lock();
    try {
      Membership already = directory.membership();
      if (already != null && already.getClusterId().equals(plan.getCluster().getClusterId())) {
        return; // The plan arrived by push and by poll at the same time.
      }
      directory.join(plan);
      log.info(
          "joined the cluster as an initial member: node={} id={} cluster={} nodes={}"
              + " shards={}",
          self.getName(),
          self.getId(),
          plan.getCluster().getClusterId(),
          plan.getCluster().getNodesCount(),
          plan.getCluster().getShardsCount());
      changed.signalAll();
    } finally {
      lock.unlock();
    }
  }

  private void setState(String newState) {
    if (!newState.equals(state)) {
      state = newState;
      log.info(
          "this node has not joined a cluster yet: node={} reason={}", self.getName(), newState);
    }
  }

  // Initial replicas

  /**
   * Waits, up to the timeout, until all nodes in the plan have created the replicas that other
   * nodes will lead initially. Called once this node has done so.
   *
   * <p>If a group's initial leader campaigns before the other replicas exist, its elections fail
   * repeatedly and fill the logs with rejections. So each node first creates its followers,
   * notifies the others, and then creates its leaders. This is only an optimization: an
   * unresponsive node is not awaited beyond the timeout.
   */
  public void awaitReplicasOfOthers(FormationPlan plan, Duration timeout)
      throws InterruptedException {
    List<Node> others =
        plan.getCluster().getNodesList().stream()
            .filter(n -> !n.getId().equals(self.getId()))
            .toList();
    GreetRequest request =
        GreetRequest.newBuilder()
            .setNodeId(self.getId())
            .setName(self.getName())
            .addAllMembers(memberTexts())
            .setHoldsReplicas(true)
            .build();
    long deadline = System.nanoTime() + timeout.toNanos();
    markReplicasCreated();
    List<Node> missing = others;
    while (!missing.isEmpty()) {
      announceReplicas(missing, request);
      lock.lock();
      try {
        // Unreachable nodes are notified again after a pause; a node that has created its replicas
        // signals the condition.
        long pause = System.nanoTime() + POLL_INTERVAL.toNanos();
        missing = without(nodesWithReplicas, others);
        for (long left = POLL_INTERVAL.toNanos(); !missing.isEmpty() && left > 0 && !closed; ) {
          left = Math.min(changed.awaitNanos(left), pause - System.nanoTime());
          missing = without(nodesWithReplicas, others);
        }
        if (closed) {
          return;
        }
      } finally {
        lock.unlock();
      }
      if (!missing.isEmpty() && deadline - System.nanoTime() <= 0) {
        log.info(
            "some initial members have not created their replicas in time, continuing"
                + " startup: node={} timeoutSeconds={}",
            self.getName(),
            timeout.toSeconds());
        return;
      }
    }
  }

  /**
   * Makes greeting responses report that this node has created its replicas, regardless of which
   * node will lead them.
   */
  public void markReplicasCreated() {
    lock.lock();
    try {
      holdsReplicas = true;
    } finally {
      lock.unlock();
    }
  }

  private static List<Node> without(Set<String> ids, List<Node> nodes) {
    return nodes.stream().filter(n -> !ids.contains(n.getId())).toList();
  }

  private void announceReplicas(List<Node> others, GreetRequest request) {
    for (Node node : others) {
      rpc.greet(admin(node), request, GREETING_TIMEOUT)
          .thenAccept(greeting -> {
            if (greeting.getHoldsReplicas()) {
              markHasReplicas(node.getId());
            }
          })
          .exceptionally(e -> {
            log.debug("could not notify {} of created replicas, retrying", node.getName(), e);
            return null;
          });
    }
  }

  private void markHasReplicas(String nodeId) {
    lock.lock();
    try {
      if (nodesWithReplicas.add(nodeId)) {
        changed.signalAll();
      }
    } finally {
      lock.unlock();
    }
  }

  // Requests from other nodes

  /** Returns the response to a greeting. */
  public Greeting greeting(GreetRequest request) {
    guard.onGreeting(request);
    Greeting.Builder b =
        Greeting.newBuilder()
            .setNode(self)
            .addAllMembers(memberTexts())
            .setShards(config.shards())
            .setReplicas(config.replicas());
    lock.lock();
    try {
      b.setHoldsReplicas(holdsReplicas);
      if (request.getHoldsReplicas() && nodesWithReplicas.add(request.getNodeId())) {
        changed.signalAll();
      }
      if (greetedBy.add(request.getNodeId())) {
        // A first greeting means that the caller is now up; it may be the last member that was
        // awaited.
        newPeerSeen = true;
        changed.signalAll();
      }
    } finally {
      lock.unlock();
    }
    Membership membership = directory.membership();
    if (membership != null) {
      b.setClusterId(membership.getClusterId());
      b.setAskerNameUnknown(!hasName(membership.getKnownNodesList(), request.getName()));
      boolean initial = false;
      if (membership.hasPlan()) {
        b.setPlan(membership.getPlan());
        initial =
            membership.getPlan().getCluster().getNodesList().stream()
                .anyMatch(n -> n.getId().equals(request.getNodeId()));
      }
      b.setKnowsAsker(initial || knowsNode.test(request.getNodeId()));
    }
    return b.build();
  }

  /**
   * Adds this node to a cluster.
   *
   * @throws MetadataRpc.RejectedException if the request is for another node, or this node belongs
   *     to another cluster
   */
  public Node adopt(AdoptRequest request) throws IOException {
    if (!request.getNodeId().equals(self.getId())) {
      throw new MetadataRpc.RejectedException(
          "this is node " + self.getId() + ", not " + request.getNodeId());
    }
    Membership membership = directory.membership();
    if (membership != null) {
      if (membership.getClusterId().equals(request.getClusterId())) {
        return self;
      }
      throw new MetadataRpc.RejectedException(
          "this node already belongs to cluster " + membership.getClusterId());
    }
    if (request.hasPlan()) {
      if (!hasSelf(request.getPlan())) {
        throw new MetadataRpc.RejectedException(
            "the cluster formation plan does not include this node");
      }
      join(request.getPlan());
      return self;
    }
    lock.lock();
    try {
      directory.join(
          request.getClusterId(),
          request.getMetadataGroupId(),
          request.getKnownNodesList(),
          request.getFeatureLevel(),
          request.getSmallEntries());
      log.info(
          "this node was added to the cluster: node={} id={} cluster={}",
          self.getName(),
          self.getId(),
          request.getClusterId());
      changed.signalAll();
    } finally {
      lock.unlock();
    }
    return self;
  }

  /**
   * Bootstraps a cluster from the nodes at these endpoints, which must include this node. Returns
   * the existing plan if there is one.
   *
   * @throws MetadataRpc.RejectedException if a node does not respond or already belongs to a
   *     cluster
   */
  public FormationPlan init(List<Endpoint> admins, int shards, int replicas)
      throws InterruptedException, IOException {
    Membership membership = directory.membership();
    if (membership == null) {
      List<InitialMember> members = new ArrayList<>();
      boolean hasSelf = false;
      for (Endpoint admin : admins) {
        boolean isSelf =
            admin.port() == self.getAdmin().getPort()
                && admin.host().equals(self.getAdmin().getHost());
        hasSelf |= isSelf;
        members.add(new InitialMember(isSelf ? self.getName() : "?", admin));
      }
      if (!hasSelf) {
        throw new MetadataRpc.RejectedException(
            "the endpoints do not include this node's admin endpoint, "
                + self.getAdmin().getHost()
                + ":"
                + self.getAdmin().getPort());
      }
      Responses responses = greetAll(members);
      if (!responses.rejections().isEmpty()) {
        throw new MetadataRpc.RejectedException(responses.rejections().getFirst());
      }
      Map<InitialMember, Greeting> greetings = responses.greetings();
      List<Node> nodes = new ArrayList<>();
      for (InitialMember member : members) {
        Greeting greeting = greetings.get(member);
        if (greeting == null && !member.name().equals(self.getName())) {
          throw new MetadataRpc.RejectedException("no node is responding at " + member.admin());
        }
        if (greeting != null && !greeting.getClusterId().isEmpty()) {
          throw new MetadataRpc.RejectedException(
              greeting.getNode().getName() + " belongs to cluster " + greeting.getClusterId());
        }
        nodes.add(greeting == null ? self : greeting.getNode());
      }
      String obstacle = guard.obstacleToInit(greetings.values());
      if (obstacle != null) {
        throw new MetadataRpc.RejectedException(obstacle);
      }
      int chosen = replicas == 0 ? config.replicas() : replicas;
      int shardCount = shards == 0 ? config.shards() : shards;
      if (shardCount == 0 && nodes.stream().anyMatch(Node::hasPlain)) {
        shardCount = 1; // Plain clients' requests would otherwise span shards, which is slower.
      }
      join(BootstrapPlan.withTargetReplicas(newCluster(nodes, shardCount, chosen), chosen));
      membership = directory.membership();
    }
    if (membership == null || !membership.hasPlan()) {
      throw new MetadataRpc.RejectedException("this node was added to an existing cluster");
    }
    FormationPlan plan = membership.getPlan();
    for (Node node : plan.getCluster().getNodesList()) {
      if (!node.getId().equals(self.getId())) {
        try {
          rpc.adopt(admin(node), adoption(plan, node), GREETING_TIMEOUT).get();
        } catch (ExecutionException e) {
          throw new MetadataRpc.RejectedException(
              "cluster formation has started, but "
                  + node.getName()
                  + " did not accept the formation plan; run init again: "
                  + e.getCause());
        }
      }
    }
    return plan;
  }

  /** Makes {@link #run} exit. */
  @Override
  public void close() {
    lock.lock();
    try {
      closed = true;
      changed.signalAll();
    } finally {
      lock.unlock();
    }
  }
}
