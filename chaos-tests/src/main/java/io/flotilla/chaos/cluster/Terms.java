package io.flotilla.chaos.cluster;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.ShardStatus;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The Raft terms of a cluster's groups, by group ID. Each election starts a new term. */
public record Terms(Map<String, Long> byGroup) {
  public static Terms of(ClusterStatus status) {
    return new Terms(
        Stream.concat(
                Stream.of(status.getMetadata()),
                status.getShardsList().stream().map(ShardStatus::getGroup))
            .collect(Collectors.toMap(GroupStatus::getGroupId, GroupStatus::getTerm)));
  }

  /** Summarizes the number of elections per group, including failed ones and transfers. */
  public LongSummaryStatistics electionsSince(Terms earlier) {
    return byGroup.entrySet().stream()
        .mapToLong(now -> now.getValue() - earlier.byGroup.getOrDefault(now.getKey(), 0L))
        .summaryStatistics();
  }
}
