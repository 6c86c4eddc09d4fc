package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.GroupId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * For each shard, the index of the last entry that contains a command of one connection. The
 * COMMITs of a request across shards can follow its reply.
 *
 * <p>Confined to the connection's loop.
 */
final class WrittenIndexes {
  private final Map<GroupId, Long> last = new HashMap<>(2);
  private final List<CompletableFuture<Map<GroupId, Long>>> commits = new ArrayList<>(0);

  void add(GroupId group, long index) {
    last.merge(group, index, Math::max);
  }

  void add(RequestCoordinator.Replied replied) {
    replied.indexes().forEach(this::add);
    commits.add(replied.commits());
    collect();
  }

  /** The indexes that are known. The caller may remove shards. */
  Map<GroupId, Long> known() {
    collect();
    return last;
  }

  /** Completes when the oldest COMMITs in flight have an outcome; null if there are none. */
  @Nullable CompletableFuture<?> pendingCommits() {
    collect();
    return commits.isEmpty() ? null : commits.getFirst();
  }

  private void collect() {
    for (int i = commits.size() - 1; i >= 0; i--) {
      if (commits.get(i).isDone()) {
        commits.remove(i).join().forEach(this::add);
      }
    }
  }
}
