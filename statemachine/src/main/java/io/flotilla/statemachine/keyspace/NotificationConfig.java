package io.flotilla.statemachine.keyspace;

import org.jspecify.annotations.Nullable;

/**
 * A parsed value of notify-keyspace-events: which keyspace notifications are published, and to
 * which channels.
 *
 * @param letters one per event class and channel type, in the order that Redis shows them
 */
public record NotificationConfig(String letters) {

  /** Nothing is published. */
  public static final NotificationConfig NONE = new NotificationConfig("");

  /** The expansion of {@code A}. */
  private static final String USUAL = "g$lshzxetd";

  /** The classes that Redis 8 added. The class {@code a} is for arrays, which are not supported. */
  private static final String OF_REDIS_8 = "aoc";

  private static final String ALL = USUAL + "anocKEmSTIV";

  /** Parses a setting value. Returns null if it contains an unknown letter. */
  public static @Nullable NotificationConfig maybeOf(String value) {
    String expanded = value.replace("A", USUAL);
    if (expanded.chars().anyMatch(letter -> ALL.indexOf(letter) < 0)) {
      return null;
    }
    StringBuilder letters = new StringBuilder();
    ALL.chars().filter(letter -> expanded.indexOf(letter) >= 0).forEach(letters::appendCodePoint);
    return new NotificationConfig(letters.toString());
  }

  /** Whether events of this class are published. */
  public boolean has(NotificationClass eventClass) {
    return letters.indexOf(eventClass.letter()) >= 0;
  }

  /** Whether subkey notifications are published to this kind of channel. */
  public boolean has(SubkeyChannel channel) {
    return letters.indexOf(channel.letter()) >= 0;
  }

  /** Whether subkey notifications are published to any channel. */
  public boolean hasSubkeyChannels() {
    return has(SubkeyChannel.BY_KEY)
        || has(SubkeyChannel.BY_EVENT)
        || has(SubkeyChannel.BY_FIELD)
        || has(SubkeyChannel.BY_EVENT_AND_KEY);
  }

  /** Whether an event is published to the channel of its key. */
  public boolean byKey() {
    return letters.indexOf('K') >= 0;
  }

  /** Whether a key is published to the channel of its event. */
  public boolean byEvent() {
    return letters.indexOf('E') >= 0;
  }

  /** Whether it has a letter that versions below feature level 3 cannot parse. */
  public boolean needsRedis8() {
    return hasSubkeyChannels()
        || OF_REDIS_8.chars().anyMatch(letter -> letters.indexOf(letter) >= 0);
  }

  /** The value as CONFIG GET shows it. */
  public String shown() {
    return letters.replace(USUAL, "A").replace("Aa", "A");
  }
}
