package io.flotilla.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests configuration validation. A node that starts with an invalid file would run with unintended
 * limits.
 */
final class NodeConfigTest {
  private static final String MINIMAL = "node: {name: n1, directory: /data}\n";

  private static NodeConfig parse(String text) throws ConfigException {
    return NodeConfig.parse("test.yaml", text);
  }

  private static List<String> problems(String text) {
    ConfigException e = catchThrowableOfType(ConfigException.class, () -> parse(text));
    assertThat(e).as("refused:\n%s", text).isNotNull();
    return e.problems();
  }

  @Test
  void exposedRaftOrPeerPortNeedsATokenOrMutualTls() throws ConfigException {
    for (String port : List.of("raft", "peer")) {
      String exposed = MINIMAL + "listen." + port + ": 10.0.0.1:7\n";
      String tls = "tls: {certificate-file: a, key-file: b, ca-file: c, nodes: %s}";
      assertThat(problems(exposed)).singleElement().asString().contains(port, "admin.token-file");
      assertThat(problems(exposed + tls.formatted("used"))).hasSize(1);
      parse(exposed + tls.formatted("required"));
      parse(exposed + "admin.token-file: token");
    }
  }

  @Test
  void filesAreFoundBesideTheSettings(@TempDir Path directory) throws Exception {
    Path file =
        Files.writeString(directory.resolve("node.yaml"), MINIMAL + "client.password-file: secret");
    assertThat(NodeConfig.read(file).of(ConfigKeys.ADMIN_TOKEN_FILE)).isEmpty();
    Files.writeString(directory.resolve("secret"), "password");
    Files.writeString(directory.resolve("admin.token"), "token");

    assertThat(NodeConfig.read(file).secret(ConfigKeys.CLIENT_PASSWORD_FILE)).isEqualTo("password");
    assertThat(NodeConfig.read(file).secret(ConfigKeys.ADMIN_TOKEN_FILE)).isEqualTo("token");
    assertThat(
            NodeConfig.read(file, Map.of("FLOTILLA_SET_ADMIN_TOKEN_FILE", "other"))
                .of(ConfigKeys.ADMIN_TOKEN_FILE))
        .isEqualTo("other");
    Path ofAnotherNode = Files.copy(file, directory.resolve("n2.yaml"));
    assertThat(NodeConfig.read(ofAnotherNode).of(ConfigKeys.ADMIN_TOKEN_FILE)).isEmpty();
  }

  @Test
  void minimalFileUsesAllDefaults() throws ConfigException {
    NodeConfig config = parse(MINIMAL);
    assertThat(config.of(ConfigKeys.NODE_NAME)).isEqualTo("n1");
    assertThat(config.of(ConfigKeys.LISTEN_CLIENT)).isEqualTo(new HostPort("127.0.0.1", 6379));
    for (ConfigKey<?> key : ConfigKeys.all()) {
      assertThat((Object) config.of(key)).as(key.name()).isNotNull();
    }
  }

  /** Ensures that `flotilla config get` marks only changed values as changed. */
  @Test
  void defaultValuesFormatLikeDefaultText() throws ConfigException {
    NodeConfig config = parse(MINIMAL);
    for (ConfigKey<?> key : ConfigKeys.all()) {
      if (!key.defaultText().isEmpty()) {
        assertThat(config.text(key)).as(key.name()).isEqualTo(key.defaultText());
      }
    }
    assertThat(config.text(ConfigKeys.CLUSTER_MEMBERS)).isEmpty();
  }

  @Test
  void booleansAndChoicesIgnoreCase() throws ConfigException {
    NodeConfig config = parse(MINIMAL + "client.protected-mode: FALSE\nlog.format: JSON\n");
    assertThat(config.of(ConfigKeys.CLIENT_PROTECTED_MODE)).isFalse();
    assertThat(config.of(ConfigKeys.LOG_FORMAT)).isEqualTo(LogFormat.JSON);
  }

  @Test
  void zoneWithControlCharactersIsRejected() {
    assertThat(problems("node: {name: n1, directory: d, zone: \"a\\nb\\e[31m\"}"))
        .hasSize(1)
        .allMatch(problem -> problem.endsWith("control characters"));
  }

