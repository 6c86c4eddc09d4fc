package io.flotilla.bench;

import io.flotilla.bench.load.DataSet;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Recovers one-kilobyte strings from a directory, half of them from a base and half from the logs.
 * Both clusters have one node and three shards.
 */
final class ArchiveRecovery {
  private static final int VALUE_BYTES = 1000;
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final Duration SAMPLE_INTERVAL = Duration.ofMillis(50);

  private ArchiveRecovery() {}

  static void measure(int megabytes, Report report) throws IOException {
    String name = megabytes + " MB";
    int keys = megabytes * (1_000_000 / VALUE_BYTES);
    try (Workspace workspace = new Workspace()) {
      String url = workspace.directory("archive").toString();
      Path file = workspace.directory("export").resolve("backup.rdb");
      try (FlotillaTarget source = FlotillaTarget.start(workspace, 1, 3)) {
        DataSet.fillStrings(source.port(), 0, keys / 2, VALUE_BYTES);
        source.flotilla("archive", "start", url);
        DataSet.fillStrings(source.port(), keys / 2, keys, VALUE_BYTES);
        source.flotilla("archive", "sync");
        source.flotilla("down", "--force");
        measureExport(
            () -> source.flotilla("archive", "export", url, file.toString()), name, report);
      }
      report.addResult(name, "file_megabytes", Files.size(file) / 1e6);
      try (FlotillaTarget empty = FlotillaTarget.start(workspace, 1, 3)) {
        double seconds = BackupBenchmark.seconds(() -> empty.flotilla("restore", file.toString()));
        requireKeys(empty, keys);
        report.addResult(name, "restore_seconds", seconds);
      }
    }
  }

  /** The memory is the sum of the peaks of the CLI and of the process that replays the logs. */
  private static void measureExport(Runnable export, String name, Report report) {
    CompletableFuture<Double> seconds =
        CompletableFuture.supplyAsync(() -> BackupBenchmark.seconds(export));
    Map<Long, Long> peaks = new HashMap<>();
    while (!seconds.isDone()) {
      ProcessHandle.current()
          .descendants()
          .forEach(process -> {
            try {
              if (process.info().command().orElse("").endsWith("java")) {
                peaks.merge(process.pid(), ProcessStats.peakResidentBytes(process), Math::max);
              }
            } catch (BenchException exited) {
              // Its previous sample stands.
            }
          });
      Workspace.pause(SAMPLE_INTERVAL);
    }
    report.addResult(name, "export_seconds", seconds.join());
    report.addResult(
        name, "export_peak_megabytes", peaks.values().stream().mapToLong(b -> b).sum() / 1e6);
  }

  private static void requireKeys(FlotillaTarget cluster, int keys) throws IOException {
    try (RespSocket client = new RespSocket(cluster.port(), TIMEOUT)) {
      String reply = client.call("DBSIZE");
      if (!reply.equals(":" + keys)) {
        throw new BenchException("expected " + keys + " recovered keys, but DBSIZE is " + reply);
      }
    }
  }
}
