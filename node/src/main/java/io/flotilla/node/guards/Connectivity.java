package io.flotilla.node.guards;

import io.flotilla.node.guards.FaultReport.Port;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The links between nodes, according to their reports. A link works unless it is reported. */
final class Connectivity {
  private final NodeId self;
  private final Map<NodeId, Map<NodeId, Port>> unreachable = new HashMap<>();

  Connectivity(NodeId self, Map<NodeId, Port> own, Map<NodeId, FaultReport> peers) {
    this.self = self;
    peers.forEach((node, report) -> unreachable.put(node, report.unreachable()));
    unreachable.put(self, own);
  }

  /** Returns the first port at which this node lacks a quorum of the voters; null if none. */
  @Nullable Port cutOffAt(Set<NodeId> voters) {
    for (Port port : Port.values()) {
      if (!hasQuorum(self, voters, voters.size(), port)) {
        return port;
      }
    }
    return null;
  }

  /** Whether the node's links to a quorum among these voters work on all ports up to the last. */
  boolean hasQuorum(NodeId node, Collection<NodeId> among, int voters, Port last) {
    // A node does not need the client ports of others.
    Port lastOutbound = last.compareTo(Port.ADMIN) < 0 ? last : Port.ADMIN;
    long linked =
        among.stream()
            .filter(other ->
                blocked(node, other, lastOutbound) == null && blocked(other, node, last) == null)
            .count();
    return 2 * linked > voters;
  }

  /** Whether the node has all of this node's Raft and peer links, and at least one more. */
  boolean isBetterConnected(NodeId node) {
    Set<NodeId> own = disconnectedFrom(self);
    Set<NodeId> theirs = disconnectedFrom(node);
    return own.size() > theirs.size() && own.containsAll(theirs);
  }

  /** Returns the nodes with which this node lacks a Raft or peer link in some direction. */
  Set<NodeId> disconnected() {
    return disconnectedFrom(self);
  }

  private Set<NodeId> disconnectedFrom(NodeId node) {
    Set<NodeId> others = new HashSet<>(unreachable.keySet());
    others.addAll(unreachable.getOrDefault(node, Map.of()).keySet());
    others.removeIf(other ->
        blocked(node, other, Port.PEER) == null && blocked(other, node, Port.PEER) == null);
    return others;
  }

  /** Describes this node's failed links with the others, for which the noun stands. */
  String describe(Set<NodeId> others, String noun) {
    Set<String> causes = new TreeSet<>();
    for (NodeId other : others) {
      Port outbound = blocked(self, other, Port.ADMIN);
      Port inbound = blocked(other, self, Port.PLAIN);
      if (outbound != null) {
        causes.add("it cannot reach the " + outbound.displayName() + " port of " + noun);
      }
      if (inbound != null) {
        causes.add(noun + " cannot reach its " + inbound.displayName() + " port");
      }
    }
    return String.join(", and ", causes);
  }

  private @Nullable Port blocked(NodeId from, NodeId to, Port last) {
    Port port = unreachable.getOrDefault(from, Map.of()).get(to);
    return port != null && port.compareTo(last) <= 0 ? port : null;
  }
}
