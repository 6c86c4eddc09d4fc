package io.flotilla.node.rpc;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Resolves the operator-facing names of nodes and shards against the metadata. */
public final class DisplayNames {
  private DisplayNames() {}

  /** Name of the metadata group wherever a shard name is accepted. */
  public static final String METADATA = "metadata";

  public static Node node(MetadataState state, String nameOrId) {
    Node node = maybeNode(state, nameOrId);
    if (node == null) {
      throw new AdminException(
          AdminException.Kind.NOT_FOUND,
          "unknown-node",
          "node \""
              + nameOrId
              + "\" not found; known nodes: "
              + state.getNodesList().stream()
                  .map(Node::getName)
                  .sorted()
                  .collect(Collectors.joining(", ")));
    }
    return node;
  }

  public static @Nullable Node maybeNode(MetadataState state, String nameOrId) {
    for (Node node : state.getNodesList()) {
      if (node.getName().equals(nameOrId) || node.getId().equals(nameOrId)) {
        return node;
      }
    }
    return null;
  }

  public static Shard shard(MetadataState state, String numberOrId) {
    for (Shard shard : state.getShardsList()) {
      if (Integer.toString(shard.getNumber()).equals(numberOrId)
          || shard.getId().equals(numberOrId)) {
        return shard;
      }
    }
    throw new AdminException(
        AdminException.Kind.NOT_FOUND,
        "unknown-shard",
        "shard \""
            + numberOrId
            + "\" not found; known shards: "
            + state.getShardsList().stream()
                .map(s -> Integer.toString(s.getNumber()))
                .collect(Collectors.joining(", ")));
  }

  public static List<Shard> shards(MetadataState state, List<String> numbersOrIds) {
    return numbersOrIds.isEmpty()
        ? state.getShardsList()
        : numbersOrIds.stream().map(s -> shard(state, s)).toList();
  }

  public static String nodeName(MetadataState state, String id) {
    Node node = maybeNode(state, id);
    return node == null ? "" : node.getName();
  }

  /** Describes a loading node, as a predicate. The progress may be empty. */
  public static String loading(String progress) {
    return "is loading its data" + (progress.isEmpty() ? "" : " (" + progress + ")");
  }
}
