package io.flotilla.node.commands;

import static io.flotilla.statemachine.settings.ValueSyntax.YES_NO;
import static io.flotilla.statemachine.settings.ValueSyntax.choice;
import static io.flotilla.statemachine.settings.ValueSyntax.integer;
import static io.flotilla.statemachine.settings.ValueSyntax.memory;

import io.flotilla.statemachine.settings.ValueSyntax;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Parameters of Redis 8.8 that control nothing in Flotilla. One that only tunes Redis is accepted
 * and ignored. One whose effect a client or operator would rely on is read-only, and its value
 * describes what Flotilla does.
 */
final class RedisParameters {
  private static final long INT_MAX = Integer.MAX_VALUE;

  record Ignored(ValueSyntax syntax, String initial, String reason) {}

  record ReadOnly(String value, String reason) {}

  static final Map<String, Ignored> IGNORED = new TreeMap<>();
  static final Map<String, ReadOnly> READ_ONLY = new TreeMap<>();

  /** Older names, and the parameters that they stand for. */
  static final Map<String, String> ALIASES =
      Map.ofEntries(
          Map.entry("aof_rewrite_cpulist", "aof-rewrite-cpulist"),
          Map.entry("bgsave_cpulist", "bgsave-cpulist"),
          Map.entry("bio_cpulist", "bio-cpulist"),
          Map.entry("cluster-slave-no-failover", "cluster-replica-no-failover"),
          Map.entry("cluster-slave-validity-factor", "cluster-replica-validity-factor"),
          Map.entry("min-slaves-max-lag", "min-replicas-max-lag"),
          Map.entry("min-slaves-to-write", "min-replicas-to-write"),
          Map.entry("repl-ping-slave-period", "repl-ping-replica-period"),
          Map.entry("server_cpulist", "server-cpulist"),
          Map.entry("slave-announce-ip", "replica-announce-ip"),
          Map.entry("slave-announce-port", "replica-announce-port"),
          Map.entry("slave-ignore-maxmemory", "replica-ignore-maxmemory"),
          Map.entry("slave-lazy-flush", "replica-lazy-flush"),
          Map.entry("slave-priority", "replica-priority"),
          Map.entry("slave-read-only", "replica-read-only"),
          Map.entry("slave-serve-stale-data", "replica-serve-stale-data"),
          Map.entry("lua-time-limit", "busy-reply-threshold"));

  /** Returned only when requested by exact name, as in Redis. */
  static final Set<String> HIDDEN =
      Set.of(
          "aof-disable-auto-gc",
          "cluster-ping-interval",
          "cluster-slot-migration-max-archived-tasks",
          "cluster-slot-migration-sync-buffer-drain-timeout",
          "key-load-delay",
          "lazyexpire-nested-arbitrary-keys",
          "loading-process-events-interval-bytes",
          "lua-enable-deprecated-api",
          "prefetch-batch-max-size",
          "rdb-key-save-delay",
          "repl-rdb-channel",
          "use-exit-on-panic",
          "watchdog-period");

