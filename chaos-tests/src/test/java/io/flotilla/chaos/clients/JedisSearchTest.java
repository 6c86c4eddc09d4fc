package io.flotilla.chaos.clients;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;
import static redis.clients.jedis.search.FTSearchParams.searchParams;

import io.flotilla.chaos.cluster.ProcessCluster;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.RedisProtocol;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.args.SortingOrder;
import redis.clients.jedis.json.Path2;
import redis.clients.jedis.search.Document;
import redis.clients.jedis.search.FTCreateParams;
import redis.clients.jedis.search.FTSearchParams;
import redis.clients.jedis.search.IndexDataType;
import redis.clients.jedis.search.RediSearchUtil;
import redis.clients.jedis.search.SearchResult;
import redis.clients.jedis.search.aggr.AggregationBuilder;
import redis.clients.jedis.search.aggr.AggregationResult;
import redis.clients.jedis.search.aggr.Reducers;
import redis.clients.jedis.search.aggr.Row;
import redis.clients.jedis.search.schemafields.NumericField;
import redis.clients.jedis.search.schemafields.TagField;
import redis.clients.jedis.search.schemafields.TextField;
import redis.clients.jedis.search.schemafields.VectorField;

/** Runs the search API of unmodified Jedis against three shards. */
@Tag("cluster")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class JedisSearchTest {
  private static final int DOCUMENTS = 30;

  /** Outlasts a stall of the host. */
  private static final long TIMEOUT_MILLIS = 30_000;

  private final ProcessCluster cluster = ProcessCluster.startStable(3, "--shards", "3", "--plain");

  @AfterAll
  void stop() {
    cluster.close();
  }

  @ParameterizedTest(name = "plain port {0}, {1}")
  @CsvSource({"false, RESP2", "false, RESP3", "true, RESP2", "true, RESP3"})
  void queriesCoverAllShards(boolean plain, RedisProtocol protocol) throws Exception {
    cluster.awaitSettled();
    String index = (plain ? "plain-" : "cluster-") + protocol + ":";
    try (UnifiedJedis jedis =
        plain
            ? JedisModuleTypesTest.plainClient(cluster, 0, protocol)
            : JedisTest.client(cluster, protocol)) {
      cluster.run(() -> {
        create(jedis, index);
        search(jedis, index);
        nearest(jedis, index);
        aggregate(jedis, index);
        describeAndDrop(jedis, index);
      });
    }
  }

  private static FTSearchParams options() {
    return searchParams().timeout(TIMEOUT_MILLIS);
  }

  /** The index's name is also its prefix. */
  private static void create(UnifiedJedis jedis, String index) {
    jedis.ftCreate(
        index,
        FTCreateParams.createParams().on(IndexDataType.JSON).prefix(index),
        TextField.of("$.title").as("title"),
        TagField.of("$.color").as("color"),
        NumericField.of("$.price").as("price").sortable(),
        new VectorField(
                "$.position",
                VectorField.VectorAlgorithm.HNSW,
                Map.of("TYPE", "FLOAT32", "DIM", 2, "DISTANCE_METRIC", "L2"))
            .as("position"));
    for (int i = 0; i < DOCUMENTS; i++) {
      jedis.jsonSetWithEscape(
          index + i,
          Path2.ROOT_PATH,
          Map.of(
              "title",
              i % 10 == 0 ? "Running shoes" : "Wool socks",
              "color",
              i % 2 == 0 ? "red" : "blue",
              "price",
              i,
              "position",
              List.of(i, 0)));
      assertThat(jedis.ftSearch(index, "*", options().limit(0, 0)).getTotalResults())
          .isEqualTo(i + 1);
    }
  }

  private static void search(UnifiedJedis jedis, String index) {
    SearchResult page =
        jedis.ftSearch(
            index,
            "@color:{red} @price:[(10 +inf]",
            options().sortBy("price", SortingOrder.DESC).limit(1, 2).returnFields("price"));
    assertThat(page.getTotalResults()).isEqualTo(9);
    assertThat(page.getDocuments())
        .extracting(Document::getId, each -> each.getString("price"))
        .containsExactly(tuple(index + 26, "26"), tuple(index + 24, "24"));
    assertThat(jedis.ftSearch(index, "run", options().withScores()).getDocuments())
        .hasSize(3)
        .allMatch(each -> each.getScore() > 0 && each.getString("$").contains("Running shoes"));
    assertThat(jedis.ftSearch(index, "run", options().verbatim()).getDocuments()).isEmpty();
    assertThat(jedis.ftSearch(index, "sho*", options().noContent()).getDocuments())
        .extracting(Document::getId)
        .containsExactlyInAnyOrder(index + 0, index + 10, index + 20);
  }

  private static void nearest(UnifiedJedis jedis, String index) {
    SearchResult result =
        jedis.ftSearch(
            index,
            "@color:{blue}=>[KNN 3 @position $target AS distance]",
            options()
                .addParam("target", RediSearchUtil.toByteArray(new float[] {7.5f, 0}))
                .sortBy("distance", SortingOrder.ASC));
    assertThat(result.getDocuments())
        .extracting(Document::getId, each -> each.getString("distance"))
        .containsExactly(
            tuple(index + 7, "0.25"), tuple(index + 9, "2.25"), tuple(index + 5, "6.25"));
  }

  private static void aggregate(UnifiedJedis jedis, String index) {
    AggregationBuilder totals =
        new AggregationBuilder("*")
            .timeout(TIMEOUT_MILLIS)
            .groupBy("@color", Reducers.count().as("count"), Reducers.sum("@price").as("sum"))
            .sortByDesc("@sum");
    assertThat(jedis.ftAggregate(index, totals).getRows())
        .extracting(
            row -> row.getString("color"), row -> row.getLong("count"), row -> row.getLong("sum"))
        .containsExactly(tuple("blue", 15L, 225L), tuple("red", 15L, 210L));

    AggregationResult batch =
        jedis.ftAggregate(
            index, new AggregationBuilder("*").timeout(TIMEOUT_MILLIS).load("@price").cursor(4));
    List<Row> rows = new ArrayList<>(batch.getRows());
    assertThat(rows).hasSize(4);
    while (batch.getCursorId() != 0) {
      batch = jedis.ftCursorRead(index, batch.getCursorId(), 4);
      rows.addAll(batch.getRows());
    }
    assertThat(rows)
        .extracting(row -> row.getLong("price"))
        .containsExactlyInAnyOrderElementsOf(LongStream.range(0, DOCUMENTS).boxed().toList());
  }

  private static void describeAndDrop(UnifiedJedis jedis, String index) {
    assertThat(jedis.ftList()).contains(index);
    assertThat(jedis.ftAliasAdd(index + "alias", index)).isEqualTo("OK");
    assertThat(jedis.ftInfo(index + "alias"))
        .containsEntry("index_name", index)
        .extractingByKey("num_docs")
        .hasToString("" + DOCUMENTS);
    assertThat(jedis.ftTagVals(index, "color")).containsExactlyInAnyOrder("red", "blue");
    assertThat(jedis.ftDropIndexDD(index)).isEqualTo("OK");
    assertThat(LongStream.range(0, DOCUMENTS)).noneMatch(i -> jedis.exists(index + i));
    assertThatThrownBy(() -> jedis.ftSearch(index)).hasMessageContaining("no such index");
  }
}
