package io.flotilla.testing.amplification;

/** How a case is sent. */
public enum Mode {
  /** Once. */
  ALONE,
  /** Many times, without waiting for replies. */
  PIPELINE,
  /** Many times in one transaction. */
  MULTI,
  /** Many times in one script, which keeps and returns all replies. */
  SCRIPT,
  /** Once while many clients are blocked; a blocking command is sent by all of those clients. */
  BLOCKED
}
