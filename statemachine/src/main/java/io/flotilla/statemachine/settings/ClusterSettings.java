package io.flotilla.statemachine.settings;

import static io.flotilla.statemachine.datatypes.EncodingLimits.DEFAULT;
import static io.flotilla.statemachine.settings.ValueSyntax.choice;
import static io.flotilla.statemachine.settings.ValueSyntax.integer;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisVersion;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.StreamProducers;
import io.flotilla.statemachine.keyspace.EvictionPolicy;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.settings.ValueSyntax.BadValue;
import io.flotilla.statemachine.settings.ValueSyntax.Numeric;
import io.flotilla.statemachine.settings.ValueSyntax.Unit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** All cluster settings. CONFIG, the admin API, restores and the reference page use this list. */
public final class ClusterSettings {
  private static final List<ClusterSetting<?>> ALL = new ArrayList<>();
  private static final ValueSyntax INT = integer(0, Integer.MAX_VALUE);
  private static final ValueSyntax COUNT = integer(0, Long.MAX_VALUE);
  private static final ValueSyntax BYTES = ValueSyntax.memory(0);

  /** More samples do not improve the selection of keys to evict. */
  private static final int MAX_SAMPLES = 64;

  /** Bounds the error messages that quote a zone. */
  private static final int MAX_ZONE_LENGTH = 1024;

  private static final ClusterSetting<Integer> HASH_ENTRIES =
      limit("hash-max-listpack-entries", COUNT, DEFAULT.hashMaxListpackEntries())
          .alias("hash-max-ziplist-entries")
          .below(FeatureLevel.LARGER_COMPACT_HASHES, "128");
  private static final ClusterSetting<Integer> HASH_VALUE =
      limit("hash-max-listpack-value", BYTES, DEFAULT.hashMaxListpackValue())
          .alias("hash-max-ziplist-value");
  private static final ClusterSetting<Integer> LIST_SIZE =
      limit(
              "list-max-listpack-size",
              integer(Integer.MIN_VALUE, Integer.MAX_VALUE),
              DEFAULT.listMaxListpackSize())
          .alias("list-max-ziplist-size");
  private static final ClusterSetting<Integer> LIST_COMPRESS_DEPTH =
      limit("list-compress-depth", INT, DEFAULT.listCompressDepth());
  private static final ClusterSetting<Integer> SET_INTSET_ENTRIES =
      limit("set-max-intset-entries", COUNT, DEFAULT.setMaxIntsetEntries());
  private static final ClusterSetting<Integer> SET_ENTRIES =
      limit("set-max-listpack-entries", COUNT, DEFAULT.setMaxListpackEntries());
  private static final ClusterSetting<Integer> SET_VALUE =
      limit("set-max-listpack-value", BYTES, DEFAULT.setMaxListpackValue());
  private static final ClusterSetting<Integer> ZSET_ENTRIES =
      limit("zset-max-listpack-entries", COUNT, DEFAULT.zsetMaxListpackEntries())
          .alias("zset-max-ziplist-entries");
  private static final ClusterSetting<Integer> ZSET_VALUE =
      limit("zset-max-listpack-value", BYTES, DEFAULT.zsetMaxListpackValue())
          .alias("zset-max-ziplist-value");
  private static final ClusterSetting<Integer> STREAM_NODE_BYTES =
      limit("stream-node-max-bytes", BYTES, DEFAULT.streamNodeMaxBytes());
  private static final ClusterSetting<Integer> STREAM_NODE_ENTRIES =
      limit("stream-node-max-entries", COUNT, DEFAULT.streamNodeMaxEntries());
  private static final ClusterSetting<Integer> STREAM_IDMP_DURATION =
      limit(
          "stream-idmp-duration",
          new Numeric(Unit.SECONDS, 1, StreamProducers.MAX_DURATION_SECONDS),
          DEFAULT.streamIdmpDuration());
  private static final ClusterSetting<Integer> STREAM_IDMP_MAXSIZE =
      limit(
          "stream-idmp-maxsize", integer(1, StreamProducers.MAX_SIZE), DEFAULT.streamIdmpMaxSize());
  private static final ClusterSetting<Integer> HLL_SPARSE_BYTES =
      limit("hll-sparse-max-bytes", BYTES, DEFAULT.hllSparseMaxBytes());

  public static final ClusterSetting<Long> MAXMEMORY = number("maxmemory", BYTES, 0);
  public static final ClusterSetting<EvictionPolicy> MAXMEMORY_POLICY =
      add(
              "maxmemory-policy",
              choice(
                  Stream.of(EvictionPolicy.values())
                      .map(EvictionPolicy::configName)
                      .toArray(String[]::new)),
              EvictionPolicy::named,
              "noeviction")
          .level(policy -> policy.isLrm() ? FeatureLevel.LRM_POLICIES : FeatureLevel.FIRST);
  private static final ClusterSetting<Long> MAXMEMORY_SAMPLES =
      number("maxmemory-samples", integer(1, Integer.MAX_VALUE), MemorySettings.DEFAULTS.samples());
  private static final ClusterSetting<Long> LFU_LOG_FACTOR =
      number("lfu-log-factor", INT, MemorySettings.DEFAULTS.logFactor());
  private static final ClusterSetting<Long> LFU_DECAY_TIME =
      number(
          "lfu-decay-time",
          new Numeric(Unit.MINUTES, 0, Integer.MAX_VALUE),
          MemorySettings.DEFAULTS.decayMinutes());

