package io.flotilla.node.config;

import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.Tag;
import org.snakeyaml.engine.v2.resolver.ScalarResolver;
import org.snakeyaml.engine.v2.schema.FailsafeSchema;

/**
 * A node's immutable settings, read once at startup.
 *
 * <p>The file is two-level YAML. All scalars are read as strings (no YAML numbers, dates or
 * yes/no), so only the key determines a value's type. All problems are reported together.
 * Cluster-wide settings are stored in the metadata group, not here.
 *
 * <p>Environment variables can replace the file, for example in containers: {@code
 * FLOTILLA_SET_LISTEN_CLIENT} sets {@code listen.client}. They are validated like the file and
 * override it. The prefix is reserved for settings, so that a misspelled variable is detected.
 */
public final class NodeConfig {
  private static final String VARIABLE_PREFIX = "FLOTILLA_SET_";

  /** Represents a missing value or YAML null; treated as if the key were absent. */
  private static final Object NULL_VALUE = new Object();

  /** Where {@link #read} found the settings. */
  private record Origin(Path file, Map<String, String> environment) {}

  private final String source;
  private final @Nullable Origin origin;
  private final Set<ConfigKey<?>> explicitKeys;
  private final Map<ConfigKey<?>, Object> values;

  private NodeConfig(
      String source, Map<ConfigKey<?>, Object> values, Set<ConfigKey<?>> explicitKeys) {
    this(source, null, values, explicitKeys);
  }

  private NodeConfig(
      String source,
      @Nullable Origin origin,
      Map<ConfigKey<?>, Object> values,
      Set<ConfigKey<?>> explicitKeys) {
    this.origin = origin;
    this.explicitKeys = explicitKeys;
    this.source = source;
    this.values = values;
  }

  /** Describes where the settings were read from, for messages. */
  public String source() {
    return source;
  }

  /** Reads a file, ignoring the environment. */
  public static NodeConfig read(Path file) throws ConfigException {
    return read(file, Map.of());
  }

  /** As {@link #read(Path, Map, MisplacedSettings)}, without advice for unknown names. */
  public static NodeConfig read(@Nullable Path file, Map<String, String> environment)
      throws ConfigException {
    return read(file, environment, MisplacedSettings.NONE);
  }

  /**
   * Reads the file, if any, and applies overrides from environment variables.
   *
   * @param environment the whole environment; unrelated variables are ignored
   */
  public static NodeConfig read(
      @Nullable Path file, Map<String, String> environment, MisplacedSettings misplaced)
      throws ConfigException {
    if (file == null) {
      return parse("the environment", "", null, environment, misplaced);
    }
    try {
      String source = file + (hasSettings(environment) ? " with the environment" : "");
      NodeConfig parsed = parse(source, TextFile.read(file), file, environment, misplaced);
      return new NodeConfig(
          source, new Origin(file, environment), parsed.values, parsed.explicitKeys);
    } catch (NoSuchFileException e) {
      throw new ConfigException(file.toString(), List.of("file not found"));
    } catch (CharacterCodingException e) {
      throw new ConfigException(file.toString(), List.of(String.valueOf(e.getMessage())));
    } catch (IOException e) {
      throw new ConfigException(file.toString(), List.of("cannot be read: " + e));
    }
  }

  /** Returns the settings that a restart would read now. Blocks. */
  public NodeConfig reread() throws ConfigException {
    return origin == null ? this : read(origin.file(), origin.environment());
  }

  /** Whether the environment contains any settings. */
  public static boolean hasSettings(Map<String, String> environment) {
    return environment.keySet().stream().anyMatch(name -> name.startsWith(VARIABLE_PREFIX));
  }

  /** Parses the content of a file; {@code source} identifies it in error messages. */
  public static NodeConfig parse(String source, String text) throws ConfigException {
    return parse(source, text, Map.of());
  }

  static NodeConfig parse(String source, String text, Map<String, String> environment)
      throws ConfigException {
    return parse(source, text, null, environment, MisplacedSettings.NONE);
  }

