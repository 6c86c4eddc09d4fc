package io.flotilla.bench.publish;

import io.flotilla.bench.publish.Page.Block;
import java.util.List;

/** The published tables. Each method maps the fields that a benchmark reports to table cells. */
final class Tables {
  static final List<Page> PAGES =
      List.of(
          new Page(
              "docs/performance.md",
              List.of(
                  new Block("machine", Tables::machine),
                  new Block("throughput", Tables::throughput),
                  new Block("latency", Tables::latency),
                  new Block("dataset", Tables::dataset),
                  new Block("scale-out", Tables::scaleOut),
                  new Block("transactions", Tables::transactions),
                  new Block("failover", Tables::failover),
                  new Block("startup", Tables::startup))));

  /** Generated from the result of {@code bin/bench applications}, which is published separately. */
  static final List<Page> APPLICATIONS =
      List.of(
          new Page(
              "docs/performance.md", List.of(new Block("applications", Tables::applications))));

  static final String FLOTILLA = "flotilla";
  static final String REDIS = "redis";
  static final String RATE = "per_second";

  static final String SERVER = "redis-aof";
  static final String CLUSTER = "redis-cluster";
  static final String DEFAULT_SHARDS = "3";

  /** From this size, Redis's SET rate varies about fourfold between runs. */
  private static final long UNREPEATABLE_REDIS_KEYS = 20_000_000;

  /** The cell of a combination that no benchmark measures. */
  private static final String NOT_MEASURED = "n/a";

  private static final String METHOD =
      "{rounds} rounds of {seconds per measurement} s, after a warm-up of {seconds of warm-up} s.";

  private Tables() {}

  private static String machine(Run run) {
    Table table = Table.ofText("Property", "Value");
    table.row("Date", run.date());
    table.row(
        "Versions",
        "Flotilla %s, %s, Java %s".formatted(run.version(), run.peer(), run.machine("java")));
    table.row("Processor", run.host());
    table.row("Memory", run.machine("memory").replace("MemTotal: ", ""));
    table.row("System", run.machine("system") + ", " + run.machine("disk"));
    String nodeOptions = run.root().path("machine").path("FLOTILLA_NODE_OPTS").asString("");
    if (!nodeOptions.isBlank()) {
      table.row("`FLOTILLA_NODE_OPTS`", "`" + nodeOptions + "`");
    }
    return table.below(
        "[performance.json](../" + PublishCommand.PUBLISHED + ") has every round.\n");
  }

  private static String throughput(Run run) {
    Table table =
        Table.ofNumbers(
            "Load",
            "Shards",
            "Thousands per second",
            "Ratio to Redis Cluster",
            "Ratio to one redis-server",
            "CPU per command, µs",
            "The same in Redis Cluster");
    Rows all = run.rows("shards");
    for (String shards : all.values("shards")) {
      for (String load : all.values("load")) {
        Rows rows = all.where("shards", shards).where("load", load);
        Rows ours = rows.of("flotilla-" + shards);
        table.row(
            loadName(load),
            shards,
            rate(ours),
            ratio(ours, rows.of(CLUSTER)),
            shards.equals(DEFAULT_SHARDS) ? ratio(ours, rows.of(SERVER)) : NOT_MEASURED,
            ours.rounds("cpu_micros").format(1),
            rows.of(CLUSTER).rounds("cpu_micros").format(1));
      }
    }
    return table.below(run.caption("shards", METHOD + repeatedRounds(all)));
  }

  private static String latency(Run run) {
    Table table = Table.ofNumbers("Load", "p50, ms", "p99, ms", "Redis: p50, ms", "Redis: p99, ms");
    Rows all = run.rows("latency");
    for (String load : all.values("load")) {
      Rows ours = all.where("load", load).of(FLOTILLA);
      Rows theirs = all.where("load", load).of(REDIS);
      table.row(
          load.replaceFirst("(\\w+) (\\w+) (\\S+) c=(\\d+)", "$2 at the $1, $3 on $4 connections"),
          ours.rounds("p50_millis").format(1),
          ours.rounds("p99_millis").format(1),
          theirs.has("load") ? theirs.rounds("p50_millis").format(2) : NOT_MEASURED,
          theirs.has("load") ? theirs.rounds("p99_millis").format(1) : NOT_MEASURED);
    }
    return table.below(
        run.caption(
            "latency",
            METHOD + " Measured round trip: {measured round trip, ms} ms." + errors(all)));
  }

  private static String dataset(Run run) {
    Table table =
        Table.ofNumbers(
            "Server and keys",
            "SET, thousands/s",
            "GET, thousands/s",
            "p99, ms",
            "Resident memory, MiB");
    Rows all = run.rows("dataset");
    for (String keys : all.values("keys")) {
      Rows rows = repeatableSizes(all).where("keys", keys);
      for (String target : rows.values("target").stream().sorted().toList()) {
        Rows row = rows.of(target);
        table.row(
            (target.equals(REDIS) ? "Redis, " : "Flotilla, ") + Rows.format(row.number("keys"), 0),
            row.rounds("writes_per_second").inThousands().format(0),
            row.rounds("reads_per_second").inThousands().format(0),
            row.rounds("open_loop_p99_millis").format(1),
            row.rounds("resident_mib").format(0));
      }
    }
    Rows ours = all.of(FLOTILLA);
    return table.below(run.caption("dataset", METHOD + errors(all)))
        + "\nIncluding the loading, Flotilla had %s elections and %s full collections, and its longest GC pause took %s ms.\n"
            .formatted(
                ours.total("elections"),
                ours.total("full_collections"),
                Rows.format(ours.column("longest_gc_pause_millis").max(), 0));
  }

