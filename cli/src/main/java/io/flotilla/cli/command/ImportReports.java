package io.flotilla.cli.command;

import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_OTHER_DATABASE;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_TOO_LONG;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_UNSPECIFIED;

import io.flotilla.cli.client.Terminal;
import io.flotilla.cli.output.CellFormat;
import io.flotilla.cli.output.Table;
import io.flotilla.cli.output.TerminalText;
import io.flotilla.proto.admin.ImportCheckpoint;
import io.flotilla.proto.admin.ImportCounts;
import io.flotilla.proto.admin.ImportLeftOut;
import io.flotilla.proto.admin.ImportLeftOutReason;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportReport;
import io.flotilla.proto.admin.ImportTypeCount;
import java.time.Instant;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Adds up the counts of an import, fills in its report and renders the report as text. */
final class ImportReports {
  /** Maximum number of example keys to report. */
  private static final int MAX_REPORTED_KEYS = 10;

  private ImportReports() {}

  static void addFileInfo(ImportReport.Builder report, ImportProgress last) {
    report
        .setRdbVersion(last.getPlace().getRdbVersion())
        .setRedisVersion(last.getRedisVersion())
        .setWrittenMillis(last.getWrittenMillis());
  }

  /**
   * Adds the load results and any later writes to the report. Returns whether any needed data was
   * skipped.
   */
  static boolean addResults(
      ImportCheckpoint result, List<ImportLeftOut> later, ImportReport.Builder report) {
    ImportCounts counts = result.getCounts().toBuilder().addAllLeftOut(later).build();
    report
        .setRdbVersion(result.getBegin().getFrom().getRdbVersion())
        .setWrittenMillis(result.getBegin().getWrittenMillis())
        .setRedisVersion(result.getRedisVersion())
        .setCounts(counts);
    return incomplete(counts);
  }

  static ImportCounts sum(ImportCounts one, ImportCounts other) {
    Map<String, ImportTypeCount> types = new TreeMap<>();
    Map<String, ImportLeftOut> skipped = new LinkedHashMap<>();
    for (ImportCounts counts : List.of(one, other)) {
      counts
          .getTypesList()
          .forEach(t ->
              types.merge(
                  t.getType(),
                  t,
                  (a, b) ->
                      a.toBuilder()
                          .setKeys(a.getKeys() + b.getKeys())
                          .setElements(a.getElements() + b.getElements())
                          .build()));
      counts
          .getLeftOutList()
          .forEach(l -> skipped.merge(l.getWhat(), l, ImportReports::mergeSkipped));
    }
    return ImportCounts.newBuilder()
        .addAllTypes(types.values())
        .addAllLeftOut(skipped.values())
        .setExpired(one.getExpired() + other.getExpired())
        .setSame(one.getSame() + other.getSame())
        .setExisting(one.getExisting() + other.getExisting())
        .setInPieces(one.getInPieces() + other.getInPieces())
        .setOtherDatabases(one.getOtherDatabases() + other.getOtherDatabases())
        .setTooLong(one.getTooLong() + other.getTooLong())
        .setOtherNames(one.getOtherNames() + other.getOtherNames())
        .setSettings(one.getSettings() + other.getSettings())
        .setUsers(one.getUsers() + other.getUsers())
        .addAllUsersUnconfirmedBy(one.getUsersUnconfirmedByList())
        .addAllUsersUnconfirmedBy(other.getUsersUnconfirmedByList())
        .setLibraries(one.getLibraries() + other.getLibraries())
        .setSearchIndexes(one.getSearchIndexes() + other.getSearchIndexes())
        .build();
  }

  private static ImportLeftOut mergeSkipped(ImportLeftOut one, ImportLeftOut other) {
    long more = Math.max(0, MAX_REPORTED_KEYS - one.getKeysCount());
    return one.toBuilder()
        .setCount(one.getCount() + other.getCount())
        .addAllKeys(other.getKeysList().stream().limit(more).toList())
        .build();
  }

  /** Returns the number of keys that were loaded or already existed with identical content. */
  static long keys(ImportCounts counts) {
    return counts.getTypesList().stream().mapToLong(ImportTypeCount::getKeys).sum()
        + counts.getSame();
  }

  /** Returns whether any needed data was skipped. */
  static boolean incomplete(ImportCounts counts) {
    return counts.getLeftOutList().stream().anyMatch(ImportLeftOut::getMissed);
  }

