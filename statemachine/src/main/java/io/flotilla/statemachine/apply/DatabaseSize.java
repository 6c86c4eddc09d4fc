package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.keyspace.KeySizes;
import org.jspecify.annotations.Nullable;

/**
 * The key counts of one database on one shard.
 *
 * @param keys includes expired keys that have not been removed yet
 * @param meanExpiresAtMillis the mean expiration time of a sample of the keys with a TTL, or 0
 * @param sizes null if a node of an earlier release reported the counts
 */
public record DatabaseSize(
    int database,
    long keys,
    long keysWithTtl,
    long meanExpiresAtMillis,
    @Nullable KeySizes sizes) {}
