package io.flotilla.node.server;

import io.flotilla.node.commands.NodeInfo;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.guards.FaultReport;
import io.flotilla.node.guards.HealthReport;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.guards.RejoinCheck;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.HostAddresses;
import io.flotilla.node.metadata.MembershipProbe;
import io.flotilla.node.metadata.PeerAddressBook;
import io.flotilla.node.metadata.PeerAddressBook.NodeAddresses;
import io.flotilla.node.peer.AddressGossipFrames;
import io.flotilla.node.peer.FaultFrames;
import io.flotilla.node.peer.HealthFrames;
import io.flotilla.node.peer.LinkStatus;
import io.flotilla.node.peer.PeerCounters;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.peer.RaftFrames;
import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.node.rollback.CopyGuard;
import io.flotilla.node.routing.Router;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.identity.HeldGroup;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tracks the addresses and liveness of the other nodes. */
final class PeerLinks {
  private static final Logger log = LoggerFactory.getLogger(PeerLinks.class);

  /**
   * Maximum time a restarting node waits for links to a majority before its replicas campaign.
   * Alone it could not elect a leader and would only log failures.
   */
  private static final Duration PEER_WAIT = Duration.ofSeconds(1);

  /**
   * Selects the address used to connect to a peer: its advertised address, except in network
   * partition tests.
   */
  @FunctionalInterface
  interface Dialer {
    InetSocketAddress at(NodeId peer, InetSocketAddress advertised);

    /** Uses the advertised address. */
    Dialer DIRECT = (peer, advertised) -> advertised;
  }

  private volatile @Nullable PeerMesh mesh;
  private volatile @Nullable PeerMesh raftMesh;
  private volatile @Nullable HealthFrames health;
  private final List<PeerMesh> allMeshes = new CopyOnWriteArrayList<>();
  private final PeerAddressBook addressBook;
  private final MembershipProbe probe;
  private final NodeConfig config;
  private final DataDirectory directory;
  private final ClusterViews views;
  private final NodeShutdown shutdown;
  private final Dialer dialer;
  private final CopyGuard copyGuard;
  private final HostAddresses hosts;
  private final MajorityClock clock;

  PeerLinks(
      NodeConfig config,
      DataDirectory directory,
      ClusterViews views,
      NodeShutdown shutdown,
      Dialer dialer,
      Node self,
      GrpcNodeClient nodeClient,
      CopyGuard copyGuard,
      HostAddresses hosts,
      MajorityClock clock) {
    this.clock = clock;
    this.hosts = hosts;
    this.copyGuard = copyGuard;
    this.config = config;
    this.directory = directory;
    this.views = views;
    this.shutdown = shutdown;
    this.dialer = dialer;
    addressBook = new PeerAddressBook(self);
    probe = new MembershipProbe(self, nodeClient, this::onProbeResponse);
  }

  /** Keeps a further mesh connected to the other nodes. Call before {@link #connect}. */
  void follow(PeerMesh secondary) {
    allMeshes.add(secondary);
    addressBook.onMove(() -> secondary.peers(this::peerAddresses));
  }

  /**
   * Connects both meshes to the other nodes and keeps them connected when addresses change. Also
   * starts accepting their connections, so register the frame handlers first.
   */
  void connect(PeerMesh peerMesh, PeerMesh messageLinks, Membership membership, Router router) {
    for (HostPort at : config.of(ConfigKeys.PEERS_DISCOVERY_ADDRESS)) {
      peerMesh.setDiscoveryAddress(InetSocketAddress.createUnresolved(at.host(), at.port()));
    }
    AddressGossipFrames unused = new AddressGossipFrames(peerMesh, addressBook);
    health =
        new HealthFrames(
            peerMesh,
            () -> {
              if (views.get().version() == 0) {
                router.setServingPeer(servingPeer());
              }
            });
    views.subscribe(addressBook::fromMetadata);
    addressBook.onMove(() -> peerMesh.peers(this::peerAddresses));
    follow(messageLinks);
    updateClockPeers();
    addressBook.addPersisted(membership.getKnownNodesList());
    allMeshes.add(peerMesh);
    mesh = peerMesh.accept();
  }

  /** Returns the client address of a node that reports itself as healthy; null if none does. */
  private ClusterView.@Nullable Endpoint servingPeer() {
    for (Node node : knownNodes()) {
      HealthReport report = healthOf(new NodeId(node.getId()));
      if (report != null
          && report.unhealthy().isEmpty()
          && report.fitness() != LeaderFitness.STOPPING) {
        return ClusterViewBuilder.endpoint(node.getClient());
      }
    }
    return null;
  }

