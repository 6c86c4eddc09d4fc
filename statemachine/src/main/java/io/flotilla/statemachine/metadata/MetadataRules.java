package io.flotilla.statemachine.metadata;

import com.google.protobuf.ByteString;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.PutLibrary;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.PutUser;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a change of the metadata must look like whatever the state that it meets. Each rule answers
 * what is wrong, in words for people, or null.
 */
final class MetadataRules {
  private MetadataRules() {}

  /** Nodes, shards and slots of a new cluster: each once, and every slot with one owner. */
  static @Nullable String badFormation(FormCluster ask) {
    if (!isId(ask.getClusterId())) {
      return "a cluster id is 40 lower-case hexadecimal digits";
    }
    if (ask.getNodesCount() == 0 || ask.getNodesCount() > MetadataLimits.MAX_NODES) {
      return "a cluster is formed of 1 to " + MetadataLimits.MAX_NODES + " nodes";
    }
    Set<String> ids = new LinkedHashSet<>();
    Set<String> names = new LinkedHashSet<>();
    int voters = 0;
    for (Node node : ask.getNodesList()) {
      String bad = badNode(node);
      if (bad != null) {
        return bad;
      }
      if (!ids.add(node.getId()) || !names.add(node.getName())) {
        return "two nodes have one id or one name";
      }
      voters += node.getMetadataVoter() ? 1 : 0;
    }
    if (voters == 0 || voters > MetadataLimits.MAX_METADATA_VOTERS) {
      return "the metadata group has 1 to " + MetadataLimits.MAX_METADATA_VOTERS + " voters";
    }
    if (ask.getShardsCount() == 0 || ask.getShardsCount() > MetadataLimits.MAX_SHARDS) {
      return "a cluster is formed of 1 to " + MetadataLimits.MAX_SHARDS + " shards";
    }
    Set<Integer> numbers = new LinkedHashSet<>();
    Set<String> shardIds = new LinkedHashSet<>();
    for (Shard shard : ask.getShardsList()) {
      String bad = badShard(shard, ids);
      if (bad != null) {
        return bad;
      }
      if (!numbers.add(shard.getNumber())
          || !shardIds.add(shard.getId())
          || !shardIds.add(shard.getGroupId())) {
        return "two shards have one id, one number or one group";
      }
    }
    SlotOwners owners = new SlotOwners();
    for (OwnedSlots owned : ask.getSlotsList()) {
      SlotRange range = owned.getRange();
      if (badRange(range) || !numbers.contains(owned.getShardNumber())) {
        return "slots "
            + range.getFirst()
            + " to "
            + range.getLast()
            + " have no such shard, or are no slots";
      }
      if (!owners.isFree(range)) {
        return "slots " + range.getFirst() + " to " + range.getLast() + " have two owners";
      }
      owners.assign(range, owned.getShardNumber(), 1);
    }
    if (owners.assigned() != MetadataLimits.SLOTS) {
      return "only " + owners.assigned() + " of " + MetadataLimits.SLOTS + " slots have an owner";
    }
    if (ask.getFeatureLevel() < 1
        || ask.getNodesList().stream().anyMatch(n -> n.getFeatureLevel() < ask.getFeatureLevel())) {
      return "the feature level is above a node's";
    }
    return null;
  }

  static @Nullable String badNode(Node node) {
    if (!isId(node.getId())) {
      return "a node id is 40 lower-case hexadecimal digits";
    }
    if (badName(node.getName())) {
      return "a node's name has 1 to " + MetadataLimits.MAX_NAME_BYTES + " bytes";
    }
    for (var e :
        Arrays.asList(
            node.getClient(), node.getRaft(), node.getPeer(), node.getAdmin(), node.getHttp())) {
      if (e.getHost().isEmpty()
          || bytes(e.getHost()) > 255
          || e.getPort() < 1
          || e.getPort() > 65535) {
        return "node " + node.getName() + " has an endpoint without host or port";
      }
    }
    return null;
  }

  static @Nullable String badShard(Shard shard, Set<String> nodeIds) {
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

  static boolean badRange(SlotRange range) {
    return range.getFirst() < 0
        || range.getLast() < range.getFirst()
        || range.getLast() >= MetadataLimits.SLOTS;
  }

  static @Nullable String badSetting(PutSetting ask) {
    return badName(ask.getName()) || bytes(ask.getValue()) > MetadataLimits.MAX_VALUE_BYTES
        ? "the setting's name or value is empty or too long"
        : null;
  }

  static @Nullable String badUser(PutUser ask) {
    return badName(ask.getName()) || ask.getRules().size() > MetadataLimits.MAX_VALUE_BYTES
        ? "the user's name is empty, or its name or rules are too long"
        : null;
  }

  static @Nullable String badLibrary(PutLibrary ask) {
    return badName(ask.getName()) || ask.getCode().size() > MetadataLimits.MAX_LIBRARY_BYTES
        ? "the library's name is empty, or its name or code is too long"
        : null;
  }

  static @Nullable String badLibraries(List<Library> all) {
    if (all.stream().anyMatch(library -> badName(library.getName()))) {
      return "a library's name has 1 to " + MetadataLimits.MAX_NAME_BYTES + " bytes";
    }
    return all.size() > MetadataLimits.MAX_LIBRARIES
        ? "a cluster has at most " + MetadataLimits.MAX_LIBRARIES + " libraries"
        : null;
  }

  static @Nullable String badMigrationId(String id) {
    return id.isEmpty() || bytes(id) > MetadataLimits.MAX_MIGRATION_ID_BYTES
        ? "a migration's id has 1 to " + MetadataLimits.MAX_MIGRATION_ID_BYTES + " bytes"
        : null;
  }

  private static boolean badName(String name) {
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
