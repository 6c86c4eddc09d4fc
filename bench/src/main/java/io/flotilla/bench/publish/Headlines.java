package io.flotilla.bench.publish;

import static io.flotilla.bench.publish.Tables.CLUSTER;
import static io.flotilla.bench.publish.Tables.DEFAULT_SHARDS;
import static io.flotilla.bench.publish.Tables.SERVER;
import static io.flotilla.bench.publish.Tables.loadName;
import static io.flotilla.bench.publish.Tables.rate;
import static io.flotilla.bench.publish.Tables.ratio;

/** The README's figures. Each block comes from one result file, and names its build and host. */
final class Headlines {
  private static final String ONE_SHARD = "flotilla-1";
  private static final String THREE_SHARDS = "flotilla-3";

  private Headlines() {}

  static String everyday(Run run) {
    Table table =
        Table.ofNumbers(
            "Everyday mean", "One shard: ratio to Redis", "Three shards: ratio to Redis");
    Rows all = run.rows(EverydayTables.BENCHMARK);
    Rows means = all.where("load", "Geometric mean");
    for (String mode : means.values("local_reads")) {
      for (String role : means.values("at")) {
        Rows rows = means.where("local_reads", mode).where("at", role);
        table.row(
            EverydayTables.placement(role, mode),
            Rows.format(rows.of(ONE_SHARD).number(EverydayTables.RATIO), 2),
            Rows.format(rows.of(THREE_SHARDS).number(EverydayTables.RATIO), 2));
      }
    }
    return table.below(source(run, EverydayTables.BENCHMARK)) + errors(all);
  }

  static String applications(Run run) {
    Table table =
        Table.ofNumbers(
            "Application",
            "Redis, operations/s",
            "One shard: ratio to Redis",
            "Three shards: ratio to Redis");
    Rows all = run.rows("applications");
    for (String load : all.values("load")) {
      Rows rows = all.where("load", load);
      Rows redis = rows.of(SERVER);
      table.row(
          load,
          redis.rounds(Tables.RATE).format(0),
          ratio(rows.of(ONE_SHARD), redis),
          ratio(rows.of(THREE_SHARDS), redis));
    }
    return table.below(source(run, "applications")) + errors(all);
  }

  static String clusterPort(Run run) {
    Table table =
        Table.ofNumbers(
            "Load", "Thousands per second", "Ratio to Redis Cluster", "Ratio to one redis-server");
    Rows all = run.rows("shards").where("shards", DEFAULT_SHARDS);
    for (String load : all.values("load")) {
      Rows rows = all.where("load", load);
      Rows ours = rows.of(THREE_SHARDS);
      table.row(
          loadName(load), rate(ours), ratio(ours, rows.of(CLUSTER)), ratio(ours, rows.of(SERVER)));
    }
    return table.below(source(run, "all")) + acrossShards(run) + failover(run);
  }

  private static String acrossShards(Run run) {
    Rows mset = run.rows("transactions").where("load", "MSET on two shards").where("clients", "50");
    return "\n**Across shards,** an MSET on two shards reaches %s of the plain ports' SET rate.\n"
        .formatted(
            mset.rounds(Tables.RATE).relativeTo(mset.rounds("reference_per_second")).format(2));
  }

  private static String failover(Run run) {
    return "\n**Failover.** Writes resume %s s after a leader is killed, and %s s after it stops responding.\n"
        .formatted(
            run.rows("failover").column("gap_seconds").format(2),
            run.rows("elections").column("gap_seconds").format(2));
  }

  private static String source(Run run, String command) {
    return "`bin/bench %s`, with Flotilla %s and %s on %s:\n"
        .formatted(command, run.version(), run.peer(), run.host());
  }

  private static String errors(Rows rows) {
    long count = rows.total("errors");
    return count == 0 ? "" : "\nErrors: " + count + ".\n";
  }
}
