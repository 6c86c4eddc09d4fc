package io.flotilla.node.rdbimport;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Loads batches of small keys, with one task per shard. Each key becomes one RESTORE with its
 * absolute expiration time.
 *
 * <p><b>Idempotence.</b> A RESTORE with an unknown outcome, for example because its leader was
 * killed, is resent to the next leader. If it had been applied, the key now exists. Existing keys
 * are therefore compared: a key with the same content and expiration time counts as loaded,
 * regardless of who wrote it, and the conflict policy applies only if it differs. With REPLACE no
 * comparison is needed.
 */
final class KeyBatchLoader {
  /** Size of one RPC to a leader: just under two log entries, so that both are full. */
  static final long CALL_BYTES = 960 * 1024;

  static final int CALL_KEYS = 4_096;

  private static final String BUSY = "BUSYKEY";

  /** A small key to be imported. */
  static final class Item {
    final int database;
    final byte[] key;
    final byte[] payload;
    final long expiresAtMillis;
    final String type;
    final long elements;

    Item(int database, byte[] key, byte[] payload, long expiresAtMillis, Value value) {
      this.database = database;
      this.key = key;
      this.payload = payload;
      this.expiresAtMillis = expiresAtMillis;
      this.type = value.type().toString();
      this.elements = value.weight();
    }

    long bytes() {
      return key.length + payload.length + 64L;
    }
  }

  private final ShardLeaders leaders;
  private final Supplier<ClusterView> view;
  private final ConflictPolicy conflicts;
  private final ExecutorService executor;
  private final Consumer<String> onWait;

  KeyBatchLoader(
      ShardLeaders leaders,
      Supplier<ClusterView> view,
      ConflictPolicy conflicts,
      ExecutorService executor,
      Consumer<String> onWait) {
    this.leaders = leaders;
    this.view = view;
    this.conflicts = conflicts;
    this.executor = executor;
    this.onWait = onWait;
  }

  /** Loads and counts all keys of the batch, retrying across leader changes. */
  void load(List<Item> batch, ImportCounters counters) {
    List<Item> remaining = batch;
    StallDetector stall = new StallDetector(onWait);
    while (!remaining.isEmpty()) {
      List<Callable<List<Item>>> tasks = new ArrayList<>();
      List<Item> undone = new ArrayList<>();
      byShard(remaining, undone, stall)
          .forEach((group, items) -> tasks.add(() -> loadShardKeys(group, items, counters, stall)));
      List<Future<List<Item>>> futures = tasks.stream().map(executor::submit).toList();
      for (Future<List<Item>> future : futures) {
        undone.addAll(ImportWaits.get(future));
      }
      if (undone.size() < remaining.size()) {
        stall.recordProgress();
      }
      stall.check();
      remaining = undone;
      if (!remaining.isEmpty()) {
        ImportWaits.pause();
      }
    }
  }

  private Map<GroupId, List<Item>> byShard(
      List<Item> items, List<Item> unowned, StallDetector stall) {
    ClusterView now = view.get();
    Map<GroupId, List<Item>> shards = new LinkedHashMap<>();
    for (Item item : items) {
      int slot = Databases.owningSlot(item.database, item.key);
      ClusterView.Shard shard = now.shardOf(slot);
      if (shard == null) {
        stall.reason("slot " + slot + " has no owner");
        unowned.add(item);
      } else {
        shards.computeIfAbsent(shard.group(), g -> new ArrayList<>()).add(item);
      }
    }
    return shards;
  }

  /** Loads as many of one shard's keys as possible and returns the rest. */
  private List<Item> loadShardKeys(
      GroupId group, List<Item> items, ImportCounters counters, StallDetector stall) {
    List<Item> undone = new ArrayList<>();
    int start = 0;
    while (start < items.size()) {
      int end = start;
      long bytes = 0;
      while (end < items.size() && end - start < CALL_KEYS && bytes < CALL_BYTES) {
        bytes += items.get(end++).bytes();
      }
      List<Item> part = items.subList(start, end);
      List<Item> failed = call(group, part, counters, stall);
      undone.addAll(failed);
      start = end;
      if (failed.size() == part.size()) { // no leader: skip the remaining keys for now
        undone.addAll(items.subList(start, items.size()));
        break;
      }
      stall.recordProgress();
    }
    return undone;
  }

  private List<Item> call(
      GroupId group, List<Item> items, ImportCounters counters, StallDetector stall) {
    LoadRequest.Builder request = LoadRequest.newBuilder().setGroupId(group.toString());
    for (Item item : items) {
      request.addWork(
          ImportBatch.inDatabase(
              item.database,
              ImportBatch.restore(
                  item.key, item.payload, item.expiresAtMillis, conflicts.replaces())));
    }
    LoadResponse response = leaders.load(group, request.build());
    List<Item> undone = new ArrayList<>();
    List<Item> busy = new ArrayList<>();
    for (int i = 0; i < items.size(); i++) {
      Item item = items.get(i);
      LoadOutcome outcome = response.getOutcomes(i);
      if (outcome.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE) {
        stall.reason(outcome.getError());
        undone.add(item);
      } else if (outcome.getError().startsWith(BUSY)) {
        busy.add(item);
      } else {
        ImportException.throwIfRejected(item.key, outcome);
        counters.loaded(item.type, item.elements);
      }
    }
    if (!busy.isEmpty()) {
      compare(group, busy, counters, undone);
    }
    return undone;
  }

  /** Compares keys that already exist and applies the conflict policy. */
  private void compare(GroupId group, List<Item> busy, ImportCounters counters, List<Item> undone) {
    LoadRequest.Builder request = LoadRequest.newBuilder().setGroupId(group.toString());
    busy.forEach(item ->
        request.addWork(ImportBatch.inDatabase(item.database, ImportBatch.compare(item.key))));
    LoadResponse response = leaders.load(group, request.build());
    for (int i = 0; i < busy.size(); i++) {
      Item item = busy.get(i);
      LoadOutcome current = response.getOutcomes(i);
      if (current.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE || !current.getExists()) {
        undone.add(item); // the comparison failed or the key is gone: retry
      } else {
        conflicts.resolve(
            item.key,
            LocalImportExecutor.fingerprint(item.payload),
            item.expiresAtMillis,
            current,
            counters);
      }
    }
  }
}
