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
  private final double[] weights = new double[HashSlot.COUNT];

  Survey(Collection<SurveyResponse> answers, Measure by) {
    for (SurveyResponse answer : answers) {
      roomBytes.put(answer.getNodeId(), answer.getRoomBytes());
      for (int slot = 0; slot < answer.getBytesCount(); slot++) {
        bytes[slot] = Math.max(bytes[slot], answer.getBytes(slot));
        weights[slot] =
            switch (by) {
              case MEASURE_KEYS -> Math.max(weights[slot], (double) answer.getKeys(slot));
              case MEASURE_BYTES -> (double) bytes[slot];
              case MEASURE_LOAD -> weights[slot] + (double) answer.getCommands(slot);
              default -> 0;
            };
      }
    }
    double sum = Arrays.stream(weights).sum();
    Arrays.setAll(weights, slot -> sum == 0 ? 1 : weights[slot] + sum * EVEN_PART / HashSlot.COUNT);
  }

  /** Of the nodes that have answered, by id. */
  Map<String, Long> roomBytes() {
    return roomBytes;
  }

  long bytes(int slot) {
    return bytes[slot];
  }

  /** Above 0. */
  double weight(int slot) {
    return weights[slot];
  }
}
