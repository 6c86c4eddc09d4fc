package io.flotilla.cli.follow;

import static io.flotilla.cli.follow.FollowReports.lines;

import io.flotilla.cli.output.TerminalText;
import io.flotilla.proto.follow.LeaveReport;
import java.time.Duration;
import java.time.Instant;

/** Formats the results of {@code flotilla leave} as text. */
public final class LeaveReports {
  static final String LEFT = "left";
  static final String RESUMED = "resumed";
  static final String STANDBY = "standby";
  static final String TAKEN_OVER = "taken-over";

  private LeaveReports() {}

  public static String format(LeaveReport report) {
    String warnings = lines("Warning: ", report.getWarningsList()).strip();
    return TerminalText.lines(
        (warnings.isEmpty() ? "" : warnings + "\n\n")
            + switch (report.getState()) {
              case FollowReports.CHECKED ->
                  report.getTarget() + " can hold the cluster's data. Nothing was changed.";
              case FollowReports.BLOCKED -> blockers(report) + "\nNothing was changed.";
              case RESUMED -> "Flotilla accepts writes. Point the clients at it.";
              case STANDBY -> report.getTarget() + " is a standby of the cluster.";
              case TAKEN_OVER -> takenOver(report);
              default -> left(report);
            }
            + "\n");
  }

  static String blockers(LeaveReport report) {
    return "Cannot leave for "
        + report.getTarget()
        + ":"
        + lines(
            "  - ",
            report.getBlockersList().stream()
                .map(each -> each.getName() + ": " + each.getFinding())
                .toList());
  }

  private static String takenOver(LeaveReport report) {
    return "Taken over with "
        + report.getKeys()
        + " keys"
        + (report.getLastOffset() == 0
            ? ""
            : ", at offset " + report.getLastOffset() + " of its stream")
        + (report.getLastContactMillis() == 0
            ? ". The target no longer knows when it last heard from the cluster."
            : ". The target has received nothing since "
                + Instant.ofEpochSecond(report.getLastContactMillis() / 1000)
                + ", so later writes are missing, and any by which it lagged.")
        + "\nSwitch the clients now to "
        + report.getTarget()
        + ". If the cluster returns, it accepts writes again, so keep clients away until it follows that server.";
  }

  private static String left(LeaveReport report) {
    String url = report.getTarget();
    return (report.getPausedMillis() == 0
            ? "The cluster has already been left."
            : "Left the cluster: "
                + report.getEqualKeys()
                + " keys were compared, and 0 differ. Writes stopped for "
                + Stopwatch.seconds(Duration.ofMillis(report.getPausedMillis()))
                + ".")
        + (report.getUncomparedKeys() == 0
            ? ""
            : "\nReplicated, but not compared because they are large or change constantly: "
                + report.getUncomparedKeys()
                + " keys.")
        + "\nSwitch the clients now to "
        + url
        + ". Flotilla rejects writes."
        + "\n\nTo come back before clients have written there:\n  flotilla leave "
        + url
        + " --undo\nTo come back later:\n  flotilla follow "
        + url
        + " --cut-over --keep-databases --replace-migration "
        + report.getMigrationId();
  }
}
