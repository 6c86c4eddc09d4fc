package io.flotilla.cli.output;

import io.flotilla.cli.client.DurationText;
import io.flotilla.cli.client.Terminal;
import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.ShardArchiveStatus;
import io.flotilla.proto.text.Times;
import java.time.ZoneId;
import java.util.Locale;

/** The text output of {@code flotilla archive status}. */
public final class ArchiveViews {
  private ArchiveViews() {}

  public static String render(ArchiveStatus status, Terminal terminal, ZoneId zone) {
    String url = TerminalText.line(status.getUrl());
    if (!status.getEnabled()) {
      return "Archiving is off." + (url.isEmpty() ? "" : " The last archive was " + url) + "\n";
    }
    StringBuilder text = new StringBuilder();
    line(text, "Archive", url);
    if (!status.getHistory().isEmpty()) {
      line(
          text,
          "History",
          TerminalText.line(
              "%s, begun at %s because %s"
                  .formatted(
                      status.getHistory(),
                      Times.format(status.getHistoryStartedMillis(), zone),
                      status.getHistoryCause())));
    }
    line(text, "Recoverable until", recoverable(status, zone));
    line(text, "Last base", lastBase(status, zone));
    line(
        text,
        "Schedule",
        "log every %s, base every %s, retained for %s"
            .formatted(
                duration(status.getUploadEveryMillis()),
                duration(status.getBaseEveryMillis()),
                duration(status.getRetainMillis())));
    line(text, "Backlog", CellFormat.bytes(status.getBacklogBytes()));
    if (!status.getLastError().isEmpty()) {
      line(text, "Last error", TerminalText.line(status.getLastError()));
    }
    if (status.getUnreachableNodesCount() > 0) {
      line(
          text,
          "Not responding",
          TerminalText.line(String.join(", ", status.getUnreachableNodesList())));
    }
    if (status.getGap()) {
      text.append(
          "\nThe log has a gap, so later writes are not recoverable until the next base.\n");
    }
    if (status.getLagging() || status.getGap() || !status.getLastError().isEmpty()) {
      text.append('\n').append(shards(status).render(terminal));
    }
    return text.toString();
  }

  private static void line(StringBuilder text, String label, String value) {
    text.append(String.format(Locale.ROOT, "%-19s%s\n", label + ":", value));
  }

  private static String recoverable(ArchiveStatus status, ZoneId zone) {
    if (status.getRecoverableUntilMillis() == 0) {
      return status.getLastBaseMillis() == 0 ? "nothing before the first base" : "unknown";
    }
    return Times.format(status.getRecoverableUntilMillis(), zone)
        + " ("
        + DurationText.ofSeconds(status.getLagMillis() / 1000)
        + " ago)";
  }

  private static String lastBase(ArchiveStatus status, ZoneId zone) {
    String last =
        status.getLastBaseMillis() == 0
            ? "none"
            : Times.format(status.getLastBaseMillis(), zone)
                + ", "
                + CellFormat.bytes(status.getLastBaseBytes());
    return status.getBaseInProgress() ? last + "; a new one is in progress" : last;
  }

  private static String duration(long millis) {
    return millis % 1000 != 0
        ? millis + "ms"
        : DurationText.ofSeconds(millis / 1000).replaceFirst(" 0.$", "");
  }

  private static Table shards(ArchiveStatus status) {
    Table table =
        new Table().column("SHARD", 0).number("ARCHIVED", 1).number("LAG", 0).column("STATE", 0);
    for (ShardArchiveStatus shard : status.getShardsList()) {
      table.row(
          shard.getNumber(),
          shard.getUnknown() ? CellFormat.DASH : CellFormat.index(shard.getArchivedIndex()),
          shard.getUnknown()
              ? CellFormat.DASH
              : DurationText.ofSeconds(shard.getLagMillis() / 1000),
          state(shard));
    }
    return table;
  }

  private static Table.Cell state(ShardArchiveStatus shard) {
    if (shard.getUnknown()) {
      return new Table.Cell("no leader", CellStyle.BAD);
    }
    if (shard.getGap()) {
      return new Table.Cell("gap", CellStyle.BAD);
    }
    return shard.getError().isEmpty()
        ? new Table.Cell("ok", CellStyle.GOOD)
        : new Table.Cell("failing", CellStyle.WARNING);
  }
}
