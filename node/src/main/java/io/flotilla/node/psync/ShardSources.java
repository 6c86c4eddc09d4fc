package io.flotilla.node.psync;

import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordedShard;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Holds one stream's leases at all nodes, and chooses from their responses where to read each
 * shard. Thread-safe.
 */
final class ShardSources {

  /** A node whose last response is older counts as unreachable. */
  private static final Duration MAX_AGE = Duration.ofSeconds(3);

  /**
   * The shards' positions at one time: every write acknowledged before it is at or below them.
   *
   * @param indexes by shard ID
   */
  record Positions(long nanos, Map<String, Long> indexes) {}

  private record Report(Node node, long sentNanos, Map<String, RecordedShard> shards) {}

  private record Source(Node node, long sentNanos, RecordedShard log) {}

  private final StreamEnvironment environment;
  private final Map<String, Report> reports = new ConcurrentHashMap<>();
  private final Set<String> calling = ConcurrentHashMap.newKeySet();

  /** The highest applied index of each group at the last two renewals. */
  private volatile Map<String, Long> recentIndexes = Map.of();

  private volatile Map<String, Long> earlierIndexes = Map.of();

  ShardSources(StreamEnvironment environment) {
    this.environment = environment;
  }

  /** Sends the request to every node that has no call in flight. Completes when all calls have. */
  CompletableFuture<Void> renew(RecordChangesRequest request) {
    Map<String, Long> highest = new HashMap<>();
    for (Report report : reports.values()) {
      report.shards.forEach((group, log) -> highest.merge(group, log.getAppliedIndex(), Math::max));
    }
    earlierIndexes = recentIndexes;
    recentIndexes = highest;
    List<Node> nodes = environment.metadata().get().getNodesList();
    reports.keySet().retainAll(nodes.stream().map(Node::getId).toList());
    return CompletableFuture.allOf(
        nodes.stream()
            .filter(node -> calling.add(node.getId()) || request.getEnded())
            .map(node ->
                CompletableFuture.runAsync(() -> call(node, request), environment.executor()))
            .toArray(CompletableFuture<?>[]::new));
  }

  private void call(Node node, RecordChangesRequest request) {
    long sentNanos = environment.nanoTime().getAsLong();
    try {
      Map<String, RecordedShard> shards = new HashMap<>();
      for (RecordedShard shard : environment.nodes().record(node, request).getShardsList()) {
        shards.put(shard.getGroupId(), shard);
      }
      reports.put(node.getId(), new Report(node, sentNanos, shards));
    } catch (IOException e) {
      reports.remove(node.getId());
    } finally {
      calling.remove(node.getId());
    }
  }

  private List<Source> sourcesOf(String groupId) {
    long now = environment.nanoTime().getAsLong();
    List<Source> sources = new ArrayList<>();
    for (Report report : reports.values()) {
      RecordedShard log = report.shards.get(groupId);
      if (log != null && now - report.sentNanos < MAX_AGE.toNanos()) {
        sources.add(new Source(report.node, report.sentNanos, log));
      }
    }
    return sources;
  }

  /**
   * Returns a node that has a shard's records after this index, or null if none is known. Among the
   * replicas that keep up, it prefers the local one, and then the current one.
   */
  @Nullable Node choose(String groupId, long index, @Nullable Node current, @Nullable Node failed) {
    long keptUpIndex = earlierIndexes.getOrDefault(groupId, -1L);
    return sourcesOf(groupId).stream()
        .filter(source -> source.log.getAfterIndex() <= index && !source.node.equals(failed))
        .max(
            Comparator.comparingLong(
                    (Source source) -> Math.min(keptUpIndex, source.log.getAppliedIndex()))
                .thenComparing(source -> source.node.getId().equals(environment.selfId()))
                .thenComparing(source -> source.node.equals(current))
                .thenComparing(source -> source.log.getLeading()))
        .map(Source::node)
        .orElse(null);
  }

  /**
   * Returns the cause if every replica of the shard has reported that it lacks the next records.
   */
  Optional<String> gap(Shard shard, long index) {
    List<Source> sources = sourcesOf(shard.getGroupId());
    List<String> responded = sources.stream().map(source -> source.node.getId()).toList();
    if (!responded.containsAll(shard.getReplicasList())
        || sources.stream().anyMatch(source -> source.log.getAfterIndex() <= index)) {
      return Optional.empty();
    }
    return sources.stream()
        .map(source -> source.log.getLoss())
        .filter(loss -> !loss.isEmpty())
        .findFirst()
        .or(() -> Optional.of("all of its replicas have restarted or were unreachable"));
  }

  /** The node that last reported to lead the shard. */
  Optional<Node> leader(Shard shard) {
    return leading(shard).map(Source::node);
  }

  private Optional<Source> leading(Shard shard) {
    return sourcesOf(shard.getGroupId()).stream()
        .filter(source -> source.log.getLeading())
        .max(Comparator.comparingLong(source -> source.log.getAppliedIndex()));
  }

  /** Returns the leaders' latest positions, unless a shard has no known leader. */
  Optional<Positions> positions() {
    long nanos = environment.nanoTime().getAsLong();
    Map<String, Long> indexes = new HashMap<>();
    for (Shard shard : environment.metadata().get().getShardsList()) {
      Optional<Source> leader = leading(shard);
      if (leader.isEmpty()) {
        return Optional.empty();
      }
      nanos = Math.min(nanos, leader.get().sentNanos);
      indexes.put(shard.getId(), leader.get().log.getAppliedIndex());
    }
    return Optional.of(new Positions(nanos, indexes));
  }
}
