package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.MigrationPhase;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/**
 * Checks all invariants of the metadata: those of a single state, and those between consecutive
 * states.
 *
 * <p>Tests run it after every step, and {@link MetadataSnapshot} runs it before trusting a
 * snapshot. It works on the state's protobuf message rather than on the state machine, so it shares
 * no code with what it checks.
 */
public final class MetadataInvariants {
  private MetadataInvariants() {}

  /** Thrown when the metadata is inconsistent. */
  public static final class ViolationException extends IllegalStateException {
    private static final long serialVersionUID = 1L;

    ViolationException(String message) {
      super(message);
    }
  }

  /** Checks one state. */
  public static void check(MetadataState state) {
    if (state.getClusterId().isEmpty()) {
      require(
          state.equals(MetadataState.getDefaultInstance()),
          "an unformed cluster has non-empty state");
      return;
    }
    require(state.getEpoch() >= 1, "epoch " + state.getEpoch());
    require(state.getFeatureLevel() >= 1, "feature level " + state.getFeatureLevel());
    require(
        state.getSettingsVersion() <= state.getVersion(), "the settings are newer than the state");

    Set<String> retired = new LinkedHashSet<>(state.getRetiredNodesList());
    require(retired.size() == state.getRetiredNodesCount(), "duplicate retired node id");
    Set<String> nodes = new LinkedHashSet<>();
    Set<String> names = new LinkedHashSet<>();
    int voters = 0;
    for (Node node : state.getNodesList()) {
      require(nodes.add(node.getId()), "node id " + node.getId() + " is duplicated");
      require(names.add(node.getName()), "node name " + node.getName() + " is duplicated");
      require(!retired.contains(node.getId()), "retired id " + node.getId() + " is in use again");
      require(
          node.getFeatureLevel() >= state.getFeatureLevel(),
          "node " + node.getName() + " is below the feature level");
      voters += node.getMetadataVoter() ? 1 : 0;
    }
    require(
        voters >= 1 && voters <= MetadataLimits.MAX_METADATA_VOTERS, voters + " metadata voters");

    String master = state.getNamedMaster().getNode();
    require(
        !state.hasNamedMaster() || nodes.contains(master) || retired.contains(master),
        "the named master is an unknown node");

    Map<Integer, Shard> shards = new LinkedHashMap<>();
    Map<String, Shard> shardsById = new LinkedHashMap<>();
    Set<String> groups = new LinkedHashSet<>();
    for (Shard shard : state.getShardsList()) {
      String name = "shard " + shard.getNumber();
      require(shards.put(shard.getNumber(), shard) == null, name + " is duplicated");
      require(shardsById.put(shard.getId(), shard) == null, name + " has a duplicate id");
      require(groups.add(shard.getGroupId()), name + " has a duplicate group id");
      require(shard.getReplicasCount() >= 1, name + " has no replica");
      require(
          new LinkedHashSet<>(shard.getReplicasList()).size() == shard.getReplicasCount(),
          name + " has a duplicate replica");
      require(
          nodes.containsAll(shard.getReplicasList()), name + " has a replica on an unknown node");
      require(
          shard.getPreferredLeader().isEmpty()
              || shard.getReplicasList().contains(shard.getPreferredLeader()),
          name + " has a preferred leader that is not a replica");
      require(
          shard.getLeader().isEmpty() || shard.getReplicasList().contains(shard.getLeader()),
          name + " has a leader that is not a replica");
      require(
          shard.getEpoch() >= 1 && shard.getEpoch() <= state.getEpoch(),
          name + " has epoch " + shard.getEpoch());
    }

    for (Shard removed : state.getRemovedShardsList()) {
      require(
          groups.add(removed.getGroupId()) && !shards.containsKey(removed.getNumber()),
          "removed shard " + removed.getNumber() + " is in use again");
    }

    int next = 0;
    for (OwnedSlots owned : state.getSlotsList()) {
      SlotRange range = owned.getRange();
      require(range.getFirst() == next, "slot " + next + " has no owner, or two");
      require(range.getLast() >= range.getFirst(), "an empty range at slot " + range.getFirst());
      require(
          shards.containsKey(owned.getShardNumber()),
          "slot " + range.getFirst() + " is owned by an unknown shard");
      require(
          owned.getEpoch() >= 1 && owned.getEpoch() <= state.getEpoch(),
          "slot epoch " + owned.getEpoch());
      next = range.getLast() + 1;
    }
    require(
        next == MetadataLimits.SLOTS,
        "slots from " + next + " on have no owner, or there are too many");

    Set<String> ended = new LinkedHashSet<>(state.getEndedMigrationsList());
    int[] owners = owners(state);
    Set<Integer> moving = new LinkedHashSet<>();
    for (Migration migration : state.getMigrationsList()) {
      String name = "migration " + migration.getId();
      require(!ended.contains(migration.getId()), name + " is both ended and active");
      Shard from = shardsById.get(migration.getFromShard());
      Shard to = shardsById.get(migration.getToShard());
      if (from == null || to == null || from.equals(to)) {
        throw new ViolationException(name + " does not have two distinct existing shards");
      }
      int owner =
          migration.getPhase() == MigrationPhase.MIGRATION_PHASE_COMMITTED
              ? to.getNumber()
              : from.getNumber();
      for (SlotRange range : migration.getSlotsList()) {
        for (int slot = range.getFirst(); slot <= range.getLast(); slot++) {
          require(moving.add(slot), "slot " + slot + " is in two migrations");
          require(owners[slot] == owner, name + " does not match the owner of slot " + slot);
        }
      }
    }
  }

