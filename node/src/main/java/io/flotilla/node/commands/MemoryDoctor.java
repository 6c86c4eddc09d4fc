package io.flotilla.node.commands;

import static io.flotilla.node.commands.InfoText.human;

import java.util.ArrayList;
import java.util.List;

/** Builds the MEMORY DOCTOR report: each problem with its remedy. */
final class MemoryDoctor {
  /** Fraction of a limit at which to warn; the alert rules use the same value. */
  private static final double WARN_FRACTION = 0.85;

  /** Fraction of the maximum heap; clients that read their replies promptly use less. */
  private static final double CLIENT_WARN_FRACTION = 0.1;

  private MemoryDoctor() {}

  static String report(NodeInfo.Memory memory, HeapStats heap, long clientBytes, long systemBytes) {
    List<String> findings = new ArrayList<>();
    if (memory.full() && memory.max() > 0 && memory.used() >= memory.max()) {
      findings.add(
          ("Writes that add data are rejected: maxmemory (%s) is reached. Raise it, remove"
                  + " keys, or see maxmemory-policy.")
              .formatted(human(memory.max())));
    } else if (memory.full() || memory.live() > WARN_FRACTION * memory.rejectThreshold()) {
      findings.add(
          ("Writes that add data %s rejected: the limit is %s of live heap. Remove keys,"
                  + " or give the node a larger heap (-Xmx).")
              .formatted(memory.full() ? "are" : "will soon be", human(memory.rejectThreshold())));
    }
    if (memory.max() > memory.rejectThreshold()) {
      findings.add(
          ("maxmemory is %s, but the heap limit already rejects writes at %s. Lower"
                  + " maxmemory, or raise -Xmx.")
              .formatted(human(memory.max()), human(memory.rejectThreshold())));
    }
    if (clientBytes > CLIENT_WARN_FRACTION * heap.max()) {
      findings.add(
          ("Requests and unread replies use %s. See tot-mem in CLIENT LIST, and"
                  + " client-output-buffer-limit.")
              .formatted(human(clientBytes)));
    }
    if (Math.max(heap.max(), memory.resident()) > WARN_FRACTION * systemBytes) {
      findings.add(
          ("The host or container has only %s and may kill the node before it starts"
                  + " rejecting writes. Lower -Xmx.")
              .formatted(human(systemBytes)));
    }
    StringBuilder out =
        new StringBuilder(
            ("Live heap after the last garbage collection: %s. Maximum heap: %s. Process"
                    + " memory: %s.\n")
                .formatted(human(memory.live()), human(heap.max()), human(memory.resident())));
    findings.forEach(each -> out.append(" * ").append(each).append('\n'));
    return out.append(findings.isEmpty() ? "No problem was found.\n" : "").toString();
  }
}
