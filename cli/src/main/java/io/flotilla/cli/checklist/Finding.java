package io.flotilla.cli.checklist;

import java.util.List;

/**
 * One observation of a check.
 *
 * @param nodes the names of the nodes to which it applies; empty if it is about the cluster
 * @param detail what was measured
 * @param remedy empty if the result is a pass
 */
public record Finding(Result result, List<String> nodes, String detail, String remedy) {
  static Finding pass(String detail) {
    return new Finding(Result.PASS, List.of(), detail, "");
  }

  static Finding warning(String detail, String remedy) {
    return new Finding(Result.WARNING, List.of(), detail, remedy);
  }

  static Finding unknown(String detail, String remedy) {
    return new Finding(Result.UNKNOWN, List.of(), detail, remedy);
  }

  static Finding failure(String detail, String remedy) {
    return new Finding(Result.FAILURE, List.of(), detail, remedy);
  }

  Finding on(List<String> names) {
    return new Finding(result, names, detail, remedy);
  }
}
