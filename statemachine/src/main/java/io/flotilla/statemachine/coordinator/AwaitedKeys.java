package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.coordinator.Participant.Queued;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Protects blocked and watching clients from a group. Redis serves blocked clients between two
 * requests, but a group ends first, so none of its items may see, replace or remove what an earlier
 * one has left for them. It may add further elements, as the producers of a job queue do.
 */
final class AwaitedKeys {
  private final Set<DatabaseKey> awaited = new TreeSet<>();
  private final List<Use> uses = new ArrayList<>();

  private record Use(List<DatabaseKey> keys, Queued call, boolean writes) {}

  /** Records that a client is blocked on a locked key. */
  void add(DatabaseKey key) {
    awaited.add(key);
  }

  void called(List<DatabaseKey> keys, Queued call, boolean writes) {
    uses.add(new Use(keys, call, writes));
  }

  /** Whether the execution has sent a write to one of these keys. */
  boolean hasWritten(Set<DatabaseKey> keys) {
    return uses.stream().anyMatch(use -> use.writes && use.keys.stream().anyMatch(keys::contains));
  }

  /** Starts another execution. */
  void restart() {
    uses.clear();
  }

  /** The items that have used a key whose blocked client should have been served first. */
  BitSet overtakingItems() {
    BitSet items = new BitSet();
    Map<DatabaseKey, Integer> firstWriters = new TreeMap<>();
    Map<DatabaseKey, Integer> writeCounts = new TreeMap<>();
    for (Use use : awaited.isEmpty() ? List.<Use>of() : uses) {
      int item = use.call.item;
      for (DatabaseKey key : use.keys) {
        if (use.writes && awaited.contains(key)) {
          firstWriters.putIfAbsent(key, item);
          writeCounts.merge(key, 1, Integer::sum);
        }
        if (firstWriters.getOrDefault(key, item) != item
            && !onlyAdds(use.call, writeCounts.getOrDefault(key, 0))) {
          items.set(item);
        }
      }
    }
    return items;
  }

  /** Whether a call has kept the elements of this many writes, its own included. */
  private static boolean onlyAdds(Queued call, int writes) {
    byte[][] argv = ((Operation.Call) call.operation).argv();
    return switch (Ascii.text(argv[0]).toUpperCase(Locale.ROOT)) {
      case "LPUSH", "RPUSH" -> true;
      // With an option, the reply does not show that each member is new.
      case "ZADD" -> argv.length % 2 == 0 && Reply.integer(argv.length / 2 - 1).equals(call.reply);
      case "XADD" -> keepsEntries(argv, writes);
      case "XTRIM" -> Reply.ZERO.equals(call.reply) || keepsEntries(argv, writes);
      default -> false;
    };
  }

  /** Whether the options of XADD or XTRIM leave this many entries. */
  private static boolean keepsEntries(byte[][] argv, int entries) {
    for (int i = 2; i + 1 < argv.length; i++) {
      if (Ascii.equalsIgnoreCase(argv[i], "MINID")) {
        return false;
      }
      if (Ascii.equalsIgnoreCase(argv[i], "MAXLEN")) {
        byte[] length =
            argv[Integers.isStrict(argv[i + 1]) ? i + 1 : Math.min(i + 2, argv.length - 1)];
        return Integers.isStrict(length) && Integers.parseStrict(length) >= entries;
      }
    }
    return true;
  }
}
