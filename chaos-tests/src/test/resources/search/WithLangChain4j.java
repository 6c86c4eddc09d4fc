import static dev.langchain4j.store.embedding.filter.MetadataFilterBuilder.metadataKey;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.langchain4j.community.store.embedding.redis.RedisEmbeddingStore;
import dev.langchain4j.data.document.Metadata;
import dev.langchain4j.data.embedding.Embedding;
import dev.langchain4j.data.segment.TextSegment;
import dev.langchain4j.store.embedding.EmbeddingMatch;
import dev.langchain4j.store.embedding.EmbeddingSearchRequest;
import dev.langchain4j.store.embedding.filter.Filter;
import java.util.List;
import java.util.Map;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.search.schemafields.NumericField;
import redis.clients.jedis.search.schemafields.TagField;
import redis.clients.jedis.search.schemafields.TextField;

/** Uses LangChain4j's embedding store, for SearchLibrariesTest. Argument: a plain port. */
final class WithLangChain4j {
  private static final int TIMEOUT_MILLIS = 90_000;

  public static void main(String[] args) {
    try (UnifiedJedis jedis =
        RedisClient.builder()
            .hostAndPort("127.0.0.1", Integer.parseInt(args[0]))
            .clientConfig(DefaultJedisClientConfig.builder().timeoutMillis(TIMEOUT_MILLIS).build())
            .build()) {
      open(jedis)
          .addAll(
              List.of("a", "b", "c", "d"),
              List.of(vector(1, 0), vector(2, 1), vector(1, 1), vector(0, 1)),
              List.of(
                  segment("Ada Berg", "NO", 2020),
                  segment("Berg Ada", "SE", 2021),
                  segment("Zoë", "NO", 2022),
                  segment("Kim", "DK", 2023)));
      RedisEmbeddingStore store = open(jedis);
      search(store);
      store.remove("a");
      store.removeAll(metadataKey("year").isEqualTo(2021));
      assertThat(store.search(request().build()).matches())
          .extracting(EmbeddingMatch::embeddingId)
          .containsExactly("c", "d");
      store.removeAll();
      assertThat(store.search(request().build()).matches()).isEmpty();
    }
    System.out.println("passed");
  }

  private static RedisEmbeddingStore open(UnifiedJedis jedis) {
    return RedisEmbeddingStore.builder()
        .unifiedJedis(jedis)
        .dimension(2)
        .metadataConfig(
            Map.of(
                "author", TextField.of("$.author").as("author"),
                "country", TagField.of("$.country").as("country"),
                "year", NumericField.of("$.year").as("year")))
        .build();
  }

  private static void search(RedisEmbeddingStore store) {
    List<EmbeddingMatch<TextSegment>> nearest = store.search(request().build()).matches();
    assertThat(nearest).extracting(EmbeddingMatch::embeddingId).containsExactly("a", "b", "c");
    assertThat(nearest.getLast().embedded()).isEqualTo(segment("Zoë", "NO", 2022));
    assertThat(nearest.getLast().embedding()).isEqualTo(vector(1, 1));
    assertThat(nearest.getLast().score()).isCloseTo((1 + Math.sqrt(0.5)) / 2, within(1e-5));
    Filter norway = metadataKey("country").isEqualTo("NO");
    assertThat(filtered(store, norway.and(metadataKey("year").isGreaterThan(2020))))
        .containsExactly("c");
    assertThat(filtered(store, norway.or(metadataKey("year").isEqualTo(2023))))
        .containsExactly("a", "c", "d");
    assertThat(filtered(store, metadataKey("country").isNotIn("NO", "DK"))).containsExactly("b");
    assertThat(filtered(store, metadataKey("author").isEqualTo("Ada Berg"))).containsExactly("a");
    assertThat(filtered(store, metadataKey("author").isIn("Zoë", "Kim"))).containsExactly("c", "d");
  }

  private static List<String> filtered(RedisEmbeddingStore store, Filter filter) {
    return store.search(request().filter(filter).build()).matches().stream()
        .map(EmbeddingMatch::embeddingId)
        .toList();
  }

  private static EmbeddingSearchRequest.EmbeddingSearchRequestBuilder request() {
    return EmbeddingSearchRequest.builder().queryEmbedding(vector(1, 0)).maxResults(3);
  }

  private static Embedding vector(float... components) {
    return Embedding.from(components);
  }

  private static TextSegment segment(String author, String country, int year) {
    return TextSegment.from(
        "A report by " + author,
        Metadata.from(Map.of("author", author, "country", country, "year", year)));
  }
}