  private static NodeConfig parse(
      String source,
      String text,
      @Nullable Path file,
      Map<String, String> environment,
      MisplacedSettings misplaced)
      throws ConfigException {
    Object root;
    try {
      LoadSettings settings =
          LoadSettings.builder()
              .setLabel(source)
              .setSchema(new StringAndNullSchema())
              .setTagConstructors(Map.of(Tag.NULL, nullNode -> NULL_VALUE))
              .build();
      root = new Load(settings).loadFromString(text);
    } catch (YamlEngineException e) {
      throw new ConfigException(source, List.of("is not valid YAML: " + e.getMessage()));
    }
    List<String> problems = new ArrayList<>();
    Map<String, List<String>> found = new LinkedHashMap<>();
    if (root instanceof Map<?, ?> map) {
      flatten("", map, found, problems);
    } else if (!NULL_VALUE.equals(root)) { // null for a file that has only comments
      problems.add("is not a map of settings");
    }
    if (file != null) {
      ConfigPaths.locateFiles(found, file);
    }
    found.putAll(readVariables(environment, misplaced, problems));
    return of(source, found, misplaced, problems);
  }

  /** Resolves every scalar to a string, except the null forms that templates produce. */
  private static final class StringAndNullSchema extends FailsafeSchema {
    private static final Set<String> NULLS = Set.of("", "~", "null", "Null", "NULL");

    @Override
    public ScalarResolver getScalarResolver() {
      return (text, plain) -> plain && NULLS.contains(text) ? Tag.NULL : Tag.STR;
    }
  }

  /** Returns the name of a key's environment variable. */
  static String variable(ConfigKey<?> key) {
    return VARIABLE_PREFIX
        + key.name().replace('.', '_').replace('-', '_').toUpperCase(Locale.ROOT);
  }

  /** Returns the settings in the environment, by their names. */
  private static Map<String, List<String>> readVariables(
      Map<String, String> environment, MisplacedSettings misplaced, List<String> problems) {
    Map<String, String> unread = new TreeMap<>(environment);
    unread.keySet().removeIf(name -> !name.startsWith(VARIABLE_PREFIX));
    Map<String, List<String>> found = new LinkedHashMap<>();
    for (ConfigKey<?> key : ConfigKeys.all()) {
      String value = unread.remove(variable(key));
      if (value != null) {
        // Files saved on Windows end lines with CR.
        found.put(key.name(), split(key, value.strip()));
      }
    }
    Set<String> known =
        ConfigKeys.all().stream().map(NodeConfig::variable).collect(Collectors.toSet());
    for (String name : unread.keySet()) {
      String setting = name.substring(VARIABLE_PREFIX.length()).replace('_', '-');
      problems.add(
          "unknown variable " + name + "; " + hint(name, misplaced.advice(setting), known));
    }
    return found;
  }

  private static List<String> split(ConfigKey<?> key, String value) {
    if (!key.isList()) {
      return List.of(value);
    }
    return value.isEmpty() ? List.of() : List.of(value.split("\\s*,\\s*"));
  }

  private static void flatten(
      String prefix, Map<?, ?> map, Map<String, List<String>> found, List<String> problems) {
    for (Map.Entry<?, ?> entry : map.entrySet()) {
      String name = prefix + entry.getKey();
      switch (entry.getValue()) {
        case Map<?, ?> inner -> flatten(name + ".", inner, found, problems);
        case List<?> list -> {
          if (list.stream().allMatch(String.class::isInstance)) {
            found.put(name, list.stream().map(String.class::cast).toList());
          } else {
            problems.add(name + ": list elements must be plain strings");
          }
        }
        case Object nullNode when nullNode.equals(NULL_VALUE) -> found.put(name, List.of());
        case Object scalar -> found.put(name, elements(name, scalar.toString()));
      }
    }
  }

  /** Splits a list that is written as one scalar, as {@code flotilla config get} prints it. */
  private static List<String> elements(String name, String scalar) {
    boolean oneMember = scalar.matches("[^=]*=[^=,]*"); // Its name may contain a comma.
    return ConfigKeys.all().stream()
        .filter(key -> !oneMember && key.name().equals(name))
        .findAny()
        .map(key -> split(key, scalar))
        .orElse(List.of(scalar));
  }

