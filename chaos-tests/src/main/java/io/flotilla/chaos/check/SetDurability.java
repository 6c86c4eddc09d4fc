package io.flotilla.chaos.check;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks that grow-only sets never lose an element. Unlike {@link Linearizability} it runs in
 * linear time, so it can check long runs.
 *
 * <p>An element is known once its add is acknowledged or the first read containing it completes.
 * Every read invoked later must contain it. No read may contain an element whose add failed, was
 * never invoked, or was invoked after the read completed.
 */
public final class SetDurability {
  private static final long NEVER_KNOWN = Long.MAX_VALUE;

  private SetDurability() {}

  private static final class Element {
    private final Operation<GrowingSet.Action, GrowingSet.Members> addition;
    private long knownNanos = NEVER_KNOWN;

    private Element(Operation<GrowingSet.Action, GrowingSet.Members> addition) {
      this.addition = addition;
    }
  }

  /** Returns all violations. Removals are not supported. */
  public static List<String> check(List<Operation<GrowingSet.Action, GrowingSet.Members>> history) {
    Map<String, List<Operation<GrowingSet.Action, GrowingSet.Members>>> byKey =
        new LinkedHashMap<>();
    for (Operation<GrowingSet.Action, GrowingSet.Members> operation : history) {
      byKey.computeIfAbsent(operation.action().key(), k -> new ArrayList<>()).add(operation);
    }
    List<String> violations = new ArrayList<>();
    byKey.forEach((key, operations) -> checkOne(key, operations, violations));
    return violations;
  }

  private static void checkOne(
      String key,
      List<Operation<GrowingSet.Action, GrowingSet.Members>> operations,
      List<String> violations) {
    Map<Long, Element> elements = new HashMap<>();
    for (Operation<GrowingSet.Action, GrowingSet.Members> operation : operations) {
      switch (operation.action()) {
        case GrowingSet.Add add -> {
          if (elements.put(add.element(), new Element(operation)) != null) {
            throw new IllegalArgumentException(add + " occurs twice in the history");
          }
          if (operation.completion() instanceof Completion.Ok<GrowingSet.Members> ok) {
            elements.get(add.element()).knownNanos = operation.completedNanos();
            if (!ok.result().elements().contains(add.element())) {
              violations.add("set " + key + ": " + add.element() + " existed before it was added");
            }
          }
        }
        case GrowingSet.Read read -> {}
        case GrowingSet.Remove remove ->
            throw new IllegalArgumentException("removal from a grow-only set: " + remove);
      }
    }
    for (Operation<GrowingSet.Action, GrowingSet.Members> operation : operations) {
      if (operation.action() instanceof GrowingSet.Read
          && operation.completion() instanceof Completion.Ok<GrowingSet.Members> ok) {
        checkRead(key, operation, ok.result(), elements, violations);
      }
    }
    for (Operation<GrowingSet.Action, GrowingSet.Members> operation : operations) {
      if (operation.action() instanceof GrowingSet.Read
          && operation.completion() instanceof Completion.Ok<GrowingSet.Members> ok) {
        elements.forEach((value, element) -> {
          if (element.knownNanos < operation.invokedNanos()
              && !ok.result().elements().contains(value)) {
            violations.add(
                "set "
                    + key
                    + ": "
                    + value
                    + " was known at "
                    + element.knownNanos
                    + ", but the read from "
                    + operation.invokedNanos()
                    + " to "
                    + operation.completedNanos()
                    + " does not contain it");
          }
        });
      }
    }
  }

  private static void checkRead(
      String key,
      Operation<GrowingSet.Action, GrowingSet.Members> read,
      GrowingSet.Members members,
      Map<Long, Element> elements,
      List<String> violations) {
    for (long value : members.elements()) {
      Element element = elements.get(value);
      if (element == null) {
        violations.add("set " + key + ": read an element that was never added: " + value);
      } else if (element.addition.completion() instanceof Completion.Fail<?> fail) {
        violations.add(
            "set " + key + ": " + value + " was read although its add failed: " + fail.reason());
      } else if (read.completedNanos() < element.addition.invokedNanos()) {
        violations.add("set " + key + ": " + value + " was read before it was added");
      } else {
        element.knownNanos = Math.min(element.knownNanos, read.completedNanos());
      }
    }
  }
}
