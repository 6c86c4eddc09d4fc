package io.flotilla.bench.publish;

import java.util.ArrayList;
import java.util.List;

/** The published tables of {@code bin/bench everyday}, one for each number of shards. */
final class EverydayTables {
  static final String BENCHMARK = "everyday";
  static final String RATIO = "ratio_to_redis";

  private static final String WAITAOF_RATIO = "ratio_to_waitaof";
  static final List<Page> PAGES =
      List.of(
          new Page(
              "docs/performance.md", List.of(new Page.Block(BENCHMARK, EverydayTables::render))));

  private EverydayTables() {}

  private static String render(Run run) {
    Rows all = run.rows(BENCHMARK);
    return String.join(
        "\n",
        Tables.separateCaption(run, BENCHMARK),
        table("One shard", all.of("flotilla-1")),
        table("Three shards", all.of("flotilla-3")));
  }

  /** Names the node that the clients use, and the mode of local reads. */
  private static String placement(String role, String mode) {
    return "At a " + role + (mode.equals("off") ? "" : ", local reads `" + mode + "`");
  }

  private static String table(String title, Rows all) {
    List<String> headings = new ArrayList<>(List.of("Request", "Redis, thousands/s"));
    List<Rows> columns = new ArrayList<>();
    for (String mode : all.values("local_reads")) {
      for (String role : all.values("at")) {
        headings.add(placement(role, mode));
        columns.add(all.where("local_reads", mode).where("at", role));
      }
    }
    Table table = Table.ofNumbers(headings.toArray(String[]::new));
    for (String load : all.values("load")) {
      Rows first = columns.getFirst().where("load", load);
      boolean isMean = !first.has("rounds");
      List<String> cells = new ArrayList<>(List.of(load));
      cells.add(isMean ? "n/a" : first.rounds("redis_per_second").inThousands().format(1));
      for (Rows column : columns) {
        Rows row = column.where("load", load);
        cells.add(
            isMean ? "**" + Rows.format(row.number(RATIO), 2) + "**" : row.rounds(RATIO).format(2));
      }
      table.row(cells.toArray(String[]::new));
    }
    addWaitAofRows(table, all, columns);
    return table.below(
        "**" + title + ",** as ratios to Redis. Errors: " + all.total("errors") + ".\n");
  }

  private static void addWaitAofRows(Table table, Rows all, List<Rows> columns) {
    for (String load : all.values("load")) {
      Rows first = columns.getFirst().where("load", load);
      if (first.has(WAITAOF_RATIO)) {
        List<String> cells = new ArrayList<>(List.of(load + "; Redis with WAITAOF"));
        cells.add(first.rounds("waitaof_per_second").inThousands().format(1));
        columns.forEach(
            each -> cells.add(each.where("load", load).rounds(WAITAOF_RATIO).format(2)));
        table.row(cells.toArray(String[]::new));
      }
    }
  }
}
