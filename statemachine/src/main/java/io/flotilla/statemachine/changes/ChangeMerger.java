package io.flotilla.statemachine.changes;

import com.google.protobuf.ByteString;
import io.flotilla.proto.changes.Change;
import io.flotilla.proto.changes.ChangeBatch;
import io.flotilla.proto.changes.EntryChanges;
import io.flotilla.proto.changes.SlotBatch;
import io.flotilla.proto.changes.TransactionPart;
import io.flotilla.statemachine.bytes.HashSlot;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Merges the change records of all shards, from a backup's snapshot on, into one stream of
 * commands. Each shard's records leave in their order, with two rules that make a shard wait for
 * others:
 *
 * <ul>
 *   <li><b>A transaction across shards</b> leaves as one MULTI, once all of its parts have been
 *       received and each of their shards has passed its last LOCK. A part may thus overtake the
 *       records between its LOCK and itself, none of which can involve the locked keys.
 *   <li><b>Slots that have arrived</b> wait until their source has passed its FREEZE.
 * </ul>
 *
 * <p>The waits cannot form a cycle. Transaction T waits for U only if U's part precedes a LOCK of T
 * in some log, so U was decided before T. A FREEZE likewise precedes its arrival in real time.
 *
 * <p>Not thread-safe.
 */
public final class ChangeMerger {

  /** The memory of a queued change, apart from its content. */
  private static final int CHANGE_BYTES = 160;

  /** The records cannot be expressed as Redis commands. The merger must not be used afterward. */
  public static final class UnmergeableException extends RuntimeException {
    private static final long serialVersionUID = 1;

    private UnmergeableException(String cause) {
      super(cause);
    }
  }

  private record Queued(long index, Change change) {}

  private static final class Shard {
    final long startIndex;
    final Queue<Queued> queue = new ArrayDeque<>();

    /** The number of LOCKs in the queue, by transaction. */
    final Map<String, Integer> locks = new TreeMap<>();

    /** The parts in the queue that have not left yet, by transaction. */
    final Map<String, TransactionPart> parts = new TreeMap<>();

    long receivedIndex;

    Shard(long startIndex) {
      this.startIndex = startIndex;
      this.receivedIndex = Math.max(-1, startIndex - 1);
    }
  }

  private final Consumer<ByteString> output;
  private final ToLongFunction<Change> paddingBytes;
  private final Map<String, Shard> shards = new TreeMap<>();

  /** The transactions that the snapshot has in full, although some COMMITs follow it. */
  private final Set<String> inSnapshot = new TreeSet<>();

  /** The last migration whose FREEZE has left, by the first of its slots. */
  private final Map<Integer, Long> frozen = new TreeMap<>();

  private long queuedBytes;

  /**
   * Creates a merger without shards.
   *
   * @param paddingBytes the heap that a change's arrays occupy beyond their lengths
   */
  public ChangeMerger(Consumer<ByteString> output, ToLongFunction<Change> paddingBytes) {
    this.output = output;
    this.paddingBytes = paddingBytes;
  }

  /**
   * Adds a shard.
   *
   * @param startIndex the index of the snapshot's CHECK entry, or -1 for a shard that is newer
   */
  public void addShard(String id, long startIndex) {
    shards.put(id, new Shard(startIndex));
  }

  /** The index after which the shard's next batch must start. */
  public long receivedIndex(String id) {
    return shard(id).receivedIndex;
  }

  /** The index up to which all of the shard's changes have left. */
  public long mergedIndex(String id) {
    Shard shard = shard(id);
    return shard.queue.isEmpty() ? shard.receivedIndex : shard.queue.element().index - 1;
  }

  /** The approximate memory of the changes that wait. */
  public long queuedBytes() {
    return queuedBytes;
  }

  private Shard shard(String id) {
    Shard shard = shards.get(id);
    if (shard == null) {
      throw new IllegalArgumentException("unknown shard " + id);
    }
    return shard;
  }

