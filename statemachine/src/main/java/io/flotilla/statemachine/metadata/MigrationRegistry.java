package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.BeginMigration;
import io.flotilla.proto.metadata.DecideMigration;
import io.flotilla.proto.metadata.EndMigration;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.MigrationPhase;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The slot migrations in progress, and the ids of those that ended recently
 * (docs/internals/cluster.md#slot-migration).
 */
final class MigrationRegistry {
  private final ApplyResultFactory results;
  private final ShardRegistry shards;
  private final Operations operations;
  private final NavigableMap<String, Migration> migrations = new TreeMap<>();
  private final LinkedHashSet<String> endedMigrations = new LinkedHashSet<>();

  MigrationRegistry(ApplyResultFactory results, ShardRegistry shards, Operations operations) {
    this.results = results;
    this.shards = shards;
    this.operations = operations;
  }

  ApplyResult begin(long index, BeginMigration request) {
    String error = MetadataRules.validateMigrationId(request.getId());
    if (error != null) {
      return results.invalid(error);
    }
    Migration existing = migrations.get(request.getId());
    if (existing != null) {
      boolean same =
          existing.getSlotsList().equals(request.getSlotsList())
              && existing.getFromShard().equals(request.getFromShard())
              && existing.getToShard().equals(request.getToShard());
      return same
          ? results.already()
          : results.conflict(
              "migration " + request.getId() + " already exists with different slots or shards");
    }
    if (endedMigrations.contains(request.getId())) {
      return results.conflict(
          "migration " + request.getId() + " has ended; its id cannot be reused");
    }
    Shard from = shards.find(request.getFromShard());
    Shard to = shards.find(request.getToShard());
    if (from == null || to == null) {
      return results.conflict(
          "shard " + (from == null ? request.getFromShard() : request.getToShard()) + " not found");
    }
    if (from.getNumber() == to.getNumber() || request.getSlotsCount() == 0) {
      return results.invalid("a migration must move at least one slot to another shard");
    }
    boolean[] named = new boolean[MetadataLimits.SLOTS];
    for (SlotRange range : request.getSlotsList()) {
      if (MetadataRules.isInvalidRange(range)) {
        return results.invalid(
            "invalid slot range: " + range.getFirst() + " to " + range.getLast());
      }
      for (int slot = range.getFirst(); slot <= range.getLast(); slot++) {
        if (named[slot]) {
          return results.invalid("slot " + slot + " is listed twice");
        }
        named[slot] = true;
        if (shards.slots().owner(slot) != from.getNumber()) {
          return results.conflict("slot " + slot + " is not owned by shard " + from.getNumber());
        }
      }
    }
    for (Migration other : migrations.values()) {
      for (SlotRange range : other.getSlotsList()) {
        for (int slot = range.getFirst(); slot <= range.getLast(); slot++) {
          if (named[slot]) {
            return results.conflict("slot " + slot + " is in migration " + other.getId());
          }
        }
      }
    }
    String blocker =
        request.getOperation() == 0 ? null : operations.blocker(request, migrations.values());
    if (blocker != null) {
      return results.conflict(blocker);
    }
    if (migrations.size() >= MetadataLimits.MAX_MIGRATIONS) {
      return results.conflict(
          "too many migrations in progress: the limit is "
              + MetadataLimits.MAX_MIGRATIONS
              + "; retry later");
    }
    migrations.put(
        request.getId(),
        Migration.newBuilder()
            .setId(request.getId())
            .addAllSlots(request.getSlotsList())
            .setFromShard(request.getFromShard())
            .setToShard(request.getToShard())
            .setPhase(MigrationPhase.MIGRATION_PHASE_COPY)
            .setOperation(request.getOperation())
            .setNumber(request.getOperation() == 0 ? 0 : index)
            .setEpoch(shards.epoch())
            .build());
    return results.applied(index);
  }

  ApplyResult decide(long index, DecideMigration request) {
    Migration existing = migrations.get(request.getId());
    if (existing == null) {
      return results.conflict("active migration " + request.getId() + " not found");
    }
    MigrationPhase requested =
        request.getCommit()
            ? MigrationPhase.MIGRATION_PHASE_COMMITTED
            : MigrationPhase.MIGRATION_PHASE_ABORTED;
    if (existing.getPhase() == requested) {
      return results.already();
    }
    if (existing.getPhase() != MigrationPhase.MIGRATION_PHASE_COPY) {
      return results.conflict(
          "migration " + request.getId() + " already has the opposite decision");
    }
    if (request.getCommit()) {
      shards.transferSlots(existing);
    }
    operations.decided(existing, request);
    migrations.put(
        request.getId(),
        existing.toBuilder()
            .setPhase(requested)
            .setEpoch(shards.epoch())
            .setFreezeIndex(request.getFreezeIndex())
            .build());
    return results.applied(index);
  }

  ApplyResult end(long index, EndMigration request) {
    if (endedMigrations.contains(request.getId())) {
      return results.already();
    }
    Migration existing = migrations.get(request.getId());
    if (existing == null) {
      return results.conflict("active migration " + request.getId() + " not found");
    }
    if (existing.getPhase() == MigrationPhase.MIGRATION_PHASE_COPY) {
      return results.conflict(
          "migration " + request.getId() + " is neither committed nor aborted yet");
    }
    migrations.remove(request.getId());
    operations.ended(existing);
    endedMigrations.add(request.getId());
    if (endedMigrations.size() > MetadataLimits.MAX_ENDED_MIGRATIONS) {
      endedMigrations.removeFirst();
    }
    return results.applied(index);
  }

  /** Aborts the migrations of this operation that are still copying. */
  void abortUndecided(long operation) {
    migrations.replaceAll((id, batch) ->
        batch.getOperation() == operation && batch.getPhase() == MigrationPhase.MIGRATION_PHASE_COPY
            ? batch.toBuilder().setPhase(MigrationPhase.MIGRATION_PHASE_ABORTED).build()
            : batch);
  }

  NavigableMap<String, Migration> byId() {
    return Collections.unmodifiableNavigableMap(migrations);
  }

  void save(MetadataState.Builder state) {
    state.addAllMigrations(migrations.values()).addAllEndedMigrations(endedMigrations);
  }

  void restore(MetadataState state) {
    state.getMigrationsList().forEach(migration -> migrations.put(migration.getId(), migration));
    endedMigrations.addAll(state.getEndedMigrationsList());
  }
}
