package io.flotilla.node.audit;

import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * A node's audit log (docs/security.md#the-audit-log). Refusals need no credential, so they have
 * their own files, from which they cannot displace an action.
 */
public final class AuditLog implements Audit, AutoCloseable {
  private static final long MAX_FILE_BYTES = 4 << 20;

  /** While this many records wait for the disk, further ones are only counted. */
  private static final int MAX_WAITING = 1024;

  private static final long COUNTS_AFTER_SECONDS = 60;
  private static final long CLOSE_SECONDS = 2;

  private final InstantSource clock;
  private final AuditQuota quota = new AuditQuota();
  private final ScheduledThreadPoolExecutor writer =
      new ScheduledThreadPoolExecutor(1, Thread.ofVirtual().name("audit").factory());

  // Confined to the writer.
  private final AuditFile actions;
  private final AuditFile refusals;

  public AuditLog(Path directory, InstantSource clock) {
    this.clock = clock;
    this.actions = new AuditFile(directory.resolve("actions.log"), MAX_FILE_BYTES);
    this.refusals = new AuditFile(directory.resolve("refusals.log"), MAX_FILE_BYTES);
    writer.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  @Override
  public synchronized void record(AuditRecord action) {
    if (writer.isShutdown()) {
      return;
    }
    Instant now = clock.instant();
    int maxWaiting = action.isRefusal() ? MAX_WAITING / 2 : MAX_WAITING;
    if (writer.getQueue().size() < maxWaiting && quota.tryUse(action, now)) {
      writer.execute(() -> write(now, action, 0));
      return;
    }
    if (!quota.hasCounts()) {
      var unused = writer.schedule(this::writeCounts, COUNTS_AFTER_SECONDS, TimeUnit.SECONDS);
    }
    quota.count(action);
  }

  private void write(Instant time, AuditRecord action, long count) {
    (action.isRefusal() ? refusals : actions).write(time, action, count);
  }

  private void writeCounts() {
    Map<AuditRecord, Long> counts;
    synchronized (this) {
      counts = quota.takeCounts();
    }
    counts.forEach((source, count) -> write(clock.instant(), source, count));
  }

  /** Writes what is waiting, unless the disk is stalled. */
  @Override
  public void close() {
    synchronized (this) {
      if (!writer.isShutdown()) {
        writer.execute(() -> {
          writeCounts();
          actions.close();
          refusals.close();
        });
        writer.shutdown();
      }
    }
    try {
      var unused = writer.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
