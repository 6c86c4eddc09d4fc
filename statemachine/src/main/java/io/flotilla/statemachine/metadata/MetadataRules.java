package io.flotilla.statemachine.metadata;

import com.google.protobuf.ByteString;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.PutLibrary;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.PutUser;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.statemachine.command.FeatureLevel;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Stateless validation of metadata changes. Each method returns a human-readable error, or null if
 * the change is valid.
 *
 * <p>The node and shard messages must not change: a failed topology change stores them in the
 * replicated state.
 */
final class MetadataRules {
  private MetadataRules() {}

  /**
   * Validates the nodes, shards and slots of a new cluster: no duplicates, and exactly one owner
   * per slot.
   */
  static @Nullable String validateFormation(FormCluster request) {
    if (!isId(request.getClusterId())) {
      return "a cluster id must be 40 lowercase hexadecimal digits";
    }
    if (request.getNodesCount() == 0 || request.getNodesCount() > MetadataLimits.MAX_NODES) {
      return "a cluster must have 1 to " + MetadataLimits.MAX_NODES + " nodes";
    }
    Set<String> ids = new LinkedHashSet<>();
    Set<String> names = new LinkedHashSet<>();
    int voters = 0;
    for (Node node : request.getNodesList()) {
      String error = validateNode(node, request.getFeatureLevel());
      if (error != null) {
        return error;
      }
      if (!ids.add(node.getId()) || !names.add(node.getName())) {
        return "duplicate node id or name";
      }
      voters += node.getMetadataVoter() ? 1 : 0;
    }
    if (voters == 0 || voters > MetadataLimits.MAX_METADATA_VOTERS) {
      return "the metadata group must have 1 to " + MetadataLimits.MAX_METADATA_VOTERS + " voters";
    }
    if (request.getShardsCount() == 0 || request.getShardsCount() > MetadataLimits.MAX_SHARDS) {
      return "a cluster must have 1 to " + MetadataLimits.MAX_SHARDS + " shards";
    }
    Set<Integer> numbers = new LinkedHashSet<>();
    Set<String> shardIds = new LinkedHashSet<>();
    for (Shard shard : request.getShardsList()) {
      String error = validateShard(shard, ids);
      if (error != null) {
        return error;
      }
      if (!numbers.add(shard.getNumber())
          || !shardIds.add(shard.getId())
          || !shardIds.add(shard.getGroupId())) {
        return "duplicate shard id, number or group";
      }
    }
    SlotOwners owners = new SlotOwners();
    for (OwnedSlots owned : request.getSlotsList()) {
      SlotRange range = owned.getRange();
      if (isInvalidRange(range) || !numbers.contains(owned.getShardNumber())) {
        return "slots "
            + range.getFirst()
            + " to "
            + range.getLast()
            + " are out of range or assigned to an unknown shard";
      }
      if (!owners.isFree(range)) {
        return "slots " + range.getFirst() + " to " + range.getLast() + " have two owners";
      }
      owners.assign(range, owned.getShardNumber(), 1);
    }
    if (owners.assigned() != MetadataLimits.SLOTS) {
      return "only " + owners.assigned() + " of " + MetadataLimits.SLOTS + " slots have an owner";
    }
    if (request.getFeatureLevel() < 1
        || request.getNodesList().stream()
            .anyMatch(n -> n.getFeatureLevel() < request.getFeatureLevel())) {
      return "the feature level must be at least 1 and supported by every node";
    }
    return null;
  }

  static @Nullable String validateNode(Node node, int featureLevel) {
    if (!isId(node.getId())) {
      return "a node id is 40 lower-case hexadecimal digits";
    }
    if (isInvalidName(node.getName())) {
      return "a node's name has 1 to " + MetadataLimits.MAX_NAME_BYTES + " bytes";
    }
    List<Endpoint> endpoints =
        new ArrayList<>(
            List.of(
                node.getClient(), node.getRaft(), node.getPeer(), node.getAdmin(), node.getHttp()));
    if (featureLevel >= FeatureLevel.PLAIN_CLIENTS && node.hasPlain()) {
      endpoints.add(node.getPlain());
    }
    if (featureLevel >= FeatureLevel.PLAIN_CLIENTS && node.hasSentinel()) {
      endpoints.add(node.getSentinel());
    }
    if (featureLevel >= FeatureLevel.OPERATOR_TOOLS && node.hasReplica()) {
      endpoints.add(node.getReplica());
    }
    for (Endpoint e : endpoints) {
      if (e.getHost().isEmpty()
          || bytes(e.getHost()) > 255
          || e.getPort() < 1
          || e.getPort() > 65535) {
        return "node " + node.getName() + " has an endpoint without host or port";
      }
    }
    return null;
  }

