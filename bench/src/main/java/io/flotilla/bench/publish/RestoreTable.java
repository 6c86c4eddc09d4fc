package io.flotilla.bench.publish;

import io.flotilla.bench.publish.Page.Block;
import java.util.List;

/** The published table of {@code bin/bench restore --against DIR}. */
final class RestoreTable {
  static final Page PAGE =
      new Page("docs/performance.md", List.of(new Block("restore", RestoreTable::render)));

  private RestoreTable() {}

  private static String render(Run run) {
    Rows all = run.rows("restore");
    Table table =
        Table.ofNumbers(
            "Command", "Seconds", "MB/s", "Ratio to redis-server's rate", "Snapshot afterward, s");
    addRow(table, "`restore FILE`", "restore", all);
    addRow(table, "`restore --from`", "restore_from", all);
    return table.below(
        "`bin/bench restore` on %s, with `--against`: Flotilla %s on %s.\n"
                .formatted(run.date(), run.version(), run.host())
            + "The file has %s MB, and one server of %s loads it in %s s. [restore.json](../%s) has all figures.\n"
                .formatted(
                    figure(all, "megabytes"),
                    run.peer(),
                    figure(all, "load_seconds"),
                    PublishCommand.fileOf("restore")));
  }

  private static void addRow(Table table, String command, String name, Rows all) {
    Rows rows = all.of("flotilla-3");
    table.row(
        command,
        figure(rows, name + "_seconds"),
        figure(rows, name + "_megabytes_per_second"),
        Rows.format(all.number("load_seconds") / rows.number(name + "_seconds"), 2),
        figure(rows, name + "_final_snapshot_seconds"));
  }

  private static String figure(Rows rows, String field) {
    return Rows.format(rows.number(field), 1);
  }
}
