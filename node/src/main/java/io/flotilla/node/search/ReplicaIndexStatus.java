package io.flotilla.node.search;

import io.flotilla.node.consensus.GroupId;

/**
 * The condition of one index on one local replica.
 *
 * @param failures the keys that cannot be indexed
 * @param progress the completed fraction of its build; 1 if it is built
 * @param error the cause of a failure that it has not recovered from; empty if there is none
 */
public record ReplicaIndexStatus(
    GroupId shard,
    String index,
    long documents,
    long failures,
    long fileBytes,
    double progress,
    int pendingKeys,
    long rebuilds,
    String error) {}