  public static final ClusterSetting<NotificationConfig> NOTIFICATIONS =
      add(
              "notify-keyspace-events",
              ClusterSettings::notificationFlags,
              NotificationConfig::maybeOf,
              "")
          .level(value -> value.needsRedis8() ? FeatureLevel.REDIS_8 : FeatureLevel.FIRST);

  /** Ordinary commands would fail below the minimum. The maximum is some hours of work. */
  public static final ClusterSetting<Long> COMMAND_MAX_STEPS =
      range("command-max-steps", 1_000_000, 1_000_000_000_000L, 250_000_000)
          .level(value -> FeatureLevel.ENTRY_BUDGET)
          .describedAs(
              "Maximum work for one command, script or transaction, in steps of about 10 ns.");

  private static final ClusterSetting<String> REDIS_VERSION =
      add("reported-redis-version", ClusterSettings::versionOrAuto, text -> text, "auto")
          .describedAs("The Redis version that clients and scripts see, or auto.");
  public static final ClusterSetting<Boolean> PROTECTED_MODE =
      flag("protected-mode").inNewClusters("yes");
  public static final ClusterSetting<Boolean> PLAIN_SPLIT =
      flag("flotilla-plain-split")
          .level(value -> FeatureLevel.PLAIN_CLIENTS)
          .describedAs(
              "Whether plain clients' requests in database 0 run as on several shards, even on one.");
  public static final ClusterSetting<Boolean> CROSS_SLOT =
      flag("flotilla-cross-slot")
          .level(on -> on ? FeatureLevel.CROSS_SHARD_TRANSACTIONS : FeatureLevel.FIRST)
          .describedAs("Whether a request at the cluster port may use keys of several slots.");
  public static final ClusterSetting<Boolean> UNDECLARED_KEYS =
      flag("flotilla-undeclared-keys")
          .level(on -> on ? FeatureLevel.CROSS_SHARD_TRANSACTIONS : FeatureLevel.FIRST)
          .describedAs(
              "Whether every plain client's script in database 0 starts across shards; slower.");

  public static final ClusterSetting<LocalReads> LOCAL_READS =
      add("flotilla-local-reads", choice("off", "leader", "replicas"), LocalReads::named, "off")
          .level(mode -> mode == LocalReads.OFF ? FeatureLevel.FIRST : FeatureLevel.LOCAL_READS)
          .describedAs(
              "Which nodes serve reads without a round trip: off, leader or replicas. Assumes that no node's clocks stop.");

  /** Needs no level: shards do not use it, and older nodes ignore it. */
  public static final ClusterSetting<String> REPLICA_READS =
      add("flotilla-replica-reads", choice("stale", "linearizable"), mode -> mode, "stale")
          .describedAs(
              "Whether reads after READONLY are stale or linearizable, for which a replica first contacts its leader.");

  /** Needs no level: shards do not use it, and older nodes never finalize by themselves. */
  public static final ClusterSetting<Long> UPGRADE_HOLD =
      range("flotilla-upgrade-hold", 0, 1000, 0)
          .describedAs(
              "The feature level that the cluster does not leave by itself. flotilla upgrade hold sets it.");

  public static final ClusterSetting<Long> REBUILD_AFTER =
      number("flotilla-rebuild-after", new Numeric(Unit.SECONDS, 0, Integer.MAX_VALUE), 0)
          .inNewClusters("1800")
          .describedAs(
              "Seconds after which an unreachable node is removed, if other nodes can take"
                  + " its replicas; 0 disables this. New clusters use 1800.");
  public static final ClusterSetting<String> BALANCE_BY =
      add("flotilla-balance-by", choice("off", "slots", "keys", "bytes", "load"), by -> by, "off")
          .describedAs("What the cluster balances automatically: off, slots, keys, bytes or load.");
  public static final ClusterSetting<Long> BALANCE_BUDGET =
      number("flotilla-balance-budget", BYTES, 1 << 30)
          .describedAs("Maximum bytes that automatic balancing may move per hour.");
  public static final ClusterSetting<Long> TARGET_REPLICAS =
      range("flotilla-target-replicas", 0, 7, 0)
          .level(value -> value == 0 ? FeatureLevel.FIRST : FeatureLevel.TARGET_REPLICAS)
          .describedAs(
              "Replicas per shard up to which node add grows a small cluster; 0 means cluster.replicas, or three.");
  public static final ClusterSetting<String> LEADER_ZONE =
      add("flotilla-leader-zone", ClusterSettings::zoneName, zone -> zone, "")
          .level(zone -> zone.isEmpty() ? FeatureLevel.FIRST : FeatureLevel.LEADER_ZONE)
          .describedAs(
              "The zone whose nodes lead the shards while they are healthy; empty means any.");