  @Test
  void referencePageHasEachHeadingOnce() {
    assertThat(ConfigReference.markdown().lines().filter(line -> line.startsWith("#")))
        .doesNotHaveDuplicates();
  }

  @Test
  void parsesFullFile() throws ConfigException {
    NodeConfig config =
        parse(
            """
            node:
              name: n2
              directory: /data/n2
            cluster:
              members: [n1=10.0.0.1:7300, "n2=10.0.0.2:7300"]
              shards: 6
            listen:
              client: 0.0.0.0:7000
              admin: "10.0.0.2:7300"
              raft: "[::1]:7100"
            advertise.client: 10.0.0.2:7000
            admin:
              token-file: /etc/flotilla/token
            raft:
              transport: grpc
            """);
    assertThat(config.of(ConfigKeys.CLUSTER_MEMBERS))
        .containsExactly(
            new InitialMember("n1", new HostPort("10.0.0.1", 7300)),
            new InitialMember("n2", new HostPort("10.0.0.2", 7300)));
    assertThat(config.of(ConfigKeys.CLUSTER_SHARDS)).isEqualTo(6);
    assertThat(config.advertised(ConfigKeys.LISTEN_CLIENT, ConfigKeys.ADVERTISE_CLIENT))
        .isEqualTo(new HostPort("10.0.0.2", 7000));
    assertThat(config.advertised(ConfigKeys.LISTEN_RAFT, ConfigKeys.ADVERTISE_RAFT))
        .hasToString("[::1]:7100");
    assertThat(config.of(ConfigKeys.RAFT_TRANSPORT)).isEqualTo(RaftTransport.GRPC);
  }

  @Test
  void unknownKeySuggestsClosestMatch() {
    assertThat(problems(MINIMAL + "listen: {cleint: 127.0.0.1:7000}\n"))
        .containsExactly("unknown key listen.cleint; closest match: listen.client");
  }

  @Test
  void reportsAllProblemsTogether() {
    assertThat(problems("cluster: {shards: many, replicas: 9}\nx: 1\n"))
        .hasSize(5)
        .anySatisfy(p -> assertThat(p).contains("node.name is missing"))
        .anySatisfy(p -> assertThat(p).contains("node.directory is missing"))
        .anySatisfy(p -> assertThat(p).contains("cluster.shards").contains("not an integer"))
        .anySatisfy(p -> assertThat(p).contains("cluster.replicas").contains("0 to 7"))
        .anySatisfy(p -> assertThat(p).contains("unknown key x"));
  }

  @Test
  void contradictoryValuesNameBothSettings() {
    assertThat(
            problems(
                MINIMAL + "disk: {refuse-writes-percent: 96, give-up-leadership-percent: 95}\n"))
        .singleElement()
        .asString()
        .contains("disk.refuse-writes-percent 96")
        .contains("disk.give-up-leadership-percent 95");
    assertThat(problems(MINIMAL + "raft: {election-min-millis: 2000}\n"))
        .singleElement()
        .asString()
        .contains("raft.election-min-millis 2000")
        .contains("raft.election-max-millis 1000");
    assertThat(problems(MINIMAL + "listen: {client: 127.0.0.1:7000, peer: 127.0.0.1:7000}\n"))
        .singleElement()
        .asString()
        .contains("listen.client")
        .contains("listen.peer")
        .contains("7000");
    assertThat(problems(MINIMAL + "listen: {client: 0.0.0.0:7000}\n"))
        .singleElement()
        .asString()
        .contains("listen.client")
        .contains("advertise.client");
    assertThat(problems(MINIMAL + "cluster: {members: [n9=127.0.0.1:36379]}\n"))
        .singleElement()
        .asString()
        .contains("node.name n1")
        .contains("cluster.members");
    assertThat(problems(MINIMAL + "cluster: {members: [n1=127.0.0.1:36378]}\n"))
        .singleElement()
        .asString()
        .contains("cluster.members")
        .contains("listen.admin 127.0.0.1:36379");
  }

  @Test
  void tokenDependentSettingsRequireToken() {
    for (String setting : List.of("peers.authentication: required", "admin.second-token-file: f")) {
      assertThatThrownBy(() -> parse(MINIMAL + setting))
          .hasMessageContaining("needs admin.token-file");
    }
  }

