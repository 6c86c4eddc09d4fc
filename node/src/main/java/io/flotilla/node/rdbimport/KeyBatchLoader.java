package io.flotilla.node.rdbimport;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.rdb.DumpPayload;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Loads batches of small keys, with one task per shard. Consecutive packed keys share one of the
 * {@link BulkLoadCommands}. Any other key becomes a RESTORE with its absolute expiration time.
 *
 * <p><b>Idempotence.</b> A command with an unknown outcome, for example because its leader was
 * killed, is resent to the next leader. If it had been applied, the key now exists. Existing keys
 * are therefore compared: a key with the same content and expiration time counts as loaded,
 * regardless of who wrote it, and the conflict policy applies only if it differs. With REPLACE no
 * comparison is needed.
 */
final class KeyBatchLoader {
  /** Size of one RPC to a leader: just under two log entries, so that both are full. */
  static final long CALL_BYTES = 960 * 1024;

  static final int CALL_KEYS = 4_096;

  /** Batches in flight. Every garbage collection on every replica must copy them. */
  static final int MAX_BATCHES = 3;

  /** Size of one command for packed keys: about one log entry. */
  private static final long PACKED_COMMAND_BYTES = CALL_BYTES / 2;

  private static final String BUSY = "BUSYKEY";

  /** Packed values are not hashed. */
  private static final SipHash ANY_HASH = new SipHash(0, 0);

  /** A small key to be imported. */
  static final class Item {
    final int database;
    final byte[] key;

    /** A range of an array; its position never changes. */
    final ByteBuffer payload;

    final long expiresAtMillis;
    final String type;
    final long elements;

    /** Whether the payload is that of {@link BulkLoadCommands} instead of DUMP. */
    final boolean packed;

    Item(
        int database,
        byte[] key,
        byte[] payload,
        boolean packed,
        long expiresAtMillis,
        Value value) {
      this(
          database,
          key,
          ByteBuffer.wrap(payload),
          packed,
          expiresAtMillis,
          value.type().toString(),
          value.weight());
    }

    Item(
        int database,
        byte[] key,
        ByteBuffer payload,
        boolean packed,
        long expiresAtMillis,
        String type,
        long elements) {
      this.packed = packed;
      this.database = database;
      this.key = key;
      this.payload = payload;
      this.expiresAtMillis = expiresAtMillis;
      this.type = type;
      this.elements = elements;
    }

    byte[] copyPayload() {
      return new ByteSource(payload).raw(payload.remaining());
    }

    Item withDumpPayload() {
      if (!packed) {
        return this;
      }
      Value value = BulkLoadCommands.value(copyPayload(), ANY_HASH);
      return new Item(database, key, DumpPayload.of(value), false, expiresAtMillis, value);
    }

    long bytes() {
      return key.length + payload.remaining() + 64L;
    }
  }

  private final ShardLeaders leaders;
  private final Supplier<ClusterView> view;
  private final ConflictPolicy conflicts;
  private final ExecutorService executor;
  private final Consumer<String> onWait;
  private final Semaphore batchPermits = new Semaphore(MAX_BATCHES, /* fair= */ true);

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

  /**
   * Loads and counts all keys of the window, retrying across leader changes.
   *
   * @param onBatch runs on any thread after each acknowledged batch
   */
  void load(KeyWindow window, ImportCounters counters, Runnable onBatch) {
    AtomicBoolean stopped = new AtomicBoolean();
    List<Future<?>> lanes = new ArrayList<>();
    try {
      window
          .lanes()
          .forEach(
              lane -> lanes.add(executor.submit(() -> loadLane(lane, counters, onBatch, stopped))));
      lanes.forEach(ImportWaits::get);
    } finally {
      stopped.set(true);
      lanes.forEach(lane -> lane.cancel(true));
    }
  }

  private void loadLane(
      Iterator<List<Item>> batches,
      ImportCounters counters,
      Runnable onBatch,
      AtomicBoolean stopped) {
    try {
      while (batches.hasNext() && !stopped.get()) {
        ImportWaits.acquire(batchPermits);
        try {
          loadBatch(batches.next(), counters);
        } finally {
          batchPermits.release();
        }
        onBatch.run();
      }
    } catch (RuntimeException e) {
      stopped.set(true);
      throw e;
    }
  }

  private void loadBatch(List<Item> batch, ImportCounters counters) {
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
    List<List<Item>> commands = byCommand(items);
    commands.forEach(
        keys -> request.addWork(ImportBatch.inDatabase(keys.getFirst().database, work(keys))));
    LoadResponse response = leaders.load(group, request.build());
    List<Item> undone = new ArrayList<>();
    List<Item> busy = new ArrayList<>();
    for (int i = 0; i < commands.size(); i++) {
      List<Item> keys = commands.get(i);
      Item first = keys.getFirst();
      LoadOutcome outcome = response.getOutcomes(i);
      if (outcome.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE) {
        stall.reason(outcome.getError());
        undone.addAll(keys);
      } else if (first.packed && outcome.getError().isEmpty()) {
        countPacked(keys, outcome, counters, busy);
      } else if (first
          .packed) { // The shard's feature level lags, or the keys together exceed a limit.
        undone.addAll(
            call(group, keys.stream().map(Item::withDumpPayload).toList(), counters, stall));
      } else if (outcome.getError().startsWith(BUSY)) {
        busy.add(first);
      } else {
        ImportException.throwIfRejected(first.key, outcome);
        counters.loaded(first.type, first.elements);
      }
    }
    if (!busy.isEmpty()) {
      compare(group, busy, counters, undone);
    }
    return undone;
  }

  private static List<List<Item>> byCommand(List<Item> items) {
    List<List<Item>> commands = new ArrayList<>();
    for (int start = 0; start < items.size(); start += commands.getLast().size()) {
      Item first = items.get(start);
      int end = start + 1;
      long bytes = first.bytes();
      while (first.packed
          && bytes < PACKED_COMMAND_BYTES
          && end < items.size()
          && items.get(end).packed
          && items.get(end).database == first.database) {
        bytes += items.get(end++).bytes();
      }
      commands.add(items.subList(start, end));
    }
    return commands;
  }

  private LoadWork work(List<Item> keys) {
    Item first = keys.getFirst();
    if (!first.packed) {
      return ImportBatch.restore(
          first.key, first.copyPayload(), first.expiresAtMillis, conflicts.replaces());
    }
    List<byte[]> names = new ArrayList<>(keys.size());
    List<ByteBuffer> payloads = new ArrayList<>(keys.size());
    for (Item item : keys) {
      names.add(item.key);
      payloads.add(item.payload);
    }
    return ImportBatch.of(
        List.<byte[][]>of(BulkLoadCommands.keys(names, payloads, conflicts.replaces())));
  }

  private static void countPacked(
      List<Item> keys, LoadOutcome outcome, ImportCounters counters, List<Item> busy) {
    for (int i = 0, existing = 0; i < keys.size(); i++) {
      Item item = keys.get(i);
      if (existing < outcome.getNumbersCount() && outcome.getNumbers(existing) == i) {
        existing++;
        busy.add(item);
      } else {
        counters.loaded(item.type, item.elements);
      }
    }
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
            LocalImportExecutor.fingerprint(item.withDumpPayload().copyPayload()),
            item.expiresAtMillis,
            current,
            counters);
      }
    }
  }
}
