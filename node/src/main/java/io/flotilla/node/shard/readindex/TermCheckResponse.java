package io.flotilla.node.shard.readindex;

import io.flotilla.node.consensus.GroupTerm;
import java.util.List;

/**
 * Response to a {@link TermCheckRequest}.
 *
 * @param incarnation echoed from the request
 * @param round echoed from the request
 * @param groups the responder's current terms; a group that it does not host (yet) is omitted and
 *     does not count as an acknowledgment
 */
public record TermCheckResponse(long incarnation, long round, List<GroupTerm> groups) {
  public TermCheckResponse {
    groups = List.copyOf(groups);
  }
}