  private static NodeConfig of(
      String source,
      Map<String, List<String>> found,
      MisplacedSettings misplaced,
      List<String> problems)
      throws ConfigException {
    Map<String, ConfigKey<?>> known = new HashMap<>();
    ConfigKeys.all().forEach(k -> known.put(k.name(), k));
    for (String name : found.keySet()) {
      if (!known.containsKey(name)) {
        String advice = misplaced.advice(name.substring(name.lastIndexOf('.') + 1));
        problems.add("unknown key " + name + "; " + hint(name, advice, known.keySet()));
      }
    }
    Map<ConfigKey<?>, Object> values = new HashMap<>();
    for (ConfigKey<?> key : ConfigKeys.all()) {
      List<String> configured = found.get(key.name());
      List<String> texts = configured == null || configured.isEmpty() ? null : configured;
      if (texts == null && key.defaultValue() == null) {
        problems.add(key + " is missing and has no default");
      } else if (texts != null && texts.size() != 1 && !key.isList()) {
        problems.add(key + " must be a single value, not a list");
      } else {
        try {
          values.put(
              key, Objects.requireNonNull(texts == null ? key.parseDefault() : key.parse(texts)));
        } catch (IllegalArgumentException e) {
          problems.add(key + ": " + e.getMessage());
        }
      }
    }
    NodeConfig config =
        new NodeConfig(
            source,
            values,
            ConfigKeys.all().stream()
                .filter(key -> !found.getOrDefault(key.name(), List.of()).isEmpty())
                .collect(Collectors.toSet()));
    if (problems.isEmpty()) {
      config.validate(problems);
    }
    if (!problems.isEmpty()) {
      throw new ConfigException(source, problems);
    }
    return config;
  }

  /** Whether the key was set explicitly, even if to its default value. */
  public boolean isSet(ConfigKey<?> key) {
    return explicitKeys.contains(key);
  }

  /** Returns the value of a setting. */
  @SuppressWarnings("unchecked") // stored from key.parse, which returns a T
  public <T> T of(ConfigKey<T> key) {
    return (T) Objects.requireNonNull(values.get(key));
  }

  /** Returns the value of a setting as it would be written in the file. */
  public String text(ConfigKey<?> key) {
    return switch (of(key)) {
      case List<?> list -> String.join(", ", list.stream().map(String::valueOf).toList());
      case Enum<?> constant -> constant.name().toLowerCase(Locale.ROOT);
      case OptionalInt number -> number.isEmpty() ? "auto" : Integer.toString(number.getAsInt());
      case Object value -> value.toString();
    };
  }

  /** Returns the advertised address, or the listen address if none is set. */
  public HostPort advertised(ConfigKey<HostPort> listen, ConfigKey<List<HostPort>> advertise) {
    List<HostPort> configured = of(advertise);
    return configured.isEmpty() ? of(listen) : configured.getFirst();
  }

  /** Like {@link #advertised}, for a port that can be off; empty if it is. */
  public Optional<HostPort> advertisedIfOn(
      ConfigKey<List<HostPort>> listen, ConfigKey<List<HostPort>> advertise) {
    return Stream.concat(of(advertise).stream(), of(listen).stream()).findFirst();
  }

  /** Returns the address of every port that the node listens on, by its setting. */
  public Map<ConfigKey<?>, HostPort> listeners() {
    Map<ConfigKey<?>, HostPort> listeners = new LinkedHashMap<>();
    for (ConfigKey<HostPort> key :
        List.of(
            ConfigKeys.LISTEN_CLIENT,
            ConfigKeys.LISTEN_RAFT,
            ConfigKeys.LISTEN_PEER,
            ConfigKeys.LISTEN_ADMIN,
            ConfigKeys.LISTEN_HTTP)) {
      listeners.put(key, of(key));
    }
    for (ConfigKey<List<HostPort>> key :
        List.of(ConfigKeys.LISTEN_PLAIN, ConfigKeys.LISTEN_SENTINEL, ConfigKeys.LISTEN_REPLICA)) {
      of(key).forEach(address -> listeners.put(key, address));
    }
    return listeners;
  }

