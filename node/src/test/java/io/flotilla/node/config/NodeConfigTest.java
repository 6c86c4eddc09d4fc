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

/** Why: a node that starts on a mistaken file runs with limits that nobody chose. */
final class NodeConfigTest {
  private static final String LEAST = "node: {name: n1, directory: /data}\n";

  private static NodeConfig parse(String text) throws ConfigException {
    return NodeConfig.parse("test.yaml", text);
  }

  private static List<String> problems(String text) {
    ConfigException e = catchThrowableOfType(ConfigException.class, () -> parse(text));
    assertThat(e).as("refused:\n%s", text).isNotNull();
    return e.problems();
  }

  @Test
  void theLeastFileTakesEveryDefault() throws ConfigException {
    NodeConfig config = parse(LEAST);
    assertThat(config.of(Keys.NODE_NAME)).isEqualTo("n1");
    assertThat(config.of(Keys.LISTEN_CLIENT)).isEqualTo(new HostPort("127.0.0.1", 6379));
    for (Key<?> key : Keys.all()) {
      assertThat((Object) config.of(key)).as(key.name()).isNotNull();
    }
  }

  /** So that `flotilla config get` marks as changed only what was. */
  @Test
  void aValueIsToldAsItsDefaultIsWritten() throws ConfigException {
    NodeConfig config = parse(LEAST);
    for (Key<?> key : Keys.all()) {
      if (!key.defaultText().isEmpty()) {
        assertThat(config.text(key)).as(key.name()).isEqualTo(key.defaultText());
      }
    }
    assertThat(config.text(Keys.CLUSTER_MEMBERS)).isEmpty();
  }

  @Test
  void aWholeFileIsRead() throws ConfigException {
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
    assertThat(config.of(Keys.CLUSTER_MEMBERS))
        .containsExactly(
            new Member("n1", new HostPort("10.0.0.1", 7300)),
            new Member("n2", new HostPort("10.0.0.2", 7300)));
    assertThat(config.of(Keys.CLUSTER_SHARDS)).isEqualTo(6);
    assertThat(config.advertised(Keys.LISTEN_CLIENT, Keys.ADVERTISE_CLIENT))
        .isEqualTo(new HostPort("10.0.0.2", 7000));
    assertThat(config.advertised(Keys.LISTEN_RAFT, Keys.ADVERTISE_RAFT)).hasToString("[::1]:7100");
    assertThat(config.of(Keys.RAFT_TRANSPORT)).isEqualTo(RaftTransport.GRPC);
  }

  @Test
  void anUnknownKeyNamesTheNearestKnownOne() {
    assertThat(problems(LEAST + "listen: {cleint: 127.0.0.1:7000}\n"))
        .containsExactly("unknown key listen.cleint; the nearest known one is listen.client");
  }

  @Test
  void everyProblemIsToldAtOnce() {
    assertThat(problems("cluster: {shards: many, replicas: 9}\nx: 1\n"))
        .hasSize(5)
        .anySatisfy(p -> assertThat(p).contains("node.name is missing"))
        .anySatisfy(p -> assertThat(p).contains("node.directory is missing"))
        .anySatisfy(p -> assertThat(p).contains("cluster.shards").contains("not a whole number"))
        .anySatisfy(p -> assertThat(p).contains("cluster.replicas").contains("0 to 7"))
        .anySatisfy(p -> assertThat(p).contains("unknown key x"));
  }

  @Test
  void contradictoryValuesNameBothSettings() {
    assertThat(
            problems(LEAST + "disk: {refuse-writes-percent: 96, give-up-leadership-percent: 95}\n"))
        .singleElement()
        .asString()
        .contains("disk.refuse-writes-percent 96")
        .contains("disk.give-up-leadership-percent 95");
    assertThat(problems(LEAST + "raft: {election-min-millis: 2000}\n"))
        .singleElement()
        .asString()
        .contains("raft.election-min-millis 2000")
        .contains("raft.election-max-millis 1000");
    assertThat(problems(LEAST + "listen: {client: 127.0.0.1:7000, peer: 127.0.0.1:7000}\n"))
        .singleElement()
        .asString()
        .contains("listen.client")
        .contains("listen.peer")
        .contains("7000");
    assertThat(problems(LEAST + "listen: {client: 0.0.0.0:7000}\n"))
        .singleElement()
        .asString()
        .contains("listen.client")
        .contains("advertise.client");
    assertThat(problems(LEAST + "cluster: {members: [n9=127.0.0.1:36379]}\n"))
        .singleElement()
        .asString()
        .contains("node.name n1")
        .contains("cluster.members");
    assertThat(problems(LEAST + "cluster: {members: [n1=127.0.0.1:36378]}\n"))
        .singleElement()
        .asString()
        .contains("cluster.members")
        .contains("listen.admin 127.0.0.1:36379");
  }

  @Test
  void whatRestsOnTheTokenNeedsOne() {
    for (String setting : List.of("peers.authentication: required", "admin.second-token-file: f")) {
      assertThatThrownBy(() -> parse(LEAST + setting))
          .hasMessageContaining("needs admin.token-file");
    }
  }

