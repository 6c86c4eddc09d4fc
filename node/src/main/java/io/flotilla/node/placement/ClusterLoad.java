package io.flotilla.node.placement;

import io.flotilla.node.migration.MemoryForecast;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.statemachine.bytes.HashSlot;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/** Per-slot load and per-node free memory, aggregated from the nodes' reports. */
final class ClusterLoad {
  /**
   * Fraction of the total weight that is spread evenly over all slots, so that empty slots are
   * balanced too.
   */
  private static final double UNIFORM_FRACTION = 0.01;

  private final Map<String, Long> freeBytes = new HashMap<>();
  private final Map<String, MemoryForecast.Report> reports = new HashMap<>();
  private final Map<String, MemoryForecast.Report> heapReports = new HashMap<>();
  private final long[] bytes = new long[HashSlot.COUNT];
  private final long[] heapBytes = new long[HashSlot.COUNT];
  private final double[] measured = new double[HashSlot.COUNT];
  private final double uniformWeight;

  ClusterLoad(Collection<SurveyResponse> responses, Measure by) {
    for (SurveyResponse response : responses) {
      freeBytes.put(response.getNodeId(), response.getRoomBytes());
      reports.put(
          response.getNodeId(),
          new MemoryForecast.Report(response.getRoomBytes(), response.getHeap()));
      if (response.hasFreeHeapBytes()) {
        heapReports.put(
            response.getNodeId(),
            new MemoryForecast.Report(response.getFreeHeapBytes(), response.getHeap()));
      }
      for (int slot = 0; slot < response.getHeapBytesCount(); slot++) {
        heapBytes[slot] = Math.max(heapBytes[slot], response.getHeapBytes(slot));
      }
      for (int slot = 0; slot < response.getBytesCount(); slot++) {
        bytes[slot] = Math.max(bytes[slot], response.getBytes(slot));
        measured[slot] =
            switch (by) {
              case MEASURE_KEYS -> Math.max(measured[slot], (double) response.getKeys(slot));
              case MEASURE_BYTES -> (double) bytes[slot];
              case MEASURE_LOAD -> measured[slot] + (double) response.getCommands(slot);
              default -> 0;
            };
      }
    }
    double sum = Arrays.stream(measured).sum();
    if (sum == 0) {
      Arrays.fill(measured, 1);
    }
    uniformWeight = sum * UNIFORM_FRACTION / HashSlot.COUNT;
  }

  /** Returns the free bytes of the nodes that responded, by id. */
  Map<String, Long> freeBytes() {
    return freeBytes;
  }

  Map<String, MemoryForecast.Report> reports() {
    return reports;
  }

  long bytes(int slot) {
    return bytes[slot];
  }

  /** Returns the free heap of the nodes whose version reports it. */
  Map<String, MemoryForecast.Report> heapReports() {
    return heapReports;
  }

  /** Returns the slot's heap bound, or its counted size if no replica reports that. */
  long heapBytes(int slot) {
    return Math.max(heapBytes[slot], bytes[slot]);
  }

  /** Returns the slot's measured value; 1 if all slots measure zero. */
  double measured(int slot) {
    return measured[slot];
  }

  /** Returns the slot's weight, which is always positive. */
  double weight(int slot) {
    return measured[slot] + uniformWeight;
  }
}