  private void validate(List<String> problems) {
    if (of(ConfigKeys.NODE_NAME).isBlank()) {
      problems.add(ConfigKeys.NODE_NAME + " is blank");
    }
    validateEndpoint(ConfigKeys.LISTEN_CLIENT, ConfigKeys.ADVERTISE_CLIENT, problems);
    validateEndpoint(ConfigKeys.LISTEN_RAFT, ConfigKeys.ADVERTISE_RAFT, problems);
    validateEndpoint(ConfigKeys.LISTEN_PEER, ConfigKeys.ADVERTISE_PEER, problems);
    validateEndpoint(ConfigKeys.LISTEN_ADMIN, ConfigKeys.ADVERTISE_ADMIN, problems);
    validateEndpoint(ConfigKeys.LISTEN_HTTP, ConfigKeys.ADVERTISE_HTTP, problems);

    validatePlainPorts(problems);
    Map<Integer, ConfigKey<?>> ports = new HashMap<>();
    listeners()
        .forEach((key, address) -> {
          ConfigKey<?> other = ports.putIfAbsent(address.port(), key);
          if (other != null) {
            problems.add(other + " and " + key + " have the same port " + address.port());
          }
        });
    if (of(ConfigKeys.DISK_REFUSE_WRITES_PERCENT)
        > of(ConfigKeys.DISK_GIVE_UP_LEADERSHIP_PERCENT)) {
      problems.add(
          contradiction(
              ConfigKeys.DISK_REFUSE_WRITES_PERCENT,
              "must not exceed",
              ConfigKeys.DISK_GIVE_UP_LEADERSHIP_PERCENT));
    }
    if (of(ConfigKeys.RAFT_ELECTION_MIN_MILLIS) >= of(ConfigKeys.RAFT_ELECTION_MAX_MILLIS)) {
      problems.add(
          contradiction(
              ConfigKeys.RAFT_ELECTION_MIN_MILLIS,
              "must be less than",
              ConfigKeys.RAFT_ELECTION_MAX_MILLIS));
    }
    if (of(ConfigKeys.WRITE_DEADLINE_MILLIS) < of(ConfigKeys.RAFT_ELECTION_MAX_MILLIS)) {
      problems.add(
          contradiction(
                  ConfigKeys.WRITE_DEADLINE_MILLIS,
                  "must be at least",
                  ConfigKeys.RAFT_ELECTION_MAX_MILLIS)
              + ": otherwise every failover causes unknown outcomes");
    }
    if (!of(ConfigKeys.LISTEN_ADMIN).isLoopback() && of(ConfigKeys.ADMIN_TOKEN_FILE).isEmpty()) {
      problems.add(
          ConfigKeys.ADMIN_TOKEN_FILE
              + " is required when "
              + ConfigKeys.LISTEN_ADMIN
              + " "
              + of(ConfigKeys.LISTEN_ADMIN)
              + " is not loopback: otherwise anyone could stop the node");
    }
    if (of(ConfigKeys.ADMIN_TOKEN_FILE).isEmpty()) {
      for (ConfigKey<HostPort> port : List.of(ConfigKeys.LISTEN_RAFT, ConfigKeys.LISTEN_PEER)) {
        if (!of(port).isLoopback() && of(ConfigKeys.TLS_NODES) != TlsMode.REQUIRED) {
          problems.add(
              "%s %s is not loopback, so anyone could act as a node. Set %s, or set %s to required"
                  .formatted(port, of(port), ConfigKeys.ADMIN_TOKEN_FILE, ConfigKeys.TLS_NODES));
        }
      }
      if (of(ConfigKeys.PEERS_AUTHENTICATION) == PeerAuthentication.REQUIRED) {
        problems.add(
            ConfigKeys.PEERS_AUTHENTICATION
                + " is set to required, which needs "
                + ConfigKeys.ADMIN_TOKEN_FILE);
      }
      for (ConfigKey<String> file :
          List.of(ConfigKeys.ADMIN_SECOND_TOKEN_FILE, ConfigKeys.ADMIN_OPERATORS_FILE)) {
        if (!of(file).isEmpty()) {
          problems.add(file + " needs " + ConfigKeys.ADMIN_TOKEN_FILE);
        }
      }
    }
    members(problems);
    validateTls(problems);
  }

  private void validateTls(List<String> problems) {
    boolean nodes = of(ConfigKeys.TLS_NODES) != TlsMode.OFF;
    boolean clients = of(ConfigKeys.TLS_CLIENTS) != TlsMode.OFF;
    for (ConfigKey<String> file :
        List.of(ConfigKeys.TLS_CERTIFICATE_FILE, ConfigKeys.TLS_KEY_FILE)) {
      if ((nodes || clients || of(ConfigKeys.TLS_HTTP)) && of(file).isEmpty()) {
        problems.add(file + " is required when TLS is enabled");
      }
    }
    if (nodes && of(ConfigKeys.TLS_CA_FILE).isEmpty()) {
      problems.add(ConfigKeys.TLS_NODES + " needs " + ConfigKeys.TLS_CA_FILE);
    }
    if (nodes && of(ConfigKeys.RAFT_TRANSPORT) == RaftTransport.GRPC) {
      problems.add(
          ConfigKeys.TLS_NODES
              + " needs "
              + ConfigKeys.RAFT_TRANSPORT
              + " links: grpc is not encrypted");
    }
    if (of(ConfigKeys.TLS_AUTH_CLIENTS_USER) != CertificateUser.OFF
        && of(ConfigKeys.TLS_AUTH_CLIENTS) == ClientCertificates.NO) {
      problems.add(ConfigKeys.TLS_AUTH_CLIENTS_USER + " needs " + ConfigKeys.TLS_AUTH_CLIENTS);
    }
    if (of(ConfigKeys.TLS_AUTH_CLIENTS) != ClientCertificates.NO
        && (!clients || of(ConfigKeys.TLS_CLIENT_CA_FILE).isEmpty())) {
      problems.add(
          ConfigKeys.TLS_AUTH_CLIENTS
              + " needs "
              + ConfigKeys.TLS_CLIENTS
              + " and "
              + ConfigKeys.TLS_CLIENT_CA_FILE);
    }
  }

