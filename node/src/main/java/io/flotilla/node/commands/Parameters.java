package io.flotilla.node.commands;

import io.flotilla.node.placement.PlacementSetting;
import io.flotilla.node.session.ClientMemoryLimit;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.Front;
import io.flotilla.node.session.MatchBudget;
import io.flotilla.node.session.OutputLimit;
import io.flotilla.node.session.SessionSettings;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.keyspace.EvictionPolicy;
import io.flotilla.statemachine.keyspace.KeyEventChoice;
import java.math.BigDecimal;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The parameters of CONFIG, by Redis's names: what each one's values are, and what a change of it
 * means here.
 *
 * <p>Four sorts. <i>Shared</i> ones decide what commands answer, so they are the whole cluster's: a
 * change is committed by the metadata group and reaches every shard as a log entry. <i>Local</i>
 * ones are this node's sessions'. <i>Fixed</i> ones tell what Flotilla always does, or what only
 * the node's file can change. <i>Kept</i> ones tune what Flotilla does not have; they are
 * remembered so that tools which set them go on, and change nothing, unless a feature {@link
 * #follow}s them.
 *
 * <p>Any thread.
 */
public final class Parameters {
  private static final long INT_MAX = Integer.MAX_VALUE;

  /** INFO works each out for every command. */
  private static final int MAX_PERCENTILES = 100;

  /** What a value may be; answers its normal form, or throws with Redis's words. */
  private interface Type {
    String normal(String value) throws BadValue;
  }

  static final class BadValue extends Exception {
    private static final long serialVersionUID = 1L;

    BadValue(String message) {
      super(message, null, false, false);
    }
  }

  private sealed interface Sort {
    /** Of the whole cluster; what stands if nothing is set goes by the feature level. */
    record Shared(String sharedName, IntFunction<String> initial) implements Sort {}

    /** Of this node's sessions. */
    record Local(
        Function<SessionSettings, String> read,
        BiFunction<SessionSettings, String, SessionSettings> write)
        implements Sort {}

    /** Never changed by CONFIG SET. */
    record Fixed(String value) implements Sort {}

    /** Remembered, without effect. */
    record Kept(String initial) implements Sort {}

    /** As {@link Fixed}, and refused in words of its own. */
    record Refused(String value, String why) implements Sort {}
  }

  private record Parameter(Type type, Sort sort) {}

  /** Told only to who names them, as in Redis. */
  private static final Set<String> HIDDEN = Set.of("key-load-delay");

  private final Map<String, Parameter> byName = new TreeMap<>();
  private final Map<String, String> kept = new ConcurrentHashMap<>();
  private final Map<String, LongConsumer> followers = new ConcurrentHashMap<>();

  /**
   * The parameters of a node.
   *
   * @param host where it listens
   * @param port where it listens for clients
   * @param directory where it keeps its data
   * @param maxBulkBytes the longest argument that it takes
   */
  public Parameters(String host, int port, String directory, long maxBulkBytes) {
    shared(
        "hash-max-listpack-entries",
        "hash-max-ziplist-entries",
        integer(0, Long.MAX_VALUE),
        level -> Integer.toString(EncodingLimits.defaultHashEntries(level)));
    shared("hash-max-listpack-value", "hash-max-ziplist-value", memory(0), "64");
    shared(
        "list-max-listpack-size",
        "list-max-ziplist-size",
        integer(Integer.MIN_VALUE, INT_MAX),
        "-2");
    shared("list-compress-depth", null, integer(0, INT_MAX), "0");
    shared("set-max-intset-entries", null, integer(0, Long.MAX_VALUE), "512");
    shared("set-max-listpack-entries", null, integer(0, Long.MAX_VALUE), "128");
    shared("set-max-listpack-value", null, memory(0), "64");
    shared(
        "zset-max-listpack-entries", "zset-max-ziplist-entries", integer(0, Long.MAX_VALUE), "128");
    shared("zset-max-listpack-value", "zset-max-ziplist-value", memory(0), "64");
    shared("stream-node-max-bytes", null, memory(0), "4096");
    shared("stream-node-max-entries", null, integer(0, Long.MAX_VALUE), "100");
    shared("hll-sparse-max-bytes", null, memory(0), "3000");
    shared(KeyEventChoice.SETTING, null, Parameters::keyEvents, "");
    shared("maxmemory", null, memory(0), "0");
    shared("maxmemory-samples", null, integer(1, INT_MAX), "5");
    shared("lfu-log-factor", null, integer(0, INT_MAX), "10");
    shared("lfu-decay-time", null, integer(0, INT_MAX), "1");
    shared(
        Meter.MAX_STEPS_SETTING,
        null,
        integer(Meter.LOWEST_MAX_STEPS, Meter.HIGHEST_MAX_STEPS),
        Long.toString(Meter.DEFAULT_MAX_STEPS));
    shared("protected-mode", null, YES_NO, "no"); // new clusters have it set
    shared(PlacementSetting.REBUILD_AFTER, integer(0, INT_MAX));
    shared(PlacementSetting.BALANCE_BY, choice("off", "slots", "keys", "bytes", "load"));
    shared(PlacementSetting.BALANCE_BUDGET, memory(0));
    shared(
        "maxmemory-policy",
        null,
        choice(Stream.of(EvictionPolicy.values()).map(EvictionPolicy::word).toArray(String[]::new)),
        "noeviction");

    local("requirepass", value -> value, SessionSettings::password, SessionSettings::withPassword);
    local(
        "maxclients",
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
        "client-output-buffer-limit",
        Parameters::outputLimits,
        Parameters::showOutputLimits,
        Parameters::setOutputLimits);
    local(
        "maxmemory-clients",
        Parameters::memoryOrPercent,
        s -> s.clientMemoryLimit().toString(),
        (s, v) -> s.withClientMemoryLimit(ClientMemoryLimit.parse(v)));
    local(
        "flotilla-replica-reads",
        choice("stale", "linearizable"),
        s -> s.linearizableReplicaReads() ? "linearizable" : "stale",
        (s, v) -> s.withLinearizableReplicaReads(v.equals("linearizable")));
    byName.put(
        "enable-debug-command",
        new Parameter(
            value -> value,
            new Sort.Local(s -> s.debugCommand().name().toLowerCase(Locale.ROOT), (s, v) -> s)));

    byName.put(
        "port",
        new Parameter(
            value -> value,
            new Sort.Refused(
                "" + port,
                "Unable to listen on this port: it is listen.client of the node's file")));
    fixed("bind", host);
    fixed("dir", directory);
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

    kept("save", Parameters::savePoints, "");
    kept("stop-writes-on-bgsave-error", YES_NO, "yes");
    kept("repl-backlog-size", memory(1), "1048576");
    kept("key-load-delay", integer(Integer.MIN_VALUE, INT_MAX), "0");
    kept("tcp-keepalive", integer(0, INT_MAX), "300");
    kept("maxmemory-eviction-tenacity", integer(0, 100), "10");
    kept("hz", integer(1, 500), "10");
    kept("dynamic-hz", YES_NO, "yes");
    kept("latency-monitor-threshold", integer(0, Long.MAX_VALUE), "0");
    kept("latency-tracking", YES_NO, "yes");
    kept("latency-tracking-info-percentiles", Parameters::percentiles, "50 99 99.9");
    kept("lazyfree-lazy-eviction", YES_NO, "no");
    kept("lazyfree-lazy-expire", YES_NO, "no");
    kept("lazyfree-lazy-server-del", YES_NO, "no");
    kept("lazyfree-lazy-user-del", YES_NO, "no");
    kept("lazyfree-lazy-user-flush", YES_NO, "no");
    kept("active-expire-effort", integer(1, 10), "1");
    kept("activerehashing", YES_NO, "yes");
    kept("activedefrag", YES_NO, "no");
    kept("lua-time-limit", integer(0, Long.MAX_VALUE), "5000");
    kept("busy-reply-threshold", integer(0, Long.MAX_VALUE), "5000");
    kept("min-replicas-to-write", integer(0, INT_MAX), "0");
    kept("min-replicas-max-lag", integer(0, INT_MAX), "10");
    kept("min-slaves-to-write", integer(0, INT_MAX), "0");
    kept("cluster-node-timeout", integer(0, Long.MAX_VALUE), "15000");
    kept("cluster-allow-reads-when-down", YES_NO, "no");
    kept("loglevel", choice("debug", "verbose", "notice", "warning", "nothing"), "notice");
    kept("tracking-table-max-keys", integer(0, Long.MAX_VALUE), "1000000");
    kept("client-query-buffer-limit", memory(1 << 20), "1073741824");
    kept("list-max-ziplist-entries", integer(0, Long.MAX_VALUE), "512");
  }

  // ------------------------------------------------------------------ reading and changing

  /**
   * The parameters that any of the patterns names, with their values. As in Redis a name that is
   * given without wildcards is told as it was given.
   */
  Map<String, String> matching(Front front, List<String> patterns, MatchBudget budget) {
    Map<String, String> found = new TreeMap<>();
    for (String pattern : patterns) {
      if (byName.containsKey(pattern.toLowerCase(Locale.ROOT))) {
        found.put(pattern, value(front, pattern.toLowerCase(Locale.ROOT)));
        continue;
      }
      Predicate<String> wanted = Patterns.of(pattern, budget);
      for (String name : byName.keySet()) {
        if (!HIDDEN.contains(name) && wanted.test(name)) {
          found.put(name, value(front, name));
        }
      }
    }
    return found;
  }

  /** The value of a parameter. */
  String value(Front front, String name) {
    Parameter parameter = byName.get(name);
    if (parameter == null) {
      throw new IllegalArgumentException("no parameter " + name);
    }
    return switch (parameter.sort()) {
      case Sort.Shared shared -> {
        String value = front.router().table().view().settings().values().get(shared.sharedName());
        yield value == null
            ? shared.initial().apply(front.router().table().view().featureLevel())
            : value;
      }
      case Sort.Local local -> local.read().apply(front.settings());
      case Sort.Fixed fixed -> fixed.value();
      case Sort.Refused refused -> refused.value();
      case Sort.Kept initial -> {
        String value = kept.get(name);
        yield value == null ? initial.initial() : value;
      }
    };
  }

  /** Tells a feature the value of a kept number: now, and whenever it is set. */
  public void follow(String name, LongConsumer follower) {
    if (!(parameter(name).sort() instanceof Sort.Kept sort)) {
      throw new IllegalArgumentException(name + " is not kept here");
    }
    followers.put(name, follower);
    follower.accept(number(kept.getOrDefault(name, sort.initial())));
  }

  /** Whether there is such a parameter. */
  boolean exists(String name) {
    return byName.containsKey(name);
  }

  /**
   * Checks a change.
   *
   * @return the value's normal form
   * @throws BadValue in Redis's words
   */
  String check(Front front, String name, String value) throws BadValue {
    Parameter parameter = parameter(name);
    if (parameter.sort() instanceof Sort.Refused refused) {
      if (!value.equals(refused.value())) {
        throw new BadValue(refused.why());
      }
      return value;
    }
    boolean fixed = parameter.sort() instanceof Sort.Fixed || name.equals("enable-debug-command");
    if (fixed) {
      if (!value.equals(value(front, name))) {
        throw new BadValue("can't set immutable config");
      }
      return value;
    }
    String normal = parameter.type().normal(value);
    int level = front.router().table().view().featureLevel();
    if (name.equals(Meter.MAX_STEPS_SETTING) && level < FeatureLevel.ENTRY_BUDGET) {
      throw new BadValue(
          "it needs feature level "
              + FeatureLevel.ENTRY_BUDGET
              + ", and the cluster is at level "
              + level
              + "; run 'flotilla upgrade finalize' first");
    }
    return normal;
  }

  /** The name under which the cluster knows the parameter; null if it is no shared one. */
  @Nullable String sharedName(String name) {
    return parameter(name).sort() instanceof Sort.Shared shared ? shared.sharedName() : null;
  }

  /** Makes a change that {@link #check} has passed and that is not the cluster's. */
  void apply(Front front, String name, String value) {
    switch (parameter(name).sort()) {
      case Sort.Local local -> front.settings(settings -> local.write().apply(settings, value));
      case Sort.Kept remembered -> {
        kept.put(name, value);
        LongConsumer follower = followers.get(name);
        if (follower != null) {
          follower.accept(number(value));
        }
      }
      case Sort.Fixed fixed -> {}
      case Sort.Refused refused -> {}
      case Sort.Shared shared -> throw new IllegalArgumentException(name + " is the cluster's");
    }
  }

  /**
   * The parameters that the whole cluster shares, by the names under which it keeps them, with what
   * stands if nothing is set.
   */
  public Map<String, String> shared(int featureLevel) {
    Map<String, String> shared = new TreeMap<>();
    for (Parameter parameter : byName.values()) {
      if (parameter.sort() instanceof Sort.Shared s) {
        shared.put(s.sharedName(), s.initial().apply(featureLevel));
      }
    }
    return shared;
  }

  /**
   * A value for a parameter in the form that is kept: 1024 for 1kb.
   *
   * @throws IllegalArgumentException with what is wrong with it
   */
  public String normal(Front front, String name, String value) {
    try {
      return check(front, name, value);
    } catch (BadValue wrong) {
      throw new IllegalArgumentException(wrong.getMessage(), wrong);
    }
  }

  private Parameter parameter(String name) {
    Parameter parameter = byName.get(name);
    if (parameter == null) {
      throw new IllegalArgumentException("no parameter " + name);
    }
    return parameter;
  }

  private void shared(PlacementSetting setting, Type type) {
    shared(setting.key, null, type, setting.initial);
  }

  private void shared(String name, @Nullable String olderName, Type type, String initial) {
    shared(name, olderName, type, level -> initial);
  }

  private void shared(
      String name, @Nullable String olderName, Type type, IntFunction<String> initial) {
    Parameter parameter = new Parameter(type, new Sort.Shared(name, initial));
    byName.put(name, parameter);
    if (olderName != null) {
      byName.put(olderName, parameter);
    }
  }

  private void local(
      String name,
      Type type,
      Function<SessionSettings, String> read,
      BiFunction<SessionSettings, String, SessionSettings> write) {
    byName.put(name, new Parameter(type, new Sort.Local(read, write)));
  }

  private void fixed(String name, String value) {
    byName.put(name, new Parameter(text -> text, new Sort.Fixed(value)));
  }

  private void kept(String name, Type type, String initial) {
    byName.put(name, new Parameter(type, new Sort.Kept(initial)));
  }

  // ------------------------------------------------------------------ types

  private static final Type YES_NO =
      value ->
          switch (value.toLowerCase(Locale.ROOT)) {
            case "yes" -> "yes";
            case "no" -> "no";
            default -> throw new BadValue("argument must be 'yes' or 'no'");
          };

  private static long number(String normal) {
    return Long.parseLong(normal);
  }

  private static Type integer(long min, long max) {
    return value -> {
      long number;
      try {
        number = Long.parseLong(value);
      } catch (NumberFormatException e) {
        throw new BadValue("argument couldn't be parsed into an integer");
      }
      return inBounds(number, min, max);
    };
  }

  private static String inBounds(long number, long min, long max) throws BadValue {
    if (number < min || number > max) {
      throw new BadValue("argument must be between " + min + " and " + max + " inclusive");
    }
    return Long.toString(number);
  }

  private static Type memory(long min) {
    return value -> inBounds(bytes(value, "argument must be a memory value"), min, Long.MAX_VALUE);
  }

  /** Redis's notation of memory: 1k is a thousand, 1kb is 1024. */
  private static long bytes(String value, String otherwise) throws BadValue {
    int digits = 0;
    while (digits < value.length() && Character.isDigit(value.charAt(digits))) {
      digits++;
    }
    if (digits == 0 || digits > 18) {
      throw new BadValue(otherwise);
    }
    long unit =
        switch (value.substring(digits).toLowerCase(Locale.ROOT)) {
          case "", "b" -> 1;
          case "k" -> 1000;
          case "kb" -> 1L << 10;
          case "m" -> 1000_000;
          case "mb" -> 1L << 20;
          case "g" -> 1000_000_000;
          case "gb" -> 1L << 30;
          default -> throw new BadValue(otherwise);
        };
    long number = Long.parseLong(value.substring(0, digits));
    if (number > Long.MAX_VALUE / unit) {
      throw new BadValue(otherwise);
    }
    return number * unit;
  }

  private static String keyEvents(String value) throws BadValue {
    KeyEventChoice choice = KeyEventChoice.maybeOf(value);
    if (choice == null) {
      throw new BadValue("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
    }
    return choice.shown();
  }

  private static String percentiles(String value) throws BadValue {
    String[] words = value.isEmpty() ? new String[0] : value.split(" ", MAX_PERCENTILES + 1);
    for (int i = 0; i < words.length; i++) {
      double percent = Doubles.parse(Ascii.bytes(words[i]));
      if (Double.isNaN(percent) || i == MAX_PERCENTILES) {
        throw new BadValue("Invalid latency-tracking-info-percentiles parameters");
      }
      if (percent < 0 || percent > 100) {
        throw new BadValue(
            "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]");
      }
      words[i] = BigDecimal.valueOf(percent).stripTrailingZeros().toPlainString();
    }
    return String.join(" ", words);
  }

  /** Pairs of seconds and changes; nothing for never. */
  private static String savePoints(String value) throws BadValue {
    String points = value.trim();
    String[] words = points.isEmpty() ? new String[0] : points.split(" +", -1);
    boolean pairs = words.length % 2 == 0;
    for (int i = 0; i < words.length && pairs; i++) {
      try {
        pairs = Long.parseLong(words[i]) >= (i % 2 == 0 ? 1 : 0);
      } catch (NumberFormatException e) {
        pairs = false;
      }
    }
    if (!pairs) {
      throw new BadValue("Invalid save parameters");
    }
    return String.join(" ", words);
  }

  private static String memoryOrPercent(String value) throws BadValue {
    String wrong = "argument must be a memory or percent value";
    if (!value.endsWith("%")) {
      return inBounds(bytes(value, wrong), 0, Long.MAX_VALUE);
    }
    try {
      long percent = Long.parseLong(value.substring(0, value.length() - 1));
      if (percent > 100) {
        throw new BadValue("percentage argument must be less or equal to 100");
      }
      if (percent < 0) {
        throw new BadValue(wrong);
      }
      return percent + "%";
    } catch (NumberFormatException e) {
      throw new BadValue(wrong);
    }
  }

  private static Type choice(String... words) {
    return value -> {
      String word = value.toLowerCase(Locale.ROOT);
      if (!List.of(words).contains(word)) {
        throw new BadValue("argument(s) must be one of the following: " + String.join(", ", words));
      }
      return word;
    };
  }

  // ------------------------------------------------------------------ client-output-buffer-limit

  private static ClientType limited(String word) {
    return switch (word.toLowerCase(Locale.ROOT)) {
      case "normal" -> ClientType.NORMAL;
      case "slave", "replica" -> ClientType.REPLICA;
      case "pubsub" -> ClientType.PUBSUB;
      default -> throw new IllegalArgumentException(word);
    };
  }

  private static String showOutputLimits(SessionSettings settings) {
    return Stream.of("normal", "slave", "pubsub")
        .map(word -> {
          OutputLimit limit = settings.outputLimit(limited(word));
          return String.join(
              " ",
              word,
              Long.toString(limit.hardBytes()),
              Long.toString(limit.softBytes()),
              Long.toString(limit.softSeconds()));
        })
        .collect(Collectors.joining(" "));
  }

  private static String outputLimits(String value) throws BadValue {
    String[] words = value.trim().split(" +", -1);
    if (words.length % 4 != 0) {
      throw new BadValue("Wrong number of arguments in buffer limit configuration.");
    }
    for (int i = 0; i < words.length; i += 4) {
      if (!List.of("normal", "slave", "replica", "pubsub")
          .contains(words[i].toLowerCase(Locale.ROOT))) {
        throw new BadValue("Invalid client class specified in buffer limit configuration.");
      }
      String wrong = "Error in hard, soft or soft_seconds setting in buffer limit configuration.";
      bytes(words[i + 1], wrong);
      bytes(words[i + 2], wrong);
      try {
        if (Long.parseLong(words[i + 3]) < 0) {
          throw new BadValue(wrong);
        }
      } catch (NumberFormatException e) {
        throw new BadValue(wrong);
      }
    }
    return value;
  }

  private static SessionSettings setOutputLimits(SessionSettings settings, String value) {
    SessionSettings changed = settings;
    String[] words = value.trim().split(" +", -1);
    for (int i = 0; i < words.length; i += 4) {
      try {
        changed =
            changed.withOutputLimit(
                limited(words[i]),
                new OutputLimit(
                    bytes(words[i + 1], ""),
                    bytes(words[i + 2], ""),
                    Long.parseLong(words[i + 3])));
      } catch (BadValue e) {
        throw new IllegalArgumentException(value, e);
      }
    }
    return changed;
  }
}
