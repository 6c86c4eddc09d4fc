package io.flotilla.node.server;

import io.flotilla.node.metrics.NodeMetrics;
import io.flotilla.proto.admin.SearchIndexStatus;
import java.util.List;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;

/** Metrics of the search indexes, each summed over this node's replicas. */
record SearchMeters(NodeMetrics metrics, Supplier<List<SearchIndexStatus>> indexes) {
  /** Registers the gauges. Call once. */
  void register() {
    gauge("documents", "Indexed keys.", SearchIndexStatus::getDocuments);
    gauge(
        "indexing_failures",
        "Keys that cannot be indexed.",
        SearchIndexStatus::getIndexingFailures);
    gauge(
        "built_ratio", "Progress of building the index.", index -> index.getPercentBuilt() / 100.0);
    gauge("file_bytes", "Size of the index's files.", SearchIndexStatus::getFileBytes);
    gauge(
        "pending_keys",
        "Changed keys that wait for the indexer.",
        SearchIndexStatus::getPendingKeys);
    gauge(
        "rebuilds",
        "Rebuilds of the current replicas after a failure.",
        SearchIndexStatus::getRebuilds);
    gauge(
        "failed_replicas",
        "Replicas on which the index has failed.",
        SearchIndexStatus::getFailedReplicas);
  }

  private void gauge(String name, String help, ToDoubleFunction<SearchIndexStatus> value) {
    metrics.gauges(
        "flotilla_search_" + name,
        help,
        "index",
        () ->
            indexes.get().stream()
                .collect(Collectors.toMap(SearchIndexStatus::getName, value::applyAsDouble)));
  }
}