  @Test
  void anAdminPortThatOthersReachNeedsAToken() {
    assertThat(problems(LEAST + "listen: {admin: 10.0.0.1:7300}\n"))
        .singleElement()
        .asString()
        .contains("listen.admin")
        .contains("admin.token-file");
  }

  @Test
  void whatIsNotYamlOrNotAMapIsRefused() {
    assertThat(problems("node: {name: [")).singleElement().asString().contains("not YAML");
    assertThat(problems("- a\n- b\n")).anySatisfy(p -> assertThat(p).contains("not a map"));
    assertThat(problems(LEAST + "node: {name: twice}\n"))
        .singleElement()
        .asString()
        .contains("not YAML");
    assertThat(problems(LEAST + "stop: {drain-millis: [1, 2]}\n"))
        .singleElement()
        .asString()
        .contains("one value");
  }

  @Test
  void aSecretIsTheFirstLineOfItsFile(@TempDir Path dir) throws Exception {
    Path file = Files.writeString(dir.resolve("password"), "secret\nrest\n");
    NodeConfig config = parse(LEAST + "client: {password-file: " + file + "}\n");
    assertThat(config.secret(Keys.CLIENT_PASSWORD_FILE)).isEqualTo("secret");
    assertThat(config.secret(Keys.ADMIN_TOKEN_FILE)).isNull();

    NodeConfig lost = parse(LEAST + "client: {password-file: " + dir.resolve("none") + "}\n");
    assertThat(
            catchThrowableOfType(
                ConfigException.class, () -> lost.secret(Keys.CLIENT_PASSWORD_FILE)))
        .hasMessageContaining("client.password-file");
  }

  /** An editor's mark before a token made one that no caller could say. */
  @Test
  void aSecretIsReadAsEditorsSaveIt(@TempDir Path dir) throws Exception {
    Path file = Files.writeString(dir.resolve("token"), "\ufeffs3cret\r\n");
    String named = LEAST + "admin: {token-file: " + file + "}\n";
    assertThat(parse(named).secret(Keys.ADMIN_TOKEN_FILE)).isEqualTo("s3cret");
    Files.writeString(file, "s3crät");
    NodeConfig config = parse(named);
    assertThat(
            catchThrowableOfType(ConfigException.class, () -> config.secret(Keys.ADMIN_TOKEN_FILE)))
        .hasMessageContaining("ASCII");
  }

