package io.flotilla.bench.publish;

import io.flotilla.bench.publish.Page.Block;
import java.util.List;
import tools.jackson.databind.JsonNode;

/** The published tables of {@code bin/bench search}, with the parts that a run has measured. */
final class SearchTable {
  private SearchTable() {}

  /** Returns the page with the block of the ordinary or the large run. */
  static Page page(String benchmark) {
    return new Page("docs/performance.md", List.of(new Block(benchmark, SearchTable::render)));
  }

  private static String render(Run run) {
    String name = run.benchmark();
    Rows all = run.rows(name);
    Table table = Table.ofNumbers("Measure", "Documents", "Flotilla", "Lucene alone");
    for (JsonNode each : all.rows()) {
      Rows row = new Rows(name, List.of(each));
      table.row(
          row.values("measure").getFirst(),
          row.values("documents").getFirst(),
          figure(row.number("flotilla")),
          row.has("lucene") ? figure(row.number("lucene")) : "n/a");
    }
    boolean hasRecall = all.matching("measure", ".*recall").has("flotilla");
    return table.below(
        run.withFlags(name, "`bin/bench {arguments}`")
            + " on %s:\nFlotilla %s on %s. [%s.json](../%s) has all figures.\n"
                .formatted(run.date(), run.version(), run.host(), name, PublishCommand.fileOf(name))
            + run.withFlags(
                name,
                "Shards: {shards}. Each query runs for {seconds per measurement} s, after a warm-up.\n"
                    + (hasRecall ? "Vectors: {vectors}.\n" : "")));
  }

  private static String figure(double value) {
    return Rows.format(value, value <= 1 ? 3 : value < 100 ? 1 : 0);
  }
}
