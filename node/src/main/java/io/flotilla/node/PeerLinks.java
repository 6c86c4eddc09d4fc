package io.flotilla.node;

import io.flotilla.node.admin.GrpcLinks;
import io.flotilla.node.commands.NodeFacts;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.Inquiry;
import io.flotilla.node.metadata.Whereabouts;
import io.flotilla.node.metadata.Whereabouts.Place;
import io.flotilla.node.peer.LinkStatus;
import io.flotilla.node.peer.PeerCounters;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.peer.RaftFrames;
import io.flotilla.node.peer.WhereaboutsFrames;
import io.flotilla.node.raft.RaftLinks;
import io.flotilla.proto.identity.HeldGroup;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.statemachine.metadata.NodeId;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The other nodes as this one knows them: where they are, and who is alive. */
final class PeerLinks {
  private static final Logger log = LoggerFactory.getLogger(PeerLinks.class);

  /**
   * How long a node that starts again waits at most for links to a majority before its replicas
   * stand for election: alone it could elect nobody, and would only say so.
   */
  private static final Duration COMPANY = Duration.ofSeconds(1);

  /** Where a peer is reached: at the address that it has told, but for tests of cut networks. */
  @FunctionalInterface
  interface Dial {
    InetSocketAddress at(NodeId peer, InetSocketAddress advertised);

    /** At the address that it has told. */
    Dial DIRECT = (peer, advertised) -> advertised;
  }

  private volatile @Nullable PeerMesh mesh;
  private final Whereabouts whereabouts;
  private final Inquiry inquiry;
  private final NodeConfig config;
  private final DataDirectory directory;
  private final ClusterViews views;
  private final NodeEnding ending;
  private final Dial dial;

  PeerLinks(
      NodeConfig config,
      DataDirectory directory,
      ClusterViews views,
      NodeEnding ending,
      Dial dial,
      Node self,
      GrpcLinks links) {
    this.config = config;
    this.directory = directory;
    this.views = views;
    this.ending = ending;
    this.dial = dial;
    whereabouts = new Whereabouts(self);
    inquiry = new Inquiry(self, links, this::heard);
  }

  /** Has both meshes reach the others, wherever they are from now on. */
  void connect(PeerMesh met, PeerMesh messageLinks, Membership membership) {
    WhereaboutsFrames unused = new WhereaboutsFrames(met, whereabouts);
    views.subscribe(whereabouts::written);
    whereabouts.onMove(() -> met.peers(this::peerAddresses));
    whereabouts.onMove(() -> messageLinks.peers(this::peerAddresses));
    whereabouts.remembered(membership.getKnownNodesList());
    mesh = met;
  }

  /** The same for the mesh of Raft's messages. */
  RaftLinks raftLinks(PeerMesh raftMesh) {
    RaftFrames frames =
        new RaftFrames(
            raftMesh,
            node -> whereabouts.of(node).stream().map(Place::raft).map(PeerLinks::socket).toList());
    whereabouts.onMove(frames::moved);
    return frames;
  }

  /**
   * Before replicas stand for election: waits a moment for the others, and for what they say of
   * this node.
   */
  void meetOthers(Membership membership) throws StartException, InterruptedException {
    if (directory.groups().containsValue(HeldGroup.State.STATE_CREATING)) {
      return; // Nobody stands for election before all have made their replicas.
    }
    long asked = System.nanoTime();
    CompletableFuture<Void> heard = inquiry.ask(adminPlaces());
    awaitCompany(membership);
    refuseRetired(heard, asked);
  }

  /** Waits a moment for links to so many nodes that a majority is there. */
  private void awaitCompany(Membership membership) throws InterruptedException {
    int known = membership.getKnownNodesCount();
    long deadline = System.nanoTime() + COMPANY.toNanos();
    while (System.nanoTime() - deadline < 0) {
      long here =
          membership.getKnownNodesList().stream()
              .filter(n -> isAlive(new NodeId(n.getId())))
              .count();
      if (2 * here > known || ending.comesWithin(5)) {
        return;
      }
    }
  }

