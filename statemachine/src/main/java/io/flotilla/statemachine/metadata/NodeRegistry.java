package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.ChangeMetadataVoter;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.NameMaster;
import io.flotilla.proto.metadata.NamedMaster;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.RegisterNode;
import io.flotilla.proto.metadata.RetireNode;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.UpdateNode;
import io.flotilla.statemachine.command.FeatureLevel;
import java.util.Collection;
import java.util.Collections;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The nodes in the metadata, the ids of retired nodes, which are never reused, and the node that
 * Sentinel clients are sent to.
 *
 * <p>The rejection messages of {@link #register} must not change: a failed topology change stores
 * them in the replicated state.
 */
final class NodeRegistry {
  private final ApplyResultFactory results;
  private final Operations operations;
  private final NavigableMap<String, Node> nodes = new TreeMap<>();
  private final SortedSet<String> retiredNodes = new TreeSet<>();
  private NamedMaster namedMaster = NamedMaster.getDefaultInstance();

  NodeRegistry(ApplyResultFactory results, Operations operations) {
    this.results = results;
    this.operations = operations;
  }

  /** Adds the founding nodes of a validated request. */
  void form(FormCluster request) {
    request.getNodesList().forEach(n -> nodes.put(n.getId(), n));
  }

  ApplyResult register(long index, RegisterNode request, int featureLevel) {
    Node node = request.getNode().toBuilder().setMetadataVoter(false).build();
    String error = MetadataRules.validateNode(node, featureLevel);
    if (error != null) {
      return results.invalid(error);
    }
    if (retiredNodes.contains(node.getId())) {
      return results.conflict("node id " + node.getId() + " is retired and never used again");
    }
    Node existing = nodes.get(node.getId());
    if (existing != null) {
      return existing.toBuilder().setMetadataVoter(false).build().equals(node)
          ? results.already()
          : results.conflict(
              "node " + node.getId() + " is registered with other names or endpoints");
    }
    Optional<Operation> topologyChange = TopologySteps.running(operations.all());
    if (!node.getReplaces().isEmpty() && topologyChange.isPresent()) {
      return results.conflict(TopologySteps.inProgressMessage(topologyChange.get()));
    }
    String sameNameNode = nodeNamed(node.getName());
    if (!node.getReplaces().isEmpty() && !nodes.containsKey(node.getReplaces())) {
      return results.conflict("no node " + node.getReplaces() + " to replace");
    }
    for (Node other : nodes.values()) {
      if (!node.getReplaces().isEmpty() && other.getReplaces().equals(node.getReplaces())) {
        return results.conflict(
            "node " + other.getName() + " replaces " + node.getReplaces() + " already");
      }
    }
    if (sameNameNode != null && !sameNameNode.equals(node.getReplaces())) {
      return results.conflict("the name " + node.getName() + " is taken by node " + sameNameNode);
    }
    if (nodes.size() >= MetadataLimits.MAX_NODES) {
      return results.conflict("a cluster has at most " + MetadataLimits.MAX_NODES + " nodes");
    }
    if (node.getFeatureLevel() < featureLevel) {
      return results.conflict(
          "the node knows feature level "
              + node.getFeatureLevel()
              + ", the cluster is at "
              + featureLevel);
    }
    if (sameNameNode != null) {
      Node old = requireNode(sameNameNode);
      String name = old.getName() + "~" + old.getId().substring(0, 8);
      nodes.put(old.getId(), old.toBuilder().setName(name).build());
    }
    nodes.put(node.getId(), node);
    return results.applied(index);
  }

  ApplyResult update(long index, UpdateNode request, int featureLevel) {
    Node node = request.getNode();
    String error = MetadataRules.validateNode(node, featureLevel);
    if (error != null) {
      return results.invalid(error);
    }
    Node existing = nodes.get(node.getId());
    if (existing == null) {
      return results.conflict("node " + node.getId() + " not found");
    }
    Node next =
        node.toBuilder()
            .setMetadataVoter(existing.getMetadataVoter())
            .setReplaces(existing.getReplaces())
            .build();
    if (next.equals(existing)) {
      return results.already();
    }
    String holder = nodeNamed(node.getName());
    if (holder != null && !holder.equals(node.getId())) {
      return results.conflict("the name " + node.getName() + " is taken by node " + holder);
    }
    if (node.getFeatureLevel() < featureLevel) {
      return results.conflict(
          "the node only supports feature level "
              + node.getFeatureLevel()
              + ", but the cluster is at "
              + featureLevel
              + ": upgrade the node");
    }
    nodes.put(node.getId(), next);
    return results.applied(index);
  }

  ApplyResult changeVoter(long index, ChangeMetadataVoter request) {
    Node existing = nodes.get(request.getNode());
    if (existing == null) {
      return results.conflict("node " + request.getNode() + " not found");
    }
    if (existing.getMetadataVoter() == request.getVoter()) {
      return results.already();
    }
    long voters = nodes.values().stream().filter(Node::getMetadataVoter).count();
    if (request.getVoter() && voters >= MetadataLimits.MAX_METADATA_VOTERS) {
      return results.conflict(
          "the metadata group already has the maximum of " + voters + " voters");
    }
    if (!request.getVoter() && voters == 1) {
      return results.conflict("the metadata group cannot lose its last voter");
    }
    nodes.put(existing.getId(), existing.toBuilder().setMetadataVoter(request.getVoter()).build());
    return results.applied(index);
  }

  ApplyResult retire(long index, RetireNode request, Collection<Shard> shards) {
    if (retiredNodes.contains(request.getNode())) {
      return results.already();
    }
    Node existing = nodes.get(request.getNode());
    if (existing == null) {
      return results.conflict("node " + request.getNode() + " not found");
    }
    if (existing.getMetadataVoter()) {
      return results.conflict(
          "node " + existing.getName() + " cannot be removed: it is a voter in the metadata group");
    }
    for (Shard shard : shards) {
      if (shard.getReplicasList().contains(existing.getId())) {
        return results.conflict(
            "node "
                + existing.getName()
                + " cannot be removed: it is a replica of shard "
                + shard.getNumber());
      }
    }
    nodes.remove(existing.getId());
    retiredNodes.add(existing.getId());
    return results.applied(index);
  }

  ApplyResult nameMaster(long index, NameMaster request, int featureLevel) {
    if (featureLevel < FeatureLevel.PLAIN_CLIENTS) {
      return results.conflict(
          "a named master requires feature level " + FeatureLevel.PLAIN_CLIENTS);
    }
    Node node = nodes.get(request.getNode());
    if (node == null || !node.hasPlain()) {
      return results.conflict("node " + request.getNode() + " is not a member with a plain port");
    }
    if (namedMaster.getNode().equals(node.getId())) {
      return results.already();
    }
    if (request.getIfEpoch() != namedMaster.getEpoch()) {
      return results.conflict("the named master has changed since epoch " + request.getIfEpoch());
    }
    namedMaster =
        NamedMaster.newBuilder().setNode(node.getId()).setEpoch(namedMaster.getEpoch() + 1).build();
    return results.applied(index);
  }

  NavigableMap<String, Node> byId() {
    return Collections.unmodifiableNavigableMap(nodes);
  }

  void save(MetadataState.Builder state) {
    state.addAllNodes(nodes.values()).addAllRetiredNodes(retiredNodes);
    if (namedMaster.getEpoch() > 0) {
      state.setNamedMaster(namedMaster);
    }
  }

  void restore(MetadataState state) {
    state.getNodesList().forEach(n -> nodes.put(n.getId(), n));
    retiredNodes.addAll(state.getRetiredNodesList());
    namedMaster = state.getNamedMaster();
  }

  private Node requireNode(String id) {
    Node node = nodes.get(id);
    if (node == null) {
      throw new AssertionError("node " + id + " not found");
    }
    return node;
  }

  private @Nullable String nodeNamed(String name) {
    for (Node node : nodes.values()) {
      if (node.getName().equals(name)) {
        return node.getId();
      }
    }
    return null;
  }
}
