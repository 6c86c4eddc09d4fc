package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.redis.WriteProbe;
import io.flotilla.proto.follow.LeaveReport;
import java.io.IOException;

/** The steps after REPLICAOF NO ONE, which make a promotion last and test it. Can be repeated. */
final class Promotion {
  private final Standby standby;
  private final LeaveOptions options;
  private final LeaveReport.Builder report;
  private boolean hasBegun;

  Promotion(Standby standby, LeaveOptions options, LeaveReport.Builder report) {
    this.standby = standby;
    this.options = options;
    this.report = report;
  }

  /** Whether this run has found the target promoted. */
  boolean hasBegun() {
    return hasBegun;
  }

  void complete() throws IOException {
    hasBegun = true;
    standby.announce("");
    if (!standby.saveConfiguration()) {
      warn(
          "The target could not rewrite its configuration. If that has `replicaof`, remove it now: a restart would make the target a replica again.");
    }
    WriteProbe probe = standby.probeWrite();
    if (probe.outcome() == WriteProbe.Outcome.UNKNOWN) {
      warn("It could not be tested that the target accepts writes: " + probe.reply());
    } else if (probe.outcome() == WriteProbe.Outcome.REFUSES) {
      String refusal = "The target refuses writes: " + probe.reply();
      if (!options.accepted().contains("min-replicas")
          && !options.accepted().contains("maxmemory")) {
        throw new CliException(ExitCode.PARTIALLY_APPLIED, "target-refuses-writes", refusal);
      }
      warn(refusal);
    }
  }

  void warn(String warning) {
    if (!report.getWarningsList().contains(warning)) {
      report.addWarnings(warning);
    }
  }
}
