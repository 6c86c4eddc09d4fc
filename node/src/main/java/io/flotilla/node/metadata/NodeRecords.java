package io.flotilla.node.metadata;

import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.FeatureLevel;

/** Adapts a node's description of itself to what the metadata may contain. */
public final class NodeRecords {
  private NodeRecords() {}

  /** Returns the record without the fields that a cluster at this feature level must not store. */
  public static Node atLevel(Node node, int featureLevel) {
    Node.Builder stored = node.toBuilder();
    if (featureLevel < FeatureLevel.PLAIN_CLIENTS) {
      stored.clearPlain().clearSentinel();
    }
    if (featureLevel < FeatureLevel.OPERATOR_TOOLS) {
      stored.clearReplica();
    }
    return stored.build();
  }
}
