package io.flotilla.node.placement;

import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.statemachine.bytes.HashSlot;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/** What the nodes have told, as one picture. */
final class Survey {
  /** So much of the whole weight lies on all slots alike, so that empty ones are spread too. */
  private static final double EVEN_PART = 0.01;

  private final Map<String, Long> roomBytes = new HashMap<>();
  private final long[] bytes = new long[HashSlot.COUNT];
  private final double[] measured = new double[HashSlot.COUNT];
  private final double evenWeight;

  Survey(Collection<SurveyResponse> answers, Measure by) {
    for (SurveyResponse answer : answers) {
      roomBytes.put(answer.getNodeId(), answer.getRoomBytes());
      for (int slot = 0; slot < answer.getBytesCount(); slot++) {
        bytes[slot] = Math.max(bytes[slot], answer.getBytes(slot));
        measured[slot] =
            switch (by) {
              case MEASURE_KEYS -> Math.max(measured[slot], (double) answer.getKeys(slot));
              case MEASURE_BYTES -> (double) bytes[slot];
              case MEASURE_LOAD -> measured[slot] + (double) answer.getCommands(slot);
              default -> 0;
            };
      }
    }
    double sum = Arrays.stream(measured).sum();
    if (sum == 0) {
      Arrays.fill(measured, 1);
    }
    evenWeight = sum * EVEN_PART / HashSlot.COUNT;
  }

  /** Of the nodes that have answered, by id. */
  Map<String, Long> roomBytes() {
    return roomBytes;
  }

  long bytes(int slot) {
    return bytes[slot];
  }

  /** What the slot has of the measure; 1 if no slot has anything. */
  double measured(int slot) {
    return measured[slot];
  }

  /** Above 0. */
  double weight(int slot) {
    return measured[slot] + evenWeight;
  }
}
