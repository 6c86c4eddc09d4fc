package io.flotilla.node.commands;

import static io.flotilla.node.commands.InfoText.field;

import io.flotilla.proto.admin.SearchIndexStatus;
import java.util.List;

/** The search section of INFO, which covers this node's replicas. */
final class SearchInfo {
  private SearchInfo() {}

  static void write(List<SearchIndexStatus> indexes, StringBuilder out) {
    field(out, "search_number_of_indexes", indexes.size());
    field(
        out,
        "search_file_bytes",
        indexes.stream().mapToLong(SearchIndexStatus::getFileBytes).sum());
    for (int i = 0; i < indexes.size(); i++) {
      SearchIndexStatus index = indexes.get(i);
      field(
          out,
          "search_index" + i,
          String.join(
              ",",
              "name=" + index.getName(),
              "documents=" + index.getDocuments(),
              "indexing_failures=" + index.getIndexingFailures(),
              "percent_built=" + index.getPercentBuilt(),
              "file_bytes=" + index.getFileBytes(),
              "pending_keys=" + index.getPendingKeys(),
              "rebuilds=" + index.getRebuilds(),
              "failed_replicas=" + index.getFailedReplicas()));
    }
  }
}