  /** Takes a shard's next batch, and writes all commands that no longer have to wait. */
  public void add(String id, ChangeBatch batch) {
    Shard shard = shard(id);
    for (EntryChanges entry : batch.getEntriesList()) {
      assert entry.getIndex() > shard.receivedIndex : entry.getIndex() + " was received twice";
      shard.receivedIndex = entry.getIndex();
      entry.getChangesList().forEach(change -> receive(shard, entry.getIndex(), change));
    }
    shard.receivedIndex = Math.max(shard.receivedIndex, batch.getThroughIndex());
    for (boolean progress = true; progress; ) {
      progress = false;
      for (Shard each : shards.values()) {
        progress |= drain(each);
      }
    }
  }

  private void receive(Shard shard, long index, Change change) {
    if (index == shard.startIndex && !change.hasFrozen()) {
      if (change.hasDecided()) {
        inSnapshot.add(change.getDecided());
      }
      return;
    }
    if (change.hasLocked()) {
      shard.locks.merge(change.getLocked(), 1, Integer::sum);
    } else if (change.hasPart()) {
      shard.parts.put(change.getPart().getTransaction(), change.getPart());
    }
    shard.queue.add(new Queued(index, change));
    queuedBytes += bytesOf(change);
  }

  private long bytesOf(Change change) {
    return CHANGE_BYTES + change.getSerializedSize() + paddingBytes.applyAsLong(change);
  }

  /** Returns whether any change has left the shard's queue. */
  private boolean drain(Shard shard) {
    int before = shard.queue.size();
    while (!shard.queue.isEmpty() && tryWrite(shard, shard.queue.element().change)) {
      queuedBytes -= bytesOf(shard.queue.remove().change);
    }
    return shard.queue.size() < before;
  }

  private boolean tryWrite(Shard shard, Change change) {
    switch (change.getKindCase()) {
      case COMMANDS -> output.accept(change.getCommands());
      case LOCKED ->
          shard.locks.computeIfPresent(change.getLocked(), (id, n) -> n == 1 ? null : n - 1);
      case PART -> {
        return tryWrite(shard, change.getPart());
      }
      // A CHECK entry repeats a FREEZE, which can then leave after that of the slots' next move.
      case FROZEN ->
          frozen.merge(
              change.getFrozen().getFirstSlot(), change.getFrozen().getMigration(), Math::max);
      case ARRIVED -> {
        SlotBatch slots = change.getArrived();
        return frozen.remove(slots.getFirstSlot(), slots.getMigration());
      }
      case DECIDED -> {}
      case KIND_NOT_SET -> throw new UnmergeableException("a node sent an unknown kind of change");
    }
    return true;
  }

  private boolean tryWrite(Shard shard, TransactionPart part) {
    String id = part.getTransaction();
    if (!shard.parts.containsKey(id)) {
      return true; // It has left with another shard's part.
    }
    if (inSnapshot.contains(id)) {
      shard.parts.remove(id);
      return true;
    }
    TransactionPart home = readyPart(part.getHome(), id);
    if (home == null
        || home.getOthersList().stream().anyMatch(other -> readyPart(other, id) == null)) {
      return false;
    }
    List<TransactionPart> all = new ArrayList<>();
    all.add(shard(home.getHome()).parts.remove(id));
    home.getOthersList().forEach(other -> all.add(shard(other).parts.remove(id)));
    write(all);
    return true;
  }

  private @Nullable TransactionPart readyPart(String shardId, String transaction) {
    Shard shard = shards.get(shardId);
    return shard == null || shard.locks.containsKey(transaction)
        ? null
        : shard.parts.get(transaction);
  }

  private void write(List<TransactionPart> parts) {
    int sequences = parts.stream().mapToInt(TransactionPart::getCommandsCount).max().orElseThrow();
    if (sequences > 1
        && (parts.stream().anyMatch(part -> part.getCommandsCount() != sequences)
            || parts.stream().mapToInt(TransactionPart::getServedSlots).sum() != HashSlot.COUNT)) {
      throw new UnmergeableException("a transaction has flushed only some of the shards");
    }
    ByteString commands = ByteString.EMPTY;
    for (int i = 0; i < sequences; i++) {
      commands = i == 0 ? commands : commands.concat(RespCommands.FLUSHDB);
      for (TransactionPart part : parts) {
        commands = commands.concat(part.getCommands(i));
      }
    }
    if (!commands.isEmpty()) {
      output.accept(RespCommands.MULTI.concat(commands).concat(RespCommands.EXEC));
    }
  }
}