  /** Whether every other node responds on all links and reports no problem. Never blocks. */
  boolean areAllHealthy() {
    long nowMillis = System.currentTimeMillis();
    for (PeerMesh each : allMeshes) {
      if (!each.areAllResponding(nowMillis)) {
        return false;
      }
    }
    HealthFrames frames = health;
    return frames != null && frames.areAllHealthy();
  }

  /** Does the same for the mesh that carries Raft messages. */
  RaftLinks raftLinks(PeerMesh raftMesh) {
    allMeshes.add(raftMesh);
    RaftFrames frames =
        new RaftFrames(
            raftMesh,
            Objects.requireNonNull(directory.membership()).hasDetached(),
            node ->
                addressBook.of(node).stream()
                    .map(NodeAddresses::raft)
                    .map(PeerLinks::socket)
                    .toList());
    addressBook.onMove(frames::addressesChanged);
    this.raftMesh = raftMesh.accept();
    return frames;
  }

  /**
   * Called before replicas campaign: waits briefly for the other nodes and checks whether they
   * consider this node retired.
   */
  void awaitPeers(Membership membership) throws StartupException, InterruptedException {
    if (directory.groups().containsValue(HeldGroup.State.STATE_CREATING)) {
      return; // No node campaigns until all nodes have created their replicas.
    }
    long probedNanos = System.nanoTime();
    CompletableFuture<Void> responses = probe.probe(adminEndpoints());
    awaitMajority(membership);
    rejectIfRetired(responses, probedNanos);
  }

  /** Waits briefly for links to a majority of the nodes. */
  private void awaitMajority(Membership membership) throws InterruptedException {
    int known = membership.getKnownNodesCount();
    long deadline = System.nanoTime() + PEER_WAIT.toNanos();
    while (System.nanoTime() - deadline < 0) {
      long alive =
          membership.getKnownNodesList().stream()
              .filter(n -> isAlive(new NodeId(n.getId())))
              .count();
      if (2 * alive > known || shutdown.awaitStopRequest(5)) {
        return;
      }
    }
  }

  /**
   * Waits, up to the startup limit, for probe responses that report this node as replaced or
   * abandoned. Otherwise two nodes abandoned together could elect each other.
   */
  private void rejectIfRetired(CompletableFuture<Void> responses, long probedNanos)
      throws StartupException, InterruptedException {
    try {
      long left = PEER_WAIT.toNanos() - (System.nanoTime() - probedNanos);
      Object unused = responses.get(Math.max(0, left), TimeUnit.NANOSECONDS);
    } catch (TimeoutException e) {
      log.debug("some nodes have not responded yet, will probe them again later");
    } catch (ExecutionException e) {
      throw new AssertionError("the probe future never fails", e);
    }
    if (shutdown.isRetired()) {
      throw new StartupException(
          NodeExitCode.RETIRED,
          "this node has been replaced, removed or abandoned: " + ProtocolMessage.ID_RETIRED.text(),
          null);
    }
  }

  /** Persists the nodes' addresses for the next startup. Old metadata does not change the list. */
  void persistAddresses(ClusterMember member) throws IOException {
    boolean replaying = member.raft().isReplaying(member.metadata().id());
    MetadataState state = member.metadata().state(); // Read second, so that it is at least as new.
    directory.saveKnownNodes(
        addressBook.withLatestAddresses(
            replaying || state.getClusterId().isEmpty() ? knownNodes() : state.getNodesList()));
    updateClockPeers();
  }

  /** Uses the persisted nodes, because a replay of the metadata passes through smaller clusters. */
  private void updateClockPeers() {
    List<String> lost = Objects.requireNonNull(directory.membership()).getLostNodesList();
    clock.setPeers(
        knownNodes().stream()
            .filter(node -> !lost.contains(node.getId()))
            .map(node -> new NodeId(node.getId()))
            .filter(node -> !node.equals(directory.nodeId()))
            .toList());
  }

  /** The time on which the nodes agree. */
  MajorityClock clock() {
    return clock;
  }

  /** Probes the other nodes periodically, and more often while the metadata group has no leader. */
  void probePeers(boolean leaderless) {
    probe.tick(leaderless, this::adminEndpoints, System.nanoTime());
  }

