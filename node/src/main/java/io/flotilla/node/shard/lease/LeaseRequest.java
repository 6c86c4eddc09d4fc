package io.flotilla.node.shard.lease;

import io.flotilla.node.consensus.GroupId;

/**
 * A follower's request for a lease.
 *
 * @param incarnation identifies the process whose clocks the lease refers to
 */
public record LeaseRequest(long incarnation, GroupId group, Lease lease) {}
