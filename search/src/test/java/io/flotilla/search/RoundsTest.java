package io.flotilla.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.search.request.RequestLimits;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the shards send in each round of a search, and how many rounds it takes. */
final class RoundsTest {
  private static final int DOCUMENTS = 900;
  private static final String BODY = "x".repeat(6000);

  private SimulatedShards shards;

  @BeforeEach
  void load(@TempDir Path directory) {
    shards = new SimulatedShards(directory, 3);
    shards.call("FT.CREATE i SCHEMA n NUMERIC t TEXT");
    for (int i = 0; i < DOCUMENTS; i++) {
      shards.call("HSET ? n ? t ? body ?", "k" + i, i, i % 100 == 0 ? "rare boat" : "car", BODY);
    }
  }

  @AfterEach
  void close() {
    shards.close();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "FT.SEARCH i * SORTBY n LIMIT 800 10",
        "FT.SEARCH i * LIMIT 0 10",
        "FT.AGGREGATE i * LOAD * SORTBY 2 @n ASC LIMIT 800 10",
        "FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 10"
      })
  void shardsSendOnlyTheContentOfTheReturnedRows(String command) {
    List<String> reply = shards.call(command);
    assertThat(reply).filteredOn(BODY::equals).hasSize(10);
    assertThat(shards.sentBytes).isLessThan(10L * BODY.length() + 50L * DOCUMENTS);

    shards.hasOneRound = true;
    assertThat(shards.call(command)).as("the reply of level 5").isEqualTo(reply);
  }

  @Test
  void cursorHoldsNoContentAndIgnoresLaterWrites() {
    shards.call("FT.AGGREGATE i * LOAD 1 body SORTBY 2 @n ASC MAX 900 WITHCURSOR COUNT 1");
    assertThat(shards.cursorBytes()).isLessThan(300L * DOCUMENTS);
    shards.call("HSET k1 n 5000 body changed");
    shards.advance(60_000);
    assertThat(shards.call("FT.CURSOR READ i 7")).containsSequence("body", BODY, "n", "1");
  }

  @Test
  void equalDocumentsScoreEquallyOnAllShards() {
    for (String query : List.of("boat", "boa*", "%boot%", "\"rare boat\"", "boat | rare")) {
      for (String scorer : List.of("BM25STD", "TFIDF")) {
        assertThat(
                shards.call(
                    "FT.AGGREGATE i ? SCORER ? ADDSCORES GROUPBY 1 @__score REDUCE COUNT 0 AS c",
                    query,
                    scorer))
            .as("%s with %s", query, scorer)
            .startsWith("1")
            .endsWith("c", "9");
      }
    }
  }

  /** Nodes of the previous version rank no patterns, and their rows would come first or last. */
  @Test
  void patternsHaveAConstantScoreAtLevel5() {
    shards.hasOneRound = true;
    assertThat(shards.call("FT.SEARCH i boa* WITHSCORES NOCONTENT LIMIT 0 1"))
        .containsExactly("9", "k0", "1");
  }

  /** Each shard parses the query, so the parts of one reply would have different meanings. */
  @Test
  void syntaxAtLevel5IsThatOfThePreviousVersion() {
    shards.call("HSET with t ?", "covid 19 caf\303\251");
    shards.call("HSET without t ?", "covid cafe");
    assertThat(shards.call("FT.SEARCH i ? NOCONTENT", "covid -(19)"))
        .containsExactly("1", "without");
    shards.hasOneRound = true;
    assertThat(shards.call("FT.SEARCH i ? NOCONTENT", "covid -19")).containsExactly("1", "without");
    assertThat(shards.call("FT.SEARCH i w'caf?' NOCONTENT DIALECT 2"))
        .containsExactly("1", "without");
  }

  @Test
  void largeDocumentOutsideThePageNeedsNoMemory() {
    shards.call("HSET small n 1000");
    shards.call("HSET large n 1001 body ?", "x".repeat(1 << 20));
    shards.limits = new RequestLimits(() -> 0, 1, bytes -> assertThat(bytes).isLessThan(1 << 20));
    assertThat(shards.call("FT.SEARCH i ? SORTBY n DESC LIMIT 1 1", "@n:[1000 1001]"))
        .startsWith("2", "small");
  }

  @Test
  void statisticsTakeARoundOnlyWhileTheIndexChanges() {
    String search = "FT.SEARCH i boat WITHSCORES NOCONTENT";
    List<String> before = shards.call(search);
    shards.call(search);
    shards.rounds = 0;
    assertThat(shards.call(search)).isEqualTo(before);
    assertThat(shards.rounds).isOne();

    shards.call("HSET other t ?", "boat with further words");
    List<String> afterAWrongGuess = shards.call(search);
    assertThat(afterAWrongGuess.get(2)).isNotEqualTo(before.get(2));
    assertThat(shards.call(search)).isEqualTo(afterAWrongGuess);
  }
}
