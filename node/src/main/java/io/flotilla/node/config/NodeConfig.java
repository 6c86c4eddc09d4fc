package io.flotilla.node.config;

import java.io.IOException;
import java.nio.charset.CharacterCodingException;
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
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.Tag;
import org.snakeyaml.engine.v2.resolver.ScalarResolver;
import org.snakeyaml.engine.v2.schema.FailsafeSchema;

/**
 * A node's settings, read once at its start and never changed.
 *
 * <p>The file is YAML of two levels. It is read as text only (no YAML numbers, dates or yes/no), so
 * a value means what its key says and nothing else. All problems are told at once. What the cluster
 * shares is not here: the metadata group keeps it.
 *
 * <p>Where a file is not at hand, as in containers, environment variables do: {@code
 * FLOTILLA_SET_LISTEN_CLIENT} is {@code listen.client}. They are as strict as the file, and win
 * over it. The prefix is theirs alone, so that a misspelt one is seen.
 */
public final class NodeConfig {
  private static final String VARIABLE_PREFIX = "FLOTILLA_SET_";

  /** What a key without a value has, or one with YAML's null: the same as if it were not there. */
  private static final Object NOTHING = new Object();

  private final String source;
  private final Set<Key<?>> given;
  private final Map<Key<?>, Object> values;

  private NodeConfig(String source, Map<Key<?>, Object> values, Set<Key<?>> given) {
    this.given = given;
    this.source = source;
    this.values = values;
  }

  /** What the settings were read from, for people. */
  public String source() {
    return source;
  }

  /** Reads a file, and nothing else. */
  public static NodeConfig read(Path file) throws ConfigException {
    return read(file, Map.of());
  }

  /**
   * Reads a file, where there is one, and the environment's variables, which win.
   *
   * @param environment all of it; what is not about settings is not looked at
   */
  public static NodeConfig read(@Nullable Path file, Map<String, String> environment)
      throws ConfigException {
    if (file == null) {
      return parse("the environment", "", environment);
    }
    try {
      String source = file + (isIn(environment) ? " with the environment" : "");
      return parse(source, TextFile.read(file), environment);
    } catch (NoSuchFileException e) {
      throw new ConfigException(file.toString(), List.of("there is no such file"));
    } catch (CharacterCodingException e) {
      throw new ConfigException(file.toString(), List.of(String.valueOf(e.getMessage())));
    } catch (IOException e) {
      throw new ConfigException(file.toString(), List.of("cannot be read: " + e));
    }
  }

  /** Whether an environment has any settings. */
  public static boolean isIn(Map<String, String> environment) {
    return environment.keySet().stream().anyMatch(name -> name.startsWith(VARIABLE_PREFIX));
  }

  /** Reads the text of a file; the source is named in messages. */
  public static NodeConfig parse(String source, String text) throws ConfigException {
    return parse(source, text, Map.of());
  }

  static NodeConfig parse(String source, String text, Map<String, String> environment)
      throws ConfigException {
    Object root;
    try {
      LoadSettings settings =
          LoadSettings.builder()
              .setLabel(source)
              .setSchema(new TextsAndNulls())
              .setTagConstructors(Map.of(Tag.NULL, nothing -> NOTHING))
              .build();
      root = new Load(settings).loadFromString(text);
    } catch (YamlEngineException e) {
      throw new ConfigException(source, List.of("is not YAML: " + e.getMessage()));
    }
    List<String> problems = new ArrayList<>();
    Map<String, List<String>> found = new LinkedHashMap<>();
    if (root instanceof Map<?, ?> map) {
      flatten("", map, found, problems);
    } else if (!NOTHING.equals(root)) { // as of a file of comments
      problems.add("is not a map of settings");
    }
    addVariables(environment, found, problems);
    return of(source, found, problems);
  }

  /** Every scalar is a text, but for nulls as templates print them. */
  private static final class TextsAndNulls extends FailsafeSchema {
    private static final Set<String> NULLS = Set.of("", "~", "null", "Null", "NULL");

    @Override
    public ScalarResolver getScalarResolver() {
      return (text, plain) -> plain && NULLS.contains(text) ? Tag.NULL : Tag.STR;
    }
  }

