package io.flotilla.cli.output;

import io.flotilla.cli.client.DurationText;
import io.flotilla.cli.client.Terminal;
import io.flotilla.proto.recovery.ArchiveListing;
import io.flotilla.proto.recovery.ArchiveVerification;
import io.flotilla.proto.text.Times;
import java.time.ZoneId;
import java.util.List;
import java.util.Locale;

/** Renders an archive's contents and the result of its verification. */
public record RecoveryViews(Terminal terminal, ZoneId zone) {
  public String render(ArchiveListing listing) {
    return "Archive of cluster "
        + TerminalText.line(listing.getClusterId())
        + ": "
        + CellFormat.bytes(listing.getBytes())
        + ".\n\n"
        + (listing.getHistoriesCount() == 0
            ? contents(listing)
            : histories(listing.getHistoriesList()));
  }

  private String histories(List<ArchiveListing> histories) {
    StringBuilder text = new StringBuilder();
    for (ArchiveListing each : histories) {
      text.append(
          line("History " + each.getHistory() + ": " + CellFormat.bytes(each.getBytes()) + "."));
      text.append('\n').append(contents(each)).append('\n');
    }
    return text + "The cluster was restored or copied. Choose a history with --history ID.\n";
  }

  private String contents(ArchiveListing listing) {
    return windows(listing.getWindowsList())
        + gaps(listing.getGapsList())
        + '\n'
        + bases(listing.getBasesList())
        + '\n'
        + flushes(listing.getFlushesList());
  }

  public String render(ArchiveVerification result) {
    StringBuilder text = new StringBuilder(windows(result.getWindowsList()));
    text.append(gaps(result.getGapsList())).append('\n');
    text.append(
        String.format(
            Locale.ROOT,
            "Read %d bases and %d objects, replayed %d log entries and compared %d shard digests.%n",
            result.getBases(),
            result.getObjects(),
            result.getEntries(),
            result.getComparisons()));
    result.getProblemsList().forEach(problem -> text.append(line("Problem: " + problem)));
    if (result.getProblemsCount() > 0) {
      return text.append("The archive is damaged.\n").toString();
    }
    return text.append("The archive can be restored")
        .append(result.getGapsCount() > 0 ? ", except for its gaps" : "")
        .append(". It ends with " + result.getKeys() + " keys.\n")
        .toString();
  }

  private String windows(List<ArchiveListing.Window> windows) {
    Table table = new Table().column("RECOVERABLE FROM", 0).column("UNTIL", 0).number("LENGTH", 1);
    for (ArchiveListing.Window window : windows) {
      table.row(
          time(window.getFromMillis()),
          time(window.getToMillis()),
          DurationText.ofSeconds((window.getToMillis() - window.getFromMillis()) / 1000));
    }
    return windows.isEmpty() ? "No time is recoverable.\n" : table.render(terminal);
  }

  private String gaps(List<ArchiveListing.Gap> gaps) {
    StringBuilder text = new StringBuilder();
    for (ArchiveListing.Gap gap : gaps) {
      String range = time(gap.getFromMillis()) + " to " + time(gap.getToMillis());
      text.append(line("Gap from " + range + ": " + gap.getCause() + "."));
    }
    return text.toString();
  }

  private String bases(List<ArchiveListing.Base> bases) {
    Table table = new Table().column("BASE", 0).number("SHARDS", 0).number("SIZE", 0);
    StringBuilder problems = new StringBuilder();
    for (ArchiveListing.Base base : bases) {
      String time = time(base.getTimeMillis());
      if (base.getProblem().isEmpty()) {
        table.row(time, base.getShards(), CellFormat.bytes(base.getBytes()));
      } else {
        problems.append(line("The base of " + time + " is unusable: " + base.getProblem() + "."));
      }
    }
    return table.render(terminal) + problems;
  }

  private String flushes(List<ArchiveListing.Flush> flushes) {
    Table table =
        new Table()
            .number("FLUSH", 0)
            .column("TIME", 0)
            .column("COMMAND", 0)
            .column("SHARDS", 1)
            .column("RECOVERABLE", 0);
    for (ArchiveListing.Flush flush : flushes) {
      table.row(
          flush.getNumber(),
          time(flush.getTimeMillis()),
          flush.getCommand(),
          CellFormat.numbers(flush.getShardsList()),
          flush.getRecoverable() ? "yes" : "no");
    }
    return flushes.isEmpty() ? "No flushes.\n" : table.render(terminal);
  }

  private String time(long millis) {
    return Times.format(millis, zone);
  }

  private static String line(String text) {
    return TerminalText.line(text) + '\n';
  }
}