  /** Describes the data skipped for these reasons. Older nodes do not report a reason. */
  static String describeSkipped(ImportCounts counts, ImportLeftOutReason... reasons) {
    Set<ImportLeftOutReason> wanted = new HashSet<>(List.of(reasons));
    if (wanted.contains(IMPORT_LEFT_OUT_REASON_TOO_LONG)
        || wanted.contains(IMPORT_LEFT_OUT_REASON_OTHER_DATABASE)) {
      wanted.add(IMPORT_LEFT_OUT_REASON_UNSPECIFIED);
    }
    return String.join(
        ", ",
        counts.getLeftOutList().stream()
            .filter(l -> wanted.contains(l.getReason()))
            .map(l -> l.getCount() + " " + TerminalText.line(l.getWhat()) + exampleKeys(l))
            .toList());
  }

  private static String exampleKeys(ImportLeftOut skipped) {
    if (skipped.getKeysCount() == 0) {
      return "";
    }
    return " ("
        + TerminalText.line(String.join(", ", skipped.getKeysList()))
        + (skipped.getCount() > skipped.getKeysCount() ? ", …)" : ")");
  }

  static String format(ImportReport report, boolean fromArchive, boolean appliedSharedState) {
    ImportCounts counts = report.getCounts();
    Table table = new Table().column("TYPE", 0).number("KEYS", 0).number("ELEMENTS", 0);
    long elements = 0;
    long loaded = 0;
    for (ImportTypeCount type : counts.getTypesList()) {
      table.row(type.getType(), type.getKeys(), type.getElements());
      elements += type.getElements();
      loaded += type.getKeys();
    }
    table.row("all", loaded, elements);
    StringBuilder text = new StringBuilder(table.render(Terminal.PLAIN)).append('\n');
    line(text, counts.getInPieces(), "exceed the command size limit and are loaded in chunks");
    line(text, counts.getSame(), "already existed with identical content");
    line(
        text, counts.getExisting(), "already existed with different content and were not replaced");
    line(text, counts.getExpired(), "had expired");
    line(text, counts.getOtherNames(), "did not match the --match patterns");
    if (counts.getSettings() + counts.getUsers() + counts.getLibraries() > 0) {
      text.append(
          String.format(
              Locale.ROOT,
              "The %s contains %d settings, %d users and %d libraries.%n",
              fromArchive ? "archive" : "file",
              counts.getSettings(),
              counts.getUsers(),
              counts.getLibraries()));
    }
    if (counts.getSettings() + counts.getUsers() > 0 && !report.getCheckedOnly()) {
      text.append(
          appliedSharedState
              ? "Its settings and users were applied.\n"
              : "Its settings and users were not applied: the cluster keeps its own.\n");
    }
    if (counts.getSearchIndexes() > 0) {
      text.append("Search indexes: ")
          .append(counts.getSearchIndexes())
          .append(report.getCheckedOnly() ? ".\n" : ". `flotilla status` shows their progress.\n");
    }
    for (String node : counts.getUsersUnconfirmedByList()) {
      text.append("Node ")
          .append(node)
          .append(
              " has not confirmed the imported users and may still enforce the previous ACL"
                  + " rules.\n");
    }
    if (report.getWrittenMillis() > 0) {
      text.append(fromArchive ? "The data is as of " : "The file was written at ")
          .append(Instant.ofEpochMilli(report.getWrittenMillis()))
          .append(".\n");
    }
    for (ImportLeftOut skipped : counts.getLeftOutList()) {
      text.append("Skipped ")
          .append(skipped.getCount())
          .append(' ')
          .append(TerminalText.line(skipped.getWhat()));
      text.append(exampleKeys(skipped));
      text.append(skipped.getMissed() ? "\n" : " (as requested, or not a key)\n");
    }
    text.append(
        String.format(
            Locale.ROOT,
            "%s: %s (%s, %s) in %.1f s.%n",
            report.getCheckedOnly() ? "Checked, nothing loaded" : "Loaded and acknowledged",
            report.getFile(),
            CellFormat.bytes(report.getFileSize()),
            fromArchive ? "recovered from the archive" : origin(report),
            report.getTookMillis() / 1000.0));
    return text.toString();
  }

  private static String origin(ImportReport report) {
    String server = TerminalText.line(report.getRedisVersion());
    return "RDB version "
        + report.getRdbVersion()
        + ", from "
        + (server.startsWith("Valkey") ? server : "Redis " + CellFormat.orDash(server));
  }

  private static void line(StringBuilder text, long count, String description) {
    if (count > 0) {
      text.append(count).append(" keys ").append(description).append('\n');
    }
  }
}
