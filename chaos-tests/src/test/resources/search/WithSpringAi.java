import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.net.URI;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.springframework.ai.document.Document;
import org.springframework.ai.embedding.Embedding;
import org.springframework.ai.embedding.EmbeddingModel;
import org.springframework.ai.embedding.EmbeddingRequest;
import org.springframework.ai.embedding.EmbeddingResponse;
import org.springframework.ai.vectorstore.SearchRequest;
import org.springframework.ai.vectorstore.redis.RedisVectorStore;
import org.springframework.ai.vectorstore.redis.RedisVectorStore.MetadataField;
import redis.clients.jedis.JedisPooled;

/** Uses Spring AI's vector store, for SearchLibrariesTest. Argument: a plain port. */
final class WithSpringAi {
  private static final int TIMEOUT_MILLIS = 90_000;

  public static void main(String[] args) {
    try (JedisPooled jedis =
        new JedisPooled(URI.create("redis://127.0.0.1:" + args[0]), TIMEOUT_MILLIS)) {
      open(jedis)
          .add(
              List.of(
                  new Document("a", "the cat sleeps", Map.of("country", "NO", "year", 2020)),
                  new Document(
                      "b", "a cat and a cat chase a dog", Map.of("country", "SE", "year", 2021)),
                  new Document("c", "the dog and the cat", Map.of("country", "NO", "year", 2022)),
                  new Document("d", "a fish swims", Map.of("country", "DK", "year", 2023))));
      RedisVectorStore store = open(jedis);
      search(store);
      store.delete(List.of("a"));
      store.delete("country == 'SE'");
      assertThat(ids(store.similaritySearch("cat"))).containsExactly("c", "d");
      assertThat(store.count()).isEqualTo(2);
    }
    System.out.println("passed");
  }

  private static RedisVectorStore open(JedisPooled jedis) {
    RedisVectorStore store =
        RedisVectorStore.builder(jedis, new WordCounts())
            .prefix("spring:")
            .metadataFields(MetadataField.tag("country"), MetadataField.numeric("year"))
            .initializeSchema(true)
            .build();
    store.afterPropertiesSet();
    return store;
  }

  private static void search(RedisVectorStore store) {
    List<Document> nearest =
        store.similaritySearch(SearchRequest.builder().query("cat").topK(3).build());
    assertThat(ids(nearest)).containsExactly("a", "b", "c");
    assertThat(nearest.getLast().getText()).isEqualTo("the dog and the cat");
    assertThat(nearest.getLast().getMetadata())
        .containsEntry("country", "NO")
        .containsEntry("year", "2022");
    assertThat(nearest.getLast().getScore()).isCloseTo((1 + Math.sqrt(0.5)) / 2, within(1e-5));
    assertThat(filtered(store, "country == 'NO' && year > 2020")).containsExactly("c");
    assertThat(filtered(store, "country in ['SE', 'DK'] || year <= 2020"))
        .containsExactly("a", "b", "d");
    assertThat(filtered(store, "country != 'NO'")).containsExactly("b", "d");
    assertThat(ids(store.searchByRange("cat", 0.9))).containsExactlyInAnyOrder("a", "b");
    assertThat(ids(store.searchByRange("cat", 0.9, "@country:{SE}"))).containsExactly("b");
    assertThat(ids(store.searchByText("swimming", "content"))).containsExactly("d");
    assertThat(ids(store.searchByText("the dog", "content"))).containsExactlyInAnyOrder("b", "c");
  }

  private static List<String> filtered(RedisVectorStore store, String filter) {
    return ids(
        store.similaritySearch(
            SearchRequest.builder().query("cat").filterExpression(filter).build()));
  }

  private static List<String> ids(List<Document> documents) {
    return documents.stream().map(Document::getId).toList();
  }

  /** Embeds a text as the counts of three words. */
  private static final class WordCounts implements EmbeddingModel {
    @Override
    public EmbeddingResponse call(EmbeddingRequest request) {
      List<Embedding> embeddings = new ArrayList<>();
      for (String text : request.getInstructions()) {
        List<String> words = List.of(text.split(" "));
        float[] counts = {
          Collections.frequency(words, "cat"),
          Collections.frequency(words, "dog"),
          Collections.frequency(words, "fish")
        };
        embeddings.add(new Embedding(counts, embeddings.size()));
      }
      return new EmbeddingResponse(embeddings);
    }

    @Override
    public float[] embed(Document document) {
      return embed(document.getText());
    }
  }
}
