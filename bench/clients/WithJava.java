import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode.NodeFlag;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;

/**
 * Drives Lettuce and Jedis as an application would. See compare.py for the behavior and output format.
 */
final class WithJava {
  private static final Duration TIMEOUT = Duration.ofSeconds(15);

  private record Calls(Supplier<Long> incr, Supplier<String> get) {}

  public static void main(String[] args) throws InterruptedException {
    String mode = args[1];
    String key = args[2];
    List<Integer> ports = Stream.of(args).skip(3).map(Integer::valueOf).toList();
    Calls calls = args[0].equals("Jedis") ? jedis(mode, key, ports) : lettuce(mode, key, ports);
    while (true) {
      printResult("incr", calls.incr());
      printResult("get", calls.get());
      Thread.sleep(50);
    }
  }

  private static Calls lettuce(String mode, String key, List<Integer> ports) {
    var client =
        RedisClusterClient.create(
            ports.stream()
                .map(port -> RedisURI.create("redis://127.0.0.1:" + port + "?timeout=2s"))
                .toList());
    client.setOptions(
        ClusterClientOptions.builder()
            .topologyRefreshOptions(
                ClusterTopologyRefreshOptions.builder()
                    .enablePeriodicRefresh(Duration.ofSeconds(1))
                    .build())
            .nodeFilter(node -> !node.is(NodeFlag.FAIL) || !node.hasNoSlots())
            .timeoutOptions(TimeoutOptions.enabled(TIMEOUT))
            .autoReconnect(!mode.equals("once"))
            .build());
    var connection = connect(client);
    connection.setTimeout(TIMEOUT);
    if (mode.equals("replicas")) {
      connection.setReadFrom(ReadFrom.REPLICA_PREFERRED);
    }
    return new Calls(() -> connection.sync().incr(key), () -> connection.sync().get(key));
  }

  /**
   * Retries, because a cold JVM on a busy host can exceed the URI's timeout on its first connection.
   */
  private static StatefulRedisClusterConnection<String, String> connect(RedisClusterClient client) {
    while (true) {
      try {
        return client.connect();
      } catch (RedisException e) {
        e.printStackTrace();
      }
    }
  }

  private static Calls jedis(String mode, String key, List<Integer> ports) {
    var client =
        redis.clients.jedis.RedisClusterClient.builder()
            .nodes(
                ports.stream()
                    .map(port -> new HostAndPort("127.0.0.1", port))
                    .collect(Collectors.toSet()))
            .clientConfig(
                DefaultJedisClientConfig.builder()
                    .socketTimeoutMillis((int) TIMEOUT.toMillis())
                    .build())
            .maxAttempts(mode.equals("once") ? 1 : 10)
            .maxTotalRetriesDuration(Duration.ofSeconds(60))
            .build();
    return new Calls(() -> client.incr(key), () -> client.get(key));
  }

  private static void printResult(String name, Supplier<?> call) {
    try {
      System.out.println(name + " " + Objects.toString(call.get(), "nil"));
    } catch (RuntimeException e) {
      System.out.println("error " + e);
    }
  }
}
