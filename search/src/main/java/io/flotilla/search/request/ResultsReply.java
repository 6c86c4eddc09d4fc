package io.flotilla.search.request;

import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The common reply of SEARCH and AGGREGATE. */
final class ResultsReply {
  /** The name of a result's fields. */
  static final String FIELDS = "extra_attributes";

  /** The heap size of a result in RESP3, without its content. */
  static final int RESULT_BYTES = 192;

  private ResultsReply() {}

  /** The reply for rows that have only fields. */
  static Reply ofRows(long total, List<Reply> rows, boolean resp3) {
    return of(total, rows.stream().map(row -> new MapReply().put(FIELDS, row)), resp3);
  }

  /** RESP3 has a map for each result. RESP2 has only the values of these maps, after the total. */
  static Reply of(long total, Stream<MapReply> results, boolean resp3) {
    if (resp3) {
      return new MapReply()
          .put("attributes", Reply.EMPTY_ARRAY)
          .put("format", new Reply.Simple("STRING"))
          .put(
              "results",
              Reply.array(
                  results.map(result -> result.put("values", Reply.EMPTY_ARRAY).build()).toList()))
          .put("total_results", total)
          .put("warning", Reply.EMPTY_ARRAY)
          .build();
    }
    List<Reply> flat = new ArrayList<>(List.of(Reply.integer(total)));
    results.forEach(result -> {
      List<? extends Reply> pairs = result.build().keysAndValues();
      for (int i = 1; i < pairs.size(); i += 2) {
        flat.add(pairs.get(i));
      }
    });
    return Reply.array(flat);
  }
}
