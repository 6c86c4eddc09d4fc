package io.flotilla.node.audit;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Keeps a flood from displacing other records. Each identity and host has an hourly quota for each
 * action. Records beyond it are only counted. Not thread-safe.
 */
final class AuditQuota {
  static final int RECORDS_PER_HOUR = 1000;

  /** Further identities and hosts share their quotas. */
  static final int MAX_SOURCES = 1000;

  private final Map<AuditRecord, Integer> used = new HashMap<>();
  private Map<AuditRecord, Long> counted = new LinkedHashMap<>();
  private Instant hourStart = Instant.EPOCH;

  /** Whether the record may be written whole. If not, {@link #count} it. */
  boolean tryUse(AuditRecord action, Instant now) {
    if (Duration.between(hourStart, now).abs().toHours() >= 1) {
      hourStart = now;
      used.clear();
    }
    AuditRecord source = sourceOf(action, used);
    return used.merge(source, 1, (before, one) -> Math.min(before, RECORDS_PER_HOUR) + one)
        <= RECORDS_PER_HOUR;
  }

  void count(AuditRecord action) {
    counted.merge(sourceOf(action, counted), 1L, Long::sum);
  }

  boolean hasCounts() {
    return !counted.isEmpty();
  }

  /** Removes and returns the counts, by records without their details. */
  Map<AuditRecord, Long> takeCounts() {
    Map<AuditRecord, Long> taken = counted;
    counted = new LinkedHashMap<>();
    return taken;
  }

  private static AuditRecord sourceOf(AuditRecord action, Map<AuditRecord, ?> known) {
    AuditRecord own =
        new AuditRecord(
            action.isRefusal() ? "" : action.identity(),
            action.host(),
            action.action(),
            "",
            action.outcome());
    return known.size() < MAX_SOURCES || known.containsKey(own)
        ? own
        : new AuditRecord("", "", action.action(), "", action.outcome());
  }
}
