package io.flotilla.search;

import static io.flotilla.search.SimulatedShards.blob;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Unusual values that Redis indexes. */
final class IndexedValuesTest {
  private static final String VECTOR = " VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC ";

  private final SimulatedShards shards;

  IndexedValuesTest(@TempDir Path directory) {
    shards = new SimulatedShards(directory, 1);
  }

  @AfterEach
  void close() {
    shards.close();
  }

  private List<String> nearest(int count, String vector) {
    return shards.call(
        "FT.SEARCH i ? PARAMS 2 p ? RETURN 1 d", "*=>[KNN " + count + " @v $p AS d]", vector);
  }

  @Test
  void longTextIsIndexedToItsEnd() {
    shards.call("FT.CREATE i SCHEMA x TEXT");
    shards.call("HSET a x ?", "boats ".repeat(500_001) + "last word");

    assertThat(shards.call("FT.SEARCH i ? NOCONTENT", "boat \"last word\""))
        .containsExactly("1", "a");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nearestOfSeveralVectorsCounts(boolean flushes) {
    shards.flushes = flushes;
    shards.call("FT.CREATE i ON JSON SCHEMA $.c[*].e AS v" + VECTOR + "L2");
    shards.call("JSON.SET two $ ?", "{\"c\":[{\"e\":[9,0]},{\"e\":null},{\"e\":[1,0]}]}");
    shards.call("JSON.SET one $ ?", "{\"c\":[{\"e\":[2,0]}]}");
    shards.call("JSON.SET none $ ?", "{\"c\":[]}");
    shards.call("JSON.SET invalid $ ?", "{\"c\":[{\"e\":[0,0]},{\"e\":[1]}]}");

    assertThat(nearest(9, blob(0, 0))).containsExactly("2", "two", "d", "1", "one", "d", "4");
    assertThat(nearest(1, blob(9, 0))).containsExactly("1", "two", "d", "0");
    assertThat(
            shards.call(
                "FT.SEARCH i ? PARAMS 2 p ? NOCONTENT", "@v:[VECTOR_RANGE 1 $p]", blob(8, 0)))
        .containsExactly("1", "two");
    assertThat(shards.call("FT.SEARCH i * NOCONTENT")).containsExactly("3", "none", "one", "two");
  }

  @Test
  void arrayOfArraysIsSeveralVectors() {
    shards.call("FT.CREATE i ON JSON SCHEMA $.v AS v" + VECTOR + "COSINE");
    shards.call("JSON.SET a $ ?", "{\"v\":[[0,5],[5,0]]}");

    assertThat(nearest(1, blob(2, 0))).containsExactly("1", "a", "d", "0");
  }

  @Test
  void vectorWhoseDistancesOverflowIsIndexed() {
    shards.call("FT.CREATE i SCHEMA v" + VECTOR + "L2");
    shards.call("HSET a v aaaaaaaa");
    shards.call("HSET b v ?", blob(1, 0));
    shards.call("HSET nan v ?", blob(Float.NaN, 0));

    assertThat(nearest(9, "aaaaaaaa")).containsExactly("2", "a", "d", "0", "b", "d", "inf");
    assertThat(nearest(9, blob(0, 0))).containsExactly("2", "b", "d", "1", "a", "d", "inf");
    assertThat(shards.call("FT.SEARCH i * NOCONTENT")).containsExactly("3", "a", "b", "nan");
  }

  @Test
  void vectorMayHave8192Dimensions() {
    shards.call(
        "FT.CREATE i ON JSON SCHEMA $ AS v VECTOR FLAT 6 TYPE INT8 DIM 8192 DISTANCE_METRIC L2");
    shards.call(
        "JSON.SET a $ ?",
        IntStream.range(0, 8192).mapToObj(i -> "1").collect(joining(",", "[", "]")));

    assertThat(nearest(1, "\0".repeat(8192))).containsExactly("1", "a", "d", "8192");
  }
}
