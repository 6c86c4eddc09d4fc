package io.flotilla.node.session;

import io.flotilla.node.routing.Route;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;

/**
 * An index of the completed requests in a reply queue, which finds in constant time whether one of
 * them has overtaken a parked request. Valid until the queue changes.
 */
final class CompletedRequests {
  private static final int NONE = -1;

  private record ShardSlot(ShardId shard, int slot) {}

  private final IdentityHashMap<ClientRequest, Integer> positions = new IdentityHashMap<>();

  // The position of the last completed request of each kind.
  private final Map<Integer, Integer> lastServedInSlot = new HashMap<>();
  private final Map<ShardId, Integer> lastOnShard = new HashMap<>();
  private final Map<ShardId, Integer> lastWriteOnShard = new HashMap<>();
  private final Map<ShardSlot, Integer> lastInShardSlot = new HashMap<>();
  private int lastUnroutedExec = NONE;

  CompletedRequests(Iterable<ClientRequest> queue) {
    for (ClientRequest request : queue) {
      positions.put(request, positions.size());
      addIfComplete(request);
    }
  }

  /** Returns the request's position in the queue, or -1 if it has no entry. */
  int positionOf(ShardRequest request) {
    return positions.getOrDefault(request.queueEntry(), NONE);
  }

  void addIfComplete(ClientRequest request) {
    Reply reply = request.reply();
    if (reply == null || !request.hasRun()) {
      return;
    }
    int position = positions.getOrDefault(request, NONE);
    if (request.slot() >= 0 && !ErrorReplies.isRejection(reply)) {
      lastServedInSlot.merge(request.slot(), position, Math::max);
    }
    Route.Local route = request.route();
    if (route != null) {
      ShardId shard = route.shard().id();
      lastOnShard.merge(shard, position, Math::max);
      lastInShardSlot.merge(new ShardSlot(shard, request.slot()), position, Math::max);
      if (request.entry().changes()) {
        lastWriteOnShard.merge(shard, position, Math::max);
      }
    } else if (request.entry().isExec()) {
      lastUnroutedExec = Math.max(lastUnroutedExec, position);
    }
  }

  /**
   * Whether a later request to the same shard has a reply that could have differed had it run after
   * this one. A read of another slot could not have. A leader that is transferring leadership
   * rejects writes but still serves reads.
   *
   * @param bySlot whether its slot is migrating; requests for other slots then proceed, as they do
   *     after MOVED
   */
  boolean hasOvertaken(ShardRequest request, boolean bySlot) {
    int position = positionOf(request);
    int last = bySlot ? lastServedInSlot.getOrDefault(request.slot, NONE) : lastDependent(request);
    return position != NONE && last > position;
  }

  private int lastDependent(ShardRequest request) {
    ShardId shard = request.shard.id();
    int onSameKeys =
        request.slot == ShardRequest.NO_SLOT
            ? lastOnShard.getOrDefault(shard, NONE)
            : lastInShardSlot.getOrDefault(new ShardSlot(shard, request.slot), NONE);
    return Math.max(
        onSameKeys, Math.max(lastUnroutedExec, lastWriteOnShard.getOrDefault(shard, NONE)));
  }
}
