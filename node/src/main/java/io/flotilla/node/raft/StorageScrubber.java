package io.flotilla.node.raft;

import io.flotilla.node.raft.ReplicaScrub.Damage;
import io.flotilla.node.raft.storage.FileScrub;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds and repairs damage in a running node's files, before a restart or a follower needs them.
 *
 * <p>One thread reads all files periodically, at a limited rate. Another repairs snapshots and
 * segments, and verifies a replica at full speed if a follower or an operator is waiting for its
 * files. Neither is ever interrupted, because that would close channels of the journal.
 *
 * <p>Thread-safe.
 */
public final class StorageScrubber {
  private static final Logger log = LoggerFactory.getLogger(StorageScrubber.class);

  /** The pause before a repair is retried doubles, because each attempt may write a snapshot. */
  private static final long FIRST_RETRY_MILLIS = 100;

  private static final long MAX_RETRY_MILLIS = 600_000;

  /** A follower's rejections make a leader verify its files for at most a tenth of the time. */
  private static final int SUSPICION_PAUSE_FACTOR = 9;

  private static final long MIN_SUSPICION_PAUSE_MILLIS = 1_000;

  /** How long closing waits for a thread that is blocked on the disk. */
  private static final long CLOSE_WAIT_SECONDS = 5;

  /** A set of files to scrub. */
  @FunctionalInterface
  public interface Target {
    void scrub(FileScrub scrub) throws IOException;
  }

  private final RaftHost host;
  private final ScheduledThreadPoolExecutor passes;
  private final ScheduledThreadPoolExecutor repairs;
  private final Findings findings = new Findings();
  private final FileScrub throttled = new FileScrub(this::throttle, findings);
  private final FileScrub unthrottled = new FileScrub(bytes -> pause(0), findings);
  private final Map<Path, String> unrepaired = new ConcurrentHashMap<>();
  private final Set<Replica> suspected = ConcurrentHashMap.newKeySet();
  private final LongAdder found = new LongAdder();
  private final LongAdder bytesRead = new LongAdder();
  private final CompletableFuture<Void> closed = new CompletableFuture<>();

  private volatile long bytesPerSecond = Long.MAX_VALUE;
  private volatile Target nodeFiles = scrub -> {};

  StorageScrubber(RaftHost host) {
    this.host = host;
    this.passes = thread("flotilla-scrub-" + host.self().brief());
    this.repairs = thread("flotilla-repair-" + host.self().brief());
  }

  private static ScheduledThreadPoolExecutor thread(String name) {
    ScheduledThreadPoolExecutor executor =
        new ScheduledThreadPoolExecutor(
            1,
            Thread.ofPlatform().daemon().name(name).factory(),
            new ThreadPoolExecutor.DiscardPolicy());
    executor.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    return executor;
  }

  /**
   * Starts the periodic passes.
   *
   * @param interval the pause before each pass; zero disables them
   * @param otherFiles the node's files that belong to no replica
   */
  public void start(Duration interval, long maxBytesPerSecond, Target otherFiles) {
    bytesPerSecond = maxBytesPerSecond;
    nodeFiles = otherFiles;
    long millis = interval.toMillis();
    if (millis > 0) {
      var unused = passes.scheduleWithFixedDelay(this::pass, millis, millis, TimeUnit.MILLISECONDS);
    }
  }

  /** Runs a pass now. Completes once the repair of all that it found has been attempted. */
  public CompletableFuture<Void> scrub() {
    return CompletableFuture.runAsync(this::pass, passes).thenRunAsync(() -> {}, repairs);
  }

  /** The damaged files that have not been repaired yet, each with its problem. */
  public Map<Path, String> unrepaired() {
    return new TreeMap<>(unrepaired);
  }

  /** How many damaged files were found since the node started. */
  public long found() {
    return found.sum();
  }

  /** How much the passes have read of snapshots and segments. */
  public long bytesRead() {
    return bytesRead.sum();
  }

  private void pass() {
    run(null, throttled, nodeFiles);
    run(null, throttled, host.journal()::scrub);
    for (Replica replica : host.replicas()) {
      run(replica, throttled, scrub -> host.directory(replica).scrubSmallFiles(scrub));
      run(replica, throttled, scrub -> verify(replica, scrub, repairs));
    }
  }

