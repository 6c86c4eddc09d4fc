package io.flotilla.cli.redis;

import io.flotilla.cli.client.HostPort;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/** One server's reply to INFO. */
public record ServerInfo(HostPort address, Map<String, String> fields) {
  /** The counters of keys that can expire: by their own TTL, and by those of their fields. */
  private static final List<String> EXPIRING =
      List.of("expires", "subexpiry", "keys_with_volatile_items");

  private static final int FLOTILLA_DATABASES = 16;
  private static final Pattern DATABASE = Pattern.compile("db\\d{1,9}");

  /** {@code flotilla follow} and other tools that replicate have port 0. */
  private static final Pattern REPLICA = Pattern.compile("ip=([^,]+),port=([1-9]\\d{0,4}),.*");

  public static ServerInfo parse(HostPort address, String text) {
    Map<String, String> fields = new HashMap<>();
    text.lines()
        .map(line -> line.split(":", 2))
        .filter(pair -> pair.length == 2)
        .forEach(pair -> fields.put(pair[0], pair[1]));
    return new ServerInfo(address, fields);
  }

  /** Returns a field, or an empty string. */
  public String text(String name) {
    return fields.getOrDefault(name, "");
  }

  /** Returns a numeric field, or 0. */
  public long number(String name) {
    return numberOrZero(text(name));
  }

  /** Returns a part of a field such as {@code keys=3,expires=1}, or 0. */
  public long counter(String name, String part) {
    return Arrays.stream(text(name).split(",", -1))
        .filter(each -> each.startsWith(part + "="))
        .mapToLong(each -> numberOrZero(each.substring(part.length() + 1)))
        .sum();
  }

  private static long numberOrZero(String text) {
    return text.matches("\\d{1,18}") ? Long.parseLong(text) : 0;
  }

  /** Identifies the process. */
  public String runId() {
    return text("run_id");
  }

  public boolean isMaster() {
    return text("role").equals("master");
  }

  /** The addresses that the connected replicas announce. */
  List<HostPort> replicas() {
    return fields.keySet().stream()
        .filter(name -> name.matches("slave\\d+"))
        .sorted()
        .map(name -> REPLICA.matcher(text(name)))
        .filter(Matcher::matches)
        .map(replica -> new HostPort(replica.group(1), Integer.parseInt(replica.group(2))))
        .toList();
  }

  public boolean isFlotilla() {
    return fields.containsKey("flotilla_version");
  }

  /**
   * Whether it is a plain port whose stream a follower can wait for, and whose writes it can stop.
   */
  public boolean isFollowableFlotilla() {
    return fields.containsKey("flotilla_migration") && number("cluster_enabled") == 0;
  }

  /** The databases that may have keys. Flotilla's INFO omits those on nodes that are down. */
  public List<Integer> databasesToRead() {
    return isFlotilla() && number("cluster_enabled") == 0
        ? IntStream.range(0, FLOTILLA_DATABASES).boxed().toList()
        : databases();
  }

  /** The keys of all databases. */
  public long totalKeys() {
    return databases().stream().mapToLong(this::keys).sum();
  }

  ServerInfo withReplicationOffset(long offset) {
    Map<String, String> changed = new HashMap<>(fields);
    changed.put("master_repl_offset", Long.toString(offset));
    return new ServerInfo(address, changed);
  }

  boolean isSentinel() {
    return fields.containsKey("sentinel_masters");
  }

  public long replicationOffset() {
    return number("master_repl_offset");
  }

  /** Valkey reports itself as Redis 7.2. */
  public long majorVersion() {
    return numberOrZero(text("redis_version").split("\\.", 2)[0]);
  }

  public String product() {
    return fields.containsKey("valkey_version")
        ? "Valkey " + text("valkey_version")
        : "Redis " + text("redis_version");
  }

  /** The databases that have keys. */
  public List<Integer> databases() {
    return fields.keySet().stream()
        .filter(DATABASE.asMatchPredicate())
        .map(name -> Integer.valueOf(name.substring(2)))
        .sorted()
        .toList();
  }

  public long keys(int database) {
    return counter("db" + database, "keys");
  }

  /** A lower bound on the number of keys that cannot expire. */
  public long persistentKeys(int database) {
    return Math.max(
        0,
        keys(database) - EXPIRING.stream().mapToLong(part -> counter("db" + database, part)).sum());
  }

  /** Whether the server may have data types that Redis 7 lacks, even without modules. */
  public boolean hasNewerTypes() {
    return majorVersion() >= 8 || isNewerThanTested();
  }

  /** Whether the server is newer than Redis 8.8 or Valkey 9.1, and may have unknown encodings. */
  public boolean isNewerThanTested() {
    return isAfter("redis_version", 8, 8) || isAfter("valkey_version", 9, 1);
  }

  /** Whether the version in a field is after the given one. */
  public boolean isAfter(String field, long major, long minor) {
    long[] version =
        Arrays.stream(text(field).split("\\.", -1))
            .limit(2)
            .mapToLong(ServerInfo::numberOrZero)
            .toArray();
    return Arrays.compare(version, new long[] {major, minor}) > 0;
  }

  /** The mean memory use of a key; 0 if the server does not report it. */
  public double bytesPerKey() {
    return number("used_memory_dataset")
        / Math.max(1, databases().stream().mapToDouble(this::keys).sum());
  }
}
