package io.flotilla.cli.follow;

import io.flotilla.cli.output.CellFormat;
import io.flotilla.cli.redis.RedisConnection;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.LeaveReport;
import io.flotilla.proto.metadata.LiveMigration;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Finds what keeps a Redis server from taking the cluster's place. Changes neither side. */
final class TargetCheck {
  static final String SENTINEL =
      "A Sentinel monitors the target, and would make it a replica of an outdated server. Run SENTINEL REMOVE at every Sentinel first.";

  private final FollowTarget cluster;
  private final Standby standby;
  private final RedisConnection redis;
  private final ServerInfo server;
  private final LeaveOptions options;
  private final LeaveReport.Builder report;
  private final Set<String> unknownSettings = new TreeSet<>();
  private final List<String> modules;

  /** Creates a check whose findings replace those in the report. */
  TargetCheck(
      FollowTarget cluster, Standby standby, LeaveOptions options, LeaveReport.Builder report)
      throws IOException {
    this.cluster = cluster;
    this.server = standby.info();
    this.redis = standby.connection();
    this.options = options;
    this.report = report.clearBlockers().clearWarnings();
    this.standby = standby;
    this.modules = standby.modules();
  }

  /** Returns what a server needs to load a backup, in the terms of a replica's requirements. */
  static List<String> requirements(BackupReport backup) {
    List<String> needed = new ArrayList<>(backup.getModulesList());
    if (backup.getListpacks().equals("new") || backup.getOldestRedis().startsWith("8.")) {
      needed.add("redis-8.8-streams");
    }
    if (backup.getOldestRedis().equals("7.4")) {
      needed.add("hash-field-ttl");
    }
    return needed;
  }

  void checkServer() throws IOException {
    if (server.number("cluster_enabled") == 1) {
      block("cluster-mode", "The target is in cluster mode. Use a standalone server.");
    }
    Optional<Boolean> isMonitored = standby.isMonitored();
    if (isMonitored.isEmpty()) {
      couldNotCheck("whether a Sentinel monitors the target");
    } else if (isMonitored.get()) {
      block("sentinel", SENTINEL);
    }
    if (setting("replica-read-only").equals("no")) {
      block(
          "writable-replica",
          "Both sides would accept writes. Set replica-read-only yes at the target.");
    }
    String replicas = setting(WriteRefusal.MIN_REPLICAS);
    if (WriteRefusal.isRefusal(replicas)) {
      report.addWarnings(
          "A cut-over has set min-replicas-to-write at the target, so it would refuse writes after REPLICAOF NO ONE. This command resets that, unless it only checks.");
    } else if (number(replicas) > server.number("connected_slaves")) {
      block(
          "min-replicas",
          "The target would refuse writes, because min-replicas-to-write is " + replicas + ".");
    }
    if (setting("replica-ignore-maxmemory").equals("no") && server.number("maxmemory") > 0) {
      block(
          "maxmemory",
          "The target could evict keys while it replicates. Set replica-ignore-maxmemory yes.");
    }
    // After a failed SELECT, a replica would apply the writes to another database.
    long databases = number(setting("databases"));
    if (databases > 0 && databases < WritePause.DATABASES) {
      block(
          "databases",
          "The target has "
              + databases
              + " databases. Restart it with databases "
              + WritePause.DATABASES
              + ".");
    }
    if (setting("appendonly").equals("no") && setting("save").isEmpty()) {
      report.addWarnings(
          "The target persists nothing, so a restart would erase it. Set appendonly yes, or save.");
    }
    for (String name : List.of("maxmemory-policy", "notify-keyspace-events")) {
      String own = cluster.setting(name);
      if (!own.equals(setting(name)) && !unknownSettings.contains(name)) {
        report.addWarnings(
            name
                + " is \""
                + own
                + "\" in the cluster, but \""
                + setting(name)
                + "\" at the target.");
      }
    }
    if (!unknownSettings.isEmpty()) {
      couldNotCheck(String.join(", ", unknownSettings) + ", because CONFIG GET failed");
    }
    int indexes = cluster.describe(DescribeTargetRequest.newBuilder()).getSearchIndexes();
    if (indexes > 0) {
      report.addWarnings(
          "Search indexes are not replicated, and the cluster has "
              + indexes
              + ". Create them at the target.");
    }
    report.addWarnings("Users, settings and cached scripts are not replicated.");
  }

  /**
   * Blocks unless attaching the server, as it is now, loses nothing or has the operator's consent.
   */
  void checkReplaceable(ServerInfo now, ClusterStatus status, LiveMigration latest) {
    boolean isOurs = standby.belongsTo(now, status);
    boolean isBeingReplaced = isOurs && now.number("master_sync_in_progress") == 1;
    boolean isKnown = now.isMaster() || isOurs;
    if (!options.replace()
        && !isBeingReplaced
        && !(isKnown && (Standby.isEmpty(now) || Standby.hasEarlierState(now, status, latest)))) {
      block(
          "target-not-empty",
          (isKnown
                  ? "The target has data that the cluster may lack (keys: %s, function libraries: %s)."
                      .formatted(now.totalKeys(), now.number("number_of_libraries"))
                  : "The target is a replica of " + Standby.master(now) + ".")
              + " To erase it, pass --replace.");
    }
  }

  /** A replica ignores maxmemory by default, so the target would evict only once it is promoted. */
  void checkMemory(long bytes) {
    long limit = server.number("maxmemory");
    if (limit > 0 && bytes > limit) {
      block(
          "maxmemory",
          "The data takes at least "
              + CellFormat.bytes(bytes)
              + ", but the target's maxmemory is "
              + CellFormat.bytes(limit)
              + ". Raise it.");
    }
  }

  /** Needs no request, so it can run while writes are stopped. */
  void checkTypes(List<String> requirements) {
    for (String name : requirements) {
      String lack =
          switch (name) {
            case "hash-field-ttl" ->
                server.isAfter("redis_version", 7, 3)
                        || server.isAfter("valkey_version", 8, Long.MAX_VALUE)
                    ? ""
                    : "hash fields with TTLs, which need Redis 7.4 or Valkey 9";
            case "redis-8.8-streams" ->
                server.isAfter("redis_version", 8, 7) ? "" : "streams that need Redis 8.8 or later";
            default -> modules.contains(name) ? "" : "values that need the module " + name;
          };
      if (!lack.isEmpty()) {
        block(name, "The cluster has " + lack + ". The target is " + server.product() + ".");
      }
    }
  }

  /** Reports a check whose result is unknown. Needs no request. */
  void couldNotCheck(String what) {
    String finding = "Could not check " + what + ".";
    if (options.accepted().contains("unchecked")) {
      report.addWarnings(finding);
    }
    block("unchecked", finding);
  }

  private void block(String name, String finding) {
    if (!options.accepted().contains(name)) {
      report.addBlockersBuilder().setName(name).setFinding(finding);
    }
  }

  private String setting(String name) throws IOException {
    String value = redis.setting(name);
    if (value == null) {
      unknownSettings.add(name);
    }
    return Objects.requireNonNullElse(value, "");
  }

  private static long number(String setting) {
    return setting.isEmpty() ? 0 : Long.parseLong(setting);
  }
}
