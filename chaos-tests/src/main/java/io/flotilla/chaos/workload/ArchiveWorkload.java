package io.flotilla.chaos.workload;

import static java.util.Objects.requireNonNull;

import io.flotilla.chaos.check.PointInTimeChecker;
import io.flotilla.chaos.cluster.DirectoryArchive;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Archives the cluster during the faults while its clients add numbers to sets on all shards.
 * Afterward it verifies the archive, and exports its end and random earlier points. A real Redis
 * loads each file, and the other workloads check it like a backup.
 *
 * <p>The end must have every acknowledged write. Unless clocks jump, every other point must also
 * have the writes from before its time, and none from after it.
 */
public final class ArchiveWorkload implements Workload {
  /** Starts the description of each problem that {@code archive verify} reports. */
  public static final String DAMAGED = "archive verify: ";

  /** Part of the description of a hole in a shard's log. */
  public static final String HOLE = "lacks entries";

  private static final Duration BASE_EVERY = Duration.ofSeconds(20);
  private static final Duration UPLOAD_EVERY = Duration.ofSeconds(1);

  /** The error in converting between the wall clock and the history's clock. */
  private static final long CLOCK_ERROR_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /**
   * The parameters of a run.
   *
   * @param checkers the workloads that check each export
   * @param points the number of random points
   */
  public record Setup(
      DirectoryArchive archive, List<Workload> checkers, int points, boolean clocksJump) {}

  /** Unix milliseconds, inclusive. */
  private record Window(long from, long to) {}

  private final BackupContents contents;

  // Accessed by the run's main thread.
  private final List<String> violations = new ArrayList<>();
  private final List<String> wrongWrites = new ArrayList<>();
  private final Set<BitSet> states = new HashSet<>();
  private @Nullable Setup setup;
  private long startNanos;
  private long startMillis;
  private int bases;
  private int exports;

  public ArchiveWorkload(String run, AtomicInteger processes) {
    this.contents = new BackupContents(run + ":archive", processes);
  }

  /** Starts the archive and waits for its first base. Call once all workloads are set up. */
  public void start(Setup parameters) {
    setup = parameters;
    startNanos = System.nanoTime();
    startMillis = System.currentTimeMillis();
    DirectoryArchive archive = parameters.archive;
    if (!retry(() -> archive.start(BASE_EVERY, UPLOAD_EVERY) && archive.sync())) {
      throw new AssertionError("cannot start the archive: " + archive.cluster().lastFailure());
    }
  }

  private static boolean retry(BooleanSupplier call) {
    return Retries.untilOk(
        () -> call.getAsBoolean() ? new Completion.Ok<>(true) : new Completion.Fail<>("failed"));
  }

  @Override
  public String name() {
    return "archive";
  }

  @Override
  public void step(ClientWorker worker) {
    contents.addNumber(worker);
  }

  @Override
  public boolean finish(ClientWorker worker) {
    Setup run = requireNonNull(setup);
    long endNanos = System.nanoTime();
    long endMillis = System.currentTimeMillis();
    if (!retry(() -> run.archive.sync()) || !retry(() -> run.archive.stop())) {
      violations.add("cannot sync and stop the archive: " + run.archive.cluster().lastFailure());
      return false;
    }
    List<Window> windows = verify(run.archive);
    export(run, "latest", worker)
        .ifPresent(numbers -> checkWrites("the end", numbers, endNanos, endNanos));
    for (int i = 0; i < run.points && !windows.isEmpty(); i++) {
      long millis = randomPoint(windows, new Window(startMillis, endMillis), worker.random());
      long nanos = startNanos + TimeUnit.MILLISECONDS.toNanos(millis - startMillis);
      String at = Instant.ofEpochMilli(millis).toString();
      export(run, at, worker)
          .filter(numbers -> !run.clocksJump)
          .ifPresent(numbers ->
              checkWrites(at, numbers, nanos - CLOCK_ERROR_NANOS, nanos + CLOCK_ERROR_NANOS));
    }
    return true;
  }

