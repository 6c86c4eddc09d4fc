package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.AddShard;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.PreferLeaders;
import io.flotilla.proto.metadata.RecordLeader;
import io.flotilla.proto.metadata.ReplaceReplica;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The shards in the metadata, the owner of each slot, and the cluster's epoch, which is incremented
 * on every change of an owner or of a recorded leader.
 *
 * <p>The rejection messages of {@link #add} must not change: a failed topology change stores them
 * in the replicated state.
 */
final class ShardRegistry {
  private final ApplyResultFactory results;
  private final NodeRegistry nodes;
  private final NavigableMap<Integer, Shard> shards = new TreeMap<>();
  private final List<Shard> removedShards = new ArrayList<>();
  private final SlotOwners slots = new SlotOwners();
  private long epoch;

  ShardRegistry(ApplyResultFactory results, NodeRegistry nodes) {
    this.results = results;
    this.nodes = nodes;
  }

  /** Adds the initial shards and slot owners of a validated request. */
  void form(FormCluster request) {
    epoch = 1;
    request
        .getShardsList()
        .forEach(s ->
            shards.put(
                s.getNumber(), s.toBuilder().setEpoch(1).clearLeader().clearLeaderTerm().build()));
    request.getSlotsList().forEach(o -> slots.assign(o.getRange(), o.getShardNumber(), 1));
  }

  ApplyResult add(long index, AddShard request) {
    Shard shard =
        request.getShard().toBuilder().clearLeader().clearLeaderTerm().clearEpoch().build();
    String error = MetadataRules.validateShard(shard, nodes.byId().keySet());
    if (error != null) {
      return results.invalid(error);
    }
    for (Shard existing :
        Stream.concat(shards.values().stream(), removedShards.stream()).toList()) {
      boolean sameId = existing.getId().equals(shard.getId());
      boolean sameGroup = existing.getGroupId().equals(shard.getGroupId());
      boolean sameNumber = existing.getNumber() == shard.getNumber();
      if (sameId && sameGroup && sameNumber && shards.containsKey(existing.getNumber())) {
        return results.already();
      }
      if (sameId || sameGroup || sameNumber) {
        return results.conflict("shard " + existing.getNumber() + " has that id, number or group");
      }
    }
    if (shards.size() >= MetadataLimits.MAX_SHARDS) {
      return results.conflict("a cluster has at most " + MetadataLimits.MAX_SHARDS + " shards");
    }
    put(shard.toBuilder());
    return results.applied(index);
  }

  void put(Shard.Builder shard) {
    shards.put(shard.getNumber(), shard.setEpoch(++epoch).build());
  }

  void remove(Shard shard) {
    epoch++;
    shards.remove(shard.getNumber());
    removedShards.add(
        Shard.newBuilder()
            .setId(shard.getId())
            .setNumber(shard.getNumber())
            .setGroupId(shard.getGroupId())
            .build());
  }

  ApplyResult replaceReplica(long index, ReplaceReplica request) {
    Shard shard = find(request.getShard());
    if (shard == null) {
      return results.conflict("shard " + request.getShard() + " not found");
    }
    if (!nodes.byId().containsKey(request.getNewNode())) {
      return results.conflict("node " + request.getNewNode() + " not found");
    }
    boolean hasOld = shard.getReplicasList().contains(request.getOldNode());
    boolean hasNew = shard.getReplicasList().contains(request.getNewNode());
    if (!hasOld && hasNew) {
      return results.already();
    }
    if (!hasOld || hasNew) {
      return results.conflict(
          "shard " + shard.getNumber() + " must have the old replica and not the new one");
    }
    Shard.Builder next = shard.toBuilder();
    next.setReplicas(shard.getReplicasList().indexOf(request.getOldNode()), request.getNewNode());
    if (shard.getPreferredLeader().equals(request.getOldNode())) {
      next.setPreferredLeader(request.getNewNode());
    }
    if (shard.getLeader().equals(request.getOldNode())) {
      epoch++;
      next.clearLeader().setEpoch(epoch);
    }
    shards.put(shard.getNumber(), next.build());
    return results.applied(index);
  }

  ApplyResult recordLeader(long index, RecordLeader request) {
    Shard shard = find(request.getShard());
    if (shard == null) {
      return results.conflict("shard " + request.getShard() + " not found");
    }
    if (!shard.getReplicasList().contains(request.getNode())) {
      return results.conflict(
          "node " + request.getNode() + " is not a replica of shard " + shard.getNumber());
    }
    if (request.getTerm() < shard.getLeaderTerm()) {
      return results.conflict("term " + shard.getLeaderTerm() + " is already recorded");
    }
    if (request.getTerm() == shard.getLeaderTerm() && !shard.getLeader().isEmpty()) {
      return request.getNode().equals(shard.getLeader())
          ? results.already()
          : results.conflict("another leader is recorded for term " + request.getTerm());
    }
    Shard.Builder next =
        shard.toBuilder().setLeader(request.getNode()).setLeaderTerm(request.getTerm());
    if (!request.getNode().equals(shard.getLeader())) {
      epoch++;
      next.setEpoch(epoch);
    }
    shards.put(shard.getNumber(), next.build());
    return results.applied(index);
  }

  ApplyResult preferLeaders(long index, PreferLeaders request) {
    List<Shard> next = new ArrayList<>();
    Set<String> seen = new LinkedHashSet<>();
    for (PreferLeaders.Preference preference : request.getPreferencesList()) {
      Shard shard = find(preference.getShard());
      if (shard == null) {
        return results.conflict("shard " + preference.getShard() + " not found");
      }
      if (!shard.getReplicasList().contains(preference.getNode())) {
        return results.conflict(
            "node " + preference.getNode() + " is not a replica of shard " + shard.getNumber());
      }
      if (!seen.add(shard.getId())) {
        return results.invalid("shard " + shard.getNumber() + " is listed twice");
      }
      if (!shard.getPreferredLeader().equals(preference.getNode())) {
        next.add(shard.toBuilder().setPreferredLeader(preference.getNode()).build());
      }
    }
    if (next.isEmpty()) {
      return results.already();
    }
    next.forEach(s -> shards.put(s.getNumber(), s));
    return results.applied(index);
  }

  /** Assigns the slots of a committed migration to its target shard, in a new epoch. */
  void transferSlots(Migration migration) {
    Shard from = require(migration.getFromShard());
    Shard to = require(migration.getToShard());
    epoch++;
    for (SlotRange range : migration.getSlotsList()) {
      slots.assign(range, to.getNumber(), epoch);
    }
    shards.put(from.getNumber(), from.toBuilder().setEpoch(epoch).build());
    shards.put(to.getNumber(), to.toBuilder().setEpoch(epoch).build());
  }

  @Nullable Shard find(String id) {
    for (Shard shard : shards.values()) {
      if (shard.getId().equals(id)) {
        return shard;
      }
    }
    return null;
  }

  Shard require(String id) {
    Shard shard = find(id);
    if (shard == null) {
      throw new AssertionError("shard " + id + " not found, but an operation refers to it");
    }
    return shard;
  }

  NavigableMap<Integer, Shard> byNumber() {
    return Collections.unmodifiableNavigableMap(shards);
  }

  SlotOwners slots() {
    return slots;
  }

  long epoch() {
    return epoch;
  }

  void save(MetadataState.Builder state) {
    state
        .setEpoch(epoch)
        .addAllShards(shards.values())
        .addAllRemovedShards(removedShards)
        .addAllSlots(slots.ranges());
  }

  void restore(MetadataState state) {
    epoch = state.getEpoch();
    state.getShardsList().forEach(s -> shards.put(s.getNumber(), s));
    removedShards.addAll(state.getRemovedShardsList());
    state.getSlotsList().forEach(o -> slots.assign(o.getRange(), o.getShardNumber(), o.getEpoch()));
  }
}
