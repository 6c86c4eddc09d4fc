package io.flotilla.statemachine.datatypes;

/** The Redis modules that Flotilla has built in. */
public enum RedisModule {
  BLOOM("bf"),
  JSON("ReJSON"),
  SEARCH("search");

  private final String redisName;

  RedisModule(String redisName) {
    this.redisName = redisName;
  }

  /** The name that {@code MODULE LIST} shows. */
  public String redisName() {
    return redisName;
  }
}
