package io.flotilla.cli.follow;

import io.flotilla.cli.output.CellFormat;
import io.flotilla.cli.redis.RedisConnection;
import io.flotilla.cli.redis.RedisReply;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.LeaveReport;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Finds what keeps a Redis server from taking the cluster's place. Changes neither side. */
final class TargetCheck {
  private final FollowTarget cluster;
  private final RedisConnection redis;
  private final ServerInfo server;
  private final LeaveOptions options;
  private final LeaveReport.Builder report;
  private final List<String> modules = new ArrayList<>();

  /** Creates a check whose findings replace those in the report. */
  TargetCheck(
      FollowTarget cluster, Standby standby, LeaveOptions options, LeaveReport.Builder report)
      throws IOException {
    this.cluster = cluster;
    this.server = standby.info();
    this.redis = standby.connection();
    this.options = options;
    this.report = report.clearBlockers().clearWarnings();
    for (RedisReply module : redis.tryCall("MODULE", "LIST").elements()) {
      modules.add(module.at(1).text());
    }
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
    if (setting("replica-read-only").equals("no")) {
      block(
          "writable-replica",
          "Both sides would accept writes. Set replica-read-only yes at the target.");
    }
    String replicas = setting(WriteRefusal.MIN_REPLICAS);
    if (!WriteRefusal.isRefusal(replicas) && number(replicas) > server.number("connected_slaves")) {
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
    for (String name : List.of("maxmemory-policy", "notify-keyspace-events")) {
      String own = cluster.setting(name);
      if (!own.equals(setting(name))) {
        report.addWarnings(
            name
                + " is \""
                + own
                + "\" in the cluster, but \""
                + setting(name)
                + "\" at the target.");
      }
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

  /** A replica that has its own keys or functions would lose them. */
  void checkEmpty() throws IOException {
    long keys = server.databases().stream().mapToLong(server::keys).sum();
    if (!options.replace()
        && (keys > 0 || server.number("number_of_libraries") > 0 || !server.isMaster())) {
      block(
          "target-not-empty",
          (server.isMaster()
                  ? "The target has data (keys: "
                      + keys
                      + ", function libraries: "
                      + server.number("number_of_libraries")
                      + ")."
                  : "The target is a replica of "
                      + server.text("master_host")
                      + ":"
                      + server.text("master_port")
                      + ".")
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

  private void block(String name, String finding) {
    if (!options.accepted().contains(name)) {
      report.addBlockersBuilder().setName(name).setFinding(finding);
    }
  }

  private String setting(String name) throws IOException {
    return Objects.requireNonNullElse(redis.setting(name), "");
  }

  private static long number(String setting) {
    return setting.isEmpty() ? 0 : Long.parseLong(setting);
  }
}