  @Test
  void nonLoopbackAdminPortRequiresToken() {
    assertThat(problems(MINIMAL + "listen: {admin: 10.0.0.1:7300}\n"))
        .singleElement()
        .asString()
        .contains("listen.admin")
        .contains("admin.token-file");
  }

  @Test
  void rejectsInvalidYamlAndNonMaps() {
    assertThat(problems("node: {name: [")).singleElement().asString().contains("not valid YAML");
    assertThat(problems("- a\n- b\n")).anySatisfy(p -> assertThat(p).contains("not a map"));
    assertThat(problems(MINIMAL + "node: {name: twice}\n"))
        .singleElement()
        .asString()
        .contains("not valid YAML");
    assertThat(problems(MINIMAL + "stop: {drain-millis: [1, 2]}\n"))
        .singleElement()
        .asString()
        .contains("single value");
  }

  @Test
  void secretIsFirstLineOfFile(@TempDir Path dir) throws Exception {
    Path file = Files.writeString(dir.resolve("password"), "secret\nrest\n");
    NodeConfig config = parse(MINIMAL + "client: {password-file: " + file + "}\n");
    assertThat(config.secret(ConfigKeys.CLIENT_PASSWORD_FILE)).isEqualTo("secret");
    assertThat(config.secret(ConfigKeys.ADMIN_TOKEN_FILE)).isNull();

    NodeConfig lost = parse(MINIMAL + "client: {password-file: " + dir.resolve("none") + "}\n");
    assertThat(
            catchThrowableOfType(
                ConfigException.class, () -> lost.secret(ConfigKeys.CLIENT_PASSWORD_FILE)))
        .hasMessageContaining("client.password-file");
  }

  /** An editor's BOM once became part of the token, so no caller could send it. */
  @Test
  void secretIgnoresBomAndCrlf(@TempDir Path dir) throws Exception {
    Path file = Files.writeString(dir.resolve("token"), "\ufeffs3cret\r\n");
    String named = MINIMAL + "admin: {token-file: " + file + "}\n";
    assertThat(parse(named).secret(ConfigKeys.ADMIN_TOKEN_FILE)).isEqualTo("s3cret");
    Files.writeString(file, "s3crät");
    NodeConfig config = parse(named);
    assertThat(
            catchThrowableOfType(
                ConfigException.class, () -> config.secret(ConfigKeys.ADMIN_TOKEN_FILE)))
        .hasMessageContaining("ASCII");
  }

