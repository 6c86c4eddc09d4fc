package io.flotilla.node.shard.readindex;

import io.flotilla.node.consensus.GroupId;

/**
 * A replica's request to the leader for the index that it must apply before it can serve a
 * linearizable read.
 *
 * @param incarnation identifies the requesting process
 * @param number the request number, never reused within an incarnation
 */
public record ReadIndexRequest(long incarnation, long number, GroupId group) {}
