package io.flotilla.chaos.harness;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Enables Java's assertions in the nodes of a run, and finds the failed ones in their logs. */
final class NodeAssertions {
  private static final String OPTIONS = "FLOTILLA_NODE_OPTS";
  private static final int MAX_FAILURES = 5;

  /** The error with its message, and the first stack frame if one follows. */
  private static final Pattern FAILURE = Pattern.compile("AssertionError.*(\\R\\s+at .*)?");

  private NodeAssertions() {}

  /**
   * Returns the environment with assertions enabled.
   *
   * @param inherited the JVM flags that apply unless the environment has its own
   */
  static Map<String, String> enable(Map<String, String> environment, String inherited) {
    Map<String, String> all = new HashMap<>(environment);
    all.put(OPTIONS, ("-ea " + environment.getOrDefault(OPTIONS, inherited)).strip());
    return all;
  }

  /** Returns a violation for each of the first distinct failures in a node's log. */
  static List<String> failures(String node, String log) {
    return FAILURE
        .matcher(log)
        .results()
        .map(match -> node + " failed an assertion: " + match.group().replaceAll("\\s+", " "))
        .distinct()
        .limit(MAX_FAILURES)
        .toList();
  }
}
