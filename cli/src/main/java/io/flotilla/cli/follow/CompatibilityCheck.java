package io.flotilla.cli.follow;

import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.redis.RedisConnection;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.SourceIndexes;
import io.flotilla.cli.redis.ValueReader;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.follow.BlockingFinding;
import io.flotilla.proto.follow.Compatibility;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.FollowCheckpoint;
import io.flotilla.proto.follow.TargetDescription;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds what the application does that would behave differently on Flotilla. The replication stream
 * shows the keys of writes; the source's command statistics show only names, but include reads.
 *
 * <p>A finding is a {@link Blocker} if an application would fail or lose writes even with the right
 * connection settings. Findings that are only possible failures are advice.
 */
final class CompatibilityCheck {
  /** Commands of replicas, operators and this tool. */
  private static final Pattern ADMINISTRATIVE =
      Pattern.compile(
          "(p?sync|replconf|replicaof|slaveof|failover|cluster|module|debug|restore-asking)(\\|.*)?"
              + "|(_ft\\.|ft\\._|search\\.).*|ft\\.(info|aliaslist)");

  /** Flotilla knows these commands, but only to explain what replaces them. */
  private static final Pattern REJECTED = Pattern.compile("acl\\|load|hotkeys.*");

  /** These are rejected likewise below {@link #SAVE_LEVEL}. */
  private static final Set<String> SAVES = Set.of("save", "bgsave", "bgrewriteaof");

  private static final int SAVE_LEVEL = 4;

  /** From this feature level on, a request may use keys of several shards. */
  private static final int CROSS_SHARD_LEVEL = 4;

  /** Commands of maintenance and monitoring tools, and optional parts of a client's handshake. */
  private static final Pattern NOT_ESSENTIAL =
      Pattern.compile(
          "(save|bgsave|bgrewriteaof|acl|client|config|hotkeys|latency|memory|pfdebug|pfselftest|trimslots|post|host)(\\|.*|_)?");

  private static final Set<String> MULTI_KEY_READS =
      Set.of(
          "mget",
          "sinter",
          "sintercard",
          "sunion",
          "sdiff",
          "zinter",
          "zintercard",
          "zunion",
          "zdiff",
          "lcs",
          "pfcount",
          "blpop",
          "brpop",
          "blmpop",
          "bzpopmin",
          "bzpopmax",
          "bzmpop",
          "xread",
          "xreadgroup",
          "eval",
          "evalsha",
          "fcall",
          "eval_ro",
          "evalsha_ro",
          "fcall_ro",
          "watch");

  private static final List<String> SETTINGS =
      List.of("maxmemory-policy", "notify-keyspace-events");
  private static final long MAX_CLOCK_OFFSET_MILLIS = 1_000;

  private final RedisSource source;
  private final FollowTarget target;
  private final FollowOptions options;
  private final DatabaseMapping mapping;
  private final Compatibility.Builder report = Compatibility.newBuilder();

  /** Creates an instance for one report. */
  CompatibilityCheck(RedisSource source, FollowTarget target, FollowOptions options) {
    this.source = source;
    this.target = target;
    this.options = options;
    this.mapping = options.databases();
  }

  Compatibility run(FollowCheckpoint state) throws IOException {
    Map<String, Long> multiSlotWrites = state.getMultiSlotWritesMap();
    ClusterStatus status = target.status();
    Set<String> used = source.usedCommands();
    RedisConnection master = source.connection(source.masters().getFirst().address());
    port(status, multiSlotWrites);
    slots(status, used, multiSlotWrites);
    databases(state);
    commandsAndClocks(status, master, used);
    scripts(status, used);
    indexes();
    settings(master);
    replication(status, state);
    state
        .getProblemsList()
        .forEach(problem -> report.addFindings("Not copied exactly: " + problem + "."));
    return report.build();
  }

  private void replication(ClusterStatus status, FollowCheckpoint state) throws IOException {
    if (state.getScanOnly()) {
      report.addFindings(
          ScanDowntime.describe(source, mapping, Duration.ofMillis(state.getComparisonMillis())));
      if (!source.isCluster() && hasOneSlotRule(status)) {
        report.addFindings(
            "Without PSYNC, writes that will fail with CROSSSLOT cannot be detected. Check the application. "
                + crossSlotAdvice(status));
      }
    }
    source
        .sentinelProblem()
        .ifPresent(problem ->
            report.addFindings(
                "The source's Sentinels cannot be queried, so a failover can go unnoticed. Give the URL of a Sentinel. Cause: "
                    + problem));
  }

