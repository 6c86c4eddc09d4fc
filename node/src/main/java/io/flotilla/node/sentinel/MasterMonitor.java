package io.flotilla.node.sentinel;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.guards.HealthReport;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.NameMaster;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the named master, and replaces it when it is silent, drained or stopping, or has closed
 * its plain port.
 *
 * <p>The metadata leader proposes the replacement, and so does the master itself. Each proposal is
 * a compare-and-set on the master's epoch. If a silent master is not replaced in time, a node that
 * is in contact with a shard's quorum names a substitute of its own until the metadata names a
 * usable master again. A node without that contact never does, because it would send the clients
 * that listen to every Sentinel to the wrong side of a partition.
 *
 * <p>Runs on every node, so that a new metadata leader already knows how long the master has been
 * silent. It does nothing while no node has a Sentinel port. Thread-safe; never blocks.
 */
public final class MasterMonitor {
  private static final Logger log = LoggerFactory.getLogger(MasterMonitor.class);

  /** The interval at which {@link #tick} must be called while any node is late or unhealthy. */
  public static final Duration PERIOD = Duration.ofMillis(100);

  /**
   * A tick counts for at most this long, or a pause of this node would look like others' silence.
   */
  private static final long MAX_TICK_MILLIS = 2 * PERIOD.toMillis();

  /**
   * Ticks are rare on an idle node until a ping is late, so a silence up to this long is taken from
   * the clock.
   */
  private static final long MAX_UNCOUNTED_MILLIS = 700;

  /** What the monitor needs from its node. No method may block. */
  public interface Host {
    ClusterView view();

    /** Returns a value that changes whenever the other node is heard; 0 while there is no link. */
    long lastContact(NodeId node);

    /** Returns the time since that value changed; 0 if it is unknown. */
    long contactAgeMillis(NodeId node);

    HealthReport reportOf(NodeId node);

    @Nullable NodeId leaderOf(GroupId group);

    boolean leadsMetadata();

    /** Proposes a change of the metadata. The future completes within a few seconds. */
    CompletableFuture<?> propose(MetadataEntry entry);
  }

  /** The immediate result of SENTINEL FAILOVER. */
  enum Failover {
    STARTED,
    IN_PROGRESS,
    NO_SUCCESSOR
  }

  /** How suitable a node is as the master, best first. */
  private enum Suitability {
    HEALTHY,
    /** It has a replica that lags or has no leader. That alone is no reason to replace a master. */
    UNHEALTHY,
    DRAINED,
    UNAVAILABLE
  }

  private final NodeId self;
  private final Host host;
  private final List<Consumer<SentinelView>> listeners = new CopyOnWriteArrayList<>();
  private volatile SentinelView current;

  // Guarded by this.
  private Map<NodeId, Long> lastContacts = Map.of();
  private long lastTickNanos;
  private long withoutMasterMillis;
  private CompletableFuture<?> proposal = CompletableFuture.completedFuture(null);

  /** Creates the monitor of this node. */
  public MasterMonitor(NodeId self, Host host, long nowNanos) {
    this.self = self;
    this.host = host;
    this.lastTickNanos = nowNanos;
    this.current = new SentinelView(ClusterView.EMPTY, self, Map.of(), null, Set.of());
  }

  /** The result of the last tick. */
  public SentinelView view() {
    return current;
  }

  /** Calls the listener after every tick, on the ticking thread. It must not block. */
  void subscribe(Consumer<SentinelView> listener) {
    listeners.add(listener);
  }

  /** Observes the nodes, proposes a replacement if one is due, and publishes a new view. */
  public synchronized void tick(long nowNanos) {
    long elapsedMillis =
        Math.min(MAX_TICK_MILLIS, TimeUnit.NANOSECONDS.toMillis(nowNanos - lastTickNanos));
    lastTickNanos = nowNanos;
    ClusterView cluster = host.view();
    if (cluster.nodes().values().stream().allMatch(node -> node.sentinel() == null)) {
      current = new SentinelView(cluster, self, Map.of(), null, Set.of());
      return;
    }
    SentinelView observed =
        new SentinelView(cluster, self, silences(cluster, elapsedMillis), null, Set.of());
    Node recorded = cluster.namedMaster();
    Node usable = recorded == null || recorded.plain() == null ? null : recorded;
    withoutMasterMillis = usable == null ? withoutMasterMillis + elapsedMillis : 0;
    if (host.leadsMetadata() || (usable != null && usable.id().equals(self))) {
      maybeReplace(observed, usable);
    }
    Set<NodeId> unavailable =
        cluster.nodes().values().stream()
            .filter(node -> suitability(observed, node) == Suitability.UNAVAILABLE)
            .map(Node::id)
            .collect(Collectors.toSet());
    SentinelView next = observed.with(masterToName(observed, usable), unavailable);
    current = next;
    listeners.forEach(listener -> listener.accept(next));
  }