  /** Probes the members to which this node has no link. */
  void probeMissing(ClusterMember member) {
    probe.probeMissing(
        member.membership(),
        member.metadata().log().leader() != null,
        knownNodes().stream().filter(node -> !isAlive(new NodeId(node.getId()))).toList());
  }

  private List<Node> knownNodes() {
    Membership membership = directory.membership();
    return membership == null ? List.of() : membership.getKnownNodesList();
  }

  /** Returns the admin endpoints to probe: all known addresses plus the configured ones. */
  private Set<ClusterView.Endpoint> adminEndpoints() {
    Set<ClusterView.Endpoint> endpoints = new LinkedHashSet<>();
    addressBook.others(NodeAddresses::admin).values().forEach(endpoints::addAll);
    SettingsMapping.bootstrapConfig(config)
        .members()
        .forEach(member -> endpoints.add(member.admin()));
    return endpoints;
  }

  /** Returns the admin endpoints of the known nodes; available before the node has joined. */
  List<Endpoint> knownAdmins() {
    Set<ClusterView.Endpoint> endpoints = new LinkedHashSet<>();
    for (Node node : knownNodes()) {
      endpoints.add(new ClusterView.Endpoint(node.getAdmin().getHost(), node.getAdmin().getPort()));
    }
    if (endpoints.isEmpty()) { // otherwise the initial members may have been removed
      endpoints.addAll(adminEndpoints());
    }
    return endpoints.stream()
        .map(at -> Endpoint.newBuilder().setHost(at.host()).setPort(at.port()).build())
        .toList();
  }

  /** Handles another node's response to the membership probe. */
  private void onProbeResponse(Greeting greeting) {
    if (greeting.getAskerRetired()) {
      shutdown.retire();
    }
    Membership membership = directory.membership();
    if (membership != null && membership.getClusterId().equals(greeting.getClusterId())) {
      addressBook.announced(
          new NodeId(greeting.getNode().getId()), NodeAddresses.of(greeting.getNode()));
    }
  }

  ClusterView.@Nullable Endpoint adminOf(NodeId node) {
    ClusterView.Node known = views.get().node(node);
    if (known != null) {
      return known.admin();
    }
    Membership membership = directory.membership();
    if (membership != null) {
      for (Node n : membership.getKnownNodesList()) {
        if (n.getId().equals(node.hex())) {
          return new ClusterView.Endpoint(n.getAdmin().getHost(), n.getAdmin().getPort());
        }
      }
    }
    return null;
  }

  /** Returns the advertised client or plain addresses of the other nodes among these. */
  Map<NodeId, InetSocketAddress> clientAddresses(Set<NodeId> nodes, FaultReport.Port port) {
    Map<NodeId, InetSocketAddress> addresses = new HashMap<>();
    for (ClusterView.Node node : views.get().nodes().values()) {
      ClusterView.Endpoint at = port == FaultReport.Port.PLAIN ? node.plain() : node.client();
      if (at != null && nodes.contains(node.id()) && !node.id().equals(directory.nodeId())) {
        addresses.put(node.id(), socket(at));
      }
    }
    return addresses;
  }

  CopyGuard copyGuard() {
    return copyGuard;
  }

  /**
   * Returns where to probe a node's port, in order. The address of its links comes first, because a
   * stale DNS answer is no fault of that node.
   */
  List<InetSocketAddress> probeAddresses(NodeId node, InetSocketAddress advertised) {
    return Stream.concat(
            hosts.verified(advertised.getHostString()).stream()
                .map(ip ->
                    InetSocketAddress.createUnresolved(ip.getHostAddress(), advertised.getPort())),
            Stream.of(advertised))
        .map(address -> dialer.at(node, address))
        .distinct()
        .toList();
  }

  private Map<NodeId, List<InetSocketAddress>> peerAddresses() {
    Map<NodeId, List<InetSocketAddress>> addresses = new HashMap<>();
    addressBook
        .others(NodeAddresses::peer)
        .forEach((node, endpoints) ->
            addresses.put(
                node,
                endpoints.stream().map(endpoint -> dialer.at(node, socket(endpoint))).toList()));
    return addresses;
  }

  private static InetSocketAddress socket(ClusterView.Endpoint at) {
    return InetSocketAddress.createUnresolved(at.host(), at.port());
  }

