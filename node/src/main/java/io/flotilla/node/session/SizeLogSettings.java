package io.flotilla.node.session;

/**
 * Settings of COMMANDLOG's log of large requests or large replies.
 *
 * @param thresholdBytes the size from which a command is logged; negative disables the log
 * @param maxLength the number of entries to keep
 */
public record SizeLogSettings(long thresholdBytes, int maxLength) {
  /** Valkey's defaults. */
  static final SizeLogSettings DEFAULTS = new SizeLogSettings(1 << 20, 128);

  boolean logs(long bytes) {
    return thresholdBytes >= 0 && bytes >= thresholdBytes;
  }
}
