package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.transactions.Operation;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Protects blocked clients from a group. Redis serves them between two requests, but a group ends
 * first, so none of its items may see or take what an earlier one has left for them. Further
 * additions are allowed, because the producers of a job queue make them all the time.
 */
final class AwaitedKeys {
  private static final List<String> ADDITIONS = List.of("LPUSH", "RPUSH", "ZADD", "XADD", "XTRIM");

  private final Set<DatabaseKey> awaited = new TreeSet<>();
  private final List<Use> uses = new ArrayList<>();
  private int item;

  private record Use(int item, List<DatabaseKey> keys, boolean writes, boolean adds) {}

  /** Records that a client is blocked on a locked key. */
  void add(DatabaseKey key) {
    awaited.add(key);
  }

  void beginItem() {
    item++;
  }

  void called(List<DatabaseKey> keys, Operation.Call call, boolean writes) {
    boolean adds = false;
    for (String name : ADDITIONS) {
      adds |= Ascii.equalsIgnoreCase(call.argv()[0], name);
    }
    uses.add(new Use(item, keys, writes, adds));
  }

  /** Starts another execution. */
  void restart() {
    uses.clear();
  }

  /** Whether an item has used a key whose blocked client should have been served first. */
  boolean isOvertaken() {
    Map<DatabaseKey, Integer> firstWriters = new TreeMap<>();
    for (Use use : awaited.isEmpty() ? List.<Use>of() : uses) {
      for (DatabaseKey key : use.keys) {
        if (!use.adds && firstWriters.getOrDefault(key, use.item) != use.item) {
          return true;
        }
        if (use.writes && awaited.contains(key)) {
          firstWriters.putIfAbsent(key, use.item);
        }
      }
    }
    return false;
  }
}
