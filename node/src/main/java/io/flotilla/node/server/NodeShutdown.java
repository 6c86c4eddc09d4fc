package io.flotilla.node.server;

import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.text.ProtocolMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tracks whether the node should stop and with which exit code. Thread-safe. */
final class NodeShutdown {
  private static final Logger log = LoggerFactory.getLogger(NodeShutdown.class);

  private final CountDownLatch stopRequested = new CountDownLatch(1);

  private final AtomicReference<NodeExitCode> exitCode =
      new AtomicReference<>(NodeExitCode.STOPPED);

  private final Node self;
  private final DataDirectory directory;
  private final Duration snapshotTimeout;

  /** Null until a stop is requested. Guarded by this. */
  private @Nullable Long snapshotDeadlineNanos;

  NodeShutdown(Node self, DataDirectory directory, Duration snapshotTimeout) {
    this.snapshotTimeout = snapshotTimeout;
    this.self = self;
    this.directory = directory;
  }

  /** Requests shutdown and returns immediately. */
  void requestStop(String reason) {
    requestStop(reason, snapshotTimeout);
  }

  /** The same with another time for snapshots, unless the settings turn those off. */
  void requestStop(String reason, Duration timeForSnapshots) {
    limitSnapshots(snapshotTimeout.isZero() ? Duration.ZERO : timeForSnapshots);
    if (stopRequested.getCount()
        > 0) { // Process exit triggers the shutdown hook, which requests a stop again.
      log.info("stopping this node: node={} reason={}", self.getName(), reason);
    }
    stopRequested.countDown();
  }

  /** A later request, such as a signal during a rolling restart, can only shorten the time. */
  private synchronized void limitSnapshots(Duration time) {
    long deadlineNanos = System.nanoTime() + time.toNanos();
    if (snapshotDeadlineNanos == null || deadlineNanos - snapshotDeadlineNanos < 0) {
      snapshotDeadlineNanos = deadlineNanos;
    }
  }

  /** Whether a stopping node has time left for snapshots, and may change its data. */
  synchronized boolean maySnapshot() {
    return exitCode.get() == NodeExitCode.STOPPED
        && snapshotDeadlineNanos != null
        && System.nanoTime() - snapshotDeadlineNanos < 0;
  }

  /** Waits until shutdown is requested and returns the exit code. */
  NodeExitCode awaitStop() throws InterruptedException {
    stopRequested.await();
    return exitCode.get();
  }

  void retire() {
    if (exitCode.compareAndSet(NodeExitCode.STOPPED, NodeExitCode.RETIRED)) {
      log.error(
          "this node was replaced or removed and {} permanently, stopping"
              + " with its data unchanged: node={} id={}. Remove it from its process supervisor",
          ProtocolMessage.ID_RETIRED.text(),
          self.getName(),
          self.getId());
      requestStop("node has been replaced or removed");
    }
  }

  /** Stops the node permanently because one of its replicas diverged from the majority. */
  void stopDiverged(String reason) {
    if (exitCode.compareAndSet(NodeExitCode.STOPPED, NodeExitCode.CORRUPT_STORAGE)) {
      try {
        directory.markDiverged(reason);
      } catch (IOException e) {
        log.error(
            "cannot mark the data directory as diverged, so a restart could serve wrong"
                + " data: node={}. Do not restart this node; replace it",
            self.getName(),
            e);
      }
      requestStop("a replica diverged from the majority");
    }
  }

  /** Stops the node because its data must not be served. Does not block. */
  void stopUntrusted(String reason) {
    if (exitCode.compareAndSet(NodeExitCode.STOPPED, NodeExitCode.CORRUPT_STORAGE)) {
      log.error("this node must not serve: node={} cause={}", self.getName(), reason);
      requestStop("its data must not be served");
    }
  }

  static void rejectIfDiverged(DataDirectory directory) throws IOException, StartupException {
    String reason = directory.divergenceReason();
    if (reason != null) {
      throw new StartupException(
          NodeExitCode.CORRUPT_STORAGE,
          "data directory "
              + directory.path()
              + ": the node stopped because a replica diverged from the majority; nothing was"
              + " changed. Move the directory aside, start the node with an empty data"
              + " directory, and run \"flotilla node replace\". "
              + reason,
          null);
    }
  }

  boolean isStopRequested() {
    return stopRequested.getCount() == 0;
  }

  boolean isRetired() {
    return exitCode.get() == NodeExitCode.RETIRED;
  }

  /** Waits up to {@code millis} and returns whether shutdown was requested. */
  boolean awaitStopRequest(long millis) throws InterruptedException {
    return stopRequested.await(millis, TimeUnit.MILLISECONDS);
  }

  /** Releases all waiting threads because the node is closing. */
  void markClosing() {
    if (stopRequested.getCount() > 0) {
      limitSnapshots(snapshotTimeout);
    }
    stopRequested.countDown();
  }
}
