package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the Redis version in INFO and HELLO. */
final class ReportedVersionTest {
  private final TestNode node = TestNode.leading(1);
  private final RespClient client = node.connect();

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  private void reports(String version) {
    assertThat(client.call("INFO server")).contains("redis_version:" + version + "\r\n");
    assertThat(client.call("HELLO")).contains("\"version\", \"" + version + "\"");
  }

  private void atLevel(int level) {
    node.featureLevel = level;
    node.publish(1);
  }

  @Test
  void versionFollowsTheFeatureLevel() {
    atLevel(2);
    reports("7.2.4");
    atLevel(3);
    reports("8.8.0");
  }

  @Test
  void versionPinnedBeforeFinalizingAppliesFromThen() {
    atLevel(2);
    client.expect("CONFIG SET reported-redis-version 7.4.1", "OK");
    reports("7.2.4");
    atLevel(3);
    reports("7.4.1");
    client.expect("CONFIG SET reported-redis-version AUTO", "OK");
    reports("8.8.0");
  }

  @Test
  void invalidVersionIsRejected() {
    for (String value : List.of("8", "8.0", "0.1.0", "8.256.0", "8.0.0-rc1", "-8.0.0")) {
      assertThat(client.call("CONFIG SET reported-redis-version " + value))
          .endsWith("such as 7.2.4");
    }
    reports("8.8.0");
  }
}
