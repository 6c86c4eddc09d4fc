package io.flotilla.node.audit;

/** Receives audit records. Thread-safe, and never blocks. */
@FunctionalInterface
public interface Audit {
  /** Discards them. */
  Audit NONE = action -> {};

  void record(AuditRecord action);
}
