package io.flotilla.chaos.clients;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.AbstractTransaction;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisProtocol;
import redis.clients.jedis.Response;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.json.JsonSetParams;
import redis.clients.jedis.json.Path2;
import redis.clients.jedis.util.JedisClusterCRC16;

/** Runs the JSON and probabilistic APIs of unmodified Jedis against three shards. */
@Tag("cluster")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class JedisModuleTypesTest {
  private static final String[] ITEMS =
      IntStream.range(0, 1000).mapToObj(i -> "item" + i).toArray(String[]::new);

  private final ProcessCluster cluster = ProcessCluster.startStable(3, "--shards", "3", "--plain");

  @AfterAll
  void stop() {
    cluster.close();
  }

  /** A node leads one shard, so its plain port forwards the keys of the other two. */
  @ParameterizedTest(name = "plain port {0}, {1}")
  @CsvSource({"false, RESP2", "false, RESP3", "true, RESP2", "true, RESP3"})
  void everyTypeWorksOnEveryShard(boolean plain, RedisProtocol protocol) {
    cluster.awaitSettled();
    try (UnifiedJedis jedis =
        plain ? plainClient(cluster, 0, protocol) : JedisTest.client(cluster, protocol)) {
      for (String tag : List.of("{a}", "{b}", "{c}")) {
        String prefix = tag + plain + protocol;
        json(jedis, prefix + "json");
        bloom(jedis, prefix + "bf");
        cuckoo(jedis, prefix + "cf");
        sketches(jedis, prefix);
      }
    }
  }

  private static void json(UnifiedJedis jedis, String key) {
    Path2 tags = Path2.of("$.tags");
    assertThat(
            jedis.jsonSet(key, "{\"name\":\"Zoë\",\"visits\":1,\"tags\":[\"a\"],\"admin\":false}"))
        .isEqualTo("OK");
    assertThat(jedis.jsonSet(key, Path2.of("$.name"), "1", JsonSetParams.jsonSetParams().nx()))
        .isNull();
    assertThat(jedis.jsonNumIncrBy(key, Path2.of("$.visits"), 1.5)).hasToString("[2.5]");
    assertThat(jedis.jsonArrAppendWithEscape(key, tags, "b", "c")).containsExactly(3L);
    assertThat(jedis.jsonArrPop(key, tags)).containsExactly("c");
    assertThat(jedis.jsonToggle(key, Path2.of("$.admin"))).containsExactly(true);
    assertThat(jedis.jsonType(key, tags)).containsExactly(List.class);
    assertThat(jedis.jsonMerge(key, Path2.ROOT_PATH, "{\"visits\":null}")).isEqualTo("OK");
    assertThat(jedis.jsonObjLen(key, Path2.ROOT_PATH)).containsExactly(3L);
    assertThat(jedis.jsonGet(key, Path2.of("$.name"))).hasToString("[\"Zoë\"]");
    assertThat(jedis.jsonMGet(tags, key, key + "absent")).hasToString("[[[\"a\",\"b\"]], null]");
    assertThat(jedis.eval("return redis.call('JSON.ARRLEN', KEYS[1], '.tags')", 1, key))
        .isEqualTo(2L);
    assertThatThrownBy(() -> jedis.get(key)).hasMessageStartingWith("WRONGTYPE");
    assertThat(jedis.jsonDel(key)).isEqualTo(1);
    assertThat(jedis.exists(key)).isFalse();
  }

  private static void bloom(UnifiedJedis jedis, String key) {
    assertThat(jedis.bfReserve(key, 0.001, 100)).isEqualTo("OK");
    assertThat(jedis.bfAdd(key, "first")).isTrue();
    assertThat(jedis.bfMAdd(key, ITEMS)).hasSize(ITEMS.length);
    assertThat(jedis.bfMExists(key, "first", "absent")).containsExactly(true, false);
    assertThat(jedis.bfInfo(key)).contains(entry("Number of filters", 4L));
    for (var chunk = jedis.bfScanDump(key, 0);
        chunk.getKey() != 0;
        chunk = jedis.bfScanDump(key, chunk.getKey())) {
      jedis.bfLoadChunk(key + "copy", chunk.getKey(), chunk.getValue());
    }
    assertThat(jedis.bfMExists(key + "copy", ITEMS)).containsOnly(true);
  }

  private static void cuckoo(UnifiedJedis jedis, String key) {
    assertThat(jedis.cfReserve(key, 1000)).isEqualTo("OK");
    assertThat(jedis.cfInsert(key, "a", "a")).containsExactly(true, true);
    assertThat(jedis.cfInsertNx(key, "a", "b")).containsExactly(false, true);
    assertThat(jedis.cfDel(key, "a")).isTrue();
    assertThat(jedis.cfCount(key, "a")).isEqualTo(1);
    assertThat(jedis.cfInfo(key)).contains(entry("Number of items deleted", 1L));
  }

  private static void sketches(UnifiedJedis jedis, String prefix) {
    jedis.cmsInitByDim(prefix + "cms", 100, 4);
    jedis.cmsInitByDim(prefix + "sum", 100, 4);
    assertThat(jedis.cmsIncrBy(prefix + "cms", Map.of("a", 3L))).containsExactly(3L);
    jedis.cmsMerge(prefix + "sum", Map.of(prefix + "cms", 2L));
    assertThat(jedis.cmsQuery(prefix + "sum", "a", "b")).containsExactly(6L, 0L);

    jedis.topkReserve(prefix + "topk", 2);
    jedis.topkAdd(prefix + "topk", "a", "a", "b");
    assertThat(jedis.topkListWithCount(prefix + "topk"))
        .containsExactly(entry("a", 2L), entry("b", 1L));
    assertThat(jedis.topkQuery(prefix + "topk", "a", "z")).containsExactly(true, false);

    jedis.tdigestCreate(prefix + "td");
    assertThat(jedis.tdigestMin(prefix + "td")).isNaN();
    jedis.tdigestAdd(prefix + "td", 1, 2, 3);
    assertThat(jedis.tdigestQuantile(prefix + "td", 0, 0.5, 1)).containsExactly(1.0, 2.0, 3.0);
    assertThat(jedis.tdigestInfo(prefix + "td")).contains(entry("Observations", 3L));
  }

  @Test
  void transactionCombinesTypes() {
    try (UnifiedJedis jedis = plainClient(cluster, 1, RedisProtocol.RESP3);
        AbstractTransaction transaction = jedis.multi()) {
      transaction.jsonSet("{t}order", "{\"total\":1.5}");
      Response<Object> total = transaction.jsonNumIncrBy("{t}order", Path2.of("$.total"), 1);
      Response<Boolean> isNew = transaction.bfAdd("{t}seen", "order");
      transaction.exec();

      assertThat(total.get()).hasToString("[2.5]");
      assertThat(isNew.get()).isTrue();
    }
  }

  @Test
  void largeValuesSurviveSlotMoveFailoverAndImport(@TempDir Path directory) {
    cluster.awaitSettled();
    String document = "[" + "{\"n\":1,\"text\":\"0123456789\"},".repeat(100_000) + "0]";
    String file = directory.resolve("backup.rdb").toString();
    String slot = "" + JedisClusterCRC16.getSlot("b");
    int leader = cluster.leaderOf(2);
    try (UnifiedJedis jedis = plainClient(cluster, (leader + 1) % 3, RedisProtocol.RESP3)) {
      jedis.jsonSet("{b}document", document);
      jedis.bfReserve("{b}filter", 0.01, 10_000_000);
      jedis.bfMAdd("{b}filter", ITEMS);
      Runnable verify =
          () -> {
            assertThat(jedis.jsonGet("{b}document", Path2.of("$[99999].n"))).hasToString("[2.5]");
            assertThat(jedis.bfMExists("{b}filter", ITEMS)).containsOnly(true);
          };

      cli("slots", "move", slot, "--to", "2");
      jedis.jsonNumIncrBy("{b}document", Path2.of("$[99999].n"), 1.5);
      cluster.kill(leader);
      Awaitility.await()
          .ignoreExceptionsInstanceOf(JedisException.class)
          .untilAsserted(verify::run);
      cluster.up();
      cluster.awaitHealthy();

      assertThat(cli("backup", file, "--slots", slot)).contains("these modules: ReJSON, bf");
      jedis.del("{b}document", "{b}filter");
      cli("import", file);
      verify.run();
    }
    cluster.assertReplicasAgree();
  }

  private String cli(String... arguments) {
    var result = cluster.flotilla(arguments);
    assertThat(result.exitCode()).as(result.output()).isZero();
    return result.output();
  }

  static UnifiedJedis plainClient(ProcessCluster cluster, int node, RedisProtocol protocol) {
    var address = cluster.client(node);
    return RedisClient.builder()
        .hostAndPort(
            new HostAndPort(address.getHostString(), address.getPort() + TestPorts.PLAIN_OFFSET))
        .clientConfig(
            DefaultJedisClientConfig.builder()
                .protocol(protocol)
                .timeoutMillis(Math.toIntExact(TestTimeouts.WAIT.toMillis()))
                .build())
        .build();
  }
}