  private ClusterSettings() {}

  /** Returns the settings in the order of their declarations. */
  public static List<ClusterSetting<?>> all() {
    return List.copyOf(ALL);
  }

  /** Returns the setting that is stored under this name, or null. */
  public static @Nullable ClusterSetting<?> find(String name) {
    return ALL.stream().filter(each -> each.name().equals(name)).findAny().orElse(null);
  }

  public static EncodingLimits encodingLimits(Map<String, String> stored, int level) {
    return new EncodingLimits(
        HASH_ENTRIES.in(stored, level),
        HASH_VALUE.in(stored, level),
        LIST_SIZE.in(stored, level),
        LIST_COMPRESS_DEPTH.in(stored, level),
        SET_INTSET_ENTRIES.in(stored, level),
        SET_ENTRIES.in(stored, level),
        SET_VALUE.in(stored, level),
        ZSET_ENTRIES.in(stored, level),
        ZSET_VALUE.in(stored, level),
        STREAM_NODE_BYTES.in(stored, level),
        STREAM_NODE_ENTRIES.in(stored, level),
        STREAM_IDMP_DURATION.in(stored, level),
        STREAM_IDMP_MAXSIZE.in(stored, level),
        HLL_SPARSE_BYTES.in(stored, level));
  }

  public static MemorySettings memory(Map<String, String> stored, int level) {
    return new MemorySettings(
        MAXMEMORY.in(stored, level),
        level < FeatureLevel.EVICTION
            ? EvictionPolicy.NOEVICTION
            : MAXMEMORY_POLICY.in(stored, level),
        Math.clamp(MAXMEMORY_SAMPLES.in(stored, level), 1, MAX_SAMPLES),
        Math.clamp(LFU_LOG_FACTOR.in(stored, level), 0, Integer.MAX_VALUE),
        Math.clamp(LFU_DECAY_TIME.in(stored, level), 0, Integer.MAX_VALUE));
  }

  /** Returns the version that INFO, HELLO and scripts report. */
  public static RedisVersion redisVersion(Map<String, String> stored, int level) {
    return RedisVersion.reported(level, RedisVersion.parse(REDIS_VERSION.in(stored, level)));
  }

  private static <T> ClusterSetting<T> add(
      String name, ValueSyntax syntax, Function<String, @Nullable T> reader, String unset) {
    ClusterSetting<T> setting = new ClusterSetting<>(name, syntax, reader, unset);
    ALL.add(setting);
    return setting;
  }

  private static ClusterSetting<Boolean> flag(String name) {
    return add(name, ValueSyntax.YES_NO, "yes"::equals, "no");
  }

  private static ClusterSetting<Long> range(String name, long min, long max, long unset) {
    return add(name, integer(min, max), text -> readClamped(text, min, max), "" + unset);
  }

  private static ClusterSetting<Long> number(String name, ValueSyntax syntax, long unset) {
    return add(name, syntax, ClusterSettings::readNonNegative, "" + unset);
  }

  private static ClusterSetting<Integer> limit(String name, ValueSyntax syntax, int unset) {
    return add(name, syntax, ClusterSettings::readLimit, "" + unset);
  }

  private static @Nullable Long readClamped(String text, long min, long max) {
    byte[] digits = Ascii.bytes(text);
    return Integers.isStrict(digits) ? Math.clamp(Integers.parseStrict(digits), min, max) : null;
  }

  private static @Nullable Long readNonNegative(String text) {
    try {
      return Math.max(0, Long.parseLong(text));
    } catch (NumberFormatException e) {
      return null;
    }
  }

  private static @Nullable Integer readLimit(String text) {
    Long value = readClamped(text, Integer.MIN_VALUE, Integer.MAX_VALUE);
    return value == null || text.length() > 10 ? null : value.intValue();
  }

  private static String notificationFlags(String value) throws BadValue {
    NotificationConfig choice = NotificationConfig.maybeOf(value);
    if (choice == null) {
      throw new BadValue("Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'.");
    }
    return choice.shown();
  }

  /** A dash is no name, because the CLI prints it for an empty value and accepts it as one. */
  private static String zoneName(String value) throws BadValue {
    if (value.length() > MAX_ZONE_LENGTH
        || value.equals("-")
        || !value.equals(value.strip())
        || value.chars().anyMatch(c -> c < ' ')) {
      throw new BadValue("argument must be the node.zone of a node, or empty");
    }
    return value;
  }

  private static String versionOrAuto(String value) throws BadValue {
    RedisVersion version = RedisVersion.parse(value);
    if (version == null && !value.equalsIgnoreCase("auto")) {
      throw new BadValue("argument must be 'auto' or three numbers up to 255, such as 7.2.4");
    }
    return version == null ? "auto" : version.toString();
  }
}
