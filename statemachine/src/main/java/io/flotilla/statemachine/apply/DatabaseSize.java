package io.flotilla.statemachine.apply;

/**
 * The key counts of one database on one shard.
 *
 * @param keys includes expired keys that have not been removed yet
 * @param meanExpiresAtMillis the mean expiration time of a sample of the keys with a TTL, or 0
 */
public record DatabaseSize(int database, long keys, long keysWithTtl, long meanExpiresAtMillis) {}
