package io.flotilla.testcontainers;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.testing.TestTimeouts;
import io.lettuce.core.RedisClient;
import io.lettuce.core.cluster.RedisClusterClient;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.UnifiedJedis;

/** Connects Jedis and Lettuce to the image in FLOTILLA_IMAGE, or else to one built from source. */
@Tag("docker")
final class FlotillaContainerTest {
  private static final int TIMEOUT_MILLIS = (int) TestTimeouts.WAIT.toMillis();

  /** Of three shards, each owns one of these keys. */
  private static final List<String> KEYS = List.of("a", "b", "c");

  private static String image = System.getenv().getOrDefault("FLOTILLA_IMAGE", "");

  @BeforeAll
  static void buildImage() throws IOException, InterruptedException {
    if (image.isEmpty()) {
      Process build =
          new ProcessBuilder("../image").redirectError(ProcessBuilder.Redirect.INHERIT).start();
      assertThat(build.waitFor()).as("exit code of deploy/image").isZero();
      image = new String(build.getInputStream().readAllBytes(), UTF_8).strip();
    }
  }

  private static FlotillaContainer container() {
    return new FlotillaContainer(image).withStartupTimeout(TestTimeouts.WAIT);
  }

  private static Jedis jedis(String url) {
    return new Jedis(URI.create(url), TIMEOUT_MILLIS);
  }

  private static UnifiedJedis jedisCluster(String url) {
    return redis.clients.jedis.RedisClusterClient.builder()
        .nodes(Set.of(HostAndPort.from(URI.create(url).getAuthority())))
        .clientConfig(DefaultJedisClientConfig.builder().timeoutMillis(TIMEOUT_MILLIS).build())
        .build();
  }

  @Test
  void plainClientsUseAnyKeysAndDatabases() throws IOException, InterruptedException {
    try (FlotillaContainer flotilla = container()) {
      flotilla.start();

      try (Jedis jedis = jedis(flotilla.getRedisUrl());
          Jedis otherDatabase = jedis(flotilla.getRedisUrl() + "/2");
          RedisClient lettuce = RedisClient.create(flotilla.getRedisUrl())) {
        assertThat(jedis.mset("a", "1", "b", "2")).isEqualTo("OK");
        assertThat(lettuce.connect().sync().incr("b")).isEqualTo(3);
        assertThat(otherDatabase.get("a")).isNull();
      }
      try (InputStream metrics =
          URI.create(flotilla.getHttpUrl() + "/metrics").toURL().openStream()) {
        assertThat(metrics).asString(UTF_8).contains("flotilla_ready");
      }
      assertThat(flotilla.getConsoleUrl()).startsWith(flotilla.getHttpUrl() + "/#token=");
    }
  }

  @Test
  void clusterClientsReachEveryShardAtMappedPort() {
    try (FlotillaContainer flotilla = container().withShards(3)) {
      flotilla.start();

      try (UnifiedJedis jedis = jedisCluster(flotilla.getClusterUrl());
          RedisClusterClient lettuce = RedisClusterClient.create(flotilla.getClusterUrl());
          Jedis plain = jedis(flotilla.getRedisUrl())) {
        KEYS.forEach(key -> jedis.set(key, "1"));
        assertThat(KEYS).map(lettuce.connect().sync()::incr).containsExactly(2L, 2L, 2L);
        assertThat(plain.mset("a", "1", "b", "2")).isEqualTo("OK");
      }
    }
  }

  @Test
  void passwordIsRequiredAndPartOfUrls() {
    try (FlotillaContainer flotilla = container().withPassword("p@ss: w/ö+rd%")) {
      flotilla.start();
      String withoutPassword = flotilla.getRedisUrl().replaceFirst("//.*@", "//");

      try (Jedis jedis = jedis(flotilla.getRedisUrl());
          RedisClusterClient lettuce = RedisClusterClient.create(flotilla.getClusterUrl())) {
        jedis.set("a", "1");
        assertThat(lettuce.connect().sync().get("a")).isEqualTo("1");
      }
      assertThatThrownBy(
              () -> {
                try (Jedis anonymous = jedis(withoutPassword)) {
                  anonymous.get("a");
                }
              })
          .hasMessageContaining("NOAUTH");
    }
  }

  @Test
  void unknownSettingFailsStartWithNodesMessage() {
    try (FlotillaContainer flotilla = container().withSetting("log.levl", "debug")) {
      assertThatThrownBy(flotilla::start)
          .hasStackTraceContaining("exited during startup")
          .hasStackTraceContaining("FLOTILLA_SET_LOG_LEVL");
    }
  }

  @Test
  void nodeThatNeverServesFailsStartAtTimeout() {
    try (FlotillaContainer flotilla =
        container().withSetting("listen.plain", "").withStartupTimeout(Duration.ofSeconds(1))) {
      assertThatThrownBy(flotilla::start).hasStackTraceContaining("served no command within 1 s");
    }
  }
}