  private Map<NodeId, Long> silences(ClusterView cluster, long elapsedMillis) {
    Map<NodeId, Long> silences = new HashMap<>();
    Map<NodeId, Long> contacts = new HashMap<>();
    for (NodeId node : cluster.nodes().keySet()) {
      if (!node.equals(self)) {
        long contact = host.lastContact(node);
        boolean heard = contact != 0 && contact != lastContacts.getOrDefault(node, 0L);
        contacts.put(node, contact);
        long counted = heard ? 0 : current.silentMillis(node) + elapsedMillis;
        silences.put(
            node, Math.max(counted, Math.min(host.contactAgeMillis(node), MAX_UNCOUNTED_MILLIS)));
      }
    }
    lastContacts = contacts;
    return silences;
  }

  private void maybeReplace(SentinelView view, @Nullable Node master) {
    Suitability suitability = master == null ? Suitability.UNAVAILABLE : suitability(view, master);
    if (suitability.compareTo(Suitability.DRAINED) >= 0
        && proposal.isDone()
        && view.isConnected()) {
      String cause =
          master == null ? "there is no master" : master.name() + " " + problemOf(view, master);
      successor(view, master, suitability).ifPresent(node -> propose(view, node, cause));
    }
  }

  private String problemOf(SentinelView view, Node master) {
    if (view.isDown(master)) {
      return "is silent";
    }
    HealthReport report = host.reportOf(master.id());
    return report.plainPortClosed() ? "has closed its plain port" : report.fitness().description();
  }

  private @Nullable Node masterToName(SentinelView view, @Nullable Node recorded) {
    long overdueMillis = recorded == null ? withoutMasterMillis : view.silentMillis(recorded.id());
    if (recorded != null && overdueMillis < SentinelView.OVERDUE_AFTER_MILLIS) {
      return recorded;
    }
    Node previous = current.master();
    if (overdueMillis < SentinelView.OVERDUE_AFTER_MILLIS || !view.isConnected()) {
      return previous;
    }
    Node substitute = previous == null ? null : view.cluster().node(previous.id());
    if (substitute != null && suitability(view, substitute) != Suitability.UNAVAILABLE) {
      return substitute;
    }
    return successor(view, null, Suitability.UNAVAILABLE).orElse(previous);
  }

  /** Starts replacing the master on a client's request. */
  synchronized Failover failOver() {
    SentinelView view = current;
    if (!proposal.isDone() || view.cluster().namedMasterEpoch() != host.view().namedMasterEpoch()) {
      return Failover.IN_PROGRESS;
    }
    Optional<Node> successor = successor(view, view.master(), Suitability.DRAINED);
    if (successor.isEmpty() || !view.hearsMetadataQuorum()) {
      return Failover.NO_SUCCESSOR;
    }
    propose(view, successor.get(), "a client sent SENTINEL FAILOVER");
    return Failover.STARTED;
  }

  /**
   * Whether this node is the master although another could be. A stopping node waits for that to
   * end.
   */
  public synchronized boolean awaitsSuccessor() {
    SentinelView view = current;
    Node master = view.master();
    return master != null
        && master.id().equals(self)
        && view.hearsMetadataQuorum()
        && successor(view, master, Suitability.UNAVAILABLE).isPresent();
  }

  /**
   * Returns the best other node that is more suitable than the limit. Slot 0's leader saves a hop.
   */
  private Optional<Node> successor(SentinelView view, @Nullable Node master, Suitability limit) {
    ClusterView.Shard first = view.cluster().shardOf(0);
    NodeId leader = first == null ? null : host.leaderOf(first.group());
    return view.cluster().nodes().values().stream()
        .filter(node -> master == null || !node.id().equals(master.id()))
        .filter(node -> node.id().equals(self) || host.lastContact(node.id()) != 0)
        .filter(node -> suitability(view, node).compareTo(limit) < 0)
        .min(
            Comparator.comparing((Node node) -> suitability(view, node))
                .thenComparing(node -> !node.id().equals(leader)));
  }

  private Suitability suitability(SentinelView view, Node node) {
    HealthReport report = host.reportOf(node.id());
    if (node.plain() == null
        || view.isDown(node)
        || report.plainPortClosed()
        || report.fitness() == LeaderFitness.STOPPING) {
      return Suitability.UNAVAILABLE;
    }
    if (!report.fitness().isBetterThan(LeaderFitness.DRAINED)) {
      return Suitability.DRAINED;
    }
    return report.unhealthy().isEmpty() && report.fitness() != LeaderFitness.UNRESOLVED
        ? Suitability.HEALTHY
        : Suitability.UNHEALTHY;
  }

  private void propose(SentinelView view, Node successor, String cause) {
    NameMaster.Builder change =
        NameMaster.newBuilder()
            .setNode(successor.id().hex())
            .setIfEpoch(view.cluster().namedMasterEpoch());
    proposal =
        host.propose(MetadataEntry.newBuilder().setNameMaster(change).build())
            .whenComplete((result, failure) ->
                log.info(
                    "proposed a master for Sentinel clients because {}: node={} result={}",
                    cause,
                    successor.name(),
                    failure == null ? result : failure.getMessage()));
  }
}
