package io.flotilla.node.commands;

import io.flotilla.node.acl.ClusterUsers;
import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.Unconfirmed;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * The values of cluster settings that protect clients or data, and that each node enforces from its
 * own copy of the metadata. Unlike a setting in the shards' logs, such a change is done only when
 * every node has confirmed it.
 */
public final class Restrictions {
  /** A node enforces the value if its version supports the level. */
  private record Restriction(String name, String value, int level) {}

  private static final List<Restriction> ALL =
      List.of(
          new Restriction(ClusterSettings.PROTECTED_MODE.name(), "yes", FeatureLevel.FIRST),
          new Restriction(
              ClusterSettings.REPLICA_READS.name(),
              "linearizable",
              FeatureLevel.SHARED_REPLICA_READS));

  private Restrictions() {}

  /** Whether one of these values is a restriction. */
  public static boolean areAmong(Map<String, String> settings) {
    return !among(settings).isEmpty();
  }

  /**
   * Waits until all nodes enforce the restrictions among these committed values, and returns OK or
   * {@link Unconfirmed}. Blocks.
   */
  public static Reply confirm(ClusterAccess cluster, Map<String, String> settings) {
    int level = among(settings).stream().mapToInt(Restriction::level).max().orElse(0);
    List<Node> nodes = cluster.metadata().getNodesList();
    List<String> unconfirmed = new ArrayList<>();
    try {
      // A node publishes the view of a metadata version before it enforces that version's users.
      unconfirmed.addAll(ClusterUsers.awaitEnforced(cluster));
    } catch (CommandException metadataUnavailable) {
      nodes.forEach(node -> unconfirmed.add(node.getName()));
    }
    nodes.stream()
        .filter(node -> node.getFeatureLevel() < level)
        .forEach(node -> unconfirmed.add(node.getName()));
    return unconfirmed.isEmpty()
        ? Reply.OK
        : Unconfirmed.error("change committed", unconfirmed, "use the previous value");
  }

  private static List<Restriction> among(Map<String, String> settings) {
    return ALL.stream().filter(each -> each.value().equals(settings.get(each.name()))).toList();
  }
}
