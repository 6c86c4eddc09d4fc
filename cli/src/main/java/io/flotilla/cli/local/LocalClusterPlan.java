package io.flotilla.cli.local;

import io.flotilla.cli.client.HostPort;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Layout of a local cluster: its nodes and their ports, and the shard and replica counts. Has no
 * side effects and does not inspect the host.
 *
 * <p>Node i (from 0) listens on P + i for clients, P + 100 + i for Raft, P + 200 + i for peers, P +
 * 300 + i for admin calls and P + 400 + i for HTTP; with {@code --plain} also on P + 500 + i for
 * plain clients and P + 600 + i for Sentinel clients. With the default of 7000, all ports stay
 * below 32768, where Linux's ephemeral range starts and a port might already be taken.
 */
public record LocalClusterPlan(List<NodePlan> nodes, int shards, int replicas) {
  public static final int DEFAULT_NODES = 3;
  public static final int DEFAULT_PORT = 7000;

  /** Distance between the ports of one node, and therefore also the maximum number of nodes. */
  static final int PORT_STRIDE = 100;

  /** Maximum voters per shard. More would only slow down every write. */
  static final int MAX_REPLICAS = 7;

  /** The upper limit of the cluster.shards setting. */
  static final int MAX_SHARDS = 1000;

  static final String HOST = "127.0.0.1";

  public LocalClusterPlan {
    nodes = List.copyOf(nodes);
  }

  /**
   * Creates a plan. Exception messages are suitable for users.
   *
   * @param shards 0 for one per node
   * @param replicas 0 for three, or the number of nodes if fewer
   */
  public static LocalClusterPlan of(int nodes, int shards, int replicas, int port) {
    if (nodes < 1 || nodes > PORT_STRIDE) {
      throw new IllegalArgumentException(
          "--nodes " + nodes + " must be between 1 and " + PORT_STRIDE);
    }
    if (shards < 0 || shards > MAX_SHARDS) {
      throw new IllegalArgumentException(
          "--shards " + shards + " must be between 1 and " + MAX_SHARDS);
    }
    if (replicas < 0 || replicas > Math.min(nodes, MAX_REPLICAS)) {
      throw new IllegalArgumentException(
          "--replicas "
              + replicas
              + " must be between 1 and "
              + Math.min(nodes, MAX_REPLICAS)
              + ": each replica of a shard needs its own node");
    }
    int highest = port + (NodePlan.portNames().size() - 1) * PORT_STRIDE + nodes - 1;
    requireValidPorts(port, highest);
    List<NodePlan> list = new ArrayList<>();
    for (int i = 0; i < nodes; i++) {
      int first = port + i;
      list.add(
          new NodePlan(
              "n" + (i + 1),
              HOST,
              first,
              first + PORT_STRIDE,
              first + 2 * PORT_STRIDE,
              first + 3 * PORT_STRIDE,
              first + 4 * PORT_STRIDE));
    }
    return new LocalClusterPlan(
        list, shards == 0 ? nodes : shards, replicas == 0 ? Math.min(3, nodes) : replicas);
  }

  private static void requireValidPorts(int port, int highest) {
    if (port < 1 || highest > 65_535) {
      throw new IllegalArgumentException(
          "--port "
              + port
              + " requires ports up to "
              + highest
              + ", but ports must be between 1 and 65535");
    }
  }

  /** Returns the plan with all ports shifted, so that the first node has this client port. */
  LocalClusterPlan movedTo(int port) {
    int shift = port - port();
    List<NodePlan> all =
        nodes.stream()
            .map(node ->
                new NodePlan(
                    node.name(),
                    node.host(),
                    node.client() + shift,
                    node.raft() + shift,
                    node.peer() + shift,
                    node.admin() + shift,
                    node.http() + shift))
            .toList();
    requireValidPorts(port, all.stream().mapToInt(NodePlan::http).max().orElseThrow());
    LocalClusterPlan moved = new LocalClusterPlan(all, shards, replicas);
    return hasPlainPorts() ? moved.withPlainPorts() : moved;
  }

  /** Whether the nodes have plain ports and Sentinel ports. */
  public boolean hasPlainPorts() {
    return nodes.getFirst().plain() != 0;
  }

  /** Returns the plan with a plain port and a Sentinel port on every node. */
  public LocalClusterPlan withPlainPorts() {
    List<NodePlan> all =
        nodes.stream()
            .map(node ->
                new NodePlan(
                    node.name(),
                    node.host(),
                    node.client(),
                    node.raft(),
                    node.peer(),
                    node.admin(),
                    node.http(),
                    node.client() + 5 * PORT_STRIDE,
                    node.client() + 6 * PORT_STRIDE))
            .toList();
    requireValidPorts(port(), all.stream().mapToInt(NodePlan::sentinel).max().orElseThrow());
    return new LocalClusterPlan(all, shards, replicas);
  }

  /**
   * Appends the node's plain and Sentinel ports to a configuration, unless it sets them already.
   */
  static String configurationWithPlainPorts(String yaml, NodePlan node) {
    StringBuilder result = new StringBuilder(yaml.endsWith("\n") ? yaml : yaml + "\n");
    node.plainPorts()
        .forEach((listener, port) -> {
          if (!Pattern.compile("(?m)^(listen\\.|[ \\t]+|listen:.*\\b)" + listener + ":")
              .matcher(yaml)
              .find()) {
            String address = new HostPort(node.host(), port).toString();
            result
                .append("listen.")
                .append(listener)
                .append(": ")
                .append(quoted(address))
                .append('\n');
          }
        });
    return result.toString();
  }

