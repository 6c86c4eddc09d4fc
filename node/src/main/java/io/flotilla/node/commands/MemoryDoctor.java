package io.flotilla.node.commands;

import static io.flotilla.node.commands.InfoText.human;

import java.util.ArrayList;
import java.util.List;

/** MEMORY DOCTOR's findings, each with what to do about it. */
final class MemoryDoctor {
  /** Of a limit; the alert rules warn at the same share. */
  private static final double NEARLY = 0.85;

  /** Of the heap's limit: more than clients hold that read their replies. */
  private static final double MUCH_FOR_CLIENTS = 0.1;

  private MemoryDoctor() {}

  static String report(NodeFacts.Memory memory, Heap heap, long clientBytes, long systemBytes) {
    List<String> findings = new ArrayList<>();
    if (memory.full() && memory.max() > 0 && memory.used() >= memory.max()) {
      findings.add(
          "Writes that add data are refused: maxmemory (%s) is reached. Raise it, remove keys, or see maxmemory-policy."
              .formatted(human(memory.max())));
    } else if (memory.full() || memory.live() > NEARLY * memory.mark()) {
      findings.add(
          "Writes that add data %s refused: the limit is %s of live heap. Remove keys, or give the node a larger heap (-Xmx)."
              .formatted(memory.full() ? "are" : "will soon be", human(memory.mark())));
    }
    if (memory.max() > memory.mark()) {
      findings.add(
          "maxmemory is %s, but the heap refuses writes at %s already. Lower maxmemory, or raise -Xmx."
              .formatted(human(memory.max()), human(memory.mark())));
    }
    if (clientBytes > MUCH_FOR_CLIENTS * heap.max()) {
      findings.add(
          "Requests and unread replies take %s. See tot-mem in CLIENT LIST, and client-output-buffer-limit."
              .formatted(human(clientBytes)));
    }
    if (Math.max(heap.max(), memory.resident()) > NEARLY * systemBytes) {
      findings.add(
          "The machine or container has only %s, and may kill the node before it refuses writes. Lower -Xmx."
              .formatted(human(systemBytes)));
    }
    StringBuilder out =
        new StringBuilder(
            "The last collection left %s of the JVM's heap, which may grow to %s. The process takes %s.\n"
                .formatted(human(memory.live()), human(heap.max()), human(memory.resident())));
    findings.forEach(each -> out.append(" * ").append(each).append('\n'));
    return out.append(findings.isEmpty() ? "No problem was found.\n" : "").toString();
  }
}
