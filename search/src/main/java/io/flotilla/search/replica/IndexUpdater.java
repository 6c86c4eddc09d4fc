package io.flotilla.search.replica;

import io.flotilla.search.index.DocumentCostException;
import io.flotilla.search.index.LuceneIndex;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.StoredValues;
import io.flotilla.statemachine.transactions.ListingStamp;
import io.flotilla.statemachine.transactions.Stamping;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.lucene.util.IORunnable;
import org.jspecify.annotations.Nullable;

/**
 * Applies the changes of a keyspace to one index, and serves its {@link ViewRequest}s.
 *
 * <p>Invariant: between steps, a document equals its key's value unless the key or its slot is
 * among the {@link PendingChanges} or {@link PostponedKeys}, the slot is being scanned, or part of
 * the value has expired. A capture that leaves none of these is the linearization point of the
 * requests that it admits.
 *
 * <p>Confined to the index's steps, which wait for their tasks on the shard loop.
 */
final class IndexUpdater {
  /** Keys per capture: about half a millisecond on the shard loop. */
  private static final int PASS_KEYS = 512;

  /** The same while a search waits, because that needs one capture of all dirty keys. */
  private static final int SEARCH_PASS_KEYS = 16_384;

  private static final long PASS_BYTES = 1 << 20;

  /** Costly documents end a step after about this time, so that other indexes get the thread. */
  private static final long STEP_NANOS = 500_000_000;

  /** A reconciliation starts with so few keys per capture, because their cost is unknown. */
  private static final int FIRST_SCAN_KEYS = 8;

  final PostponedKeys postponed = new PostponedKeys();
  final Expirations expirations;

  private final IndexDefinition definition;
  private final IndexerHost host;
  private final IndexerMemory memory;
  private final PendingChanges pending;
  private final Backlog backlog;
  private @Nullable SlotScan scan;
  private int scanKeys = FIRST_SCAN_KEYS;

  /** The applied index at the last capture that may have changed a document. */
  private long lastChange = Long.MAX_VALUE;

  /**
   * The result of a task on the shard loop.
   *
   * @param stored the slots of which the index may have documents
   * @param stamp null if no admitted request needs one
   */
  private record Pass(
      Capture capture,
      List<ViewRequest> admitted,
      SlotSet served,
      SlotSet stored,
      @Nullable ListingStamp stamp) {}

  IndexUpdater(
      IndexDefinition definition,
      IndexerHost host,
      IndexerMemory memory,
      PendingChanges pending,
      Backlog backlog) {
    this.definition = definition;
    this.host = host;
    this.memory = memory;
    this.pending = pending;
    this.backlog = backlog;
    this.expirations = new Expirations(definition, host, memory);
  }

  /** Forgets the documents, because their files are discarded. */
  void reset() {
    scan = null;
    postponed.removeAll(SlotSet.ALL);
    expirations.clear();
  }

  /** The completed fraction of the running reconciliation; 1 if there is none. */
  double progress() {
    return scan == null ? 1 : scan.progress();
  }

  boolean hasDirtySlots() {
    return !dirtySlots().isEmpty();
  }

  private SlotSet dirtySlots() {
    return scan == null ? pending.slots() : pending.slots().union(scan.slots);
  }

  /** Compares the next keys of the dirty slots with their documents. */
  void reconcile(LuceneIndex index) throws IOException {
    if (scan == null) {
      scan = new SlotScan(pending.takeSlots(), definition);
      index.beginReconciliation(scan.slots);
      postponed.removeAll(scan.slots);
    }
    SlotScan running = scan;
    Capture capture =
        host.onLoop(machine -> {
          lastChange = machine.appliedIndex();
          return running.advance(machine.storedValues(), smallCapture(machine, scanKeys));
        });
    long startNanos = host.nanoTime();
    expirations.record(capture);
    for (StoredValues.Copy copy : capture.copies) {
      Value value = copy.withoutExpired(capture.timeMillis);
      if (value == null) {
        putOrPostpone(copy.key(), () -> index.put(copy.key(), null));
      } else {
        putOrPostpone(copy.key(), () -> index.putScanned(copy.key(), value));
      }
    }
    long affordableKeys =
        STEP_NANOS * capture.copies.size() / Math.max(1, host.nanoTime() - startNanos);
    if (!capture.copies.isEmpty()) {
      scanKeys = Math.clamp(affordableKeys, 1, Math.min(8 * scanKeys, PASS_KEYS));
    }
    if (running.isDone()) {
      index.endReconciliation();
      scan = null;
    }
  }

