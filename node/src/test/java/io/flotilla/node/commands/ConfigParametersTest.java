package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.statemachine.command.FeatureLevel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** A parameter that CONFIG SET accepts either takes effect or is reported as ignored. */
final class ConfigParametersTest {
  private final TestNode node = TestNode.leading(1);
  private final RespClient client = node.connect();

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  @Test
  void loglevelTakesEffect() {
    Logger logger = (Logger) LoggerFactory.getLogger(ConfigParameters.class);
    try {
      client.expect("CONFIG SET loglevel verbose", "OK");
      assertThat(logger.isDebugEnabled()).isTrue();
      client.expect("CONFIG SET loglevel nothing", "OK");
      assertThat(logger.isErrorEnabled()).isFalse();
      client.expect("CONFIG GET loglevel", "[\"loglevel\", \"nothing\"]");
    } finally {
      client.expect("CONFIG SET loglevel notice", "OK");
    }
    assertThat(logger.isErrorEnabled()).isTrue();
  }

  @Test
  void ignoredParameterIsLoggedOnceWhenItChanges() {
    Logger logger = (Logger) LoggerFactory.getLogger(IgnoredParameters.class);
    ListAppender<ILoggingEvent> logged = new ListAppender<>();
    logged.start();
    logger.addAppender(logged);
    try {
      client
          .expect("CONFIG SET dynamic-hz yes maxclients 77", "OK")
          .expect("CONFIG SET hz 20", "OK")
          .expect("CONFIG SET hz 30", "OK");
    } finally {
      logger.detachAppender(logged);
    }
    assertThat(logged.list)
        .extracting(ILoggingEvent::getFormattedMessage)
        .singleElement()
        .asString()
        .contains("has no effect: name=hz.");
  }

  @Test
  void onlyArgumentAboveQueryBufferLimitClosesConnection() {
    client.expect("CONFIG SET client-query-buffer-limit 1mb", "OK");
    client.expect("SET k " + "v".repeat(1_000_000), "OK");
    client.expect("RPUSH list" + (" " + "v".repeat(10_000)).repeat(200), "200");
    client.raw("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2000000\r\n");
    assertThat(client.readToEnd()).contains("client-query-buffer-limit");
    try (RespClient other = node.connect()) {
      assertThat(other.call("INFO stats")).contains("query_buffer_limit_disconnections:1");
      other.expect("CONFIG RESETSTAT", "OK");
      assertThat(other.call("INFO stats")).contains("query_buffer_limit_disconnections:0");
    }
  }

  @Test
  void minReplicasBeyondTheQuorumIsRejected() {
    client.expect("CONFIG SET min-replicas-to-write 1 min-replicas-max-lag 1", "OK");
    for (String name : List.of("min-replicas-to-write", "min-slaves-to-write")) {
      assertThat(client.call("CONFIG SET hz 20 " + name + " 2")).contains("between 0 and 1");
    }
    client.expect(
        "CONFIG GET hz min-replicas-to-write",
        "[\"hz\", \"10\", \"min-replicas-to-write\", \"1\"]");
  }

  @Test
  void restrictionIsUnconfirmedEachTimeWhileAnOlderVersionRuns() {
    String command = "CONFIG SET flotilla-replica-reads linearizable";
    for (int i = 0; i < 2; i++) {
      assertThat(client.call(command)).startsWith("(error) UNCONFIRMED change committed; node a ");
    }
    client.expect("CONFIG SET protected-mode no", "OK");

    node.cluster.seen =
        state ->
            state.setNodes(0, state.getNodes(0).toBuilder().setFeatureLevel(FeatureLevel.NEWEST));
    client.expect(command, "OK").expect("CONFIG REWRITE", "OK");
  }

  @Test
  void lrmPoliciesNeedTheirFeatureLevel() {
    assertThat(client.call("CONFIG SET maxmemory-policy x"))
        .as("as in Redis 8.8")
        .endsWith(
            "one of the following: volatile-lru, volatile-lfu, volatile-random, volatile-ttl, volatile-lrm,"
                + " allkeys-lru, allkeys-lfu, allkeys-random, allkeys-lrm, noeviction");
    client.expect("CONFIG SET maxmemory-policy volatile-lrm", "OK");
    node.featureLevel = FeatureLevel.LRM_POLICIES - 1;
    node.publish(1);
    assertThat(client.call("CONFIG SET maxmemory-policy allkeys-lrm")).contains("upgrade finalize");
  }

  @Test
  void rewriteSucceedsOnlyIfRestartLosesNothing() {
    client
        .expect("CONFIG SET requirepass secret maxmemory 1gb hz 20", "OK")
        .expect("CONFIG REWRITE", "OK")
        .expect("CONFIG SET timeout 7000", "OK");
    assertThat(client.call("CONFIG REWRITE"))
        .startsWith("(error) ERR CONFIG REWRITE cannot save timeout:");
    client.expect("CONFIG SET timeout 0", "OK").expect("CONFIG REWRITE", "OK");
  }

  @Test
  void parameterInNodeFileIsExplained(@TempDir Path directory) throws IOException {
    Path file =
        Files.writeString(
            directory.resolve("node.yaml"),
            """
            node: {name: n1, directory: /data, zoen: a}
            maxmemory: 1gb
            cluster: {flotilla-rebuild-after: 60}
            requirepass: secret
            slowlog-max-len: 5
            hz: 20
            """);
    Map<String, String> environment = Map.of("FLOTILLA_SET_MAXMEMORY_POLICY", "allkeys-lru");
    assertThatThrownBy(() -> NodeConfig.read(file, environment, new ParameterAdvice()))
        .hasMessageContainingAll(
            "maxmemory is a cluster setting: remove it here and run `flotilla config set maxmemory",
            "flotilla config set flotilla-rebuild-after",
            "flotilla config set maxmemory-policy",
            "use the node setting client.password-file",
            "CONFIG SET slowlog-max-len",
            "hz has no effect",
            "closest match: node.zone")
        .hasMessageNotContaining("secret");
  }

  @Test
  void referencePageNamesEveryParameter() {
    String markdown = new ParametersPage(node.context).markdown();
    assertThat(ConfigParameters.withoutNode().names())
        .allSatisfy(name -> assertThat(markdown).containsPattern("\n\\| [^|]*`" + name + "`"));
  }

  @Test
  void referencePageIsUpToDate() throws IOException {
    Path page = Path.of("..", "docs", "reference", "parameters.md");
    String markdown = new ParametersPage(node.context).markdown();
    if (Boolean.getBoolean("reference.write")) {
      Files.writeString(page, markdown);
    }
    assertThat(Files.readString(page)).isEqualTo(markdown);
  }
}