  private void block(Blocker blocker, String finding) {
    report.addFindings(finding);
    if (!options.accepted().contains(blocker)) {
      report.addBlockers(
          BlockingFinding.newBuilder().setName(blocker.toString()).setFinding(finding));
    }
  }

  private void port(ClusterStatus status, Map<String, Long> multiSlotWrites) {
    if (source.databases().stream().anyMatch(database -> mapping.target(database) > 0)) {
      report.setPort("plain").setPortReason("the application uses numbered databases");
    } else if (source.isCluster()) {
      report.setPort("cluster").setPortReason("the source is a Redis Cluster");
    } else if (options.accepted().contains(Blocker.NO_PLAIN_PORT)
        && status.getNodesList().stream().allMatch(node -> node.getPlain().getPort() == 0)) {
      report
          .setPort("cluster")
          .setPortReason("no node has a plain port, so the application needs a cluster client");
    } else if (!multiSlotWrites.isEmpty()) {
      report
          .setPort("plain")
          .setPortReason("the application writes keys of several slots together");
    } else {
      report
          .setPort("plain")
          .setPortReason("the clients of a standalone server do not follow redirections");
    }
    status.getNodesList().stream()
        .map(node -> report.getPort().equals("plain") ? node.getPlain() : node.getClient())
        .filter(endpoint -> endpoint.getPort() != 0)
        .forEach(endpoint -> report.addAddresses(HostPort.of(endpoint).toString()));
    if (report.getAddressesCount() == 0) {
      block(
          Blocker.NO_PLAIN_PORT,
          "No node has a plain port. Set listen.plain (`flotilla up --plain` for a local cluster), or change the application to a cluster client.");
    }
  }

  private void slots(ClusterStatus status, Set<String> used, Map<String, Long> multiSlotWrites)
      throws IOException {
    if (source.isCluster()) {
      return;
    }
    boolean split = hasOneSlotRule(status);
    if (!multiSlotWrites.isEmpty()) {
      String writes =
          "Writes to several slots of database 0: "
              + new TreeMap<>(multiSlotWrites)
                  .entrySet().stream()
                      .map(each -> each.getKey() + " (" + each.getValue() + ")")
                      .collect(Collectors.joining(", "));
      if (split) {
        block(
            Blocker.CROSS_SLOT,
            writes + ". They will fail with CROSSSLOT. " + crossSlotAdvice(status));
      } else if (status.getFeatureLevel() >= CROSS_SHARD_LEVEL) {
        report.addFindings(
            writes + ". They are atomic, but slower when their keys are on several shards.");
      } else {
        report.addFindings(
            writes + ". They work at the plain port while the cluster has one shard.");
      }
    }
    List<String> reads = used.stream().filter(MULTI_KEY_READS::contains).toList();
    if (split && !reads.isEmpty()) {
      report.addFindings(
          "Commands that fail with CROSSSLOT if they read several slots of database 0, which replication does not show: "
              + names(reads)
              + ".");
    }
  }

  /** Whether the application's port rejects keys of several slots in database 0. */
  private boolean hasOneSlotRule(ClusterStatus status) throws IOException {
    boolean clusterPort = report.getPort().equals("cluster");
    if (status.getFeatureLevel() >= CROSS_SHARD_LEVEL) {
      return clusterPort && !target.setting("flotilla-cross-slot").equals("yes");
    }
    return clusterPort
        || status.getShardsCount() > 1
        || target.setting("flotilla-plain-split").equals("yes");
  }

  private static String crossSlotAdvice(ClusterStatus status) {
    return status.getFeatureLevel() >= CROSS_SHARD_LEVEL
        ? "Use the plain port, or run `flotilla config set flotilla-cross-slot yes`."
        : "Run `flotilla upgrade finalize`, or use hash tags, or the plain port with one shard or another database.";
  }

  private void databases(FollowCheckpoint state) throws IOException {
    Set<Integer> others = OtherDatabases.find(source, mapping, state);
    others.forEach(database -> report.addFindings("Database " + database + " is not copied."));
    if (!others.isEmpty() && !options.writesStopped()) {
      block(
          Blocker.OTHER_DATABASES,
          "Redis can refuse writes only for all databases, including "
              + others
              + ", which are in use but not copied. Copy them with --keep-databases, or stop this application's writers yourself and pass --writes-stopped.");
    }
    for (int database : mapping.copied(source.databases())) {
      if (mapping.target(database) != database) {
        report.addFindings(
            "Database " + database + " becomes database 0. Change its clients' URL.");
      }
    }
  }

