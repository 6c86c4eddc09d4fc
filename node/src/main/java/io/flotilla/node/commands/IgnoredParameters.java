package io.flotilla.node.commands;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The CONFIG parameters that tune mechanisms that Flotilla lacks. They are accepted so that tools
 * that set them keep working, and the first change of each is logged. Thread-safe.
 */
public final class IgnoredParameters {
  private static final Logger log = LoggerFactory.getLogger(IgnoredParameters.class);

  private static final Map<String, String> REASONS = new TreeMap<>();

  static {
    add(
        "Every acknowledged write is on disk, and the snapshot.* node settings schedule snapshots",
        "save",
        "stop-writes-on-bgsave-error");
    add(
        "Replicas catch up from the Raft log; see the node setting snapshot.keep-entries",
        "repl-backlog-size");
    add("Nodes do not authenticate to each other as Redis users", "masterauth", "masteruser");
    add(
        "A write always needs a majority of its shard's replicas. A number beyond that is rejected",
        "min-replicas-to-write",
        "min-replicas-max-lag");
    add(
        "The node settings raft.election-min-millis and raft.election-max-millis control failover",
        "cluster-node-timeout");
    add(
        "Scripts are limited in steps instead of time; see command-max-steps",
        "busy-reply-threshold");
    add(
        "Expiration, eviction and rehashing have no adjustable rate",
        "hz",
        "dynamic-hz",
        "active-expire-effort",
        "activerehashing",
        "maxmemory-eviction-tenacity");
    add(
        "The JVM's garbage collector frees and compacts memory",
        "activedefrag",
        "lazyfree-lazy-eviction",
        "lazyfree-lazy-expire",
        "lazyfree-lazy-server-del",
        "lazyfree-lazy-user-del",
        "lazyfree-lazy-user-flush");
    add("Lists are never compressed", "list-compress-depth");
    add("It is obsolete in Redis too; see list-max-listpack-size", "list-max-ziplist-entries");
    add("It exists only for Redis's own tests", "key-load-delay");
    RedisParameters.IGNORED.forEach((name, each) -> add(each.reason(), name));
  }

  private final Set<String> logged = ConcurrentHashMap.newKeySet();

  private static void add(String reason, String... names) {
    for (String name : names) {
      REASONS.put(name, reason);
    }
  }

  /** Explains why the parameter has no effect; null if it has one. */
  static @Nullable String reason(String name) {
    return REASONS.get(RedisParameters.ALIASES.getOrDefault(name, name));
  }

  /** Logs a warning if the parameter has no effect and none was logged for it yet. */
  public void changed(String name) {
    String reason = reason(name);
    if (reason != null && logged.add(name)) {
      log.warn("parameter was accepted but has no effect: name={}. {}", name, reason);
    }
  }
}
