package io.flotilla.node.shard.readindex;

/**
 * The leader's response to a {@link ReadIndexRequest}.
 *
 * @param incarnation echoed from the request
 * @param number echoed from the request
 * @param index a read index confirmed by a round after the request arrived; {@link #REJECTED} if
 *     this node cannot provide one
 */
public record ReadIndexResponse(long incarnation, long number, long index) {
  /** This node is not the leader, or could not confirm its leadership. */
  public static final long REJECTED = -1;
}
