package io.flotilla.statemachine.changes;

/**
 * The names of what a Redis replica needs beyond Redis 7.2. A module is named as {@code MODULE
 * LIST} shows it.
 */
public final class Requirement {

  /** TTLs of hash fields. */
  public static final String HASH_FIELD_TTL = "hash-field-ttl";

  /** Released pending entries, idempotent producers, ACKED trims and unpadded listpacks. */
  public static final String REDIS_8_STREAMS = "redis-8.8-streams";

  private Requirement() {}
}
