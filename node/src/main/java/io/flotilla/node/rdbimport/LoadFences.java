package io.flotilla.node.rdbimport;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.LocalShard;
import io.flotilla.node.shard.Strand;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.proto.nodes.LoadRequest;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a delayed write of {@code flotilla follow} from overwriting a later one.
 *
 * <p>After any failure, the sender sets a new token on every leader, with a logged command, before
 * it writes again. An earlier write is then in one of three states:
 *
 * <ul>
 *   <li>Not yet submitted. Its token has been replaced or belongs to a past term, so it is
 *       rejected.
 *   <li>Submitted on this leader. Fenced work shares one strand, so it precedes the logged command.
 *   <li>Submitted in a past term. Raft commits it before the logged command, or never.
 * </ul>
 *
 * <p>Confined to one connection loop.
 */
final class LoadFences {
  private record Fence(long token, long term) {}

  private final Map<GroupId, Fence> fences = new HashMap<>();

  /** The strands with fenced work in flight. An idle one could retain a removed replica. */
  private final Map<LocalShard, Strand> strands = new HashMap<>();

  private final ConnectionListener listener =
      new ConnectionListener() {
        @Override
        public void onRequestsCompleted() {}

        @Override
        public void onBackpressureReleased() {}

        @Override
        public boolean readsSocket() {
          return false;
        }
      };

  /** Returns the strand for a request's work, or null if its token is not current. */
  @Nullable Strand admit(LocalShard shard, ConnectionLoop loop, LoadRequest request) {
    if (request.getFence() == 0) {
      return shard.strand(loop, listener);
    }
    Fence fence = new Fence(request.getFence(), shard.term());
    if (request.getSetsFence()) {
      fences.put(shard.group(), fence);
    }
    return fence.equals(fences.get(shard.group()))
        ? strands.computeIfAbsent(shard, each -> each.strand(loop, listener))
        : null;
  }

  /** Drops the strands whose work has completed. */
  void releaseIdle() {
    strands.values().removeIf(Strand::isIdle);
  }
}