  private void members(List<String> problems) {
    List<InitialMember> members = of(ConfigKeys.CLUSTER_MEMBERS);
    if (members.isEmpty()) {
      return;
    }
    Set<String> names = new HashSet<>();
    Set<HostPort> admins = new HashSet<>();
    for (InitialMember member : members) {
      if (!names.add(member.name()) || !admins.add(member.admin())) {
        problems.add(ConfigKeys.CLUSTER_MEMBERS + " lists " + member + " twice");
      }
    }
    String self = of(ConfigKeys.NODE_NAME);
    HostPort admin = advertised(ConfigKeys.LISTEN_ADMIN, ConfigKeys.ADVERTISE_ADMIN);
    if (!names.contains(self)) {
      boolean lookAlike = names.stream().map(NodeConfig::toNfc).anyMatch(toNfc(self)::equals);
      problems.add(
          ConfigKeys.NODE_NAME
              + " "
              + self
              + " is not in "
              + ConfigKeys.CLUSTER_MEMBERS
              + " "
              + members
              + (lookAlike
                  ? ": a member name looks the same, but encodes its accents differently; copy that name"
                  : ""));
    } else if (!members.contains(new InitialMember(self, admin))) {
      problems.add(
          ConfigKeys.CLUSTER_MEMBERS
              + " lists "
              + self
              + " with an admin endpoint that differs from "
              + (of(ConfigKeys.ADVERTISE_ADMIN).isEmpty()
                  ? ConfigKeys.LISTEN_ADMIN
                  : ConfigKeys.ADVERTISE_ADMIN)
              + " "
              + admin);
    }
    if (of(ConfigKeys.CLUSTER_REPLICAS) > members.size()) {
      problems.add(
          ConfigKeys.CLUSTER_REPLICAS
              + " "
              + of(ConfigKeys.CLUSTER_REPLICAS)
              + " exceeds the number of "
              + ConfigKeys.CLUSTER_MEMBERS
              + ", "
              + members.size());
    }
    boolean remote = members.stream().anyMatch(m -> !m.admin().isLoopback());
    if (remote && of(ConfigKeys.LISTEN_ADMIN).isLoopback()) {
      problems.add(
          ConfigKeys.LISTEN_ADMIN
              + " "
              + of(ConfigKeys.LISTEN_ADMIN)
              + " is loopback, but "
              + ConfigKeys.CLUSTER_MEMBERS
              + " includes other hosts, which must reach it to form the cluster");
    }
  }

  private static String toNfc(String name) {
    return Normalizer.normalize(name, Normalizer.Form.NFC);
  }

  private void validatePlainPorts(List<String> problems) {
    validateOptionalEndpoint(ConfigKeys.LISTEN_PLAIN, ConfigKeys.ADVERTISE_PLAIN, problems);
    validateOptionalEndpoint(ConfigKeys.LISTEN_SENTINEL, ConfigKeys.ADVERTISE_SENTINEL, problems);
    validateOptionalEndpoint(ConfigKeys.LISTEN_REPLICA, ConfigKeys.ADVERTISE_REPLICA, problems);
    for (var listen : List.of(ConfigKeys.LISTEN_SENTINEL, ConfigKeys.LISTEN_REPLICA)) {
      if (!of(listen).isEmpty() && of(ConfigKeys.LISTEN_PLAIN).isEmpty()) {
        problems.add(listen + " needs " + ConfigKeys.LISTEN_PLAIN);
      }
    }
    List<String> names = of(ConfigKeys.SENTINEL_NAMES);
    if (new HashSet<>(names).size() < names.size()) {
      problems.add(ConfigKeys.SENTINEL_NAMES + " lists a name twice");
    }
  }