  /** Omits the rows of Redis whose rates depend on whether a round overlaps an AOF rewrite. */
  static Rows repeatableSizes(Rows dataset) {
    return dataset.except(row ->
        row.path("target").asString("").equals(REDIS)
            && row.path("keys").asLong(0) >= UNREPEATABLE_REDIS_KEYS);
  }

  private static String scaleOut(Run run) {
    Table table =
        Table.ofNumbers(
            "Clusters",
            "SET, thousands/s",
            "GET, thousands/s",
            "PUBLISH, thousands/s",
            "Frames per SET",
            "Frames per PUBLISH");
    Rows all = run.rows("scale-out");
    for (String target : all.values("target")) {
      Rows set = all.of(target).where("load", "SET");
      Rows publish = all.of(target).where("load", "PUBLISH");
      table.row(
          target,
          rate(set),
          rate(all.of(target).where("load", "GET")),
          rate(publish),
          set.rounds("frames_per_command").format(2),
          publish.rounds("frames_per_command").format(2));
    }
    return table.below(
        run.caption(
            "scale-out",
            METHOD + " Larger clusters warm up that long per three nodes." + repeatedRounds(all)));
  }

  private static String transactions(Run run) {
    Table table =
        Table.ofNumbers("Request", "Clients", "Requests per second", "p50, ms", "Ratio of rates");
    Rows all = run.rows("transactions");
    // SET and GET appear only with the rates that the ratios use.
    for (String load : all.matching("load", "(?![SG]ET$).*").values("load")) {
      for (String clients : all.where("load", load).values("clients")) {
        Rows row = all.where("load", load).where("clients", clients);
        Measurement rate = row.rounds(RATE);
        table.row(
            load,
            clients,
            rate.format(0),
            row.rounds("p50_millis").format(1),
            row.has("compared_with")
                ? "%s of %s at %s/s"
                    .formatted(
                        rate.relativeTo(row.rounds("reference_per_second")).format(2),
                        row.values("compared_with").getFirst(),
                        Rows.format(row.rounds("reference_per_second").median(), 0))
                : NOT_MEASURED);
      }
    }
    return table.below(
        run.caption(
            "transactions", "At least " + METHOD + " Errors: " + all.total("errors") + "."));
  }

  private static String applications(Run run) {
    Table table =
        Table.ofNumbers(
            "Application",
            "Shards",
            "Operations per second",
            "Ratio to Redis",
            "Ratio to one shard",
            "Log entries per operation",
            "Errors");
    Rows all = run.rows("applications");
    for (String load : all.values("load")) {
      Rows rows = all.where("load", load);
      for (String shards : List.of("1", DEFAULT_SHARDS)) {
        Rows ours = rows.of("flotilla-" + shards);
        table.row(
            load,
            shards,
            ours.rounds(RATE).format(0),
            ratio(ours, rows.of(SERVER)),
            shards.equals("1") ? NOT_MEASURED : ratio(ours, rows.of("flotilla-1")),
            ours.rounds("entries_per_operation").format(2),
            Long.toString(ours.total("errors")));
      }
    }
    return table.below(separateCaption(run, "applications"));
  }

  /** Returns the paragraph above the tables of a benchmark that is published separately. */
  static String separateCaption(Run run, String benchmark) {
    return "`bin/bench %s` on %s: Flotilla %s and %s on %s.\n"
            .formatted(benchmark, run.date(), run.version(), run.peer(), run.host())
        + run.withFlags(benchmark, METHOD)
        + " [%s.json](../%s) has every round.\n"
            .formatted(benchmark, PublishCommand.fileOf(benchmark));
  }

  private static String failover(Run run) {
    Table table = Table.ofNumbers("The leader", "Until writes to its slots succeed, s");
    table.row("Is killed (SIGKILL)", run.rows("failover").column("gap_seconds").format(2));
    table.row("Stops responding (SIGSTOP)", run.rows("elections").column("gap_seconds").format(2));
    return table.below(
        run.caption("failover", "{kills} kills while {writers} clients write."),
        run.caption("elections", "{freezes} stops without other clients."));
  }

  private static String startup(Run run) {
    Rows start = run.rows("start");
    Rows idle = run.rows("idle");
    Table table = Table.ofNumbers("Measurement", "Result");
    table.row("From `flotilla up` to the first SET, s", start.column("empty_seconds").format(1));
    table.row("The same after a restart, s", start.column("again_seconds").format(1));
    table.row("Idle CPU use of all nodes, % of one core", idle.rounds("all_cpu_percent").format(1));
    table.row(
        "Idle resident memory of the largest node, MiB",
        idle.rounds("largest_resident_mebibytes").format(0));
    return table.below(run.caption("start", "{rounds} rounds."), run.caption("idle", METHOD));
  }

  /** Turns "SET c=50 P=16" into "SET, pipeline of 16". */
  static String loadName(String load) {
    return load.replaceFirst(" c=\\d+( P=1$)?", "").replace(" P=", ", pipeline of ");
  }

  static String rate(Rows row) {
    return row.rounds(RATE).inThousands().format(1);
  }

  static String ratio(Rows ours, Rows peer) {
    return ours.rounds(RATE).relativeTo(peer.rounds(RATE)).format(2);
  }

  private static String errors(Rows rows) {
    return " Errors: %s in Flotilla, %s in Redis."
        .formatted(rows.of(FLOTILLA).total("errors"), rows.of(REDIS).total("errors"));
  }

  private static String repeatedRounds(Rows rows) {
    long count = rows.total("repeated_rounds");
    return count == 0 ? "" : " Rounds repeated after an error: " + count + ".";
  }
}
