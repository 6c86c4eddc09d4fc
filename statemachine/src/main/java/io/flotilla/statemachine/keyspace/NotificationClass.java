package io.flotilla.statemachine.keyspace;

/** The class of a keyspace notification, with its letter in {@code notify-keyspace-events}. */
public enum NotificationClass {
  /** DEL, EXPIRE, RENAME and other commands for any type. */
  GENERIC('g'),
  /** String commands. */
  STRING('$'),
  /** List commands. */
  LIST('l'),
  /** Set commands. */
  SET('s'),
  /** Hash commands. */
  HASH('h'),
  /** Sorted set commands. */
  SORTED_SET('z'),
  /** Stream commands. */
  STREAM('t'),
  /** Commands of module types. */
  MODULE('d'),
  /** A key that was removed because it expired. */
  EXPIRED('x'),
  /** A key that was evicted to free memory. */
  EVICTED('e'),
  /** A key that did not exist before. */
  NEW('n'),
  /** A key whose whole value was replaced. */
  OVERWRITTEN('o'),
  /** A key whose value was replaced by one of another type. */
  TYPE_CHANGED('c'),
  /** A key that a read did not find. */
  MISSED('m');

  private final char letter;

  NotificationClass(char letter) {
    this.letter = letter;
  }

  /** The letter in {@code notify-keyspace-events}. */
  public char letter() {
    return letter;
  }

  /** Whether its events only add detail to another event that reports the same change. */
  public boolean isSupplementary() {
    return this == NEW || this == OVERWRITTEN || this == TYPE_CHANGED;
  }
}
