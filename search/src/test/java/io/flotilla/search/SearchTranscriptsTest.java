package io.flotilla.search;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.search.common.Parts;
import io.flotilla.search.document.Stemmer;
import io.flotilla.search.index.IndexStats;
import io.flotilla.search.request.SearchRequest;
import io.flotilla.search.request.SearchResult;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.Language;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Transcript;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs the transcripts, whose replies are derived from the documentation, on overlays and on
 * segments.
 */
final class SearchTranscriptsTest {
  @TempDir Path directory;

  static List<Path> transcripts() throws IOException {
    try (Stream<Path> files = Files.list(Path.of("src/test/resources/search"))) {
      return files.sorted().toList();
    }
  }

  @ParameterizedTest
  @MethodSource("transcripts")
  void repliesDoNotDependOnShardsOrSegments(Path file) {
    for (int count : List.of(1, 3)) {
      for (boolean flushes : List.of(false, true)) {
        try (SimulatedShards shards = new SimulatedShards(directory, count)) {
          shards.flushes = flushes;
          assertThat(Transcript.read(file).differences(shards, Transcript.CheckFilter.ALL))
              .as("%d shards, flushes: %b", count, flushes)
              .isEmpty();
        }
      }
    }
  }

  @Test
  void infoHasItsValuesWhereClientsReadThem() {
    try (SimulatedShards shards = new SimulatedShards(directory, 3)) {
      shards.call(
          "FT.CREATE i PREFIX 1 k STOPWORDS 1 x SCHEMA a AS t TAG SORTABLE v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC IP");
      shards.call("HSET k1 v 1");
      shards.call("HSET k2 v 2");
      shards.call("HSET k3 v 33");
      shards.separateSlots = SlotSet.ALL.where(slot -> slot % 2 == 0);

      Reply info = shards.execute(SimulatedShards.command("FT.INFO i"));

      assertThat(IntStream.of(4, 6, 8, 38, 40, 42, 48, 52).mapToObj(at -> pair(info, at)))
          .containsExactly(
              "index_definition key_type HASH prefixes k default_score 1",
              "attributes identifier a attribute t type TAG SEPARATOR , SORTABLE identifier v attribute v"
                  + " type VECTOR algorithm FLAT data_type INT8 dim 1 distance_metric IP",
              "num_docs 2",
              "hash_indexing_failures 1",
              "indexing 0",
              "percent_indexed 1",
              "stopwords_list x",
              "Index Errors indexing failures 1 last indexing error Field `v`: Invalid vector: blob size"
                  + " (2) does not match index's expected size (1) last indexing error key k3");
      shards.call("HELLO 3");
      assertThat(shards.call("FT.INFO i")).containsSequence("SEPARATOR", ",", "flags", "SORTABLE");
    }
  }

  @Test
  void infoReportsTheProgressOfShardsThatAreIndexing() {
    IndexDefinition definition =
        IndexDefinition.parse("i", List.of(SimulatedShards.command("SCHEMA t TAG")));
    SearchRequest info = SearchRequest.parse(definition, SimulatedShards.command("FT.INFO i"));
    List<Reply> parts =
        Stream.of(0.25, 0.75)
            .map(progress -> requireNonNull(info.whileIndexing(new IndexStats(5, 0, 0), progress)))
            .toList();

    Reply reply =
        ((SearchResult.Complete) info.merge(parts, false, SimulatedShards.UNLIMITED)).reply();

    assertThat(SimulatedShards.flatten(reply))
        .containsSequence("num_docs", "10")
        .containsSequence("indexing", "1", "percent_indexed", "0.5");
  }

  @Test
  void everyLanguageHasAStemmer() {
    assertThat(Language.NAMES)
        .allMatch(name -> new Stemmer(Language.parse(name)).stem("1234").equals("1234"));
  }

  private static String pair(Reply info, int at) {
    return String.join(
        " ", SimulatedShards.flatten(Reply.array(Parts.list(info).subList(at, at + 2))));
  }
}
