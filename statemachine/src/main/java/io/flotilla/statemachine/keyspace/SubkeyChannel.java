package io.flotilla.statemachine.keyspace;

/**
 * A kind of channel for subkey notifications, which name the hash fields of an event, with its
 * letter in {@code notify-keyspace-events}. Source: the documentation of Redis 8.8.
 */
public enum SubkeyChannel {
  /** One channel per key. */
  BY_KEY('S'),
  /** One channel per event. */
  BY_EVENT('T'),
  /** One channel per key and field. */
  BY_FIELD('I'),
  /** One channel per event and key. */
  BY_EVENT_AND_KEY('V');

  private final char letter;

  SubkeyChannel(char letter) {
    this.letter = letter;
  }

  char letter() {
    return letter;
  }
}
