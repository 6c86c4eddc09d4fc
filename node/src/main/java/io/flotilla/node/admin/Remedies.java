package io.flotilla.node.admin;

import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.Remedy;
import java.util.regex.Pattern;

/** What an operator can do about each kind of problem; a summary of docs/troubleshooting.md. */
final class Remedies {
  /** A name that a shell passes on unchanged, and that the CLI does not take for an option. */
  private static final Pattern PLAIN_NAME = Pattern.compile("\\w[\\w.-]*");

  static final Remedy NO_LEADER =
      of(
          "An election takes about a second. If this persists, the group has lost its quorum: start"
              + " the missing nodes or repair the network, and do not restart the others.",
          "flotilla nodes");

  static final Remedy NO_QUORUM =
      of(
          "Too few replicas are reachable for a quorum. Start the missing nodes or repair the"
              + " network, and do not restart the others.",
          "flotilla nodes");

  static final Remedy NOT_REPLACEABLE =
      of(
          "Start the node with its existing data, or repair the network to it. It cannot be replaced"
              + " without a quorum. If a majority is permanently lost, keep every data directory and"
              + " follow \"Recover from quorum loss\" in docs/backup.md.",
          "");

  static final Remedy NO_COMMITS =
      of(
          "The leader cannot store entries on a quorum. Look for a slow or full disk, or a broken"
              + " link, on the group's replicas.",
          "flotilla shards --replicas");

  static final Remedy REPLICA_UNAVAILABLE =
      of(
          "Bring the missing replica's node back or let it catch up, and stop no other node until"
              + " then.",
          "flotilla shards --replicas");

  static final Remedy TOO_FEW_NODES =
      of("Start a node with an empty data directory and add it.", "flotilla node add HOST:PORT");

  static final Remedy NOT_READY =
      of(
          "The node becomes ready by itself once the cause is gone. Do not restart it for this.",
          "flotilla shards --replicas");

  static final Remedy FAULT =
      of(
          "Repair the node's volume or network, and stop no other node until then. Healthy"
              + " replicas take over its leaderships if they form a quorum.",
          "flotilla shards --replicas");

  static final Remedy BROKEN_LINK =
      of(
          "Check the network and firewalls between these nodes, and that they have the same token"
              + " and TLS settings.",
          "");

  static final Remedy DISK =
      of(
          "Remove other files from the volume or enlarge it; never delete files in the data"
              + " directory. A snapshot lets the logs be truncated, but first needs space itself.",
          "flotilla snapshot");

  static final Remedy DAMAGE =
      of(
          "The node repairs this by itself; a replica needs a quorum of the others for that. Stop no"
              + " node until then, check this node's disk, and replace the node if the damage recurs.",
          "flotilla shards --replicas");
  static final Remedy MEMORY =
      of(
          "Delete data, or raise -Xmx in FLOTILLA_NODE_OPTS and restart the nodes one at a time.",
          "flotilla restart --rolling");

  static final Remedy SKIPPED_ENTRY =
      of("Correct the setting, restart those nodes, and compare the replicas.", "flotilla verify");

  static final Remedy TIME_UNKNOWN =
      of(
          "The running nodes are too few to outvote a wrong clock. Correct it, or start the missing"
              + " nodes.",
          "flotilla check");

  static final Remedy SHARD_CLOCK =
      of(
          "Make sure that the hosts' clocks are right, then reset the shard's clock.",
          "flotilla reset-clocks");

  private Remedies() {}

  static Remedy unreachable(NodeStatus node) {
    return of(
        "Start the node, or repair the network to it. Only if it is permanently lost, start an empty"
            + " node at its address and replace it.",
        "flotilla node replace "
            + (PLAIN_NAME.matcher(node.getName()).matches() ? node.getName() : node.getNodeId()));
  }

  /** Postpones a remedy whose command fails while a group has no quorum. */
  static Remedy withoutQuorum(Remedy remedy) {
    return remedy.equals(TOO_FEW_NODES) || remedy.equals(MEMORY)
        ? of("Restore the quorum first. " + remedy.getAdvice(), "")
        : remedy;
  }

  private static Remedy of(String advice, String command) {
    return Remedy.newBuilder().setAdvice(advice).setCommand(command).build();
  }
}
