package io.flotilla.node.diagnostics;

import io.flotilla.proto.admin.Diagnostics;
import io.flotilla.proto.admin.Endpoint;
import java.util.List;
import java.util.function.Supplier;

/**
 * Collects this node's diagnostics. Needs no cluster, leader or other node, and a part that fails
 * does not affect the others.
 */
public final class NodeDiagnostics implements Supplier<Diagnostics> {
  private final RecentLog log = RecentLog.attach();
  private final Supplier<String> notReadyReason;
  private final Supplier<String> metrics;
  private final Supplier<List<Endpoint>> admins;

  public NodeDiagnostics(
      Supplier<String> notReadyReason, Supplier<String> metrics, Supplier<List<Endpoint>> admins) {
    this.notReadyReason = notReadyReason;
    this.metrics = metrics;
    this.admins = admins;
  }

  @Override
  public Diagnostics get() {
    return Diagnostics.newBuilder()
        .setThreads(part(ThreadDump::take))
        .setNotReadyReason(part(notReadyReason))
        .setRuntime(part(JvmDescription::ofProcess))
        .setMetrics(part(metrics))
        .setLog(log.text())
        .addAllAdmins(admins.get())
        .build();
  }

  private static String part(Supplier<String> source) {
    try {
      return source.get();
    } catch (RuntimeException e) {
      return "cannot be collected: " + RedactedLogFormat.stackTrace(e);
    }
  }
}
