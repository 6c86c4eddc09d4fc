package io.flotilla.node.sentinel;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.guards.HealthReport;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.metadata.BootstrapPlan;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Three nodes with real monitors and a real metadata state machine, a simulated clock and simulated
 * links. Node i (from 1) has the plain port 7500 + i and the Sentinel port 7600 + i.
 */
final class MonitoredCluster {
  private static final int NODES = 3;
  private static final long PING_MILLIS = 500;

  /** Nodes that exchange nothing with the others. */
  final Set<Integer> isolated = new HashSet<>();

  /** Nodes that have closed their plain ports. */
  final Set<Integer> closedPorts = new HashSet<>();

  final Map<Integer, LeaderFitness> fitness = new HashMap<>();
  int shardLeader = 1;

  /** 0 while the metadata group has no leader. */
  int metadataLeader = 2;

  private final MetadataStateMachine metadata = new MetadataStateMachine();
  private final List<Member> members = new ArrayList<>();
  private long index;
  private long millis = PING_MILLIS;

  MonitoredCluster(int featureLevel) {
    List<Node> nodes = new ArrayList<>();
    for (int number = 1; number <= NODES; number++) {
      Endpoint unused = endpoint(1);
      nodes.add(
          Node.newBuilder()
              .setId(id(number).hex())
              .setName("n" + number)
              .setFeatureLevel(featureLevel)
              .setClient(unused)
              .setRaft(unused)
              .setPeer(unused)
              .setAdmin(unused)
              .setHttp(unused)
              .setPlain(endpoint(7500 + number))
              .setSentinel(endpoint(7600 + number))
              .build());
      members.add(new Member(number));
    }
    apply(
        MetadataEntry.newBuilder()
            .setFormCluster(BootstrapPlan.plan(nodes, 1, NODES, new Random(1)).getCluster())
            .build());
  }

  private static Endpoint endpoint(int port) {
    return Endpoint.newBuilder().setHost("10.0.0.1").setPort(port).build();
  }

  static NodeId id(int number) {
    return new NodeId("%040d".formatted(number));
  }

  private static int number(NodeId id) {
    return Integer.parseInt(id.hex());
  }

  private void apply(MetadataEntry entry) {
    metadata.apply(++index, entry);
    shareMetadata();
  }

  private void shareMetadata() {
    ClusterView view = ClusterViewBuilder.of(metadata.state());
    members.stream()
        .filter(member -> !isolated.contains(member.number))
        .forEach(member -> member.view = view);
  }

  /** Lets this much time pass, with a tick on every node in every period. */
  void advance(long durationMillis) {
    shareMetadata();
    for (long end = millis + durationMillis; millis < end; ) {
      skip(MasterMonitor.PERIOD.toMillis());
      members.forEach(member -> member.monitor.tick(TimeUnit.MILLISECONDS.toNanos(millis)));
    }
  }

  /** Lets time pass in which no node runs. */
  void skip(long durationMillis) {
    millis += durationMillis;
  }

  MasterMonitor monitor(int number) {
    return members.get(number - 1).monitor;
  }

  /** The master that each node names; 0 for none. */
  List<Integer> masters() {
    return members.stream()
        .map(member -> member.monitor.view().master())
        .map(master -> master == null ? 0 : number(master.id()))
        .toList();
  }

  long epoch() {
    return metadata.state().getNamedMaster().getEpoch();
  }

  private final class Member implements MasterMonitor.Host {
    private final int number;
    private final MasterMonitor monitor;
    private final Map<NodeId, Long> contacts = new HashMap<>();
    private ClusterView view = ClusterView.EMPTY;

    Member(int number) {
      this.number = number;
      this.monitor = new MasterMonitor(id(number), this, TimeUnit.MILLISECONDS.toNanos(millis));
    }

    @Override
    public ClusterView view() {
      return view;
    }

    @Override
    public long lastContact(NodeId node) {
      if (!isolated.contains(number) && !isolated.contains(number(node))) {
        contacts.put(node, millis - millis % PING_MILLIS);
      }
      return contacts.getOrDefault(node, 0L);
    }

    @Override
    public long contactAgeMillis(NodeId node) {
      return lastContact(node) == 0 ? 0 : millis - lastContact(node);
    }

    @Override
    public HealthReport reportOf(NodeId node) {
      return new HealthReport(
          fitness.getOrDefault(number(node), LeaderFitness.FIT),
          false,
          closedPorts.contains(number(node)),
          Set.of());
    }

    @Override
    public NodeId leaderOf(GroupId group) {
      return id(shardLeader);
    }

    @Override
    public boolean leadsMetadata() {
      return metadataLeader == number;
    }

    @Override
    public CompletableFuture<?> propose(MetadataEntry entry) {
      if (metadataLeader == 0 || isolated.contains(number)) {
        return CompletableFuture.failedFuture(new MetadataUnavailableException(false, "no leader"));
      }
      apply(entry);
      return CompletableFuture.completedFuture("done");
    }
  }
}
