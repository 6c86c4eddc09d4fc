package io.flotilla.node.rpc;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.metadata.ApplyResult;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Cluster state that the admin service uses once the node belongs to a cluster. */
public record ClusterContext(
    GroupId metadataGroup,
    Supplier<MetadataState> state,
    LeaderHints hints,
    MetadataClient client) {
  /** Timeout of a metadata change; covers several elections. */
  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(15);

  /** Changes the metadata, or throws. */
  public ApplyResult change(MetadataEntry entry) {
    ApplyResult result = client.change(entry, RpcHandlers.downstreamTimeout(CHANGE_TIMEOUT)).join();
    return switch (result) {
      case ApplyResult.Applied a -> a;
      case ApplyResult.Already a -> a;
      case ApplyResult.Conflict c -> throw new AdminException(Kind.ABORTED, "conflict", c.reason());
      case ApplyResult.Invalid i -> throw new AdminException(Kind.INVALID, "invalid", i.reason());
    };
  }

  /** Returns the ID of a shard's last known leader. */
  public @Nullable String leaderOf(Shard shard) {
    LeaderHint leader = hints.leader(ClusterViewBuilder.group(shard));
    return leader == null ? null : leader.node().hex();
  }
}
