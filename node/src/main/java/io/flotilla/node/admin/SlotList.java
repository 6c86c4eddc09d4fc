package io.flotilla.node.admin;

import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.proto.admin.ListSlotsResponse;
import io.flotilla.proto.admin.SlotOwner;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Shard;
import java.util.Arrays;

/** Lists slot ownership as maximal ranges with the same owner and migration target. */
final class SlotList {
  private SlotList() {}

  static ListSlotsResponse of(ClusterContext cluster) {
    MetadataState state = cluster.state().get();
    String[] destinations = new String[ClusterView.SLOTS];
    Arrays.fill(destinations, "");
    SlotOperations.running(state)
        .forEach(move ->
            SlotOperations.slotsOf(move).stream()
                .forEach(slot -> destinations[slot] = move.getMoveSlots().getToShard()));
    ListSlotsResponse.Builder list =
        ListSlotsResponse.newBuilder().setUnassigned(ClusterView.SLOTS);
    SlotOwner.Builder run = SlotOwner.newBuilder();
    for (OwnedSlots owned : state.getSlotsList()) {
      Shard shard = DisplayNames.shard(state, Integer.toString(owned.getShardNumber()));
      for (int slot = owned.getRange().getFirst(); slot <= owned.getRange().getLast(); slot++) {
        String to = destinations[slot].equals(shard.getId()) ? "" : destinations[slot];
        if (!run.getShardId().equals(shard.getId()) || !run.getMovingToShardId().equals(to)) {
          run =
              list.addOwnersBuilder()
                  .setRange(SlotRange.newBuilder().setFirst(slot))
                  .setShardNumber(shard.getNumber())
                  .setShardId(shard.getId())
                  .setMovingToShardId(to);
          LeaderHint leader = cluster.hints().leader(ClusterViewBuilder.group(shard));
          if (leader != null) {
            run.setLeaderId(leader.node().hex())
                .setLeaderName(DisplayNames.nodeName(state, leader.node().hex()));
          }
        }
        run.setEpoch(Math.max(run.getEpoch(), owned.getEpoch())).getRangeBuilder().setLast(slot);
        list.setUnassigned(list.getUnassigned() - 1);
      }
    }
    return list.build();
  }
}
