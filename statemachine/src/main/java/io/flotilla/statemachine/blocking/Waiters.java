package io.flotilla.statemachine.blocking;

import io.flotilla.statemachine.blocking.Waiter.Name;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.LongArrays;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.Value;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Registry of the clients blocked on a shard's keys. It is replicated state, so a push serves the
 * same clients on every replica, within its own entry.
 *
 * <pre>
 *   jobs ─▶ 17:0  17:2  21:0          a waiter is queued on each of its keys, in arrival order
 *   mail ─▶       17:2
 * </pre>
 *
 * <p>A changed key becomes <i>ready</i>. Ready keys are queued once each, in the order of the
 * changes; the caller takes them one by one and serves their waiters ({@link #nextReady}).
 *
 * <p>Invariants: a waiter is queued on exactly the keys that it is blocked on; a key without
 * waiters is in no table; from feature level 3, no key is ready between entries.
 */
public final class Waiters {
  /** The heap of a key's queue, with its entries in both tables and a set for its slot. */
  public static final int QUEUE_BYTES = 360;

  private final TreeMap<Name, Waiter> all = new TreeMap<>();
  private final TreeMap<DatabaseKey, List<Queue>> queuesByKey = new TreeMap<>();

  /** The keys of {@link #queuesByKey}, by {@link #slotIndex}. */
  private final TreeMap<Integer, NavigableSet<DatabaseKey>> keysBySlot = new TreeMap<>();

  /** The number of the waiters' arguments in each of the {@link KeyBuckets}. */
  private int[] arguments = {};

  private final RetryTimes retryTimes = new RetryTimes();
  private final ArrayDeque<DatabaseKey> ready = new ArrayDeque<>();
  private final TreeSet<DatabaseKey> isReady = new TreeSet<>();
  private final LongArrays longArrays = new LongArrays();
  private long waiterBytes;

  /**
   * The waiters on one key that are woken by the same values, so that a write can skip the others.
   */
  private record Queue(DataType<?> type, boolean wakeOnDelete, NavigableSet<Name> names) {
    boolean isFor(BlockingCondition condition) {
      return type.equals(condition.type()) && wakeOnDelete == condition.wakeOnDelete();
    }

    boolean isWokenBy(@Nullable Value value) {
      return wakeOnDelete || (value != null && type.holds(value));
    }
  }

  /** Whether no client is blocked. */
  public boolean isEmpty() {
    return all.isEmpty();
  }

  /** The approximate heap that it uses, given the {@linkplain LongArrays padding} of an array. */
  public long heapBytes(LongUnaryOperator paddingOfArray) {
    return waiterBytes
        + (long) QUEUE_BYTES * queuesByKey.size()
        + longArrays.paddingBytes(paddingOfArray);
  }

  /** After a restore, the keys are copies of the arguments. */
  private static void forEachArray(Waiter waiter, Consumer<byte[]> action) {
    for (byte[] argument : waiter.condition().retryArgv()) {
      action.accept(argument);
    }
    waiter.condition().keys().forEach(action);
  }

  /** Whether a client is blocked on this key. */
  public boolean isAwaited(DatabaseKey key) {
    return queuesByKey.containsKey(key);
  }

  /** Whether serving a client may change a key in this one of the {@link KeyBuckets}. */
  public boolean mayChange(int bucket) {
    return !all.isEmpty() && arguments[bucket] > 0;
  }

  private void countArguments(Waiter waiter, int change) {
    arguments = arguments.length == 0 ? new int[KeyBuckets.COUNT] : arguments;
    for (byte[] argument : waiter.condition().retryArgv()) {
      arguments[KeyBuckets.of(argument)] += change;
    }
  }

  /** All waiters, in arrival order. */
  public Collection<Waiter> all() {
    return Collections.unmodifiableCollection(all.values());
  }

  /** Returns the waiter with this ID, or null if it is not blocked. */
  public @Nullable Waiter find(Name name) {
    return all.get(name);
  }

  /** The waiters' retry times. */
  public RetryTimes retryTimes() {
    return retryTimes;
  }

  /** Adds a waiter. */
  public void add(Waiter waiter) {
    all.put(waiter.name(), waiter);
    waiterBytes += waiter.heapBytes();
    forEachArray(waiter, longArrays::add);
    countArguments(waiter, 1);
    retryTimes.set(waiter, waiter.condition().retryAtMillis());
    for (DatabaseKey key : waiter.keys()) {
      queue(key, waiter.condition()).names.add(waiter.name());
    }
  }

  private Queue queue(DatabaseKey key, BlockingCondition condition) {
    List<Queue> queues = queuesByKey.computeIfAbsent(key, k -> new ArrayList<>(1));
    for (Queue queue : queues) {
      if (queue.isFor(condition)) {
        return queue;
      }
    }
    keysBySlot.computeIfAbsent(slotIndex(key), slot -> new TreeSet<>()).add(key);
    queues.add(new Queue(condition.type(), condition.wakeOnDelete(), new TreeSet<>()));
    return queues.getLast();
  }

  /** Removes a waiter and returns it, or null if there is none. */
  public @Nullable Waiter remove(Name name) {
    Waiter waiter = all.remove(name);
    if (waiter != null) {
      retryTimes.remove(name);
      waiterBytes -= waiter.heapBytes();
      forEachArray(waiter, longArrays::remove);
      countArguments(waiter, -1);
      for (DatabaseKey key : waiter.keys()) {
        removeFromKey(key, name);
      }
    }
    return waiter;
  }

  private void removeFromKey(DatabaseKey key, Name name) {
    List<Queue> queues = queuesByKey.get(key);
    if (queues == null) {
      return; // the waiter listed this key twice
    }
    queues.forEach(queue -> queue.names.remove(name));
    queues.removeIf(queue -> queue.names.isEmpty());
    if (queues.isEmpty()) {
      queuesByKey.remove(key);
      keysBySlot.computeIfPresent(
          slotIndex(key), (slot, keys) -> keys.remove(key) && keys.isEmpty() ? null : keys);
    }
  }

  /** Called when a key is changed or deleted. */
  public void touched(DatabaseKey key) {
    if (queuesByKey.containsKey(key) && isReady.add(key)) {
      ready.add(key);
    }
  }

  /** Called when all keys of a slot are deleted. */
  public void cleared(int database, int slot) {
    keysBySlot
        .getOrDefault(slotIndex(database, slot), Collections.emptyNavigableSet())
        .forEach(this::touched);
  }

  /** Called when all keys of a database are replaced. Returns how many of them have waiters. */
  public long replaced(int database) {
    long count = 0;
    for (NavigableSet<DatabaseKey> keys :
        keysBySlot.subMap(slotIndex(database, 0), slotIndex(database + 1, 0)).values()) {
      keys.forEach(this::touched);
      count += keys.size();
    }
    return count;
  }

  private static int slotIndex(DatabaseKey key) {
    return slotIndex(key.database(), HashSlot.of(key.key()));
  }

  /** Numbers the slots of all databases consecutively. */
  private static int slotIndex(int database, int slot) {
    return database * HashSlot.COUNT + slot;
  }

  /** Whether a key with waiters has changed since it was last checked. */
  public boolean hasReady() {
    return !ready.isEmpty();
  }

  /** Like {@link #hasReady}, but ignores keys whose waiters have all left since. */
  public boolean hasWaiterOnReadyKey() {
    return hasReady() && ready.stream().anyMatch(queuesByKey::containsKey);
  }

  /** Forgets the ready keys, whose changes have been undone. */
  public void clearReady() {
    ready.clear();
    isReady.clear();
  }

  /** Removes and returns the oldest ready key, or null if there is none. */
  public @Nullable DatabaseKey nextReady() {
    DatabaseKey key = ready.poll();
    if (key != null) {
      isReady.remove(key);
    }
    return key;
  }

  /**
   * Returns the next waiter on a key that its value wakes, in arrival order, or null if there is
   * none.
   *
   * @param after null for the first
   * @param value null if the key was deleted
   */
  public @Nullable Waiter next(DatabaseKey key, @Nullable Name after, @Nullable Value value) {
    Name oldest = null;
    for (Queue queue : queuesByKey.getOrDefault(key, List.of())) {
      if (queue.isWokenBy(value)) {
        Name next = after == null ? queue.names.first() : queue.names.higher(after);
        if (next != null && (oldest == null || next.compareTo(oldest) < 0)) {
          oldest = next;
        }
      }
    }
    return oldest == null ? null : all.get(oldest);
  }
}
