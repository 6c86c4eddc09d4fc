package io.flotilla.node.shard.lease;

/**
 * The leader's promise to commit nothing during a lease that the follower has not acknowledged. A
 * refused request gets no response.
 *
 * @param floorIndex entries up to this one may be committed without a further acknowledgment
 * @param horizonMillis a time that the leader's clock cannot reach during the lease
 */
public record LeaseGrant(LeaseRequest request, long floorIndex, long horizonMillis) {}
