package io.flotilla.node.migration;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.metadata.SlotRanges;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;

/**
 * Whether the nodes of a shard can take some slots: content passes by the admission of commands,
 * and a full heap ends every replica.
 */
final class Room {
  private Room() {}

  /**
   * Refuses slots for which a node of the shard has no room.
   *
   * @param batchBytes how much moves at a time: a node that holds both shards has that twice
   * @return what the slots take that are not in the shard yet
   */
  static long check(MoveLinks links, Shard to, SlotSet slots, long batchBytes) {
    MetadataState state = links.metadata();
    List<Shard> sources =
        state.getShardsList().stream()
            .filter(shard ->
                !shard.getId().equals(to.getId())
                    && !SlotRanges.ownedBy(shard, state).where(slots::has).isEmpty())
            .toList();
    List<Node> nodes =
        state.getNodesList().stream()
            .filter(
                node -> holds(node, to) || sources.stream().anyMatch(shard -> holds(node, shard)))
            .toList();
    Map<String, WeighResponse> told = links.weigh(nodes, slots);
    ToLongFunction<Shard> bytesIn =
        shard ->
            told.values().stream()
                .mapToLong(each -> each.getBytesByGroupOrDefault(shard.getGroupId(), 0))
                .max()
                .orElse(0);
    long all = sources.stream().mapToLong(bytesIn).sum();
    for (Node node : nodes) {
      WeighResponse its = told.get(node.getId());
      long own = sources.stream().filter(shard -> holds(node, shard)).mapToLong(bytesIn).sum();
      long needed =
          its != null && its.getEvicts()
              ? Math.min(all, batchBytes)
              : all - own + Math.min(own, batchBytes);
      if (its != null && holds(node, to) && needed > its.getRoomBytes()) {
        throw new MoveException(
            "no-memory",
            "node %s of shard %d has room for %d MiB, and the slots need %d MiB there"
                .formatted(
                    node.getName(),
                    to.getNumber(),
                    its.getRoomBytes() >> 20,
                    Math.ceilDiv(needed, 1L << 20)));
      }
    }
    return all;
  }

  private static boolean holds(Node node, Shard shard) {
    return shard.getReplicasList().contains(node.getId());
  }
}