  @Test
  void aFileIsReadAsWindowsSavesIt(@TempDir Path dir) throws Exception {
    Path file = dir.resolve("node.yaml");
    String text = "node:\r\n  name: größe\r\n  directory: /data\r\n";
    for (Charset charset : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16)) {
      Files.writeString(file, "\ufeff" + text, charset);
      assertThat(NodeConfig.read(file).of(Keys.NODE_NAME)).as("%s", charset).isEqualTo("größe");
    }
    Files.writeString(file, text, StandardCharsets.ISO_8859_1);
    assertThat(catchThrowableOfType(ConfigException.class, () -> NodeConfig.read(file)).problems())
        .containsExactly("line 2 is not in UTF-8: save the file as UTF-8");
  }

  /** Templates print them where nothing was given. */
  @Test
  void aNullIsNoValue() throws ConfigException {
    NodeConfig config =
        parse(LEAST + "client.password-file: null\nadmin: {token-file: ~}\nlisten:\n  client:\n");
    assertThat(config.of(Keys.CLIENT_PASSWORD_FILE)).isEmpty();
    assertThat(config.of(Keys.ADMIN_TOKEN_FILE)).isEmpty();
    assertThat(config.of(Keys.LISTEN_CLIENT)).isEqualTo(new HostPort("127.0.0.1", 6379));
    assertThat(parse("node: {name: 'null', directory: /data}").of(Keys.NODE_NAME))
        .isEqualTo("null");
    assertThat(problems("node: {name: ~, directory: null}\ncleint:\n"))
        .anySatisfy(p -> assertThat(p).contains("node.name is missing"))
        .anySatisfy(p -> assertThat(p).contains("node.directory is missing"))
        .anySatisfy(p -> assertThat(p).contains("unknown key cleint"));
  }

  /** As from a file of variables that was saved on Windows. */
  @Test
  void aVariableMayEndInACarriageReturn() throws ConfigException {
    NodeConfig config =
        NodeConfig.read(
            null,
            Map.of(
                "FLOTILLA_SET_NODE_NAME", "n1\r",
                "FLOTILLA_SET_NODE_DIRECTORY", "/data\r",
                "FLOTILLA_SET_CLUSTER_SHARDS", "3\r"));
    assertThat(config.of(Keys.NODE_NAME)).isEqualTo("n1");
    assertThat(config.of(Keys.NODE_DIRECTORY)).isEqualTo(Path.of("/data"));
  }

  @Test
  void aPathIsWhatAShellWouldMakeOfIt(@TempDir Path home) throws IOException {
    assertThat(PathText.parse("~/flotilla", home)).isEqualTo(home.resolve("flotilla"));
    assertThat(PathText.parse("~", home)).isEqualTo(home);
    assertThat(PathText.parse("/srv/a~b", home)).isEqualTo(Path.of("/srv/a~b"));
    for (String path : List.of("~bob/data", "$HOME/data", "/srv/${NAME}")) {
      assertThatIllegalArgumentException()
          .as(path)
          .isThrownBy(() -> PathText.parse(path, home))
          .withMessageContaining("write the whole path");
    }
    Path there = Files.createDirectories(home.resolve("$data"));
    assertThat(PathText.parse(there.toString(), home))
        .as("a folder in which a node has its data already")
        .isEqualTo(there);
  }

  @Test
  void hostsAreReadAsPeopleWriteThem() {
    assertThat(HostPort.parse(" flotilla_a:7300 ")).isEqualTo(new HostPort("flotilla_a", 7300));
    assertThat(HostPort.parse("münchen:7300").host()).isEqualTo("xn--mnchen-3ya");
    for (String wrong : List.of("http://a:7300", "a:1,b:2", "a b:7300", "a/b:7300")) {
      assertThatIllegalArgumentException().as(wrong).isThrownBy(() -> HostPort.parse(wrong));
    }
    for (String host : List.of("Localhost", "127.0.0.1", "127.1", "::1", "0:0:0:0:0:0:0:1")) {
      assertThat(new HostPort(host, 1).isLoopback()).as(host).isTrue();
    }
    for (String host : List.of("10.0.0.1", "127.example.com", "::", "fe80::1", "0.0.0.0")) {
      assertThat(new HostPort(host, 1).isLoopback()).as(host).isFalse();
    }
  }

  @Test
  void anEmptyFileOrOneOfCommentsIsToldWhatIsMissing() {
    for (String text : List.of("", "# nothing yet\n", "---\n")) {
      assertThat(problems(text)).anySatisfy(p -> assertThat(p).contains("node.name is missing"));
    }
  }

  @Test
  void aVariableStandsForAKeyAndWinsOverTheFile() throws ConfigException {
    NodeConfig config =
        NodeConfig.parse(
            "test.yaml",
            LEAST,
            Map.of(
                "FLOTILLA_SET_NODE_NAME", "n2",
                "FLOTILLA_SET_CLUSTER_MEMBERS", "n1=10.0.0.1:7300, n2=10.0.0.2:7300",
                "FLOTILLA_SET_LISTEN_ADMIN", "10.0.0.2:7300",
                "FLOTILLA_SET_ADMIN_TOKEN_FILE", "/etc/flotilla/token",
                "FLOTILLA_NODE_OPTS", "-Xmx1g"));
    assertThat(config.of(Keys.NODE_NAME)).isEqualTo("n2");
    assertThat(config.of(Keys.NODE_DIRECTORY)).as("of the file").isEqualTo(Path.of("/data"));
    assertThat(config.of(Keys.CLUSTER_MEMBERS))
        .containsExactly(
            new Member("n1", new HostPort("10.0.0.1", 7300)),
            new Member("n2", new HostPort("10.0.0.2", 7300)));
  }

  @Test
  void variablesAloneAreEnough() throws ConfigException {
    NodeConfig config =
        NodeConfig.read(
            null, Map.of("FLOTILLA_SET_NODE_NAME", "n1", "FLOTILLA_SET_NODE_DIRECTORY", "/data"));
    assertThat(config.of(Keys.NODE_NAME)).isEqualTo("n1");
  }

  @Test
  void aMisspeltVariableIsRefusedAndTheNearestIsNamed() {
    ConfigException e =
        catchThrowableOfType(
            ConfigException.class,
            () -> NodeConfig.parse("test.yaml", LEAST, Map.of("FLOTILLA_SET_NODE_NAM", "n2")));
    assertThat(e.problems())
        .singleElement()
        .asString()
        .contains("FLOTILLA_SET_NODE_NAM;")
        .contains("FLOTILLA_SET_NODE_NAME");
  }

  @Test
  void noTwoKeysHaveTheSameVariable() {
    assertThat(Keys.all().stream().map(NodeConfig::variable)).doesNotHaveDuplicates();
  }

  /** Run with -Dreference.write=true to write the page again. */
  @Test
  void theReferencePageIsTrue() throws IOException {
    Path page = Path.of("..", "docs", "reference", "config.md");
    if (Boolean.getBoolean("reference.write")) {
      Files.writeString(page, ConfigReference.markdown(), StandardCharsets.UTF_8);
    }
    assertThat(Files.readString(page)).isEqualTo(ConfigReference.markdown());
  }

  /** As a Mac types it. Not made equal: a data directory knows its node's name byte by byte. */
  @Test
  void aNameThatOnlyLooksLikeAMembersIsToldAsSuch() {
    assertThat(
            problems(
                "node: {name: ko\u0308ln, directory: d}\ncluster.members: [köln=127.0.0.1:36379]"))
        .singleElement()
        .asString()
        .contains("one looks the same");
  }
}
