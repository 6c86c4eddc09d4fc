package io.flotilla.statemachine.blocking;

import io.flotilla.statemachine.blocking.Waiter.Name;
import io.flotilla.statemachine.bytes.HashSlot;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.NavigableSet;
import java.util.SortedMap;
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
  private final TreeMap<byte[], NavigableSet<Name>> atKeys = new TreeMap<>(Arrays::compareUnsigned);

  /** Those of them who are looked at even when the key has gone. */
  private final TreeMap<byte[], NavigableSet<Name>> atGoneKeys =
      new TreeMap<>(Arrays::compareUnsigned);

  private final ArrayDeque<byte[]> ready = new ArrayDeque<>();
  private final TreeSet<byte[]> isReady = new TreeSet<>(Arrays::compareUnsigned);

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
      atKeys.computeIfAbsent(key, k -> new TreeSet<>()).add(waiter.name());
      if (waiter.awaited().evenGone()) {
        atGoneKeys.computeIfAbsent(key, k -> new TreeSet<>()).add(waiter.name());
      }
    }
  }

  /** Someone does not wait any more: the waiter, or null if there was none. */
  public @Nullable Waiter remove(Name name) {
    Waiter waiter = all.remove(name);
    if (waiter != null) {
      for (byte[] key : waiter.awaited().keys()) {
        leave(atKeys, key, name);
        leave(atGoneKeys, key, name);
      }
    }
    return waiter;
  }

  private static void leave(SortedMap<byte[], NavigableSet<Name>> table, byte[] key, Name name) {
    NavigableSet<Name> names = table.get(key);
    if (names != null && names.remove(name) && names.isEmpty()) {
      table.remove(key);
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
    for (byte[] key : atKeys.keySet()) {
      if (HashSlot.of(key) == slot) {
        touched(key);
      }
    }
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
   * The next who waits for a key, in the order of arrival; null if there is none.
   *
   * @param after null for the first
   * @param isGone whether the key has gone: then those are passed over who need a value
   */
  public @Nullable Waiter next(byte[] key, @Nullable Name after, boolean isGone) {
    NavigableSet<Name> names = (isGone ? atGoneKeys : atKeys).get(key);
    if (names == null) {
      return null;
    }
    Name next = after == null ? names.first() : names.higher(after);
    return next == null ? null : all.get(next);
  }
}
