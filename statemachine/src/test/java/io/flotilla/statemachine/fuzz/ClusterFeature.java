package io.flotilla.statemachine.fuzz;

import java.util.Locale;

/** A kind of input of the cluster fuzzer. Each test case combines a random subset. */
enum ClusterFeature {
  WATCH,
  PUBSUB,
  NOTIFICATIONS,
  TRACKING,
  BLOCKING,
  DATABASES,
  SERVER,
  SCRIPTS,
  EXPIRATION,
  RACES;

  /** The name on the command line and in {@code fuzz/sessions.txt}. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
