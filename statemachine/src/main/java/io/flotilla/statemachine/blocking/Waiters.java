package io.flotilla.statemachine.blocking;

import io.flotilla.statemachine.blocking.Waiter.Name;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Wait;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.Value;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The clients that wait for keys of a shard: replicated state, so that whoever pushes serves them
 * on every replica alike, within his own entry.
 *
 * <pre>
 *   jobs ─▶ 17:0  17:2  21:0          a waiter stands at each of its keys, in the order of arrival
 *   mail ─▶       17:2
 * </pre>
 *
 * <p>A key that has changed becomes <i>ready</i>, once, and in the order of the changes; whoever
 * runs the commands takes one after the other and looks at its waiters ({@link #nextReady}).
 *
 * <p>Invariants: a waiter stands at every key that it waits for and at no other; a key without
 * waiters is in no table; from feature level 3, no key is ready between entries.
 */
public final class Waiters {
  private final TreeMap<Name, Waiter> all = new TreeMap<>();
  private final TreeMap<byte[], List<Queue>> atKeys = new TreeMap<>(Arrays::compareUnsigned);

  /** The keys of {@link #atKeys} by their slots. */
  private final TreeMap<Integer, NavigableSet<byte[]>> inSlots = new TreeMap<>();

  private final ArrayDeque<byte[]> ready = new ArrayDeque<>();
  private final TreeSet<byte[]> isReady = new TreeSet<>(Arrays::compareUnsigned);

  /** The waiters at one key that the same values wake, so that a write passes over the others. */
  private record Queue(DataType<?> type, boolean evenGone, NavigableSet<Name> names) {
    boolean isFor(Wait wait) {
      return type.equals(wait.type()) && evenGone == wait.evenGone();
    }

    boolean isWokenBy(@Nullable Value value) {
      return evenGone || (value != null && type.holds(value));
    }
  }

  /** Whether nobody waits. */
  public boolean isEmpty() {
    return all.isEmpty();
  }

  /** All of them, in the order of arrival. */
  public Collection<Waiter> all() {
    return Collections.unmodifiableCollection(all.values());
  }

  /** The waiter of this name; null if it does not wait, or no longer. */
  public @Nullable Waiter find(Name name) {
    return all.get(name);
  }

  /** Someone waits from now on. */
  public void add(Waiter waiter) {
    all.put(waiter.name(), waiter);
    for (byte[] key : waiter.awaited().keys()) {
      queue(key, waiter.awaited()).names.add(waiter.name());
    }
  }

  private Queue queue(byte[] key, Wait wait) {
    List<Queue> queues = atKeys.computeIfAbsent(key, k -> new ArrayList<>(1));
    for (Queue queue : queues) {
      if (queue.isFor(wait)) {
        return queue;
      }
    }
    inSlots
        .computeIfAbsent(HashSlot.of(key), slot -> new TreeSet<>(Arrays::compareUnsigned))
        .add(key);
    queues.add(new Queue(wait.type(), wait.evenGone(), new TreeSet<>()));
    return queues.getLast();
  }

  /** Someone does not wait any more: the waiter, or null if there was none. */
  public @Nullable Waiter remove(Name name) {
    Waiter waiter = all.remove(name);
    if (waiter != null) {
      for (byte[] key : waiter.awaited().keys()) {
        leave(key, name);
      }
    }
    return waiter;
  }

  private void leave(byte[] key, Name name) {
    List<Queue> queues = atKeys.get(key);
    if (queues == null) {
      return; // the waiter has named this key twice
    }
    queues.forEach(queue -> queue.names.remove(name));
    queues.removeIf(queue -> queue.names.isEmpty());
    if (queues.isEmpty()) {
      atKeys.remove(key);
      inSlots.computeIfPresent(
          HashSlot.of(key), (slot, keys) -> keys.remove(key) && keys.isEmpty() ? null : keys);
    }
  }

  /** A key has another value, or none. */
  public void touched(byte[] key) {
    if (atKeys.containsKey(key) && isReady.add(key)) {
      ready.add(key);
    }
  }

  /** All keys of a slot have gone. */
  public void cleared(int slot) {
    inSlots.getOrDefault(slot, Collections.emptyNavigableSet()).forEach(this::touched);
  }

  /** Whether a key that somebody waits for has changed since it was last looked at. */
  public boolean hasReady() {
    return !ready.isEmpty();
  }

  /** Like {@link #hasReady}, but ignores keys whose waiters have all left since. */
  public boolean hasWaiterOnReadyKey() {
    return hasReady() && ready.stream().anyMatch(atKeys::containsKey);
  }

  /** The key that has been ready for longest; null if there is none. */
  public byte @Nullable [] nextReady() {
    byte[] key = ready.poll();
    if (key != null) {
      isReady.remove(key);
    }
    return key;
  }

  /**
   * The next waiter at a key that its value wakes, in the order of arrival; null if there is none.
   *
   * @param after null for the first
   * @param value null if the key has gone
   */
  public @Nullable Waiter next(byte[] key, @Nullable Name after, @Nullable Value value) {
    Name oldest = null;
    for (Queue queue : atKeys.getOrDefault(key, List.of())) {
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
