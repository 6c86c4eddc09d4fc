package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.SessionSettings;
import io.flotilla.node.session.TestNode;
import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Sends the same requests to a follower's plain port and to a real standalone redis-server, and
 * requires identical replies.
 */
final class StandaloneOracleTest {
  @TempDir static Path directory;
  private static RedisProcess redis;
  private static int port;

  @BeforeAll
  static void start() throws IOException {
    Assumptions.assumeTrue(RedisProcess.isInstalled(), "redis-server is not installed");
    redis = RedisProcess.start(directory);
    port = redis.port();
  }

  @AfterAll
  static void stop() throws InterruptedException {
    if (redis != null) {
      redis.close();
    }
  }

  private static void assertSameReplies(String... requests) {
    for (String hello : List.of("HELLO 2", "HELLO 3")) {
      try (TestNode node = new TestNode(1, 0, SessionSettings.DEFAULTS);
          RespClient ours = node.connectPlain();
          RespClient theirs = new RespClient(port)) {
        theirs.call(hello);
        ours.call(hello);
        assertThat(replies(ours, requests)).as(hello).isEqualTo(replies(theirs, requests));
      }
    }
  }

  private static List<String> replies(RespClient client, String... requests) {
    return Stream.of(requests).map(request -> request + ": " + client.call(request)).toList();
  }

  @Test
  void select() {
    assertSameReplies(
        "SELECT 0",
        "SELECT 15",
        "SELECT 16",
        "SELECT -1",
        "SELECT x",
        "SELECT 01",
        "SELECT 2147483647",
        "SELECT 4294967297",
        "SELECT 99999999999999999999",
        "SELECT");
  }

  @Test
  void clusterCommands() {
    assertSameReplies(
        "CLUSTER INFO",
        "CLUSTER SLOTS",
        "CLUSTER NODES",
        "CLUSTER HELP",
        "CLUSTER KEYSLOT a",
        "CLUSTER COUNTKEYSINSLOT 1",
        "CLUSTER GETKEYSINSLOT x 1",
        "CLUSTER SETSLOT 1 STABLE",
        "CLUSTER NOSUCH",
        "CLUSTER",
        "READONLY",
        "READWRITE",
        "ASKING",
        "SENTINEL MASTERS");
  }

  @Test
  void parameters() {
    assertSameReplies(
        "CONFIG GET databases",
        "CONFIG GET cluster-enabled",
        "CONFIG SET databases 1",
        "CONFIG SET cluster-enabled yes",
        "INFO cluster");
  }
}
