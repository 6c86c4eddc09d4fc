package io.flotilla.chaos.harness;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.proto.admin.GetDiagnosticsRequest;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Requires that nodes serve local reads, because a run in which all reads take rounds tests no
 * lease.
 */
final class LocalReadsCheck {
  static final String SETTING = "flotilla-local-reads";
  static final String OFF = "off";
  static final List<String> MODES = List.of(OFF, "leader", "replicas");

  private static final Pattern COUNTER = Pattern.compile("(?m)^flotilla_reads_local_total (\\S+)$");

  private final int requiredNodes;
  private final Map<Integer, Long> counts = new TreeMap<>();
  private final Set<Integer> serving = new TreeSet<>();

  /** Followers serve local reads only at plain ports. */
  LocalReadsCheck(Plan plan, int replicas) {
    requiredNodes = plan.plain() && plan.localReads().equals("replicas") ? replicas : 1;
  }

  /** Waits until the counters of enough nodes have risen. Clients must be reading. */
  void await(Cluster cluster, Duration timeout) {
    long deadline = System.nanoTime() + timeout.toNanos();
    while (!passes() && System.nanoTime() < deadline) {
      LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
      IntStream.range(0, cluster.nodes())
          .forEach(node ->
              cluster
                  .tryCall(
                      List.of(node),
                      Cluster.CALL_TIMEOUT,
                      admin -> admin.getDiagnostics(GetDiagnosticsRequest.getDefaultInstance()))
                  .ifPresent(diagnostics -> observe(node, diagnostics.getMetrics())));
    }
  }

  /** Records a node's metrics in the Prometheus text format. */
  void observe(int node, String metrics) {
    Matcher counter = COUNTER.matcher(metrics);
    if (counter.find()) {
      long count = (long) Double.parseDouble(counter.group(1));
      Long before = counts.put(node, count);
      if (before != null && count > before) {
        serving.add(node);
      }
    }
  }

  boolean passes() {
    return serving.size() >= requiredNodes;
  }

  String summary() {
    return "%d nodes serve local reads, and %d must; counts since each node's start: %s"
        .formatted(serving.size(), requiredNodes, counts.values());
  }
}
