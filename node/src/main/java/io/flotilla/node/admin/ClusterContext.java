package io.flotilla.node.admin;

import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.metadata.Verdict;
import java.time.Duration;
import java.util.function.Supplier;

/** What the operator's service needs of the cluster once the node belongs to one. */
public record ClusterContext(
    GroupId metadataGroup,
    Supplier<MetadataState> state,
    LeaderHints hints,
    MetadataClient client) {
  /** How long a change of the metadata may take: several elections. */
  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(15);

  /** Changes the metadata, or throws. */
  Verdict change(MetadataEntry entry) {
    Verdict verdict = client.change(entry, Calls.timeoutOfOthers(CHANGE_TIMEOUT)).join();
    return switch (verdict) {
      case Verdict.Applied a -> a;
      case Verdict.Already a -> a;
      case Verdict.Conflict c -> throw new AdminException(Kind.OVERTAKEN, "conflict", c.why());
      case Verdict.Invalid i -> throw new AdminException(Kind.INVALID, "invalid", i.why());
    };
  }
}