  @Test
  void readsWindowsEncodings(@TempDir Path dir) throws Exception {
    Path file = dir.resolve("node.yaml");
    String text = "node:\r\n  name: größe\r\n  directory: /data\r\n";
    for (Charset charset : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16)) {
      Files.writeString(file, "\ufeff" + text, charset);
      assertThat(NodeConfig.read(file).of(ConfigKeys.NODE_NAME))
          .as("%s", charset)
          .isEqualTo("größe");
    }
    Files.writeString(file, text, StandardCharsets.ISO_8859_1);
    assertThat(catchThrowableOfType(ConfigException.class, () -> NodeConfig.read(file)).problems())
        .containsExactly("line 2 is not valid UTF-8: save the file as UTF-8");
  }

  /** Templates emit null for unset values. */
  @Test
  void nullMeansUnset() throws ConfigException {
    NodeConfig config =
        parse(MINIMAL + "client.password-file: null\nadmin: {token-file: ~}\nlisten:\n  client:\n");
    assertThat(config.of(ConfigKeys.CLIENT_PASSWORD_FILE)).isEmpty();
    assertThat(config.of(ConfigKeys.ADMIN_TOKEN_FILE)).isEmpty();
    assertThat(config.of(ConfigKeys.LISTEN_CLIENT)).isEqualTo(new HostPort("127.0.0.1", 6379));
    assertThat(parse("node: {name: 'null', directory: /data}").of(ConfigKeys.NODE_NAME))
        .isEqualTo("null");
    assertThat(problems("node: {name: ~, directory: null}\ncleint:\n"))
        .anySatisfy(p -> assertThat(p).contains("node.name is missing"))
        .anySatisfy(p -> assertThat(p).contains("node.directory is missing"))
        .anySatisfy(p -> assertThat(p).contains("unknown key cleint"));
  }

  /** Happens with an environment file saved on Windows. */
  @Test
  void variableMayEndInCarriageReturn() throws ConfigException {
    NodeConfig config =
        NodeConfig.read(
            null,
            Map.of(
                "FLOTILLA_SET_NODE_NAME", "n1\r",
                "FLOTILLA_SET_NODE_DIRECTORY", "/data\r",
                "FLOTILLA_SET_CLUSTER_SHARDS", "3\r"));
    assertThat(config.of(ConfigKeys.NODE_NAME)).isEqualTo("n1");
    assertThat(config.of(ConfigKeys.NODE_DIRECTORY)).isEqualTo(Path.of("/data"));
  }

  @Test
  void pathExpandsTildeAndRejectsVariables(@TempDir Path home) throws IOException {
    assertThat(ConfigPaths.parse("~/flotilla", home)).isEqualTo(home.resolve("flotilla"));
    assertThat(ConfigPaths.parse("~", home)).isEqualTo(home);
    assertThat(ConfigPaths.parse("/srv/a~b", home)).isEqualTo(Path.of("/srv/a~b"));
    for (String path : List.of("~bob/data", "$HOME/data", "/srv/${NAME}")) {
      assertThatIllegalArgumentException()
          .as(path)
          .isThrownBy(() -> ConfigPaths.parse(path, home))
          .withMessageContaining("use the full path");
    }
    Path existing = Files.createDirectories(home.resolve("$data"));
    assertThat(ConfigPaths.parse(existing.toString(), home))
        .as("an existing data directory with that literal name")
        .isEqualTo(existing);
  }

  @Test
  void parsesCommonHostForms() {
    assertThat(HostPort.parse(" flotilla_a:7300 ")).isEqualTo(new HostPort("flotilla_a", 7300));
    assertThat(HostPort.parse("münchen:7300").host()).isEqualTo("xn--mnchen-3ya");
    for (String invalid : List.of("http://a:7300", "a:1,b:2", "a b:7300", "a/b:7300")) {
      assertThatIllegalArgumentException().as(invalid).isThrownBy(() -> HostPort.parse(invalid));
    }
    for (String host : List.of("Localhost", "127.0.0.1", "127.1", "::1", "0:0:0:0:0:0:0:1")) {
      assertThat(new HostPort(host, 1).isLoopback()).as(host).isTrue();
    }
    for (String host : List.of("10.0.0.1", "127.example.com", "::", "fe80::1", "0.0.0.0")) {
      assertThat(new HostPort(host, 1).isLoopback()).as(host).isFalse();
    }
  }

  @Test
  void emptyFileReportsMissingKeys() {
    for (String text : List.of("", "# nothing yet\n", "---\n")) {
      assertThat(problems(text)).anySatisfy(p -> assertThat(p).contains("node.name is missing"));
    }
  }

  @Test
  void variableOverridesFile() throws ConfigException {
    NodeConfig config =
        NodeConfig.parse(
            "test.yaml",
            MINIMAL,
            Map.of(
                "FLOTILLA_SET_NODE_NAME", "n2",
                "FLOTILLA_SET_CLUSTER_MEMBERS", "n1=10.0.0.1:7300, n2=10.0.0.2:7300",
                "FLOTILLA_SET_LISTEN_ADMIN", "10.0.0.2:7300",
                "FLOTILLA_SET_ADMIN_TOKEN_FILE", "/etc/flotilla/token",
                "FLOTILLA_NODE_OPTS", "-Xmx1g"));
    assertThat(config.of(ConfigKeys.NODE_NAME)).isEqualTo("n2");
    assertThat(config.of(ConfigKeys.NODE_DIRECTORY))
        .as("from the file")
        .isEqualTo(Path.of("/data"));
    assertThat(config.of(ConfigKeys.CLUSTER_MEMBERS))
        .containsExactly(
            new InitialMember("n1", new HostPort("10.0.0.1", 7300)),
            new InitialMember("n2", new HostPort("10.0.0.2", 7300)));
  }

  @Test
  void variablesAloneAreEnough() throws ConfigException {
    NodeConfig config =
        NodeConfig.read(
            null, Map.of("FLOTILLA_SET_NODE_NAME", "n1", "FLOTILLA_SET_NODE_DIRECTORY", "/data"));
    assertThat(config.of(ConfigKeys.NODE_NAME)).isEqualTo("n1");
  }

  @Test
  void misspelledVariableIsRejectedWithSuggestion() {
    ConfigException e =
        catchThrowableOfType(
            ConfigException.class,
            () -> NodeConfig.parse("test.yaml", MINIMAL, Map.of("FLOTILLA_SET_NODE_NAM", "n2")));
    assertThat(e.problems())
        .singleElement()
        .asString()
        .contains("FLOTILLA_SET_NODE_NAM;")
        .contains("FLOTILLA_SET_NODE_NAME");
  }

  @Test
  void noTwoKeysHaveTheSameVariable() {
    assertThat(ConfigKeys.all().stream().map(NodeConfig::variable)).doesNotHaveDuplicates();
  }

  /** Run with -Dreference.write=true to regenerate the page. */
  @Test
  void referencePageIsUpToDate() throws IOException {
    Path page = Path.of("..", "docs", "reference", "config.md");
    if (Boolean.getBoolean("reference.write")) {
      Files.writeString(page, ConfigReference.markdown(), StandardCharsets.UTF_8);
    }
    assertThat(Files.readString(page)).isEqualTo(ConfigReference.markdown());
  }

  /**
   * macOS types decomposed accents. Names are not normalized, because a data directory compares its
   * node's name byte by byte.
   */
  @Test
  void reportsLookAlikeMemberName() {
    assertThat(
            problems(
                "node: {name: ko\u0308ln, directory: d}\ncluster.members: [köln=127.0.0.1:36379]"))
        .singleElement()
        .asString()
        .contains("looks the same");
  }

  @Test
  void plainAndSentinelPortsAreOffByDefault() throws ConfigException {
    NodeConfig config = parse(MINIMAL);
    assertThat(config.listeners()).hasSize(5);
    assertThat(config.advertisedIfOn(ConfigKeys.LISTEN_PLAIN, ConfigKeys.ADVERTISE_PLAIN))
        .isEmpty();
    assertThat(config.of(ConfigKeys.SENTINEL_NAMES)).containsExactly("mymaster");
  }

  @Test
  void plainAndSentinelPortsAdvertiseTheirListenAddressUnlessSet() throws ConfigException {
    NodeConfig config =
        parse(
            MINIMAL
                + "listen: {plain: 0.0.0.0:6380, sentinel: 127.0.0.1:26380}\nadvertise.plain: db:1");
    assertThat(config.advertisedIfOn(ConfigKeys.LISTEN_PLAIN, ConfigKeys.ADVERTISE_PLAIN))
        .contains(new HostPort("db", 1));
    assertThat(config.advertisedIfOn(ConfigKeys.LISTEN_SENTINEL, ConfigKeys.ADVERTISE_SENTINEL))
        .contains(new HostPort("127.0.0.1", 26380));
  }

  @Test
  void plainAndSentinelPortsAreValidatedLikeTheOthers() {
    assertThat(problems(MINIMAL + "listen: {plain: 127.0.0.1:6379, sentinel: 127.0.0.1:26379}"))
        .containsExactly(
            "listen.client and listen.plain have the same port 6379",
            "listen.peer and listen.sentinel have the same port 26379");
    assertThat(problems(MINIMAL + "listen.plain: 0.0.0.0:6380"))
        .containsExactly(
            "listen.plain 0.0.0.0:6380 is a wildcard address, so advertise.plain must be set");
    assertThat(problems(MINIMAL + "listen.sentinel: 127.0.0.1:26380"))
        .containsExactly("listen.sentinel needs listen.plain");
    assertThat(problems(MINIMAL + "advertise: {plain: db:1, sentinel: db:2}"))
        .containsExactly(
            "advertise.plain needs listen.plain", "advertise.sentinel needs listen.sentinel");
  }

  @Test
  void masterNamesMustFitInSentinelMessages() {
    for (String names :
        List.of("['a b']", "['a,b']", "['']", "[a, a]", "[" + "x".repeat(129) + "]")) {
      assertThat(problems(MINIMAL + "sentinel.names: " + names))
          .singleElement()
          .asString()
          .startsWith("sentinel.names");
    }
  }
}
