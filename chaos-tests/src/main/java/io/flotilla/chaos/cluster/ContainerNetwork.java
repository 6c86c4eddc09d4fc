package io.flotilla.chaos.cluster;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.testcontainers.containers.GenericContainer;

/**
 * The network between node containers, with real network faults: partitions, random packet loss,
 * limited bandwidth and disconnected interfaces.
 *
 * <p>Each node has its own iptables firewall, which drops packets from the nodes it is partitioned
 * from. The desired rules are stored here and reapplied as a whole, so faults may overlap and
 * healing is complete. Admin calls are never dropped, so the harness can always observe the
 * cluster.
 */
public final class ContainerNetwork implements NodeNetwork {
  private static final int CLIENT_PORT = 6379;
  private static final int ADMIN_PORT = 36379;

  /** Size of a 1500-byte segment in bits, used to convert a delay into a bandwidth. */
  private static final int SEGMENT_BITS = 1500 * 8;

  /** The direction in which traffic between a node and its clients is dropped. */
  public enum Dropped {
    /** Requests are dropped, so commands are not executed. */
    REQUESTS,
    /** Replies are dropped, so commands are executed but not acknowledged. */
    REPLIES
  }

  private final ContainerEngine engine;
  private final ContainerEngine.Subnet subnet;
  private final List<GenericContainer<?>> pods;
  private final Set<Direction> blocked = new HashSet<>();
  private final Set<Flow> blockedFlows = new HashSet<>();
  private final Map<Integer, Integer> lossPercent = new HashMap<>();
  private final Map<Integer, Dropped> clientDrops = new HashMap<>();
  private final Set<Integer> unplugged = new TreeSet<>();
  private final Map<Integer, String> applied = new HashMap<>();
  private @Nullable Integer kilobits;

  /**
   * @param pods the containers that own the nodes' networks
   */
  ContainerNetwork(
      ContainerEngine engine, ContainerEngine.Subnet subnet, List<GenericContainer<?>> pods) {
    this.engine = engine;
    this.subnet = subnet;
    this.pods = List.copyOf(pods);
  }

  @Override
  public synchronized void partition(Collection<Direction> directions) {
    blocked.addAll(directions);
    applyRules();
  }

  @Override
  public synchronized void block(Collection<Flow> flows) {
    blockedFlows.addAll(flows);
    applyRules();
  }

  /** Limits the bandwidth of every link so that one segment takes this long. */
  @Override
  public synchronized String slowDown(Duration delay) {
    kilobits = Math.toIntExact(Math.max(1, SEGMENT_BITS / delay.toMillis()));
    applyRules();
    return kilobits + " kbit/s for each node";
  }

  /** Drops this percentage of the packets that arrive at these nodes. */
  public synchronized void dropPackets(Collection<Integer> nodes, int percent) {
    nodes.forEach(node -> lossPercent.put(node, percent));
    applyRules();
  }

  /** Partitions these nodes from their clients, but not from other nodes. */
  public synchronized void partitionClients(Collection<Integer> nodes, Dropped dropped) {
    nodes.forEach(node -> clientDrops.put(node, dropped));
    applyRules();
  }

  /** Removes the network interfaces of these nodes. */
  public synchronized void unplug(Collection<Integer> nodes) {
    for (int node : nodes) {
      if (unplugged.add(node)) {
        engine.disconnect(pods.get(node), subnet);
      }
    }
  }

  @Override
  public synchronized void heal() {
    for (int node : unplugged) {
      engine.connect(pods.get(node), subnet, subnet.node(node));
      // A new interface has none of the old one's settings.
      applied.remove(node);
    }
    unplugged.clear();
    blocked.clear();
    blockedFlows.clear();
    lossPercent.clear();
    clientDrops.clear();
    kilobits = null;
    applyRules();
  }

  /** Applies changed rules, on all nodes in parallel. */
  private void applyRules() {
    Map<Integer, String> wanted = new HashMap<>();
    IntStream.range(0, pods.size()).forEach(node -> wanted.put(node, script(node)));
    List<Integer> changed =
        wanted.keySet().stream()
            .filter(node -> !wanted.getOrDefault(node, "").equals(applied.get(node)))
            .filter(node -> !unplugged.contains(node))
            .toList();
    changed.parallelStream()
        .forEach(node -> engine.run(pods.get(node), wanted.getOrDefault(node, "")));
    changed.forEach(node -> applied.put(node, wanted.getOrDefault(node, "")));
  }

  private String dropRule(Flow flow) {
    int port =
        switch (flow.port()) {
          case RAFT -> NodeContainers.RAFT_PORT;
          case PEER -> NodeContainers.PEER_PORT;
          case ADMIN -> ADMIN_PORT;
        };
    String end = flow.listener() == flow.direction().to() ? "dport" : "sport";
    return "-A INPUT -s %s -p tcp --%s %d -j DROP\n"
        .formatted(subnet.node(flow.direction().from()), end, port);
  }

  private String script(int node) {
    StringBuilder rules =
        new StringBuilder(
            "*filter\n:INPUT ACCEPT [0:0]\n:FORWARD ACCEPT [0:0]\n:OUTPUT ACCEPT [0:0]\n");
    rules.append(
        "-A INPUT -s %s -p tcp --dport %d -j ACCEPT\n".formatted(subnet.host(), ADMIN_PORT));
    blocked.stream()
        .filter(direction -> direction.to() == node)
        .map(direction -> "-A INPUT -s %s -j DROP\n".formatted(subnet.node(direction.from())))
        .sorted()
        .forEach(rules::append);
    blockedFlows.stream()
        .filter(flow -> flow.direction().to() == node)
        .map(this::dropRule)
        .sorted()
        .forEach(rules::append);
    Dropped dropped = clientDrops.get(node);
    if (dropped == Dropped.REQUESTS) {
      rules.append(
          "-A INPUT -s %s -p tcp --dport %d -j DROP\n".formatted(subnet.host(), CLIENT_PORT));
    } else if (dropped == Dropped.REPLIES) {
      rules.append(
          "-A OUTPUT -d %s -p tcp --sport %d -j DROP\n".formatted(subnet.host(), CLIENT_PORT));
    }
    Integer percent = lossPercent.get(node);
    if (percent != null) {
      rules.append(
          String.format(
              Locale.ROOT,
              "-A INPUT ! -i lo -m statistic --mode random --probability %.2f -j DROP\n",
              percent / 100.0));
    }
    rules.append("COMMIT\n");
    String rateLimit =
        kilobits == null
            ? ""
            : "tc qdisc add dev $link root tbf rate %dkbit burst 3000 latency 2s\n"
                .formatted(kilobits);
    // A reconnected interface gets a different name.
    return "set -e\niptables-restore <<'END'\n"
        + rules
        + "END\nlink=$(ip -br -4 addr | grep -F ' %s/' | sed 's/[@ ].*//')\n"
            .formatted(subnet.node(node))
        + "tc qdisc del dev $link root 2>/dev/null || :\n"
        + rateLimit;
  }
}
