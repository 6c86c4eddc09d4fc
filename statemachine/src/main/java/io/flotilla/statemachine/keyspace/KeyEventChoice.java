package io.flotilla.statemachine.keyspace;

import org.jspecify.annotations.Nullable;

/**
 * Which key events are published, and to which channels: a value of {@value #SETTING}.
 *
 * @param letters one for each class and each sort of channel, in the order in which Redis shows
 *     them
 */
public record KeyEventChoice(String letters) {
  /** The name of the cluster's setting. */
  public static final String SETTING = "notify-keyspace-events";

  /** Nothing is published. */
  public static final KeyEventChoice NONE = new KeyEventChoice("");

  /** What {@code A} stands for; {@code d} is the class of modules, of which there are none. */
  private static final String USUAL = "g$lshzxetd";

  private static final String ALL = USUAL + "nKEm";

  /** The choice that a value says; null if it has a letter that means nothing. */
  public static @Nullable KeyEventChoice maybeOf(String value) {
    String given = value.replace("A", USUAL);
    if (given.chars().anyMatch(letter -> ALL.indexOf(letter) < 0)) {
      return null;
    }
    StringBuilder letters = new StringBuilder();
    ALL.chars().filter(letter -> given.indexOf(letter) >= 0).forEach(letters::appendCodePoint);
    return new KeyEventChoice(letters.toString());
  }

  /** Whether events of this class are published. */
  public boolean has(EventClass eventClass) {
    return letters.indexOf(eventClass.letter()) >= 0;
  }

  /** Whether an event is published to the channel of its key. */
  public boolean byKey() {
    return letters.indexOf('K') >= 0;
  }

  /** Whether a key is published to the channel of its event. */
  public boolean byEvent() {
    return letters.indexOf('E') >= 0;
  }

  /** The value as CONFIG GET shows it. */
  public String shown() {
    return letters.replace(USUAL, "A");
  }
}
