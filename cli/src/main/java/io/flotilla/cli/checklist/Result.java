package io.flotilla.cli.checklist;

import java.util.Locale;

/** The result of a check or a finding, in ascending order of severity. */
public enum Result {
  /** The operator has accepted whatever the check finds. */
  SKIPPED,
  PASS,
  WARNING,
  /** A fact is missing, so a failure is possible. */
  UNKNOWN,
  FAILURE;

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