  /** The environment variable that stands for a key. */
  static String variable(Key<?> key) {
    return VARIABLE_PREFIX
        + key.name().replace('.', '_').replace('-', '_').toUpperCase(Locale.ROOT);
  }

  private static void addVariables(
      Map<String, String> environment, Map<String, List<String>> found, List<String> problems) {
    Map<String, Key<?>> known = new HashMap<>();
    Keys.all().forEach(k -> known.put(variable(k), k));
    new TreeMap<>(environment)
        .forEach((name, value) -> {
          if (!name.startsWith(VARIABLE_PREFIX)) {
            return;
          }
          Key<?> key = known.get(name);
          if (key == null) {
            problems.add(
                "unknown variable "
                    + name
                    + "; the nearest known one is "
                    + nearest(name, known.keySet()));
          } else if (key.isList()) {
            found.put(
                key.name(),
                value.isBlank() ? List.of() : List.of(value.strip().split("\\s*,\\s*")));
          } else {
            found.put(
                key.name(), List.of(value.strip())); // a file saved on Windows ends lines in CR
          }
        });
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
            problems.add(name + ": a list holds plain texts only");
          }
        }
        case Object nothing when nothing.equals(NOTHING) -> found.put(name, List.of());
        case Object scalar -> found.put(name, List.of(scalar.toString()));
      }
    }
  }

  private static NodeConfig of(
      String source, Map<String, List<String>> found, List<String> problems)
      throws ConfigException {
    Map<String, Key<?>> known = new HashMap<>();
    Keys.all().forEach(k -> known.put(k.name(), k));
    for (String name : found.keySet()) {
      if (!known.containsKey(name)) {
        problems.add(
            "unknown key " + name + "; the nearest known one is " + nearest(name, known.keySet()));
      }
    }
    Map<Key<?>, Object> values = new HashMap<>();
    for (Key<?> key : Keys.all()) {
      List<String> said = found.get(key.name());
      List<String> texts = said == null || said.isEmpty() ? null : said;
      if (texts == null && key.fallback() == null) {
        problems.add(key + " is missing and has no default");
      } else if (texts != null && texts.size() != 1 && !key.isList()) {
        problems.add(key + " is one value, not a list");
      } else {
        try {
          values.put(
              key, Objects.requireNonNull(texts == null ? key.parseFallback() : key.parse(texts)));
        } catch (IllegalArgumentException e) {
          problems.add(key + ": " + e.getMessage());
        }
      }
    }
    NodeConfig config =
        new NodeConfig(
            source,
            values,
            Keys.all().stream()
                .filter(key -> !found.getOrDefault(key.name(), List.of()).isEmpty())
                .collect(Collectors.toSet()));
    if (problems.isEmpty()) {
      config.contradictions(problems);
    }
    if (!problems.isEmpty()) {
      throw new ConfigException(source, problems);
    }
    return config;
  }

  /** Whether somebody has set it, be it to its default. */
  public boolean isGiven(Key<?> key) {
    return given.contains(key);
  }

  /** The value of a setting. */
  @SuppressWarnings("unchecked") // put by key.parse, which gives a T
  public <T> T of(Key<T> key) {
    return (T) Objects.requireNonNull(values.get(key));
  }

  /** The value of a setting as its file would have it. */
  public String text(Key<?> key) {
    return switch (of(key)) {
      case List<?> list -> String.join(", ", list.stream().map(String::valueOf).toList());
      case Enum<?> word -> word.name().toLowerCase(Locale.ROOT);
      case Object value -> value.toString();
    };
  }

  /** What others are told to connect to, given what is listened on. */
  public HostPort advertised(Key<HostPort> listen, Key<List<HostPort>> advertise) {
    List<HostPort> said = of(advertise);
    return said.isEmpty() ? of(listen) : said.getFirst();
  }

  private void contradictions(List<String> problems) {
    if (of(Keys.NODE_NAME).isBlank()) {
      problems.add(Keys.NODE_NAME + " is blank");
    }
    endpoint(Keys.LISTEN_CLIENT, Keys.ADVERTISE_CLIENT, problems);
    endpoint(Keys.LISTEN_RAFT, Keys.ADVERTISE_RAFT, problems);
    endpoint(Keys.LISTEN_PEER, Keys.ADVERTISE_PEER, problems);
    endpoint(Keys.LISTEN_ADMIN, Keys.ADVERTISE_ADMIN, problems);
    endpoint(Keys.LISTEN_HTTP, Keys.ADVERTISE_HTTP, problems);

    List<Key<HostPort>> listeners =
        List.of(
            Keys.LISTEN_CLIENT,
            Keys.LISTEN_RAFT,
            Keys.LISTEN_PEER,
            Keys.LISTEN_ADMIN,
            Keys.LISTEN_HTTP);
    Map<Integer, Key<HostPort>> ports = new HashMap<>();
    for (Key<HostPort> key : listeners) {
      Key<HostPort> other = ports.putIfAbsent(of(key).port(), key);
      if (other != null) {
        problems.add(other + " and " + key + " have the same port " + of(key).port());
      }
    }
    if (of(Keys.DISK_REFUSE_WRITES_PERCENT) > of(Keys.DISK_GIVE_UP_LEADERSHIP_PERCENT)) {
      problems.add(
          contradiction(
              Keys.DISK_REFUSE_WRITES_PERCENT, "is above", Keys.DISK_GIVE_UP_LEADERSHIP_PERCENT));
    }
    if (of(Keys.RAFT_ELECTION_MIN_MILLIS) >= of(Keys.RAFT_ELECTION_MAX_MILLIS)) {
      problems.add(
          contradiction(
              Keys.RAFT_ELECTION_MIN_MILLIS, "is not below", Keys.RAFT_ELECTION_MAX_MILLIS));
    }
    if (of(Keys.WRITE_DEADLINE_MILLIS) < of(Keys.RAFT_ELECTION_MAX_MILLIS)) {
      problems.add(
          contradiction(Keys.WRITE_DEADLINE_MILLIS, "is below", Keys.RAFT_ELECTION_MAX_MILLIS)
              + ": every failover would be an unknown outcome");
    }
    if (!of(Keys.LISTEN_ADMIN).isLoopback() && of(Keys.ADMIN_TOKEN_FILE).isEmpty()) {
      problems.add(
          contradiction(
                  Keys.LISTEN_ADMIN,
                  "is not loopback, but nothing stands in",
                  Keys.ADMIN_TOKEN_FILE)
              + ": anybody could stop the node");
    }
    if (of(Keys.ADMIN_TOKEN_FILE).isEmpty()) {
      if (of(Keys.PEERS_AUTHENTICATION) == PeerAuthentication.REQUIRED) {
        problems.add(Keys.PEERS_AUTHENTICATION + " required needs " + Keys.ADMIN_TOKEN_FILE);
      }
      if (!of(Keys.ADMIN_SECOND_TOKEN_FILE).isEmpty()) {
        problems.add(Keys.ADMIN_SECOND_TOKEN_FILE + " needs " + Keys.ADMIN_TOKEN_FILE);
      }
    }
    members(problems);
    tls(problems);
  }

  private void tls(List<String> problems) {
    boolean nodes = of(Keys.TLS_NODES) != TlsMode.OFF;
    boolean clients = of(Keys.TLS_CLIENTS) != TlsMode.OFF;
    for (Key<String> file : List.of(Keys.TLS_CERTIFICATE_FILE, Keys.TLS_KEY_FILE)) {
      if ((nodes || clients || of(Keys.TLS_HTTP)) && of(file).isEmpty()) {
        problems.add("TLS is switched on, but nothing stands in " + file);
      }
    }
    if (nodes && of(Keys.TLS_CA_FILE).isEmpty()) {
      problems.add(Keys.TLS_NODES + " needs " + Keys.TLS_CA_FILE);
    }
    if (nodes && of(Keys.RAFT_TRANSPORT) == RaftTransport.GRPC) {
      problems.add(
          Keys.TLS_NODES + " needs " + Keys.RAFT_TRANSPORT + " links: grpc is not encrypted");
    }
    if (of(Keys.TLS_AUTH_CLIENTS) != ClientCertificates.NO
        && (!clients || of(Keys.TLS_CLIENT_CA_FILE).isEmpty())) {
      problems.add(
          Keys.TLS_AUTH_CLIENTS + " needs " + Keys.TLS_CLIENTS + " and " + Keys.TLS_CLIENT_CA_FILE);
    }
  }

  private void members(List<String> problems) {
    List<Member> members = of(Keys.CLUSTER_MEMBERS);
    if (members.isEmpty()) {
      return;
    }
    Set<String> names = new HashSet<>();
    Set<HostPort> admins = new HashSet<>();
    for (Member member : members) {
      if (!names.add(member.name()) || !admins.add(member.admin())) {
        problems.add(Keys.CLUSTER_MEMBERS + " names " + member + " twice");
      }
    }
    String self = of(Keys.NODE_NAME);
    HostPort admin = advertised(Keys.LISTEN_ADMIN, Keys.ADVERTISE_ADMIN);
    if (!names.contains(self)) {
      boolean lookAlike = names.stream().map(NodeConfig::composed).anyMatch(composed(self)::equals);
      problems.add(
          Keys.NODE_NAME
              + " "
              + self
              + " is not in "
              + Keys.CLUSTER_MEMBERS
              + " "
              + members
              + (lookAlike
                  ? ": one looks the same, but its accents are encoded otherwise; copy it"
                  : ""));
    } else if (!members.contains(new Member(self, admin))) {
      problems.add(
          Keys.CLUSTER_MEMBERS
              + " gives "
              + self
              + " another admin endpoint than "
              + (of(Keys.ADVERTISE_ADMIN).isEmpty() ? Keys.LISTEN_ADMIN : Keys.ADVERTISE_ADMIN)
              + " "
              + admin);
    }
    if (of(Keys.CLUSTER_REPLICAS) > members.size()) {
      problems.add(
          Keys.CLUSTER_REPLICAS
              + " "
              + of(Keys.CLUSTER_REPLICAS)
              + " is above the number of "
              + Keys.CLUSTER_MEMBERS
              + ", "
              + members.size());
    }
    boolean remote = members.stream().anyMatch(m -> !m.admin().isLoopback());
    if (remote && of(Keys.LISTEN_ADMIN).isLoopback()) {
      problems.add(
          Keys.LISTEN_ADMIN
              + " "
              + of(Keys.LISTEN_ADMIN)
              + " is loopback, but "
              + Keys.CLUSTER_MEMBERS
              + " are on other machines and form the cluster over it");
    }
  }

  private static String composed(String name) {
    return Normalizer.normalize(name, Normalizer.Form.NFC);
  }

  private void endpoint(
      Key<HostPort> listen, Key<List<HostPort>> advertise, List<String> problems) {
    List<HostPort> said = of(advertise);
    if (said.isEmpty() && of(listen).isWildcard()) {
      problems.add(
          listen
              + " "
              + of(listen)
              + " is all addresses, and "
              + advertise
              + " does not say which one to connect to");
    } else if (!said.isEmpty() && said.getFirst().isWildcard()) {
      problems.add(advertise + " " + said.getFirst() + " is no address to connect to");
    }
  }

  private String contradiction(Key<?> a, String relation, Key<?> b) {
    return a + " " + of(a) + " " + relation + " " + b + " " + of(b);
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

  /** Levenshtein's distance. */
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

  /** The text of a file that a setting names; empty if the setting names none. */
  public String fileText(Key<String> key) throws ConfigException {
    String file = of(key);
    try {
      return file.isEmpty() ? "" : TextFile.read(PathText.parse(file));
    } catch (IllegalArgumentException | IOException e) {
      throw new ConfigException(file, List.of(key + " names a file that cannot be read: " + e));
    }
  }

  /** The first line of a file that a setting names; null if the setting names none. */
  public @Nullable String secret(Key<String> key) throws ConfigException {
    String file = of(key);
    if (file.isEmpty()) {
      return null;
    }
    String line = fileText(key).lines().findFirst().orElse("").strip();
    if (line.isEmpty()) {
      throw new ConfigException(file, List.of(key + " names a file whose first line is empty"));
    }
    boolean token = key.equals(Keys.ADMIN_TOKEN_FILE) || key.equals(Keys.ADMIN_SECOND_TOKEN_FILE);
    if (token && !line.chars().allMatch(c -> c >= ' ' && c < 0x7f)) {
      throw new ConfigException(
          file,
          List.of(
              key
                  + " names a file whose first line has more than letters, digits and signs of ASCII,"
                  + " which no caller could say"));
    }
    return line;
  }
}
