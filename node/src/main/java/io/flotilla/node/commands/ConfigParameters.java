package io.flotilla.node.commands;

import static io.flotilla.statemachine.settings.ValueSyntax.YES_NO;
import static io.flotilla.statemachine.settings.ValueSyntax.bytes;
import static io.flotilla.statemachine.settings.ValueSyntax.choice;
import static io.flotilla.statemachine.settings.ValueSyntax.integer;
import static io.flotilla.statemachine.settings.ValueSyntax.memory;

import io.flotilla.node.config.LogLevel;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.descriptors.DescriptorPlan;
import io.flotilla.node.logging.LogOutput;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.session.ClientMemoryLimit;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.GlobMatchBudget;
import io.flotilla.node.session.OutputLimit;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.session.SessionSettings;
import io.flotilla.node.session.SizeLogSettings;
import io.flotilla.node.session.stats.SlowLog;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.settings.ClusterSetting;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.settings.ValueSyntax;
import io.flotilla.statemachine.settings.ValueSyntax.BadValue;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The CONFIG parameters under their Redis names: the values each accepts and the effect of changing
 * it.
 *
 * <p><i>Shared</i> parameters affect command replies, so they are cluster-wide: the metadata group
 * commits a change, and every shard receives it as a log entry. <i>Local</i> parameters apply to
 * this node's sessions. <i>Fixed</i> parameters report constant behavior or values that only the
 * configuration file can change. <i>Stored</i> parameters are kept here for the components that
 * read them or {@link #subscribe} to them, unless they are {@link IgnoredParameters}.
 *
 * <p>Thread-safe.
 */
public final class ConfigParameters {
  private static final long INT_MAX = Integer.MAX_VALUE;

  /** Limited because INFO computes every percentile for every command. */
  private static final int MAX_PERCENTILES = 100;

  private sealed interface Kind {
    /** Cluster-wide; the setting validates its values. */
    record Shared(ClusterSetting<?> setting) implements Kind {}

    /** Applies to this node's sessions. */
    record Local(
        Function<SessionSettings, String> read,
        BiFunction<SessionSettings, String, SessionSettings> write)
        implements Kind {}

    /** Never changed by CONFIG SET. */
    record Fixed(String value) implements Kind {}

    /** Kept in memory on this node. */
    record Stored(String initial) implements Kind {}

    /** The default user's password, which is part of the cluster's ACL. */
    record Password() implements Kind {}

    /** The level of this process's log. */
    record Logging() implements Kind {}

    /** Like {@link Fixed}, but rejected with its own error message. */
    record Rejected(String value, String reason) implements Kind {}
  }

  /** Where a change of a parameter applies. */
  enum Scope {
    CLUSTER,
    NODE,
    READ_ONLY,
    IGNORED
  }

  static final String REQUIREPASS = "requirepass";
  private static final String MAX_CLIENTS = "maxclients";
  private static final String MIN_REPLICAS = "min-replicas-to-write";

  private record Parameter(ValueSyntax type, Kind kind) {}

  private final Map<String, Parameter> byName = new TreeMap<>();
  private final Map<String, String> mainNames = new HashMap<>();
  private final Map<String, String> stored = new ConcurrentHashMap<>();
  private final Map<String, LongConsumer> listeners = new ConcurrentHashMap<>();
  private final IgnoredParameters ignored = new IgnoredParameters();

  /** The values at startup of the node-scoped parameters that have been set since. */
  private final Map<String, String> startupValues = new ConcurrentHashMap<>();

  /** Returns parameters that belong to no node, for looking up names and scopes. */
  static ConfigParameters withoutNode() {
    return new ConfigParameters("", 0, "", 0);
  }

  /**
   * Creates a node's parameters.
   *
   * @param host the listen address
   * @param port the client port
   * @param directory the data directory
   * @param maxBulkBytes the maximum argument size
   */
  public ConfigParameters(String host, int port, String directory, long maxBulkBytes) {
    for (ClusterSetting<?> setting : ClusterSettings.all()) {
      Parameter parameter = new Parameter(value -> value, new Kind.Shared(setting));
      byName.put(setting.name(), parameter);
      setting.aliases().forEach(alias -> byName.put(alias, parameter));
    }

    byName.put(REQUIREPASS, new Parameter(value -> value, new Kind.Password()));
    byName.put(
        "loglevel",
        new Parameter(
            choice("debug", "verbose", "notice", "warning", "nothing"), new Kind.Logging()));
    local(
        MAX_CLIENTS,
        integer(1, INT_MAX),
        s -> "" + s.maxClients(),
        (s, v) -> s.withMaxClients((int) number(v)));
    local(
        "timeout",
        integer(0, INT_MAX),
        s -> "" + s.timeoutSeconds(),
        (s, v) -> s.withTimeoutSeconds(number(v)));
    local(
        "slowlog-log-slower-than",
        integer(-1, Long.MAX_VALUE),
        s -> "" + s.slowLogMicros(),
        (s, v) -> s.withSlowLogMicros(number(v)));
    local(
        "acllog-max-len",
        integer(0, INT_MAX),
        s -> "" + s.denialLogLength(),
        (s, v) -> s.withDenialLogLength((int) number(v)));
    local(
        "slowlog-max-len",
        integer(0, INT_MAX),
        s -> "" + s.slowLogLength(),
        (s, v) -> s.withSlowLogLength((int) number(v)));
    local(
        "slowlog-entry-max-argc",
        integer(2, INT_MAX),
        s -> "" + s.slowLogEntry().arguments(),
        (s, v) ->
            s.withSlowLogEntry(
                new SlowLog.EntryLimits((int) number(v), s.slowLogEntry().argumentBytes())));
    local(
        "slowlog-entry-max-string-len",
        integer(1, Long.MAX_VALUE),
        s -> "" + s.slowLogEntry().argumentBytes(),
        (s, v) ->
            s.withSlowLogEntry(new SlowLog.EntryLimits(s.slowLogEntry().arguments(), number(v))));
    alias("commandlog-execution-slower-than", "slowlog-log-slower-than");
    alias("commandlog-slow-execution-max-len", "slowlog-max-len");
    sizeLog("request", SessionSettings::largeRequestLog, SessionSettings::withLargeRequestLog);
    sizeLog("reply", SessionSettings::largeReplyLog, SessionSettings::withLargeReplyLog);
    local(
        "client-output-buffer-limit",
        ConfigParameters::outputLimits,
        ConfigParameters::showOutputLimits,
        ConfigParameters::setOutputLimits);
    local(
        "maxmemory-clients",
        ConfigParameters::memoryOrPercent,
        s -> s.clientMemoryLimit().toString(),
        (s, v) -> s.withClientMemoryLimit(ClientMemoryLimit.parse(v)));
    byName.put(
        "enable-debug-command",
        new Parameter(
            value -> value,
            new Kind.Local(s -> s.debugCommand().name().toLowerCase(Locale.ROOT), (s, v) -> s)));

    byName.put(
        "port",
        new Parameter(
            value -> value,
            new Kind.Rejected(
                "" + port,
                "Unable to listen on this port: change listen.client in the node's configuration file")));
    fixed("bind", host);
    fixed("dir", Ascii.text(directory.getBytes(StandardCharsets.UTF_8)));
    fixed("databases", "1");
    fixed("appendonly", "yes");
    fixed("appendfsync", "always");
    fixed("cluster-enabled", "yes");
    fixed("cluster-require-full-coverage", "no");
    fixed("proto-max-bulk-len", "" + maxBulkBytes);

    fixed("replicaof", "");
    fixed("slaveof", "");
    fixed("daemonize", "no");
    fixed("io-threads", "1");
    fixed("tcp-backlog", "511");

    stored("save", ConfigParameters::savePoints, "");
    stored("stop-writes-on-bgsave-error", YES_NO, "yes");
    stored("repl-backlog-size", memory(1), "1048576");
    stored("masterauth", value -> value, "");
    stored("masteruser", value -> value, "");
    stored("key-load-delay", integer(Integer.MIN_VALUE, INT_MAX), "0");
    stored("tcp-keepalive", integer(0, INT_MAX), "300");
    stored("maxmemory-eviction-tenacity", integer(0, 100), "10");
    stored(
        "hz", value -> "" + Math.clamp(number(integer(0, INT_MAX).normalize(value)), 1, 500), "10");
    stored("dynamic-hz", YES_NO, "yes");
    stored("latency-monitor-threshold", integer(0, Long.MAX_VALUE), "0");
    stored("latency-tracking", YES_NO, "yes");
    stored("latency-tracking-info-percentiles", ConfigParameters::percentiles, "50 99 99.9");
    stored("lazyfree-lazy-eviction", YES_NO, "no");
    stored("lazyfree-lazy-expire", YES_NO, "no");
    stored("lazyfree-lazy-server-del", YES_NO, "no");
    stored("lazyfree-lazy-user-del", YES_NO, "no");
    stored("lazyfree-lazy-user-flush", YES_NO, "no");
    stored("active-expire-effort", integer(1, 10), "1");
    stored("activerehashing", YES_NO, "yes");
    stored("activedefrag", YES_NO, "no");

    stored("busy-reply-threshold", integer(0, Long.MAX_VALUE), "5000");
    stored(MIN_REPLICAS, integer(0, INT_MAX), "0");
    stored("min-replicas-max-lag", integer(0, INT_MAX), "10");

    stored("cluster-node-timeout", integer(0, Long.MAX_VALUE), "15000");
    stored("tracking-table-max-keys", integer(0, Long.MAX_VALUE), "1000000");
    stored("client-query-buffer-limit", memory(1 << 20), "1073741824");
    stored("list-max-ziplist-entries", integer(0, Long.MAX_VALUE), "512");

    RedisParameters.IGNORED.forEach((name, each) -> stored(name, each.syntax(), each.initial()));
    RedisParameters.READ_ONLY.forEach((name, each) -> readOnly(name, each.value(), each.reason()));
    RedisParameters.ALIASES.forEach(this::alias);
    ConfiguredParameters.SETTINGS.keySet().forEach(name -> fixed(name, ""));
  }

  /** Makes the parameters that show node settings report this configuration. Call before use. */
  public void report(NodeConfig config) {
    ConfiguredParameters.SETTINGS.forEach((name, each) ->
        readOnly(
            name,
            Ascii.text(each.value().apply(config).getBytes(StandardCharsets.UTF_8)),
            "Change " + each.key() + " in the node's configuration file"));
  }

  // ------------------------------------------------------------------ reading and changing

  /**
   * Returns the parameters that match any of the patterns, with their values. As in Redis, a name
   * without wildcards is returned as the client spelled it.
   */
  Map<String, String> matching(
      SessionContext context, List<String> patterns, GlobMatchBudget budget) {
    Map<String, String> found = new TreeMap<>();
    for (String pattern : patterns) {
      if (byName.containsKey(pattern.toLowerCase(Locale.ROOT))) {
        found.put(pattern, value(context, pattern.toLowerCase(Locale.ROOT)));
        continue;
      }
      Predicate<String> matcher = NamePatterns.of(pattern, budget);
      for (String name : byName.keySet()) {
        if (!RedisParameters.HIDDEN.contains(name) && matcher.test(name)) {
          found.put(name, value(context, name));
        }
      }
    }
    return found;
  }

  /** Returns the value of a parameter. */
  String value(SessionContext context, String name) {
    Parameter parameter = byName.get(name);
    if (parameter == null) {
      throw new IllegalArgumentException("unknown parameter " + name);
    }
    return switch (parameter.kind()) {
      case Kind.Shared shared -> {
        ClusterView view = context.router().table().view();
        String text = shared.setting().textIn(view.settings().values(), view.featureLevel());
        yield Ascii.text(text.getBytes(StandardCharsets.UTF_8));
      }
      case Kind.Local local -> local.read().apply(context.settings());
      case Kind.Password password -> context.registry().authenticator().requirepass(context);
      case Kind.Logging logging -> LogOutput.PROCESS.level().name().toLowerCase(Locale.ROOT);
      case Kind.Fixed fixed -> fixed.value();
      case Kind.Rejected rejected -> rejected.value();
      case Kind.Stored initial -> {
        String value = stored.get(mainName(name));
        yield value == null ? initial.initial() : value;
      }
    };
  }

  /** Subscribes to a stored numeric parameter. The listener is called now and on every change. */
  public void subscribe(String name, LongConsumer listener) {
    if (!(parameter(name).kind() instanceof Kind.Stored kind)) {
      throw new IllegalArgumentException(name + " is not a stored parameter");
    }
    listeners.put(name, listener);
    listener.accept(number(stored.getOrDefault(name, kind.initial())));
  }

  /** Whether there is such a parameter. */
  boolean exists(String name) {
    return byName.containsKey(name);
  }

  /** Resolves an alias of a parameter that is not cluster-wide. */
  String mainName(String name) {
    return mainNames.getOrDefault(name, name);
  }

  /** Whether CONFIG SET changes the parameter in the memory of a node. */
  boolean isInMemory(String name) {
    return scope(name) == Scope.NODE || parameter(name).kind() instanceof Kind.Stored;
  }

  /** Returns the whole value after a validated change, which may name only a part of it. */
  String valueAfter(SessionContext context, String name, String value) {
    return parameter(name).kind() instanceof Kind.Local local
        ? local.read().apply(local.write().apply(context.settings(), value))
        : value;
  }

  /** Returns all names, sorted. */
  List<String> names() {
    return List.copyOf(byName.keySet());
  }

  /** Whether the parameter is accepted but has no effect. */
  public static boolean isIgnored(String name) {
    return IgnoredParameters.reason(name) != null;
  }

  Scope scope(String name) {
    if (isIgnored(name)) {
      return Scope.IGNORED;
    }
    return switch (parameter(name).kind()) {
      case Kind.Shared shared -> Scope.CLUSTER;
      case Kind.Password password -> Scope.CLUSTER;
      case Kind.Local local -> name.equals("enable-debug-command") ? Scope.READ_ONLY : Scope.NODE;
      case Kind.Logging logging -> Scope.NODE;
      case Kind.Stored kept -> Scope.NODE;
      case Kind.Fixed fixed -> Scope.READ_ONLY;
      case Kind.Rejected rejected -> Scope.READ_ONLY;
    };
  }

  /** Returns the names of the parameters whose effective values a restart would undo. */
  List<String> lostOnRestart(SessionContext context) {
    return startupValues.keySet().stream()
        .filter(name -> !value(context, name).equals(startupValues.get(name)))
        .sorted()
        .toList();
  }

  /**
   * Validates a change, and logs the first change of a parameter that has no effect.
   *
   * @return the normalized value
   * @throws BadValue with Redis's error text
   */
  String check(SessionContext context, String name, String value) throws BadValue {
    Parameter parameter = parameter(name);
    if (parameter.kind() instanceof Kind.Rejected rejected) {
      if (!value.equals(rejected.value())) {
        throw new BadValue(rejected.reason());
      }
      return value;
    }
    if (scope(name) == Scope.READ_ONLY) {
      if (!value.equals(value(context, name))) {
        throw new BadValue("can't set immutable config");
      }
      return value;
    }
    String normalized =
        parameter.kind() instanceof Kind.Shared shared
            ? shared.setting().validate(value, context.router().table().view().featureLevel())
            : parameter.type().normalize(value);
    if (mainName(name).equals(MIN_REPLICAS)) {
      requireWithinQuorum(context.router().table().view(), number(normalized));
    }
    if (name.equals(MAX_CLIENTS)) {
      requireWithinOpenFiles(context.descriptors().plan(), number(normalized));
    }
    if (scope(name) == Scope.IGNORED && !normalized.equals(value(context, name))) {
      ignored.changed(name);
    }
    return normalized;
  }

  private static void requireWithinOpenFiles(DescriptorPlan plan, long clients) throws BadValue {
    if (clients > plan.maxClients()) {
      throw new BadValue(
          "The operating system is not able to handle the specified number of clients, try with "
              + plan.maxClients());
    }
  }

  /** Accepts only as many replicas as every write already reaches besides its leader. */
  private static void requireWithinQuorum(ClusterView view, long replicas) throws BadValue {
    int guaranteed =
        view.shards().stream().mapToInt(shard -> shard.replicas().size() / 2).min().orElse(0);
    if (replicas > guaranteed) {
      throw new BadValue(
          "argument must be between 0 and "
              + guaranteed
              + " inclusive, which a shard's quorum guarantees. Use WAIT for more replicas, or"
              + " CLIENT PAUSE to stop writes");
    }
  }

  /** Returns the parameter's name in the cluster metadata, or null if it is not cluster-wide. */
  @Nullable String sharedName(String name) {
    return parameter(name).kind() instanceof Kind.Shared shared ? shared.setting().name() : null;
  }

  /** Applies a change that has passed {@link #check} and is not cluster-wide. */
  void apply(SessionContext context, String name, String value) {
    if (scope(name) == Scope.NODE) {
      startupValues.putIfAbsent(name, value(context, name));
    }
    switch (parameter(name).kind()) {
      case Kind.Logging logging ->
          LogOutput.PROCESS.setLevel(LogLevel.valueOf(value.toUpperCase(Locale.ROOT)));
      case Kind.Password password ->
          throw new IllegalArgumentException(name + " is a cluster-wide parameter");
      case Kind.Local local -> context.settings(settings -> local.write().apply(settings, value));
      case Kind.Stored remembered -> {
        stored.put(mainName(name), value);
        LongConsumer listener = listeners.get(name);
        if (listener != null) {
          listener.accept(number(value));
        }
      }
      case Kind.Fixed fixed -> {}
      case Kind.Rejected rejected -> {}
      case Kind.Shared shared ->
          throw new IllegalArgumentException(name + " is a cluster-wide parameter");
    }
  }

  private Parameter parameter(String name) {
    Parameter parameter = byName.get(name);
    if (parameter == null) {
      throw new IllegalArgumentException("unknown parameter " + name);
    }
    return parameter;
  }

  private void local(
      String name,
      ValueSyntax type,
      Function<SessionSettings, String> read,
      BiFunction<SessionSettings, String, SessionSettings> write) {
    byName.put(name, new Parameter(type, new Kind.Local(read, write)));
  }

  private void sizeLog(
      String subject,
      Function<SessionSettings, SizeLogSettings> read,
      BiFunction<SessionSettings, SizeLogSettings, SessionSettings> write) {
    local(
        "commandlog-" + subject + "-larger-than",
        integer(-1, Long.MAX_VALUE),
        s -> "" + read.apply(s).thresholdBytes(),
        (s, v) -> write.apply(s, new SizeLogSettings(number(v), read.apply(s).maxLength())));
    local(
        "commandlog-large-" + subject + "-max-len",
        integer(0, INT_MAX),
        s -> "" + read.apply(s).maxLength(),
        (s, v) ->
            write.apply(s, new SizeLogSettings(read.apply(s).thresholdBytes(), (int) number(v))));
  }

  private void alias(String alias, String name) {
    byName.put(alias, parameter(name));
    mainNames.put(alias, name);
  }

  private void readOnly(String name, String value, String reason) {
    byName.put(
        name,
        new Parameter(
            text -> text, new Kind.Rejected(value, "can't set immutable config. " + reason)));
  }

  private void fixed(String name, String value) {
    byName.put(name, new Parameter(text -> text, new Kind.Fixed(value)));
  }

  private void stored(String name, ValueSyntax type, String initial) {
    byName.put(name, new Parameter(type, new Kind.Stored(initial)));
  }

  // ------------------------------------------------------------------ types

  private static long number(String normalized) {
    return Long.parseLong(normalized);
  }

  private static String percentiles(String value) throws BadValue {
    String[] tokens = value.isEmpty() ? new String[0] : value.split(" ", MAX_PERCENTILES + 1);
    for (int i = 0; i < tokens.length; i++) {
      double percent = Doubles.parse(Ascii.bytes(tokens[i]));
      if (Double.isNaN(percent) || i == MAX_PERCENTILES) {
        throw new BadValue("Invalid latency-tracking-info-percentiles parameters");
      }
      if (percent < 0 || percent > 100) {
        throw new BadValue(
            "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]");
      }
      tokens[i] = BigDecimal.valueOf(percent).stripTrailingZeros().toPlainString();
    }
    return String.join(" ", tokens);
  }

  /** Validates pairs of seconds and changes; an empty value disables saving. */
  private static String savePoints(String value) throws BadValue {
    String points = value.trim();
    String[] tokens = points.isEmpty() ? new String[0] : points.split(" +", -1);
    boolean pairs = tokens.length % 2 == 0;
    for (int i = 0; i < tokens.length && pairs; i++) {
      try {
        pairs = Long.parseLong(tokens[i]) >= (i % 2 == 0 ? 1 : 0);
      } catch (NumberFormatException e) {
        pairs = false;
      }
    }
    if (!pairs) {
      throw new BadValue("Invalid save parameters");
    }
    return String.join(" ", tokens);
  }

  private static String memoryOrPercent(String value) throws BadValue {
    String invalid = "argument must be a memory or percent value";
    if (!value.endsWith("%")) {
      return Long.toString(bytes(value, invalid));
    }
    try {
      long percent = Long.parseLong(value.substring(0, value.length() - 1));
      if (percent > 100) {
        throw new BadValue("percentage argument must be less or equal to 100");
      }
      if (percent < 0) {
        throw new BadValue(invalid);
      }
      return percent + "%";
    } catch (NumberFormatException e) {
      throw new BadValue(invalid);
    }
  }

  // ------------------------------------------------------------------ client-output-buffer-limit

  private static ClientType clientType(String token) {
    return switch (token.toLowerCase(Locale.ROOT)) {
      case "normal" -> ClientType.NORMAL;
      case "slave", "replica" -> ClientType.REPLICA;
      case "pubsub" -> ClientType.PUBSUB;
      default -> throw new IllegalArgumentException(token);
    };
  }

  private static String showOutputLimits(SessionSettings settings) {
    return Stream.of("normal", "slave", "pubsub")
        .map(token -> {
          OutputLimit limit = settings.outputLimit(clientType(token));
          return String.join(
              " ",
              token,
              Long.toString(limit.hardBytes()),
              Long.toString(limit.softBytes()),
              Long.toString(limit.softSeconds()));
        })
        .collect(Collectors.joining(" "));
  }

  private static String outputLimits(String value) throws BadValue {
    String[] tokens = value.trim().split(" +", -1);
    if (tokens.length % 4 != 0) {
      throw new BadValue("Wrong number of arguments in buffer limit configuration.");
    }
    for (int i = 0; i < tokens.length; i += 4) {
      if (!List.of("normal", "slave", "replica", "pubsub")
          .contains(tokens[i].toLowerCase(Locale.ROOT))) {
        throw new BadValue("Invalid client class specified in buffer limit configuration.");
      }
      String invalid = "Error in hard, soft or soft_seconds setting in buffer limit configuration.";
      bytes(tokens[i + 1], invalid);
      bytes(tokens[i + 2], invalid);
      try {
        if (Long.parseLong(tokens[i + 3]) < 0) {
          throw new BadValue(invalid);
        }
      } catch (NumberFormatException e) {
        throw new BadValue(invalid);
      }
    }
    return value;
  }

  private static SessionSettings setOutputLimits(SessionSettings settings, String value) {
    SessionSettings changed = settings;
    String[] tokens = value.trim().split(" +", -1);
    for (int i = 0; i < tokens.length; i += 4) {
      try {
        changed =
            changed.withOutputLimit(
                clientType(tokens[i]),
                new OutputLimit(
                    bytes(tokens[i + 1], ""),
                    bytes(tokens[i + 2], ""),
                    Long.parseLong(tokens[i + 3])));
      } catch (BadValue e) {
        throw new IllegalArgumentException(value, e);
      }
    }
    return changed;
  }
}