  /** Checks the transition from one state to the next. */
  public static void checkStep(MetadataState before, MetadataState after) {
    check(after);
    require(after.getVersion() >= before.getVersion(), "the version decreased");
    require(
        after.equals(before) == (after.getVersion() == before.getVersion()),
        "the version must change exactly when the state changes");
    require(after.getEpoch() >= before.getEpoch(), "the epoch decreased");
    require(
        after.getNamedMaster().equals(before.getNamedMaster())
            || after.getNamedMaster().getEpoch() > before.getNamedMaster().getEpoch(),
        "the named master changed within its epoch");
    require(after.getFeatureLevel() >= before.getFeatureLevel(), "the feature level decreased");
    require(
        before.getClusterId().isEmpty() || before.getClusterId().equals(after.getClusterId()),
        "the cluster id changed");
    require(
        new LinkedHashSet<>(after.getRetiredNodesList()).containsAll(before.getRetiredNodesList()),
        "a retired id was dropped");

    Set<String> removedNodes = new LinkedHashSet<>();
    before.getNodesList().forEach(n -> removedNodes.add(n.getId()));
    after.getNodesList().forEach(n -> removedNodes.remove(n.getId()));
    require(
        after.getRetiredNodesList().containsAll(removedNodes), "a node left without being retired");

    Map<String, Shard> shards = new LinkedHashMap<>();
    after.getShardsList().forEach(s -> shards.put(s.getId(), s));
    for (Shard oldShard : before.getShardsList()) {
      Shard newShard = shards.get(oldShard.getId());
      if (newShard == null) {
        require(
            after.getRemovedShardsList().stream()
                .anyMatch(removed -> removed.getId().equals(oldShard.getId())),
            "shard " + oldShard.getNumber() + " disappeared without being removed");
        continue;
      }
      require(
          newShard.getNumber() == oldShard.getNumber()
              && newShard.getGroupId().equals(oldShard.getGroupId()),
          "a shard changed its number or group id");
      require(
          newShard.getEpoch() >= oldShard.getEpoch(),
          "the epoch of shard " + oldShard.getNumber() + " decreased");
      require(
          newShard.getLeaderTerm() >= oldShard.getLeaderTerm(),
          "the term of shard " + oldShard.getNumber() + " decreased");
      require(
          newShard.getLeader().equals(oldShard.getLeader())
              || newShard.getEpoch() > oldShard.getEpoch(),
          "shard " + oldShard.getNumber() + " changed its leader within an epoch");
    }
    if (before.getClusterId().isEmpty()) {
      return;
    }
    int[] ownersBefore = owners(before);
    int[] ownersAfter = owners(after);
    for (int slot = 0; slot < MetadataLimits.SLOTS; slot++) {
      require(
          ownersBefore[slot] == ownersAfter[slot] || after.getEpoch() > before.getEpoch(),
          "slot " + slot + " changed its owner within an epoch");
    }
  }

  private static int[] owners(MetadataState state) {
    int[] owners = new int[MetadataLimits.SLOTS];
    for (OwnedSlots owned : state.getSlotsList()) {
      for (int slot = owned.getRange().getFirst(); slot <= owned.getRange().getLast(); slot++) {
        owners[slot] = owned.getShardNumber();
      }
    }
    return owners;
  }

  private static void require(boolean holds, String message) {
    if (!holds) {
      throw new ViolationException(message);
    }
  }
}