  static String configurationWithToken(String yaml, Path token) {
    return yaml.stripTrailing() + "\nadmin.token-file: " + quoted(token.toString()) + "\n";
  }

  /** Returns the plan extended to {@code count} nodes. New nodes get the next unused names. */
  public LocalClusterPlan grownTo(int count, Predicate<NodePlan> taken) {
    List<NodePlan> all = new ArrayList<>(nodes);
    int firstPort = port() + 1 - Integer.parseInt(nodes.getFirst().name().substring(1));
    for (int number = 1; all.size() < count; number++) {
      NodePlan next = of(number, 0, 0, firstPort).nodes().getLast();
      if (!taken.test(next) && all.stream().noneMatch(node -> node.name().equals(next.name()))) {
        all.add(next);
      }
    }
    LocalClusterPlan grown = new LocalClusterPlan(all, shards, replicas);
    return hasPlainPorts() ? grown.withPlainPorts() : grown;
  }

  /**
   * Returns the configuration for a node that joins later. It has no member list, and copies the
   * additional sections of another node's configuration.
   */
  public String configurationLike(String other, NodePlan node, Path data) {
    return without("cluster", configurationOf(node, data, List.of())) + additionalSections(other);
  }

  /** Returns a copied node's configuration, which keeps the original's additional sections. */
  String configurationOfCopy(String original, NodePlan node, Path data) {
    return configurationOf(node, data, List.of()) + additionalSections(original);
  }

  private static String additionalSections(String other) {
    return without(
        "node|cluster|listen|advertise",
        other
            .replaceAll("\\uFEFF|\\r", "")
            .replaceAll("(?m)^(#.*|---|admin.token-file: '.*/n\\d+/admin.token')\\n?", ""));
  }

  private static String without(String sections, String yaml) {
    return yaml.replaceAll("(?m)^(" + sections + ")[.:].*\\n?(^([ \\t-].*)?(\\n|\\z))*", "");
  }

  public int port() {
    return nodes.getFirst().client();
  }

  /**
   * Returns a node's configuration file.
   *
   * @param data the node's absolute data directory
   * @param settings additional {@code name=value} settings, such as {@code write.linger-micros=300}
   */
  public String configurationOf(NodePlan node, Path data, List<String> settings) {
    StringBuilder yaml = new StringBuilder();
    yaml.append("# Local cluster node. Generated once by `flotilla up`; safe to edit.\n");
    yaml.append("# Available settings: docs/reference/config.md\n");
    yaml.append("node:\n");
    yaml.append("  name: ").append(quoted(node.name())).append('\n');
    yaml.append("  directory: ").append(quoted(data.toString())).append('\n');
    yaml.append(clusterSection());
    yaml.append("listen:\n");
    node.ports()
        .forEach((listener, port) ->
            yaml.append("  ")
                .append(listener)
                .append(": ")
                .append(quoted(new HostPort(node.host(), port).toString()))
                .append('\n'));
    settings.forEach(LocalClusterPlan::validateSetting);
    settings.stream()
        .map(s -> s.substring(0, s.indexOf('.')))
        .distinct()
        .forEach(section -> {
          yaml.append(section).append(":\n");
          for (String setting : settings) {
            if (setting.startsWith(section + ".")) {
              int equals = setting.indexOf('=');
              yaml.append("  ")
                  .append(setting, section.length() + 1, equals)
                  .append(": ")
                  .append(quoted(valueOf(setting)))
                  .append('\n');
            }
          }
        });
    return yaml.toString();
  }

  /** A relative path would mean the node's directory there, and not the current one. */
  private static String valueOf(String setting) {
    String value = setting.substring(setting.indexOf('=') + 1);
    return setting.matches("[^=]*-file=[^/~$].*")
        ? Path.of(value).toAbsolutePath().toString()
        : value;
  }

  private String clusterSection() {
    StringBuilder yaml = new StringBuilder("cluster:\n  members:\n");
    for (NodePlan member : nodes) {
      yaml.append("    - ")
          .append(quoted(member.name() + "=" + member.adminEndpoint()))
          .append('\n');
    }
    yaml.append("  shards: ").append(shards).append('\n');
    yaml.append("  replicas: ").append(Math.min(replicas, nodes.size())).append('\n');
    return yaml.toString();
  }

  /** Returns the configuration with all nodes as the initial members. */
  String configurationWithMembers(String yaml) {
    return without("cluster", yaml.replaceAll("\\uFEFF|\\r", "")).stripTrailing()
        + "\n"
        + clusterSection();
  }

  /** Returns the configuration without {@code cluster.members}. */
  static String configurationWithoutMembers(String yaml) {
    return yaml.replaceAll(
        "(?m)^(cluster\\.|[ \\t]+)members:(\\s*\\[[^\\]]*\\])?.*\\R?(([ \\t]*(#.*)?\\R)*[ \\t]*- .*\\R?)*",
        "");
  }

  private static void validateSetting(String setting) {
    int equals = setting.indexOf('=');
    int dot = setting.indexOf('.');
    if (dot <= 0 || equals <= dot + 1) {
      throw new IllegalArgumentException(
          "--set "
              + setting
              + " must have the form section.name=value, for example write.linger-micros=300");
    }
    if (List.of("node", "cluster", "listen").contains(setting.substring(0, dot))) {
      throw new IllegalArgumentException(
          "--set "
              + setting
              + " is not allowed: `flotilla up` manages the node, cluster and listen sections");
    }
  }

  /** Quotes text as a YAML scalar. */
  static String quoted(String text) {
    return "'" + text.replace("'", "''") + "'";
  }
}
