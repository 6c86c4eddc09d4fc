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
 * Checks whether a shard's nodes have memory for additional slots. Migrated data bypasses command
 * admission, and a full heap would crash every replica.
 */
final class CapacityCheck {
  private CapacityCheck() {}

  /**
   * Rejects the slots if any node of the shard lacks memory for them.
   *
   * @param batchBytes bytes moved at a time; a node that holds both shards stores them twice
   * @return the size of the slots that are not in the shard yet
   */
  static long check(MigrationRpc rpc, Shard to, SlotSet slots, long batchBytes) {
    MetadataState state = rpc.metadata();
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
    Map<String, WeighResponse> responses = rpc.weigh(nodes, slots);
    ToLongFunction<Shard> bytesIn =
        shard ->
            responses.values().stream()
                .mapToLong(each -> each.getBytesByGroupOrDefault(shard.getGroupId(), 0))
                .max()
                .orElse(0);
    long all = sources.stream().mapToLong(bytesIn).sum();
    for (Node node : nodes) {
      WeighResponse response = responses.get(node.getId());
      long own = sources.stream().filter(shard -> holds(node, shard)).mapToLong(bytesIn).sum();
      long needed =
          response != null && response.getEvicts()
              ? Math.min(all, batchBytes)
              : all - own + Math.min(own, batchBytes);
      if (response != null && holds(node, to) && needed > response.getRoomBytes()) {
        throw new MoveException(
            "no-memory",
            "node %s of shard %d has %d MiB free, but the slots need %d MiB there"
                .formatted(
                    node.getName(),
                    to.getNumber(),
                    response.getRoomBytes() >> 20,
                    Math.ceilDiv(needed, 1L << 20)));
      }
    }
    return all;
  }

  private static boolean holds(Node node, Shard shard) {
    return shard.getReplicasList().contains(node.getId());
  }
}
