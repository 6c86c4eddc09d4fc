package io.flotilla.conformance;

import java.util.List;

/**
 * The suite files that can test an external server. The others start their own servers or test
 * features that an external server lacks.
 */
final class Units {
  private Units() {}

  /** All files, largest first. */
  static final List<String> ALL =
      List.of(
          "unit/type/zset",
          "unit/type/list",
          "unit/type/set",
          "unit/type/string",
          "unit/type/hash",
          "unit/type/stream",
          "unit/type/stream-cgroups",
          "unit/geo",
          "unit/expire",
          "unit/bitops",
          "unit/introspection-2",
          "unit/keyspace",
          "unit/multi",
          "integration/redis-cli",
          "unit/introspection",
          "unit/type/incr",
          "unit/protocol",
          "unit/sort",
          "unit/hyperloglog",
          "unit/scan",
          "unit/bitfield",
          "unit/other",
          "unit/pause",
          "unit/type/list-3",
          "unit/dump",
          "unit/slowlog",
          "unit/lazyfree",
          "unit/info",
          "unit/latency-monitor",
          "unit/info-command",
          "unit/quit",
          "unit/type/list-2",
          "unit/querybuf",
          "unit/scripting",
          "unit/functions",
          "unit/acl",
          "unit/acl-v2",
          "unit/auth",
          "unit/tracking",
          "unit/maxmemory",
          "unit/client-eviction",
          "unit/pubsub",
          "unit/pubsubshard",
          "unit/obuf-limits");

  /** Files that finish in seconds and can run in every build. */
  static final List<String> FAST =
      List.of(
          "unit/type/list",
          "unit/type/string",
          "unit/type/hash",
          "unit/type/incr",
          "unit/type/stream-cgroups",
          "unit/expire",
          "unit/bitops",
          "unit/bitfield",
          "unit/introspection-2",
          "unit/introspection",
          "unit/keyspace",
          "unit/multi",
          "unit/protocol",
          "integration/redis-cli",
          "unit/other",
          "unit/pubsub",
          "unit/pubsubshard",
          "unit/tracking",
          "unit/pause",
          "unit/slowlog",
          "unit/info-command",
          "unit/quit");

  /**
   * Files that the suite skips for external servers although they work with one. They run with the
   * external:skip and needs:* tags removed.
   */
  static final List<String> UNTAGGED =
      List.of(
          "unit/slowlog",
          "unit/pubsubshard",
          "unit/obuf-limits",
          "unit/acl",
          "unit/acl-v2",
          "unit/auth",
          "unit/maxmemory",
          "unit/client-eviction",
          "unit/latency-monitor",
          "unit/info");

  /** Files that leave passwords or limits set. Each run gets a new server. */
  static final List<String> ISOLATED =
      List.of(
          "unit/info",
          "unit/acl",
          "unit/acl-v2",
          "unit/auth",
          "unit/maxmemory",
          "unit/client-eviction");

  /** Files whose tests put a hash tag on their keys. */
  static final List<String> HASH_TAGS =
      List.of(
          "unit/type/zset",
          "unit/type/list",
          "unit/type/set",
          "unit/type/string",
          "unit/type/stream",
          "unit/type/stream-cgroups",
          "unit/geo",
          "unit/expire",
          "unit/bitops",
          "unit/introspection-2",
          "unit/keyspace",
          "unit/multi",
          "unit/sort",
          "unit/hyperloglog",
          "unit/pause",
          "unit/info",
          "unit/scripting",
          "unit/tracking");

  /** Files that test keys, and so are meaningful on a cluster with several shards. */
  static final List<String> KEYS =
      List.of(
          "unit/type/string",
          "unit/type/incr",
          "unit/type/list",
          "unit/type/set",
          "unit/type/hash",
          "unit/type/zset",
          "unit/expire",
          "unit/bitops",
          "unit/bitfield",
          "unit/geo",
          "unit/hyperloglog",
          "unit/keyspace");
}
