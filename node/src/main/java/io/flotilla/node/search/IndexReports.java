package io.flotilla.node.search;

import io.flotilla.proto.admin.SearchIndexStatus;
import io.flotilla.proto.nodes.LocalStatusResponse.LocalIndex;
import java.util.HexFormat;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Converts and adds up the replicas' figures for the cluster status, INFO and metrics. */
public final class IndexReports {
  private IndexReports() {}

  public static LocalIndex of(ReplicaIndexStatus replica) {
    return LocalIndex.newBuilder()
        .setGroupId(replica.shard().toString())
        .setError(replica.error())
        .setStatus(
            SearchIndexStatus.newBuilder()
                .setName(displayName(replica.index()))
                .setDocuments(replica.documents())
                .setIndexingFailures(replica.failures())
                .setPercentBuilt((int) (100 * replica.progress()))
                .setFileBytes(replica.fileBytes())
                .setPendingKeys(replica.pendingKeys())
                .setRebuilds(replica.rebuilds())
                .setFailedReplicas(replica.error().isEmpty() ? 0 : 1))
        .build();
  }

  /** Escapes a Latin-1 name for terminals, INFO and labels. Different names stay different. */
  public static String displayName(String name) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < name.length(); i++) {
      char c = name.charAt(i);
      if (c > ' ' && c < 0x7f && "\\\",=".indexOf(c) < 0) {
        text.append(c);
      } else {
        text.append("\\x").append(HexFormat.of().toHexDigits((byte) c));
      }
    }
    return text.toString();
  }

  /** Returns the total of each index over these replicas, sorted by name. */
  public static List<SearchIndexStatus> totals(List<LocalIndex> replicas) {
    return byName(replicas).entrySet().stream()
        .map(each -> total(each.getKey(), each.getValue()).build())
        .toList();
  }

  public static SortedMap<String, List<SearchIndexStatus>> byName(List<LocalIndex> replicas) {
    return replicas.stream()
        .map(LocalIndex::getStatus)
        .collect(
            Collectors.groupingBy(SearchIndexStatus::getName, TreeMap::new, Collectors.toList()));
  }

  public static SearchIndexStatus.Builder total(String name, List<SearchIndexStatus> replicas) {
    SearchIndexStatus.Builder sum = SearchIndexStatus.newBuilder().setName(name);
    for (SearchIndexStatus each : replicas) {
      sum.setDocuments(sum.getDocuments() + each.getDocuments())
          .setIndexingFailures(sum.getIndexingFailures() + each.getIndexingFailures())
          .setPercentBuilt(sum.getPercentBuilt() + each.getPercentBuilt())
          .setFileBytes(sum.getFileBytes() + each.getFileBytes())
          .setPendingKeys(sum.getPendingKeys() + each.getPendingKeys())
          .setRebuilds(sum.getRebuilds() + each.getRebuilds())
          .setFailedReplicas(sum.getFailedReplicas() + each.getFailedReplicas());
    }
    return sum.setPercentBuilt(sum.getPercentBuilt() / Math.max(1, replicas.size()));
  }
}
