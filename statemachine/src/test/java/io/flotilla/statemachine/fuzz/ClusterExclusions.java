package io.flotilla.statemachine.fuzz;

import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * The generated inputs that the cluster fuzzer discards, in addition to those of {@link
 * CommandFilter}. {@code docs/testing.md} lists the inputs that have no template.
 */
final class ClusterExclusions {
  private static final Set<String> WHOLE_DATABASE = Set.of("KEYS", "DBSIZE", "FLUSHDB", "FLUSHALL");
  private static final Set<String> REPLACES_DATABASE = Set.of("FLUSHDB", "FLUSHALL", "SWAPDB");

  private final boolean severalShards;
  private final boolean tracking;
  private final boolean blocking;
  private final boolean notifications;

  ClusterExclusions(int shards, List<ClusterFeature> features) {
    tracking = features.contains(ClusterFeature.TRACKING);
    blocking = features.contains(ClusterFeature.BLOCKING);
    notifications = features.contains(ClusterFeature.NOTIFICATIONS);
    severalShards = shards > 1;
  }

  boolean excludes(FuzzCommand line) {
    return switch (line.name()) {
      // Redis caches the count in the value, which is a write. Flotilla's reads never write.
      case "PFCOUNT" -> line.size() == 2;
      // Redis therefore rejects any PFCOUNT in a read-only script. Flotilla runs it.
      case "EVAL_RO", "EVALSHA_RO", "FCALL_RO" ->
          FuzzScripts.calledBy(line).stream().anyMatch(called -> called.name().equals("PFCOUNT"));
      // It cannot span shards. Redis leaves the clients' caches stale, and Flotilla invalidates all
      // keys.
      case "SWAPDB" -> severalShards || tracking;
      // Across shards, a write also tracks the keys that it fetches.
      case "MOVE", "COPY" -> tracking && spansShards(line);
      // Redis creates the key without invalidating it.
      case "XGROUP" -> tracking && line.formatted().toUpperCase(Locale.ROOT).contains("MKSTREAM");
      // Redis signals nothing if it creates the key and every write fails.
      case "BITFIELD" -> line.formatted().toUpperCase(Locale.ROOT).contains("FAIL");
      default -> false;
    };
  }

  boolean excludesWhenAtomic(FuzzCommand line) {
    // Each shard sends its own invalidations, and events are ordered only within a shard.
    return ((tracking || notifications) && severalShards && WHOLE_DATABASE.contains(line.name()))
        // A client that the transaction unblocks is served before the setting is stored.
        || (blocking && line.name().equals("CONFIG"))
        // Across shards, keymiss events precede the commit and omit the keys that were written.
        || (notifications && spansShards(line))
        // Redis rejects it in a transaction. Flotilla subscribes.
        || line.name().equals("SSUBSCRIBE");
  }

  /** Across shards, each shard sends its own invalidations. */
  boolean excludesInScript(FuzzCommand line) {
    return excludesWhenAtomic(line) || (tracking && spansShards(line));
  }

  private boolean spansShards(FuzzCommand line) {
    return severalShards
        && (line.name().equals("SELECT")
            || line.name().equals("MOVE")
            || (line.name().equals("COPY") && line.size() > 4));
  }

  boolean excludesInRace(FuzzCommand line) {
    // These would reset the counter that reports the commit order.
    return REPLACES_DATABASE.contains(line.name())
        // Settings are not in the shard's log. Other clients get them just after the transaction.
        || line.name().equals("CONFIG")
        // Each shard publishes its own part of a transaction's events.
        || spansShards(line)
        || FuzzScripts.calledBy(line).stream().anyMatch(this::excludesInRace);
  }
}
