package io.flotilla.node.admin;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.flotilla.node.search.IndexReports;
import io.flotilla.proto.admin.SearchIndexStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.proto.nodes.LocalStatusResponse.LocalIndex;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;

/** The search indexes in the cluster status. They do not affect its health. */
final class IndexStatuses {
  private IndexStatuses() {}

  static List<SearchIndexStatus> of(
      MetadataState state, List<ShardStatus> shards, Map<String, LocalStatusResponse> nodes) {
    List<LocalIndex> onLeaders = new ArrayList<>();
    for (ShardStatus shard : shards) {
      nodes
          .getOrDefault(shard.getGroup().getLeaderId(), LocalStatusResponse.getDefaultInstance())
          .getSearchIndexesList()
          .stream()
          .filter(index ->
              index.getGroupId().equals(shard.getGroup().getGroupId())
                  && index.getError().isEmpty())
          .forEachOrdered(onLeaders::add);
    }
    var leaders = IndexReports.byName(onLeaders);
    var replicas =
        IndexReports.byName(
            nodes.values().stream().flatMap(node -> node.getSearchIndexesList().stream()).toList());
    List<SearchIndexStatus> indexes = new ArrayList<>();
    for (SearchIndex index : state.getSearchIndexesList()) {
      String name = IndexReports.displayName(index.getName().toString(ISO_8859_1));
      List<SearchIndexStatus> counted = leaders.getOrDefault(name, List.of());
      SearchIndexStatus.Builder counts = IndexReports.total(name, counted);
      indexes.add(
          IndexReports.total(name, replicas.getOrDefault(name, List.of()))
              .setDocuments(counts.getDocuments())
              .setIndexingFailures(counts.getIndexingFailures())
              .setDocumentsUnknown(counted.size() < shards.size())
              .build());
    }
    return indexes;
  }

  static List<String> warnings(Collection<LocalStatusResponse> nodes) {
    SortedSet<String> warnings = new TreeSet<>();
    for (LocalStatusResponse node : nodes) {
      for (LocalIndex index : node.getSearchIndexesList()) {
        if (!index.getError().isEmpty()) {
          warnings.add(
              "search index \"%s\" has failed on node %s (%s) and will be rebuilt: check that node's disk and log"
                  .formatted(
                      index.getStatus().getName(), node.getNode().getName(), index.getError()));
        }
      }
    }
    return List.copyOf(warnings);
  }
}