  private void commandsAndClocks(ClusterStatus status, RedisConnection master, Set<String> used)
      throws IOException {
    long before = ValueReader.millis(master.call("TIME"));
    TargetDescription description =
        target.describe(
            DescribeTargetRequest.newBuilder()
                .addAllCommands(
                    used.stream().filter(ADMINISTRATIVE.asMatchPredicate().negate()).toList()));
    long after = ValueReader.millis(master.call("TIME"));
    unsupported(
        used.stream()
            .filter(name ->
                REJECTED.matcher(name).matches()
                    || (SAVES.contains(name) && status.getFeatureLevel() < SAVE_LEVEL)
                    || description.getUnknownCommandsList().contains(name))
            .toList());
    long offsetMillis =
        Math.max(before - description.getTimeMillis(), description.getTimeMillis() - after);
    if (offsetMillis > MAX_CLOCK_OFFSET_MILLIS) {
      report.addFindings(
          "The clocks differ by "
              + Stopwatch.seconds(Duration.ofMillis(offsetMillis))
              + ", which changes every remaining TTL by as much. Synchronize them.");
    }
    if (description.getLibraries() > 0) {
      report.addFindings(
          "Function libraries ("
              + description.getLibraries()
              + ") run on Flotilla's own Lua engine; see docs/scripts.md.");
    }
  }

  private void unsupported(List<String> commands) {
    List<String> tools = commands.stream().filter(NOT_ESSENTIAL.asMatchPredicate()).toList();
    List<String> essential = commands.stream().filter(name -> !tools.contains(name)).toList();
    if (!essential.isEmpty()) {
      block(
          Blocker.UNSUPPORTED_COMMANDS,
          "Commands that Flotilla does not support: "
              + names(essential)
              + ". If they are no longer used, run CONFIG RESETSTAT at the source.");
    }
    if (!tools.isEmpty()) {
      report.addFindings(
          "Administrative commands that Flotilla does not support: " + names(tools) + ".");
    }
  }

  private void scripts(ClusterStatus status, Set<String> used) {
    if (used.contains("evalsha") || used.contains("evalsha_ro")) {
      report.addFindings(
          "The script cache is not copied. Clients must load a script again when EVALSHA returns NOSCRIPT.");
    }
    if (!source.isCluster()
        && status.getShardsCount() > 1
        && status.getFeatureLevel() == CROSS_SHARD_LEVEL
        && Stream.of("eval", "evalsha", "fcall").anyMatch(used::contains)) {
      report.addFindings(
          "On several shards, scripts in database 0 must declare their keys, unless flotilla-undeclared-keys is yes. Check the scripts, or use another database.");
    }
    if (!source.isRedis7()
        && !options.writesStopped()
        && (used.contains("eval") || used.contains("evalsha"))) {
      block(
          Blocker.UNSTOPPABLE_SCRIPTS,
          "Before Redis 7.0, scripts can write although the source refuses writes. Those writes would be lost. Stop the writers yourself and pass --writes-stopped.");
    }
  }

  private void indexes() throws IOException {
    SourceIndexes indexes = new IndexCopier(source, target, options).read();
    if (!indexes.definitions().isEmpty() && !indexes.listsAliases()) {
      report.addFindings(
          "Search indexes ("
              + indexes.definitions().size()
              + ") are copied without their aliases"
              + (options.aliases().isEmpty()
                  ? ""
                  : " other than " + String.join(", ", options.aliases()))
              + ", because the source lacks or refuses FT.ALIASLIST (Redis 8.10). Name each alias with --alias.");
    }
  }

  private void settings(RedisConnection master) throws IOException {
    if (!options.writesStopped()
        && source.masters().stream().anyMatch(WriteRefusal::isUnstoppable)) {
      report.addFindings(WriteRefusal.UNSTOPPABLE);
    }
    for (String name : SETTINGS) {
      String theirs = master.setting(name);
      if (theirs == null) {
        report.addFindings(
            "The source refuses CONFIG, so settings were not compared and the cut-over needs --writes-stopped.");
        break;
      }
      String ours = target.setting(name);
      // The order of notification flags is irrelevant.
      if (!Arrays.equals(theirs.chars().sorted().toArray(), ours.chars().sorted().toArray())) {
        report.addFindings(
            "%s is '%s' at the source and '%s' here. Set it after the cut-over."
                .formatted(name, theirs, ours));
      }
    }
    if (!source.connector().url().password().isEmpty()
        || master.tryCall("ACL", "USERS").elements().size() > 1) {
      report.addFindings(
          "Users and passwords are not copied. Load them with `flotilla acl import` before the cut-over.");
    }
  }

  private static String names(List<String> commands) {
    return String.join(", ", commands).replace('|', ' ').toUpperCase(Locale.ROOT);
  }
}
