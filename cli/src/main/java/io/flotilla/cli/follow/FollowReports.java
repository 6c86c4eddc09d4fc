package io.flotilla.cli.follow;

import io.flotilla.cli.output.TerminalText;
import io.flotilla.proto.follow.BlockingFinding;
import io.flotilla.proto.follow.Compatibility;
import io.flotilla.proto.follow.FollowReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** Formats the results of {@code flotilla follow} as text. */
public final class FollowReports {
  static final String CHECKED = "checked";
  static final String BLOCKED = "blocked";
  static final String COPIED = "copied";
  static final String HANDED_OVER = "handed-over";
  static final String CUT_OVER = "cut-over";

  private FollowReports() {}

  public static String format(FollowReport report) {
    return TerminalText.lines(
        switch (report.getState()) {
          case CHECKED ->
              compatibility(report.getCompatibility())
                  + "\n"
                  + report.getSource()
                  + " can be followed. Nothing was changed.\n";
          case BLOCKED -> compatibility(report.getCompatibility()) + "\nNothing was changed.\n";
          case COPIED ->
              "The keys are copied. Later changes are not copied until the cut-over, so keep the clients at the source.\nTo finish, stop the writers and run the same command with --cut-over --writes-stopped.\n";
          case CUT_OVER -> cutOver(report);
          default -> "Stopped, because `flotilla follow --cut-over` has taken over.\n";
        });
  }

  static String compatibility(Compatibility report) {
    List<String> advice = new ArrayList<>(report.getFindingsList());
    report.getBlockersList().forEach(blocker -> advice.remove(blocker.getFinding()));
    return "Compatibility report\n  - Use the "
        + report.getPort()
        + " port: "
        + report.getPortReason()
        + "."
        + lines(
            "  - ", report.getFindingsCount() == 0 ? List.of("No differences were found.") : advice)
        + (report.getBlockersCount() == 0 ? "" : "\n" + blockers(report));
  }

  static String blockers(Compatibility report) {
    List<BlockingFinding> blockers = report.getBlockersList();
    return "The cut-over is blocked, because it would break an application:"
        + lines(
            "  - ",
            blockers.stream().map(each -> each.getName() + ": " + each.getFinding()).toList())
        + "\nResolve these findings, or override them with --accept "
        + blockers.stream().map(BlockingFinding::getName).collect(Collectors.joining(","));
  }

  private static String cutOver(FollowReport report) {
    Compatibility clients = report.getCompatibility();
    StringBuilder text =
        new StringBuilder(
            "Cut-over complete: "
                + report.getKeys()
                + (report.getKeys() == 1 ? " key" : " keys")
                + " in Flotilla");
    text.append(
        report.getSkippedCount() == 0
            ? ", 0 differ from the source."
            : ", equal to the source except for:" + lines("  ", report.getSkippedList()));
    if (!report.getRefusalUntested().isEmpty()) {
      text.append("\nWarning: the source is set to refuse writes, but that could not be tested: ")
          .append(TerminalText.line(report.getRefusalUntested()));
    } else if (report.getUndoCommandsCount() > 0) {
      text.append("\nThe source has refused writes for ")
          .append(Stopwatch.seconds(Duration.ofMillis(report.getRefusedMillis())))
          .append(", and keeps refusing them")
          .append(report.getSourceMigrationId().isEmpty() ? " until it restarts." : ".");
    } else {
      text.append("\nThe source still accepts writes, which are no longer copied.");
    }
    if (report.getUnprotectedReplicasCount() > 0) {
      text.append(
              "\nWarning: these replicas would accept writes after a failover. Shut them down before their master:")
          .append(lines("  ", report.getUnprotectedReplicasList()));
    }
    text.append("\n\nSwitch the clients now to the ")
        .append(clients.getPort())
        .append(" port of any node:");
    text.append(
        lines(
            "  ",
            clients.getAddressesCount() == 0
                ? List.of("None has one yet: set listen.plain, or run `flotilla up --plain`.")
                : clients.getAddressesList()));
    text.append("\n\nTo go back before clients have written to Flotilla, keep them at the source");
    text.append(
        report.getUndoCommandsCount() == 0
            ? "."
            : " and run:" + lines("  ", report.getUndoCommandsList()));
    return text.append(
            report.getSourceMigrationId().isEmpty()
                ? "\nTo go back later, run `flotilla leave " + report.getSource() + " --replace`.\n"
                : "\nTo make the source this cluster's standby, run `flotilla follow` there with --replace-migration "
                    + report.getSourceMigrationId()
                    + ", and with --keep-databases if this command had it.\n")
        .toString();
  }

  static String lines(String prefix, List<String> lines) {
    return lines.stream()
        .map(line -> "\n" + prefix + TerminalText.line(line))
        .collect(Collectors.joining());
  }
}