  /** Verifies a replica's snapshots and segments at full speed, and attempts their repair. */
  CompletableFuture<Void> verifyNow(Replica replica) {
    return CompletableFuture.runAsync(
        () -> run(replica, unthrottled, scrub -> verify(replica, scrub, Runnable::run)), repairs);
  }

  /** Verifies a leader that cannot send its files. It steps down if they cannot be repaired. */
  void suspect(Replica replica) {
    if (!suspected.add(replica)) {
      return;
    }
    long startNanos = System.nanoTime();
    Path root = host.directory(replica).root();
    var unused =
        verifyNow(replica)
            .thenRun(() -> {
              long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
              later(
                  Math.max(MIN_SUSPICION_PAUSE_MILLIS, SUSPICION_PAUSE_FACTOR * millis),
                  () -> {
                    suspected.remove(replica);
                    if (unrepaired.keySet().stream().anyMatch(file -> file.startsWith(root))) {
                      replica.stepDown("a follower needs a file that is damaged on this node");
                    }
                  });
            });
  }

  private void run(@Nullable Replica replica, FileScrub scrub, Target target) {
    try {
      if (isRunning(replica)) {
        target.scrub(scrub);
      }
    } catch (IOException | RuntimeException e) {
      if (isRunning(replica)) {
        log.warn("cannot scrub some files, retrying in the next pass. Check the disk", e);
      }
    }
  }

  private boolean isRunning(@Nullable Replica replica) {
    return !closed.isDone()
        && (replica == null || (replica.division() != null && !replica.isClosing()));
  }

  private void verify(Replica replica, FileScrub scrub, Executor repairer) throws IOException {
    ReplicaScrub files = new ReplicaScrub(replica, host.directory(replica));
    for (Damage damage : files.verify(scrub)) {
      if (findings.add(damage.file(), damage.problem())) {
        repairer.execute(() -> repair(replica, files, damage, FIRST_RETRY_MILLIS));
      }
    }
  }

  private void repair(Replica replica, ReplicaScrub files, Damage damage, long retryMillis) {
    if (!isRunning(replica)) {
      unrepaired.remove(damage.file());
      return;
    }
    try {
      if (files.repair(damage, future -> CompletableFuture.anyOf(future, closed).join())) {
        findings.intact(damage.file());
        return;
      }
    } catch (IOException | RuntimeException e) {
      log.warn(
          "cannot repair a damaged file, retrying: file={} cause={}", damage.file(), e.toString());
    }
    later(
        retryMillis,
        () -> repair(replica, files, damage, Math.min(2 * retryMillis, MAX_RETRY_MILLIS)));
  }

  private void later(long millis, Runnable task) {
    var unused = repairs.schedule(task, millis, TimeUnit.MILLISECONDS);
  }

  private void throttle(int bytes) {
    bytesRead.add(bytes);
    pause(TimeUnit.SECONDS.toNanos(1) * bytes / bytesPerSecond);
  }

  private void pause(long nanos) {
    try {
      closed.get(nanos, TimeUnit.NANOSECONDS); // Throws CancellationException once closed.
    } catch (TimeoutException e) {
      // The pause is over.
    } catch (InterruptedException | ExecutionException e) {
      throw new AssertionError("the threads are never interrupted, and the future never fails", e);
    }
  }

  private final class Findings implements FileScrub.Listener {
    /** Returns false if the damage is already known. */
    boolean add(Path file, String problem) {
      if (unrepaired.putIfAbsent(file, problem) != null) {
        return false;
      }
      found.increment();
      log.warn(
          "found a damaged file, replacing it from memory: file={} cause={}. Check this node's disk",
          file,
          problem);
      return true;
    }

    @Override
    public void damaged(Path file, String problem) {
      add(file, problem);
    }

    @Override
    public void intact(Path file) {
      if (unrepaired.remove(file) != null) {
        log.info("repaired a damaged file: file={}", file);
      }
    }
  }

  void close() {
    closed.cancel(false);
    passes.shutdown();
    repairs.shutdown();
    try {
      if (!passes.awaitTermination(CLOSE_WAIT_SECONDS, TimeUnit.SECONDS)
          || !repairs.awaitTermination(CLOSE_WAIT_SECONDS, TimeUnit.SECONDS)) {
        log.warn("the scrub did not stop in time, continuing shutdown");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
