package io.flotilla.chaos.check;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks that drained queues delivered each value at most once, delivered only pushed values, and
 * delivered every acknowledged one.
 *
 * <p>Each indeterminate pop may have removed a value without returning it, so a queue may be
 * missing that many values, but no more.
 */
public final class QueueDelivery {
  private QueueDelivery() {}

  private static final class QueueHistory {
    private final Map<Long, Operation<Fifo.Action, Long>> pushed = new LinkedHashMap<>();
    private final Map<Long, Integer> popped = new HashMap<>();
    private int indeterminatePops;
  }

  /** Returns all violations. Every queue must have been drained. */
  public static List<String> check(List<Operation<Fifo.Action, Long>> history) {
    Map<String, QueueHistory> queues = new LinkedHashMap<>();
    for (Operation<Fifo.Action, Long> operation : history) {
      QueueHistory queue =
          queues.computeIfAbsent(operation.action().key(), k -> new QueueHistory());
      switch (operation.action()) {
        case Fifo.Push push -> {
          if (queue.pushed.put(push.value(), operation) != null) {
            throw new IllegalArgumentException(push + " occurs twice in the history");
          }
        }
        case Fifo.Pop pop -> {
          switch (operation.completion()) {
            case Completion.Ok<Long> ok -> {
              if (ok.result() != Fifo.NOTHING) {
                queue.popped.merge(ok.result(), 1, Integer::sum);
              }
            }
            case Completion.Info<Long> info -> queue.indeterminatePops++;
            case Completion.Fail<Long> fail -> {}
          }
        }
      }
    }
    List<String> violations = new ArrayList<>();
    queues.forEach((key, queue) -> checkOne(key, queue, violations));
    return violations;
  }

  private static void checkOne(String key, QueueHistory queue, List<String> violations) {
    queue.popped.forEach((value, times) -> {
      Operation<Fifo.Action, Long> push = queue.pushed.get(value);
      if (times > 1) {
        violations.add("queue " + key + ": " + value + " was delivered " + times + " times");
      }
      if (push == null) {
        violations.add("queue " + key + ": popped a value that was never pushed: " + value);
      } else if (push.completion() instanceof Completion.Fail<Long> fail) {
        violations.add(
            "queue "
                + key
                + ": "
                + value
                + " was popped although its push failed: "
                + fail.reason());
      }
    });
    List<Long> missing =
        queue.pushed.entrySet().stream()
            .filter(e -> e.getValue().completion() instanceof Completion.Ok<Long>)
            .map(Map.Entry::getKey)
            .filter(value -> !queue.popped.containsKey(value))
            .toList();
    if (missing.size() > queue.indeterminatePops) {
      violations.add(
          "queue "
              + key
              + ": acknowledged "
              + missing
              + " were never delivered, and only "
              + queue.indeterminatePops
              + " pops are indeterminate");
    }
  }
}
