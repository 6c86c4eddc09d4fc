package io.flotilla.chaos.workload;

import com.google.protobuf.ByteString;
import io.flotilla.chaos.check.PointInTimeChecker;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Takes backups during faults while other clients add numbers to sets on all shards. A real Redis
 * loads each file, and {@link PointInTimeChecker} checks its content. So do the other workloads.
 *
 * <p>A backup may fail during a fault, but the final one must succeed.
 */
public final class BackupWorkload implements Workload {
  private static final Duration INTERVAL = Duration.ofSeconds(10);

  /** Few backups fall between the steps of a transaction. */
  private static final Duration INTERVAL_ACROSS_SHARDS = Duration.ofSeconds(2);

  /**
   * Per-node timeout. Covers several elections, yet five of them are shorter than a run's wait for
   * its clients.
   */
  private static final Duration TIMEOUT = Duration.ofSeconds(8);

  private final BackupContents contents;

  // Accessed by the first worker, and then by the thread that has joined it.
  private final List<PointInTimeChecker.Backup> backups = new ArrayList<>();
  private final List<String> foundByOthers = new ArrayList<>();
  private int failed;
  private long lastNanos = System.nanoTime();
  private @Nullable Source source;

  private record Source(
      Cluster cluster, Path directory, List<Workload> workloads, Duration interval) {}

  public BackupWorkload(String run, AtomicInteger processes) {
    this.contents = new BackupContents(run + ":backup", processes);
  }

  /**
   * Sets the cluster to back up and the output directory. Call before the run.
   *
   * @param workloads the workloads that check each backup
   */
  public void setSource(
      Cluster cluster, Path directory, List<Workload> workloads, boolean spansShards) {
    Duration interval = spansShards ? INTERVAL_ACROSS_SHARDS : INTERVAL;
    source =
        RedisProcess.isInstalled() ? new Source(cluster, directory, workloads, interval) : null;
  }

  @Override
  public String name() {
    return "backup";
  }

  @Override
  public void step(ClientWorker worker) {
    if (worker.number() > 0) {
      contents.addNumber(worker);
    } else if (source != null && System.nanoTime() - lastNanos > source.interval().toNanos()) {
      backUp(source, worker);
      lastNanos = System.nanoTime();
    }
  }

  @Override
  public boolean finish(ClientWorker worker) {
    Source from = source;
    return from == null || Retries.untilOk(() -> backUp(from, worker));
  }

  private Completion<PointInTimeChecker.Backup> backUp(Source from, ClientWorker worker) {
    long requestedNanos = System.nanoTime();
    Optional<ByteString> file = from.cluster().tryCall(TIMEOUT, BackupWorkload::file);
    if (file.isEmpty()) {
      failed++;
      return new Completion.Fail<>(from.cluster().lastFailure());
    }
    long completedNanos = System.nanoTime();
    try {
      Path directory = Files.createDirectories(from.directory().resolve("" + backups.size()));
      Files.write(directory.resolve(BackupContents.FILE), file.get().toByteArray());
      BackupContents.Loaded loaded =
          contents.load(directory, worker, from.workloads(), requestedNanos);
      loaded
          .violations()
          .forEach(each -> foundByOthers.add("backup " + backups.size() + " " + each));
      backups.add(new PointInTimeChecker.Backup(requestedNanos, completedNanos, loaded.numbers()));
    } catch (IOException e) {
      throw new UncheckedIOException("backup " + backups.size() + " cannot be read", e);
    }
    return new Completion.Ok<>(backups.getLast());
  }

  private static ByteString file(AdminBlockingStub admin) {
    List<ByteString> chunks = new ArrayList<>();
    admin
        .backup(BackupRequest.getDefaultInstance())
        .forEachRemaining(part -> chunks.add(part.getData()));
    return ByteString.copyFrom(chunks);
  }

  @Override
  public List<String> check() {
    List<Operation<Integer, Long>> writes = operations();
    List<String> violations = new ArrayList<>(foundByOthers);
    for (int i = 0; i < backups.size(); i++) {
      for (String violation : PointInTimeChecker.check(writes, backups.get(i))) {
        violations.add("backup " + i + " " + violation);
      }
    }
    return violations;
  }

  @Override
  public String summary() {
    return source == null
        ? "no backup was taken: redis-server is not installed"
        : backups.size() + " backups checked, " + failed + " failed";
  }

  @Override
  public List<Operation<Integer, Long>> operations() {
    return contents.operations();
  }
}
