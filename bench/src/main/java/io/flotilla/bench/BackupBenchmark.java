package io.flotilla.bench;

import io.flotilla.bench.load.DataSet;
import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.RedisBenchmark;
import io.flotilla.bench.load.Sample;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Backs up 1 GB of mixed types under write load, then compares the restore with redis-server. */
@Command(
    name = "backup",
    description =
        "Back up 1 GB under load, then compare the restore time with redis-server's"
            + " load time.")
final class BackupBenchmark implements Callable<Integer> {
  static final List<DataSet> DATA =
      List.of(
          DataSet.STRINGS,
          DataSet.HASHES,
          DataSet.SORTED_SET,
          DataSet.LISTS,
          DataSet.INTEGER_SETS,
          DataSet.STREAM);
  private static final Load WRITES = new Load(Load.Kind.SET, 50, 1, 100_000);

  /** Requests per round of writes, enough for a few seconds. */
  private static final long REQUESTS = 50_000;

  private static final String PEER = "redis-server";

  @Mixin private Options options = new Options();
  @Mixin private Shrink shrink = new Shrink();

  @Override
  public Integer call() throws IOException {
    Report report = new Report("backup", options.flags());
    try (Workspace workspace = new Workspace()) {
      Path file = workspace.directory(PEER).resolve("dump.rdb");
      try (FlotillaTarget source = FlotillaTarget.start(workspace, 1)) {
        backUp(source, file, report);
      }
      double megabytes = Files.size(file) / 1e6;
      report.addResult("file", "megabytes", megabytes);
      try (FlotillaTarget empty = FlotillaTarget.start(workspace, 3)) {
        double elapsed = seconds(() -> empty.flotilla("restore", file.toString()));
        report.addResult(empty.name(), "restore_seconds", elapsed);
        report.addResult(empty.name(), "restore_megabytes_per_second", megabytes / elapsed);
      }
      report.addResult(
          PEER, "load_seconds", seconds(() -> RedisTarget.loaded(workspace, PEER).close()));
    }
    report.write(options.results());
    return 0;
  }

  private void backUp(FlotillaTarget source, Path file, Report report) {
    source.awaitHealthy();
    DATA.forEach(data -> data.fill(source.port(), shrink.apply(data.elements(options.quick()))));
    source.snapshot(); // Keeps automatic snapshots out of the baseline.
    writeFor(source, options.rowWarmUp());
    reportWrites(report, source, "in_peace", writeFor(source, options.rowWarmUp()));
    CompletableFuture<Double> backup =
        CompletableFuture.supplyAsync(
            () -> seconds(() -> source.flotilla("backup", file.toString())));
    reportWrites(report, source, "meanwhile", writeUntil(source, backup::isDone));
    report.addResult(source.name(), "backup_seconds", backup.join());
  }

  static List<Sample> writeFor(Target target, Duration duration) {
    long end = System.nanoTime() + duration.toNanos();
    return writeUntil(target, () -> System.nanoTime() > end);
  }

  private static List<Sample> writeUntil(Target target, BooleanSupplier done) {
    List<Sample> rounds = new ArrayList<>();
    do {
      rounds.add(RedisBenchmark.run(target, WRITES, REQUESTS));
    } while (!done.getAsBoolean());
    return rounds;
  }

  private static void reportWrites(
      Report report, Target target, String phase, List<Sample> rounds) {
    List<Double> p99 = rounds.stream().map(Sample::p99Millis).toList();
    report.addResult(
        target.name(), "set_" + phase + "_per_second", Sample.median(rounds).perSecond());
    report.addResult(target.name(), "set_" + phase + "_p99_millis", Report.median(p99));
    report.addResult(
        target.name(), "set_" + phase + "_worst_round_p99_millis", Collections.max(p99));
  }

  static double seconds(Runnable work) {
    long begin = System.nanoTime();
    work.run();
    return (System.nanoTime() - begin) / 1e9;
  }
}
