package io.flotilla.cli.follow;

import io.flotilla.cli.output.TerminalText;
import io.flotilla.proto.follow.Compatibility;
import io.flotilla.proto.follow.FollowReport;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;

/** Formats the results of {@code flotilla follow} as text. */
public final class FollowReports {
  static final String CHECKED = "checked";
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
          case CUT_OVER -> cutOver(report);
          default -> "Stopped, because `flotilla follow --cut-over` has taken over.\n";
        });
  }

  static String compatibility(Compatibility report) {
    return "Compatibility report\n  - Use the "
        + report.getPort()
        + " port: "
        + report.getPortReason()
        + "."
        + lines(
            "  - ",
            report.getFindingsCount() == 0
                ? List.of("No differences were found.")
                : report.getFindingsList());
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
    if (report.getUndoCommandsCount() > 0) {
      text.append("\nThe source has refused writes for ")
          .append(Stopwatch.seconds(Duration.ofMillis(report.getRefusedMillis())))
          .append(", and keeps refusing them until it restarts or fails over.");
    }
    text.append("\n\nSwitch the clients now to the ")
        .append(clients.getPort())
        .append(" port of any node:");
    text.append(
        lines(
            "  ",
            clients.getAddressesCount() == 0
                ? List.of(
                    "None has one yet: set listen.plain, or use a cluster client with the addresses in `flotilla nodes`.")
                : clients.getAddressesList()));
    text.append("\n\nTo go back before clients have written to Flotilla, keep them at the source");
    text.append(
        report.getUndoCommandsCount() == 0
            ? "."
            : " and run:" + lines("  ", report.getUndoCommandsList()));
    return text.append(
            "\nTo go back later, stop the clients, run `flotilla backup dump.rdb`, and start Redis on that file.\n")
        .toString();
  }

  private static String lines(String prefix, List<String> lines) {
    return lines.stream()
        .map(line -> "\n" + prefix + TerminalText.line(line))
        .collect(Collectors.joining());
  }
}