  private void validateOptionalEndpoint(
      ConfigKey<List<HostPort>> listen,
      ConfigKey<List<HostPort>> advertise,
      List<String> problems) {
    if (!of(listen).isEmpty()) {
      validateEndpoint(listen, of(listen).getFirst(), advertise, problems);
    } else if (!of(advertise).isEmpty()) {
      problems.add(advertise + " needs " + listen);
    }
  }

  private void validateEndpoint(
      ConfigKey<HostPort> listen, ConfigKey<List<HostPort>> advertise, List<String> problems) {
    validateEndpoint(listen, of(listen), advertise, problems);
  }

  private void validateEndpoint(
      ConfigKey<?> listen,
      HostPort address,
      ConfigKey<List<HostPort>> advertise,
      List<String> problems) {
    List<HostPort> configured = of(advertise);
    if (configured.isEmpty() && address.isWildcard()) {
      problems.add(
          listen + " " + address + " is a wildcard address, so " + advertise + " must be set");
    } else if (!configured.isEmpty() && configured.getFirst().isWildcard()) {
      problems.add(advertise + " " + configured.getFirst() + " must not be a wildcard address");
    }
  }

  private String contradiction(ConfigKey<?> a, String relation, ConfigKey<?> b) {
    return a + " " + of(a) + " " + relation + " " + b + " " + of(b);
  }

  private static String hint(String name, @Nullable String advice, Set<String> known) {
    return advice != null ? advice : "closest match: " + nearest(name, known);
  }

  private static String nearest(String name, Set<String> known) {
    String best = "";
    int bestDistance = Integer.MAX_VALUE;
    for (String each : new TreeSet<>(known)) {
      int d = distance(name, each);
      if (d < bestDistance) {
        bestDistance = d;
        best = each;
      }
    }
    return best;
  }

  /** Returns the Levenshtein distance. */
  private static int distance(String a, String b) {
    int[] row = new int[b.length() + 1];
    for (int j = 0; j <= b.length(); j++) {
      row[j] = j;
    }
    for (int i = 1; i <= a.length(); i++) {
      int diagonal = row[0];
      row[0] = i;
      for (int j = 1; j <= b.length(); j++) {
        int above = row[j];
        int change = diagonal + (a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1);
        row[j] = Math.min(change, Math.min(row[j - 1], above) + 1);
        diagonal = above;
      }
    }
    return row[b.length()];
  }

  /** Returns the content of the file that a setting names, or an empty string if it names none. */
  public String fileText(ConfigKey<String> key) throws ConfigException {
    String file = of(key);
    try {
      return file.isEmpty() ? "" : TextFile.read(ConfigPaths.parse(file));
    } catch (IllegalArgumentException | IOException e) {
      throw new ConfigException(file, List.of(key + " names a file that cannot be read: " + e));
    }
  }

  /** Returns the first line of the file that a setting names, or null if it names none. */
  public @Nullable String secret(ConfigKey<String> key) throws ConfigException {
    String file = of(key);
    if (file.isEmpty()) {
      return null;
    }
    String line = fileText(key).lines().findFirst().orElse("").strip();
    if (line.isEmpty()) {
      throw new ConfigException(file, List.of(key + " names a file whose first line is empty"));
    }
    boolean token =
        key.equals(ConfigKeys.ADMIN_TOKEN_FILE) || key.equals(ConfigKeys.ADMIN_SECOND_TOKEN_FILE);
    if (token && !line.chars().allMatch(c -> c >= ' ' && c < 0x7f)) {
      throw new ConfigException(
          file,
          List.of(
              key
                  + " names a file whose first line is not printable ASCII, so callers could not"
                  + " send it as a token"));
    }
    return line;
  }

  /** Like {@link #secret}, but also null if the file is missing or blank. */
  public @Nullable String optionalSecret(ConfigKey<String> key) throws ConfigException {
    return optionalText(key).isBlank() ? null : secret(key);
  }

  /** The text of the file that a setting names; empty without the setting or the file. */
  public String optionalText(ConfigKey<String> key) throws ConfigException {
    try {
      if (of(key).isEmpty() || Files.notExists(ConfigPaths.parse(of(key)))) {
        return "";
      }
    } catch (IllegalArgumentException e) {
      throw new ConfigException(of(key), List.of(key + " is not a valid path: " + e.getMessage()));
    }
    return fileText(key);
  }
}