  /** Returns the recoverable times. A jump of the clocks can leave a gap, but never a hole. */
  private List<Window> verify(DirectoryArchive archive) {
    Launcher.Result result = archive.read("verify", List.of("--output", "json"));
    int start = result.output().indexOf('{');
    JsonNode report =
        JsonMapper.shared()
            .readTree(
                start < 0
                    ? "{}"
                    : result.output().substring(start, result.output().lastIndexOf('}') + 1));
    bases = report.path("bases").asInt(0);
    report.path("problems").forEach(problem -> violations.add(DAMAGED + problem.asString()));
    for (JsonNode gap : report.path("gaps")) {
      String cause = gap.path("cause").asString();
      if (cause.contains(HOLE) || !requireNonNull(setup).clocksJump) {
        violations.add("the archive has a gap: " + cause);
      }
    }
    List<Window> windows = new ArrayList<>();
    for (JsonNode each : report.path("windows")) {
      windows.add(new Window(each.path("from_millis").asLong(), each.path("to_millis").asLong()));
    }
    if (windows.isEmpty()) {
      violations.add("the archive has no recoverable time: " + result.output());
    }
    return windows;
  }

  /** Prefers the run's real time, because a clock that jumped adds times without any writes. */
  private static long randomPoint(List<Window> windows, Window run, Random random) {
    List<Window> during =
        windows.stream()
            .map(each -> new Window(Math.max(each.from, run.from), Math.min(each.to, run.to)))
            .filter(each -> each.from <= each.to)
            .toList();
    List<Window> choices = during.isEmpty() ? windows : during;
    long offset = random.nextLong(choices.stream().mapToLong(w -> w.to - w.from + 1).sum());
    int position = 0;
    while (choices.get(position).from + offset > choices.get(position).to) {
      offset -= choices.get(position).to - choices.get(position).from + 1;
      position++;
    }
    return choices.get(position).from + offset;
  }

  /** Returns the numbers in the export; empty if it failed or there is no Redis to load it. */
  private Optional<BitSet> export(Setup run, String at, ClientWorker worker) {
    try {
      Path directory = Files.createDirectories(run.archive.directory().resolve("" + exports++));
      String file = directory.resolve(BackupContents.FILE).toAbsolutePath().toString();
      Launcher.Result result = run.archive.read("export", List.of(file, "--at", at));
      if (result.exitCode() != 0) {
        violations.add("the export at " + at + " failed: " + result.output().strip());
      } else if (RedisProcess.isInstalled()) {
        BackupContents.Loaded loaded = contents.load(directory, worker, run.checkers, startNanos);
        loaded.violations().forEach(each -> violations.add("the export at " + at + " " + each));
        states.add(loaded.numbers());
        return Optional.of(loaded.numbers());
      }
      return Optional.empty();
    } catch (IOException e) {
      throw new UncheckedIOException("the export at " + at + " cannot be read", e);
    }
  }

  private void checkWrites(String at, BitSet numbers, long earliestNanos, long latestNanos) {
    PointInTimeChecker.check(
            operations(), new PointInTimeChecker.Backup(earliestNanos, latestNanos, numbers))
        .forEach(each -> wrongWrites.add("the export at " + at + " " + each));
  }

  /** A run shows only its first violations, and one export can lack many writes. */
  @Override
  public List<String> check() {
    List<String> all = new ArrayList<>(violations);
    all.addAll(wrongWrites);
    return all;
  }

  @Override
  public String summary() {
    return "%d bases verified, %d points exported%s"
        .formatted(
            bases,
            exports,
            RedisProcess.isInstalled()
                ? " with " + states.size() + " different states"
                : " but not loaded: redis-server is not installed");
  }

  @Override
  public List<Operation<Integer, Long>> operations() {
    return contents.operations();
  }
}