  /** Indexes the next dirty keys, and completes the requests that need not wait any longer. */
  void update(LuceneIndex index, List<ViewRequest> requests) throws IOException {
    Pass pass = host.onLoop(machine -> capture(machine, requests));
    long startNanos = host.nanoTime();
    memory.addBytes(pass.capture.bytes);
    List<StoredValues.Copy> copies = pass.capture.copies;
    int indexed = 0;
    try {
      while (indexed < copies.size() && host.nanoTime() - startNanos < STEP_NANOS) {
        StoredValues.Copy copy = copies.get(indexed++);
        Value value = copy.withoutExpired(pass.capture.timeMillis);
        putOrPostpone(copy.key(), () -> index.put(copy.key(), value));
      }
    } finally {
      memory.addBytes(-pass.capture.bytes);
    }
    backlog.recordIndexed(indexed, host.nanoTime() - startNanos);
    if (indexed < copies.size()) {
      copies.subList(indexed, copies.size()).forEach(copy -> pending.addKey(copy.key()));
      backlog.recordCapture(true, !pass.admitted.isEmpty(), host.nanoTime());
      return;
    }
    if (postponed.count() > 0) {
      return;
    }
    for (ViewRequest request : pass.admitted) {
      SlotSet slots = request.slots.intersection(pass.served);
      ShardView view =
          new ShardView(
              index.view(),
              slots,
              pass.stored.minus(slots),
              request.stamping == Stamping.NONE ? null : pass.stamp);
      if (!request.result.complete(view)) {
        view.close();
      }
    }
  }

  private void putOrPostpone(byte[] key, IORunnable put) throws IOException {
    try {
      put.run();
      postponed.remove(key);
    } catch (DocumentCostException e) {
      host.postponed(definition.name());
      postponed.add(key, e.neededBytes(), host.nanoTime());
    }
  }

  private Pass capture(ShardStateMachine machine, List<ViewRequest> requests) {
    SlotSet served = machine.moves().served().served();
    SlotSet dirty = dirtySlots();
    List<ViewRequest> admitted = new ArrayList<>();
    if (dirty.intersection(served).isEmpty()) {
      requests.stream()
          .filter(each -> each.isApplied(machine, definition, host))
          .forEach(admitted::add);
    }
    Capture capture =
        admitted.isEmpty()
            ? smallCapture(machine, PASS_KEYS)
            : new Capture(machine, definition, SEARCH_PASS_KEYS, memory.captureBytes());
    while (pending.keyCount() > 0 && !capture.isFull()) {
      capture.add(pending.takeKey());
    }
    expirations.record(capture);
    backlog.recordCapture(pending.keyCount() > 0, !admitted.isEmpty(), host.nanoTime());
    if (pending.keyCount() > 0) {
      admitted.clear();
    } else if (!admitted.isEmpty()) {
      long wantedMillis = admitted.stream().mapToLong(each -> each.nowMillis).max().orElseThrow();
      long servedMillis = expirations.addDueKeys(machine, served, capture, wantedMillis);
      admitted.removeIf(each -> each.nowMillis > servedMillis);
    }
    SlotSet stored = served.union(dirty).union(machine.moves().hiddenSlots());
    lastChange = capture.copies.isEmpty() ? lastChange : machine.appliedIndex();
    ListingStamp stamp =
        admitted.stream().allMatch(each -> each.stamping == Stamping.NONE)
            ? null
            : machine.transactions().stamps().ofKeys(definition::covers, lastChange);
    return new Pass(capture, admitted, served, stored, stamp);
  }

  private Capture smallCapture(ShardStateMachine machine, int keys) {
    return new Capture(machine, definition, keys, Math.min(PASS_BYTES, memory.captureBytes()));
  }
}