  /**
   * Hears from those who were asked whether this node was replaced or given up, for as long as a
   * start may wait: two that were given up together would elect each other.
   */
  private void refuseRetired(CompletableFuture<Void> heard, long askedNanos)
      throws StartException, InterruptedException {
    try {
      long left = COMPANY.toNanos() - (System.nanoTime() - askedNanos);
      Object unused = heard.get(Math.max(0, left), TimeUnit.NANOSECONDS);
    } catch (TimeoutException e) {
      log.debug("not all nodes have answered yet: they are asked again later");
    } catch (ExecutionException e) {
      throw new AssertionError("it is never failed", e);
    }
    if (ending.isRetired()) {
      throw new StartException(
          ExitCode.RETIRED,
          "this node has been replaced, removed or given up: its id is retired",
          null);
    }
  }

  /** Writes down where the nodes are, for the next start. */
  void remember(MetadataState state) throws IOException {
    directory.remember(
        whereabouts.newest(state.getClusterId().isEmpty() ? knownNodes() : state.getNodesList()));
  }

  /** Greets the others now and then; sooner where the metadata group has no leader. */
  void inquire(boolean leaderless) {
    inquiry.tick(leaderless, this::adminPlaces, System.nanoTime());
  }

  private List<Node> knownNodes() {
    Membership membership = directory.membership();
    return membership == null ? List.of() : membership.getKnownNodesList();
  }

  /** Where others may answer a greeting: where they were ever heard of, and as the settings say. */
  private Set<ClusterView.Endpoint> adminPlaces() {
    Set<ClusterView.Endpoint> places = new LinkedHashSet<>();
    whereabouts.others(Place::admin).values().forEach(places::addAll);
    SettingsMapping.wish(config).members().forEach(member -> places.add(member.admin()));
    return places;
  }

  /** Another node has answered the inquiry. */
  private void heard(Greeting greeting) {
    if (greeting.getAskerRetired()) {
      ending.retire();
    }
    Membership membership = directory.membership();
    if (membership != null && membership.getClusterId().equals(greeting.getClusterId())) {
      whereabouts.said(new NodeId(greeting.getNode().getId()), Place.of(greeting.getNode()));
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

  private Map<NodeId, List<InetSocketAddress>> peerAddresses() {
    Map<NodeId, List<InetSocketAddress>> addresses = new HashMap<>();
    whereabouts
        .others(Place::peer)
        .forEach((node, places) ->
            addresses.put(
                node, places.stream().map(place -> dial.at(node, socket(place))).toList()));
    return addresses;
  }

  private static InetSocketAddress socket(ClusterView.Endpoint at) {
    return InetSocketAddress.createUnresolved(at.host(), at.port());
  }

  /** One of the counts of the links that rounds take; 0 before there are any. */
  long count(ToLongFunction<PeerCounters> which) {
    PeerMesh met = mesh;
    return met == null ? 0 : which.applyAsLong(met.counters());
  }

  @Nullable LinkStatus link(NodeId other) {
    PeerMesh met = mesh;
    return met == null ? null : met.link(other);
  }

  /** Whether frames pass between this node and the other. */
  boolean isAlive(NodeId other) {
    LinkStatus link = link(other);
    return other.equals(directory.nodeId())
        || (link != null && link.state() == LinkStatus.State.UP);
  }

  long lastHeardMillis(NodeId other) {
    LinkStatus link = link(other);
    return link == null ? 0 : link.heardMillis();
  }

  List<NodeFacts.Link> up() {
    PeerMesh met = mesh;
    return met == null
        ? List.of()
        : met.links().stream()
            .filter(link -> link.state() == LinkStatus.State.UP)
            .map(link -> new NodeFacts.Link(link.node(), true, link.sinceMillis(), 0))
            .toList();
  }
}