  static @Nullable String validateShard(Shard shard, Set<String> nodeIds) {
    if (!isId(shard.getId()) || !isGroup(shard.getGroupId())) {
      return "a shard has an id of 40 lower-case hexadecimal digits and a UUID as group";
    }
    if (shard.getNumber() < 0 || shard.getNumber() > Short.MAX_VALUE) {
      return "shard numbers go from 0 to " + Short.MAX_VALUE;
    }
    List<String> replicas = shard.getReplicasList();
    if (replicas.isEmpty() || replicas.size() > MetadataLimits.MAX_REPLICAS) {
      return "a shard has 1 to " + MetadataLimits.MAX_REPLICAS + " replicas";
    }
    if (new LinkedHashSet<>(replicas).size() != replicas.size() || !nodeIds.containsAll(replicas)) {
      return "shard " + shard.getNumber() + " has a replica twice, or on no node";
    }
    if (!shard.getPreferredLeader().isEmpty() && !replicas.contains(shard.getPreferredLeader())) {
      return "shard " + shard.getNumber() + " prefers a leader that is no replica of it";
    }
    return null;
  }

  static boolean isInvalidRange(SlotRange range) {
    return range.getFirst() < 0
        || range.getLast() < range.getFirst()
        || range.getLast() >= MetadataLimits.SLOTS;
  }

  static @Nullable String validateSetting(PutSetting request) {
    return isInvalidName(request.getName())
            || bytes(request.getValue()) > MetadataLimits.MAX_VALUE_BYTES
        ? "a setting's name must have 1 to "
            + MetadataLimits.MAX_NAME_BYTES
            + " bytes, and its value at most "
            + MetadataLimits.MAX_VALUE_BYTES
        : null;
  }

  static @Nullable String validateUser(PutUser request) {
    return isInvalidName(request.getName())
            || request.getRules().size() > MetadataLimits.MAX_VALUE_BYTES
        ? "a username must have 1 to "
            + MetadataLimits.MAX_NAME_BYTES
            + " bytes, and the user's rules at most "
            + MetadataLimits.MAX_VALUE_BYTES
        : null;
  }

  static @Nullable String validateLibrary(PutLibrary request) {
    return isInvalidName(request.getName())
            || request.getCode().size() > MetadataLimits.MAX_LIBRARY_BYTES
        ? "a library's name must have 1 to "
            + MetadataLimits.MAX_NAME_BYTES
            + " bytes, and its code at most "
            + MetadataLimits.MAX_LIBRARY_BYTES
        : null;
  }

  static @Nullable String validateLibraries(List<Library> all) {
    if (all.stream().anyMatch(library -> isInvalidName(library.getName()))) {
      return "a library name must have 1 to " + MetadataLimits.MAX_NAME_BYTES + " bytes";
    }
    return all.size() > MetadataLimits.MAX_LIBRARIES
        ? "a cluster has at most " + MetadataLimits.MAX_LIBRARIES + " libraries"
        : null;
  }

  static @Nullable String validateMigrationId(String id) {
    return id.isEmpty() || bytes(id) > MetadataLimits.MAX_MIGRATION_ID_BYTES
        ? "a migration id must have 1 to " + MetadataLimits.MAX_MIGRATION_ID_BYTES + " bytes"
        : null;
  }

  private static boolean isInvalidName(String name) {
    return name.isEmpty() || bytes(name) > MetadataLimits.MAX_NAME_BYTES;
  }

  private static int bytes(String text) {
    return ByteString.copyFromUtf8(text).size();
  }

  private static boolean isId(String text) {
    return text.matches("[0-9a-f]{40}");
  }

  private static boolean isGroup(String text) {
    return text.matches("[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}");
  }
}
