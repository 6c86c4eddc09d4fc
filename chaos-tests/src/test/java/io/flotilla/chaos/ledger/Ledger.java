package io.flotilla.chaos.ledger;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Records the outcome of every write by key, and checks the cluster's final state against it.
 *
 * <p>There are three kinds of writes, chosen so that the final value alone reveals a lost,
 * duplicated or spurious write:
 *
 * <ul>
 *   <li><b>lists</b>: RPUSH of a unique value. The reply is the length, so an acknowledged value
 *       must stay at exactly that position forever.
 *   <li><b>counters</b>: INCR. Acknowledged replies are distinct. The final value is at least the
 *       number of acknowledged increments (and the highest reply), and at most that number plus the
 *       indeterminate ones.
 *   <li><b>registers</b>: SET of an increasing version, by one client per key. The final value is
 *       the last acknowledged version or an indeterminate one.
 * </ul>
 *
 * <p>An indeterminate write may take effect at any time after it was sent, even after its client
 * has continued, or never. A failed write must never be observed. Thread-safe.
 */
final class Ledger {
  /** The outcome of each push to one list. */
  private static final class ListState {
    private final Map<Long, String> acknowledgedAt = new TreeMap<>();
    private final Set<String> acknowledged = new HashSet<>();
    private final Set<String> unknown = new HashSet<>();
    private final Set<String> failed = new HashSet<>();
  }

  /** A counter key. */
  private static final class CounterState {
    private final Set<Long> replies = new HashSet<>();
    private long acknowledged;
    private long highest;
    private long unknown;
  }

  /** A register key, written by one client. */
  private static final class RegisterState {
    private long acknowledged;
    private final Set<Long> unknown = new HashSet<>();
  }

  private final Map<String, ListState> lists = new LinkedHashMap<>();
  private final Map<String, CounterState> counters = new LinkedHashMap<>();
  private final Map<String, RegisterState> registers = new LinkedHashMap<>();
  private final List<String> violations = new ArrayList<>();
  private long ok;
  private long failed;
  private long unknown;
  private final Map<String, Long> okByKey = new HashMap<>();

  /** Outcome counts so far. */
  record Totals(long ok, long failed, long unknown) {}

  synchronized Totals totals() {
    return new Totals(ok, failed, unknown);
  }

  /** Returns the number of acknowledged operations on each key so far. */
  synchronized Map<String, Long> okByKey() {
    return Map.copyOf(okByKey);
  }

  /** Returns the violations found so far. */
  synchronized List<String> violations() {
    return List.copyOf(violations);
  }

  synchronized Set<String> listKeys() {
    return Set.copyOf(lists.keySet());
  }

  synchronized Set<String> counterKeys() {
    return Set.copyOf(counters.keySet());
  }

  synchronized Set<String> registerKeys() {
    return Set.copyOf(registers.keySet());
  }

  private void ok(String key) {
    ok++;
    okByKey.merge(key, 1L, Long::sum);
  }

  private ListState list(String key) {
    return lists.computeIfAbsent(key, k -> new ListState());
  }

  private CounterState counter(String key) {
    return counters.computeIfAbsent(key, k -> new CounterState());
  }

  private RegisterState register(String key) {
    return registers.computeIfAbsent(key, k -> new RegisterState());
  }

  /** Records that an RPUSH of this value returned this length. */
  synchronized void pushed(String key, String value, long length) {
    ListState state = list(key);
    state.acknowledged.add(value);
    String other = state.acknowledgedAt.put(length, value);
    if (other != null) {
      violations.add(
          "list "
              + key
              + ": "
              + other
              + " and "
              + value
              + " were both acknowledged at position "
              + length);
    }
    ok(key);
  }

  synchronized void pushUnknown(String key, String value) {
    list(key).unknown.add(value);
    unknown++;
  }

  synchronized void pushFailed(String key, String value) {
    list(key).failed.add(value);
    failed++;
  }

  /** Records that an INCR returned this value. */
  synchronized void incremented(String key, long reply) {
    CounterState state = counter(key);
    if (!state.replies.add(reply)) {
      violations.add("counter " + key + ": two increments returned " + reply);
    }
    state.acknowledged++;
    state.highest = Math.max(state.highest, reply);
    ok(key);
  }

  synchronized void incrementUnknown(String key) {
    counter(key).unknown++;
    unknown++;
  }

  synchronized void incrementFailed(String key) {
    counter(key);
    failed++;
  }

  /** Records that a SET of this version was acknowledged. */
  synchronized void set(String key, long version) {
    register(key).acknowledged = version;
    ok(key);
  }

  synchronized void setUnknown(String key, long version) {
    register(key).unknown.add(version);
    unknown++;
  }

  synchronized void setFailed(String key) {
    register(key);
    failed++;
  }

  /**
   * Records that the key's only writer read this version (0: absent) with none of its writes in
   * flight. This detects a stale read or lost write immediately rather than at the end.
   */
  synchronized void read(String key, long version) {
    RegisterState state = register(key);
    if (version != state.acknowledged && !state.unknown.contains(version)) {
      violations.add(
          "register "
              + key
              + ": read "
              + version
              + " after "
              + state.acknowledged
              + " was acknowledged; unknown: "
              + state.unknown);
    }
    // A write takes effect once: the observed version is now current and cannot be applied again.
    state.unknown.remove(version);
    state.acknowledged = version;
    ok(key);
  }

  /** Records any other violation. */
  synchronized void violation(String description) {
    violations.add(description);
  }

  /** Checks the final content of a list. */
  synchronized void checkList(String key, List<String> content) {
    ListState state = list(key);
    Set<String> seen = new HashSet<>();
    for (String value : content) {
      if (!seen.add(value)) {
        violations.add("list " + key + ": " + value + " is duplicated");
      }
      if (state.failed.contains(value)) {
        violations.add("list " + key + ": " + value + " is present although its push failed");
      } else if (!state.acknowledged.contains(value) && !state.unknown.contains(value)) {
        violations.add("list " + key + ": contains a value that was never pushed: " + value);
      }
    }
    for (String value : state.acknowledged) {
      if (!seen.contains(value)) {
        violations.add("list " + key + ": acknowledged " + value + " is missing");
      }
    }
    state.acknowledgedAt.forEach((length, value) -> {
      int index = Math.toIntExact(length - 1);
      if (index < content.size() && !content.get(index).equals(value)) {
        violations.add(
            "list "
                + key
                + ": position "
                + length
                + " is "
                + content.get(index)
                + ", but "
                + value
                + " was acknowledged at that position");
      }
    });
  }

  /** Checks the final value of a counter (0 if absent). */
  synchronized void checkCounter(String key, long value) {
    CounterState state = counter(key);
    long acknowledged = state.acknowledged;
    if (value < Math.max(acknowledged, state.highest)) {
      violations.add(
          "counter "
              + key
              + ": is "
              + value
              + ", but "
              + acknowledged
              + " increments were acknowledged, the highest as "
              + state.highest);
    }
    if (value > acknowledged + state.unknown) {
      violations.add(
          "counter "
              + key
              + ": is "
              + value
              + ", more than "
              + acknowledged
              + " acknowledged and "
              + state.unknown
              + " unknown increments");
    }
  }

  /** Checks the final version of a register (0 if absent). */
  synchronized void checkRegister(String key, long version) {
    RegisterState state = register(key);
    if (version != state.acknowledged && !state.unknown.contains(version)) {
      violations.add(
          "register "
              + key
              + ": is "
              + version
              + ", but "
              + state.acknowledged
              + " was acknowledged last; unknown: "
              + state.unknown);
    }
  }
}
