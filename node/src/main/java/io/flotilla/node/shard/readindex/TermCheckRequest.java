package io.flotilla.node.shard.readindex;

import io.flotilla.node.consensus.GroupTerm;
import java.util.List;

/**
 * Request of a ReadIndex round that queries one node for its current terms in the given groups.
 *
 * @param incarnation identifies the requesting process; responses to an earlier process of the node
 *     are ignored
 * @param round the requester's round number, starting at 1 and never reused within an incarnation
 * @param groups the groups in which the receiver is a voter, each with the term in which the
 *     requester leads
 */
public record TermCheckRequest(long incarnation, long round, List<GroupTerm> groups) {
  public TermCheckRequest {
    groups = List.copyOf(groups);
  }
}
