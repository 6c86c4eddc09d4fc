package io.flotilla.search.request;

import io.flotilla.search.common.Parts;
import io.flotilla.search.document.Layout;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.index.IndexStats;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.match.Clause;
import io.flotilla.search.match.Selection;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * FT.INFO. node-redis 4 reads the first 25 values by position, so the statistics of Redis's own
 * data structures are present, as zeros.
 */
record IndexInfo(IndexDefinition definition) implements SearchRequest {
  // The elements of a shard's part.
  private static final int DOCUMENTS = 0;
  private static final int FAILURES = 1;
  private static final int FILE_BYTES = 2;
  private static final int IS_INDEXING = 3;
  private static final int PROGRESS = 4;
  private static final int FAILED_KEY_AND_REASON = 5;

  private static final Reply ZERO = new Reply.Double(0);
  private static final Reply NO_FAILURE = Reply.array(Reply.bulk("N/A"), Reply.bulk("N/A"));

  @Override
  public Reply runOnShard(IndexView view, SlotSet excluded, RequestLimits limits)
      throws IOException {
    ShardSearch shard = new ShardSearch(definition, view, excluded, limits.newBudget());
    List<Reply> example = new ArrayList<>();
    long failures =
        shard.forEachFailure(hit -> {
          if (example.isEmpty()) {
            example.add(Reply.bulk(Layout.text(hit.document().key())));
            example.add(Reply.bulk(hit.document().failure()));
          }
        });
    IndexStats all = view.stats();
    long documents =
        excluded.isEmpty()
            ? all.documents()
            : shard.forEach(Selection.of(Clause.ALL), false, hit -> {});
    return part(new IndexStats(documents, failures, all.fileBytes()), false, 1, example);
  }

  @Override
  public Reply whileIndexing(IndexStats stats, double progress) {
    return part(stats, true, progress, List.of());
  }

  private static Reply part(
      IndexStats stats, boolean isIndexing, double progress, List<Reply> failure) {
    return Reply.array(
        Reply.integer(stats.documents()),
        Reply.integer(stats.failures()),
        Reply.integer(stats.fileBytes()),
        Reply.yesNo(isIndexing),
        Datum.of(progress).encode(),
        Reply.array(failure));
  }

  @Override
  public SearchResult merge(List<Reply> parts, boolean resp3, RequestLimits limits) {
    MapReply info =
        DefinitionReply.of(definition, resp3)
            .put("num_docs", Parts.sum(parts, DOCUMENTS))
            .put("max_doc_id", Parts.sum(parts, DOCUMENTS));
    fill(info, Reply.ZERO, "num_terms num_records");
    fill(
        info,
        ZERO,
        """
        inverted_sz_mb vector_index_sz_mb total_inverted_index_blocks offset_vectors_sz_mb
        doc_table_size_mb sortable_values_size_mb key_table_size_mb records_per_doc_avg
        bytes_per_record_avg offsets_per_term_avg offset_bits_per_record_avg
        """);
    double progress =
        parts.stream()
            .mapToDouble(part -> Datum.decode(Parts.at(part, PROGRESS)).number())
            .average()
            .orElse(1);
    info.put("hash_indexing_failures", Parts.sum(parts, FAILURES))
        .put("indexing", Long.signum(Parts.sum(parts, IS_INDEXING)))
        .put("percent_indexed", new Reply.Double(progress));
    info.put(
        "gc_stats",
        fill(
                new MapReply(),
                ZERO,
                """
                bytes_collected total_ms_run total_cycles average_cycle_time_ms last_run_time_ms
                gc_numeric_trees_missed gc_blocks_denied
                """)
            .build());
    info.put(
        "cursor_stats",
        fill(new MapReply(), Reply.ZERO, "global_idle global_total index_capacity index_total")
            .build());
    Set<String> stopWords = definition.options().customStopWords();
    if (stopWords != null) {
      info.put("stopwords_list", new TreeSet<>(stopWords));
    }
    info.put("total_index_memory_sz_mb", new Reply.Double(Parts.sum(parts, FILE_BYTES) / 0x1p20));
    return new SearchResult.Complete(info.put("Index Errors", errors(parts)).build());
  }

  private static Reply errors(List<Reply> parts) {
    Reply example =
        parts.stream()
            .map(part -> Parts.at(part, FAILED_KEY_AND_REASON))
            .filter(failure -> !Parts.list(failure).isEmpty())
            .findFirst()
            .orElse(NO_FAILURE);
    return new MapReply()
        .put("indexing failures", Parts.sum(parts, FAILURES))
        .put("last indexing error", Parts.at(example, 1))
        .put("last indexing error key", Parts.at(example, 0))
        .build();
  }

  private static MapReply fill(MapReply map, Reply value, String names) {
    Stream.of(names.split("\\s")).forEach(name -> map.put(name, value));
    return map;
  }
}