  static {
    new Group("The JVM's garbage collector frees and compacts memory")
        .ignored("active-defrag-cycle-max", integer(1, 99), "25")
        .ignored("active-defrag-cycle-min", integer(1, 99), "1")
        .ignored("active-defrag-ignore-bytes", memory(0), "104857600")
        .ignored("active-defrag-max-scan-fields", integer(1, Long.MAX_VALUE), "1000")
        .ignored("active-defrag-threshold-lower", integer(0, 1000), "10")
        .ignored("active-defrag-threshold-upper", integer(0, 1000), "100")
        .ignored("jemalloc-bg-thread", YES_NO, "no")
        .ignored("replica-lazy-flush", YES_NO, "no");
    new Group("The Raft log and its snapshots replace AOF and RDB files")
        .ignored("aof-disable-auto-gc", YES_NO, "no")
        .ignored("aof-load-corrupt-tail-max-size", integer(0, Long.MAX_VALUE), "0")
        .ignored("aof-load-truncated", YES_NO, "yes")
        .ignored("aof-rewrite-incremental-fsync", YES_NO, "yes")
        .ignored("aof-use-rdb-preamble", YES_NO, "yes")
        .ignored("auto-aof-rewrite-min-size", memory(0), "67108864")
        .ignored("auto-aof-rewrite-percentage", integer(0, INT_MAX), "100")
        .ignored("no-appendfsync-on-rewrite", YES_NO, "no")
        .ignored("rdb-del-sync-files", YES_NO, "no")
        .ignored("rdb-key-save-delay", integer(Integer.MIN_VALUE, INT_MAX), "0")
        .ignored("rdb-save-incremental-fsync", YES_NO, "yes")
        .ignored("rdbcompression", YES_NO, "no")
        .ignored("loading-process-events-interval-bytes", integer(1024, INT_MAX), "524288")
        .readOnly("appenddirname", "")
        .readOnly("appendfilename", "");
    new Group("For point-in-time recovery, enable the archive")
        .readOnly("aof-timestamp-enabled", "no");
    new Group("SAVE and BGSAVE always write this file").readOnly("dbfilename", "dump.rdb");
    new Group("Payloads and files are always validated in full")
        .ignored("sanitize-dump-payload", choice("no", "yes", "clients"), "yes")
        .readOnly("rdbchecksum", "yes");
    new Group("There are no arrays, vector sets or loadable modules")
        .ignored("array-slice-size", integer(256, 65536), "4096")
        .ignored("array-sparse-kmax", integer(0, 256), "10")
        .ignored("array-sparse-kmin", integer(0, 256), "5")
        .ignored("vset-force-single-threaded-execution", YES_NO, "no")
        .readOnly("enable-module-command", "no");
    new Group("Raft replicates the data and elects the leaders")
        .ignored("cluster-link-sendbuf-limit", memory(0), "0")
        .ignored("cluster-ping-interval", integer(0, Long.MAX_VALUE), "0")
        .ignored("cluster-replica-validity-factor", integer(0, INT_MAX), "10")
        .ignored("repl-backlog-ttl", integer(0, Long.MAX_VALUE), "3600")
        .ignored("repl-disable-tcp-nodelay", YES_NO, "no")
        .ignored(
            "repl-diskless-load",
            choice("disabled", "on-empty-db", "swapdb", "flushdb"),
            "disabled")
        .ignored("repl-diskless-sync", YES_NO, "yes")
        .ignored("repl-diskless-sync-delay", integer(0, INT_MAX), "5")
        .ignored("repl-diskless-sync-max-replicas", integer(0, INT_MAX), "0")
        .ignored("repl-ping-replica-period", integer(1, INT_MAX), "10")
        .ignored("repl-rdb-channel", YES_NO, "yes")
        .ignored("repl-timeout", integer(1, INT_MAX), "60")
        .ignored("replica-full-sync-buffer-limit", memory(0), "0")
        .readOnly("cluster-replica-no-failover", "no")
        .readOnly("replica-priority", "100")
        .readOnly("replica-read-only", "yes")
        .readOnly("replica-ignore-maxmemory", "yes")
        .readOnly("replica-ignore-disk-write-errors", "no")
        .readOnly("propagation-error-behavior", "panic");
    new Group("The metadata group places replicas and moves slots")
        .ignored("cluster-allow-replica-migration", YES_NO, "no")
        .ignored("cluster-migration-barrier", integer(0, INT_MAX), "1")
        .ignored("cluster-slot-migration-handoff-max-lag-bytes", memory(0), "1048576")
        .ignored("cluster-slot-migration-max-archived-tasks", integer(1, INT_MAX), "32")
        .ignored(
            "cluster-slot-migration-sync-buffer-drain-timeout", integer(0, Long.MAX_VALUE), "60000")
        .ignored("cluster-slot-migration-write-pause-timeout", integer(0, Long.MAX_VALUE), "10000")
        .readOnly("cluster-config-file", "");
    new Group("It tunes a part of Redis's process that a node does not have")
        .ignored("crash-log-enabled", YES_NO, "yes")
        .ignored("crash-memcheck-enabled", YES_NO, "no")
        .ignored("ignore-warnings", text -> text, "")
        .ignored("lookahead", integer(1, INT_MAX), "16")
        .ignored("max-new-connections-per-cycle", integer(1, 1000), "10")
        .ignored("max-new-tls-connections-per-cycle", integer(1, 1000), "1")
        .ignored("prefetch-batch-max-size", integer(0, 128), "16")
        .ignored("proc-title-template", text -> text, "{title} {listen-addr} {server-mode}")
        .ignored("use-exit-on-panic", YES_NO, "no")
        .ignored("watchdog-period", integer(0, INT_MAX), "0")
        .ignored("lazyexpire-nested-arbitrary-keys", YES_NO, "yes")
        .readOnly("always-show-logo", "no")
        .readOnly("set-proc-title", "no")
        .readOnly("enable-protected-configs", "no");
    new Group("A shard serves its slots regardless of the state of other shards")
        .readOnly("cluster-allow-pubsubshard-when-down", "yes");
    new Group("Use flotilla-replica-reads to prevent stale reads")
        .readOnly("cluster-allow-reads-when-down", "yes")
        .readOnly("replica-serve-stale-data", "yes");
    new Group("The collected statistics cannot be changed")
        .readOnly("cluster-compatibility-sample-ratio", "0")
        .readOnly("cluster-slot-stats-enabled", "mem")
        .readOnly("key-memory-histograms", "no");
    new Group("Users are stored in the cluster, and only their rules grant access")
        .readOnly("aclfile", "")
        .readOnly("acl-pubsub-default", "resetchannels");
    new Group("The listen.* and advertise.* node settings define all addresses")
        .readOnly("bind-source-addr", "")
        .readOnly("cluster-announce-hostname", "")
        .readOnly("cluster-preferred-endpoint-type", "ip")
        .readOnly("replica-announce-ip", "")
        .readOnly("replica-announce-port", "0")
        .readOnly("replica-announced", "yes")
        .readOnly("socket-mark-id", "0")
        .readOnly("unixsocket", "")
        .readOnly("unixsocketperm", "0");
    new Group("The service manager controls the process")
        .readOnly("aof-rewrite-cpulist", "")
        .readOnly("bgsave-cpulist", "")
        .readOnly("bio-cpulist", "")
        .readOnly("server-cpulist", "")
        .readOnly("disable-thp", "no")
        .readOnly("oom-score-adj", "no")
        .readOnly("oom-score-adj-values", "0 200 800")
        .readOnly("pidfile", "")
        .readOnly("supervised", "no");
    new Group("A node transfers its leaderships when it stops, and has nothing to save")
        .ignored("shutdown-timeout", integer(0, INT_MAX), "10")
        .readOnly("shutdown-on-sigint", "default")
        .readOnly("shutdown-on-sigterm", "default");
    new Group("A node logs to its console; see the log.* node settings")
        .readOnly("logfile", "")
        .readOnly("syslog-enabled", "no")
        .readOnly("syslog-facility", "local0")
        .readOnly("syslog-ident", "redis")
        .readOnly("hide-user-data-from-log", "no");
    new Group("Commands and scripts must give the same results on every replica")
        .readOnly("locale-collate", "C")
        .readOnly("lua-enable-deprecated-api", "no");
    new Group("TLS uses the tls.* node settings and the defaults of the JVM")
        .ignored("tls-session-cache-size", integer(0, INT_MAX), "20480")
        .readOnly("tls-session-cache-timeout", "86400")
        .readOnly("tls-ca-cert-dir", "")
        .readOnly("tls-ciphers", "")
        .readOnly("tls-ciphersuites", "")
        .readOnly("tls-client-cert-file", "")
        .readOnly("tls-client-key-file", "")
        .readOnly("tls-client-key-file-pass", "")
        .readOnly("tls-dh-params-file", "")
        .readOnly("tls-key-file-pass", "")
        .readOnly("tls-prefer-server-ciphers", "yes")
        .readOnly("tls-protocols", "TLSv1.2 TLSv1.3")
        .readOnly("tls-session-caching", "yes");
  }

  private RedisParameters() {}

  /** Declares parameters that share an explanation. */
  private record Group(String reason) {
    Group ignored(String name, ValueSyntax syntax, String initial) {
      IGNORED.put(name, new Ignored(syntax, initial, reason));
      return this;
    }

    Group readOnly(String name, String value) {
      READ_ONLY.put(name, new ReadOnly(value, reason));
      return this;
    }
  }
}