  /** Returns one counter of the links that carry ReadIndex rounds; 0 before they exist. */
  long count(ToLongFunction<PeerCounters> counter) {
    PeerMesh peerMesh = mesh;
    return peerMesh == null ? 0 : counter.applyAsLong(peerMesh.counters());
  }

  /** Returns the sum of one counter over the Raft, peer, Pub/Sub and forwarding links. */
  long countAll(ToLongFunction<PeerCounters> counter) {
    return allMeshes.stream().map(PeerMesh::counters).mapToLong(counter).sum();
  }

  @Nullable LinkStatus link(NodeId other) {
    PeerMesh peerMesh = mesh;
    return peerMesh == null ? null : peerMesh.link(other);
  }

  /** Whether the link to the other node is up. */
  boolean isAlive(NodeId other) {
    LinkStatus link = link(other);
    return other.equals(directory.nodeId())
        || (link != null && link.state() == LinkStatus.State.UP);
  }

  /**
   * Describes a link to the other node that is not up; null if the peer link is up, and the Raft
   * link too if there is one.
   */
  @Nullable String linkProblem(NodeId other) {
    if (other.equals(directory.nodeId())) {
      return null;
    }
    PeerMesh raft = raftMesh;
    LinkStatus raftLink = raft == null ? null : raft.link(other);
    if (raftLink != null && raftLink.state() != LinkStatus.State.UP) {
      return describe("Raft", raftLink);
    }
    return isAlive(other) ? null : describe("peer", link(other));
  }

  private static String describe(String port, @Nullable LinkStatus link) {
    return "no link to its "
        + port
        + " port"
        + (link == null ? "" : " " + link.address())
        + (link == null || link.error().isEmpty() ? "" : " (" + link.error() + ")");
  }

  /** Whether all links to the other node are up. */
  boolean isConnected(NodeId other) {
    return linkProblem(other) == null;
  }

  /** Returns the state of the links with another node, in both directions. */
  RejoinCheck.Contact contact(NodeId other) {
    if (isConnected(other)
        && hasLinkFrom(mesh, other)
        && (raftMesh == null || hasLinkFrom(raftMesh, other))) {
      return RejoinCheck.Contact.LINKED;
    }
    if (!hasLinkFrom(mesh, other)) {
      return RejoinCheck.Contact.NONE;
    }
    return healthOf(other) == null ? RejoinCheck.Contact.STARTING : RejoinCheck.Contact.REPORTING;
  }

  /** Whether the cluster was serving before this node connected, unlike in a cold start. */
  boolean hasPeerThatWasReadyFirst() {
    HealthFrames frames = health;
    return frames != null && frames.hasPeerThatWasReadyFirst();
  }

  private static boolean hasLinkFrom(@Nullable PeerMesh mesh, NodeId other) {
    return mesh != null && mesh.inboundLinks().stream().anyMatch(link -> link.node().equals(other));
  }

  /** Starts the exchange of fault reports. Call once, after the meshes are connected. */
  FaultFrames newFaultFrames() {
    return new FaultFrames(Objects.requireNonNull(mesh), raftMesh);
  }

  void broadcast(HealthReport report) {
    HealthFrames frames = health;
    if (frames != null) {
      frames.broadcast(report);
    }
  }

  /** Returns the latest report of a connected node; null if it has sent none. */
  @Nullable HealthReport healthOf(NodeId other) {
    HealthFrames frames = health;
    return frames == null ? null : frames.of(other);
  }

  long lastContactMillis(NodeId other) {
    LinkStatus link = link(other);
    return link == null ? 0 : link.lastReceivedMillis();
  }

  /** The time since then, whatever the wall clock has done; 0 if there was no contact. */
  long contactAgeMillis(NodeId other) {
    LinkStatus link = link(other);
    return link == null || link.lastReceivedMillis() == 0
        ? 0
        : TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - link.lastReceivedNanos());
  }

  /** The open connections by node, the outbound one first. */
  List<NodeInfo.Link> up() {
    PeerMesh peerMesh = mesh;
    if (peerMesh == null) {
      return List.of();
    }
    return Stream.concat(
            peerMesh.links().stream()
                .filter(link -> link.state() == LinkStatus.State.UP)
                .map(link -> new NodeInfo.Link(link.node(), true, link.sinceMillis(), 0)),
            peerMesh.inboundLinks().stream()
                .map(link -> new NodeInfo.Link(link.node(), false, link.sinceMillis(), 0)))
        .sorted(Comparator.comparing(NodeInfo.Link::node))
        .toList();
  }
}
