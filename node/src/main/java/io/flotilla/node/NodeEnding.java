package io.flotilla.node;

import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.proto.metadata.Node;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Whether a node is to stop, and what its process says then; any thread. */
final class NodeEnding {
  private static final Logger log = LoggerFactory.getLogger(NodeEnding.class);

  private final CountDownLatch stopRequested = new CountDownLatch(1);

  private final AtomicReference<ExitCode> exitCode = new AtomicReference<>(ExitCode.STOPPED);

  private final Node self;
  private final DataDirectory directory;

  NodeEnding(Node self, DataDirectory directory) {
    this.self = self;
    this.directory = directory;
  }

  /** Asks the node to stop; returns at once. */
  void requestStop(String why) {
    if (stopRequested.getCount() > 0) { // The end of the process asks once more, as if by a signal.
      log.info("node {} stops: {}", self.getName(), why);
    }
    stopRequested.countDown();
  }

  /** Waits until somebody asks the node to stop; what its process should say at its end. */
  ExitCode awaitStop() throws InterruptedException {
    stopRequested.await();
    return exitCode.get();
  }

  void retire() {
    if (exitCode.compareAndSet(ExitCode.STOPPED, ExitCode.RETIRED)) {
      log.error(
          "node {} ({}) has been replaced or removed: its id is retired for ever; it stops and leaves its data as it is",
          self.getName(),
          self.getId());
      requestStop("it has been replaced or removed");
    }
  }

  /** Stops for good because a majority contradicts a replica of this node. */
  void distrust(String why) {
    if (exitCode.compareAndSet(ExitCode.STOPPED, ExitCode.UNTRUSTED_DATA)) {
      try {
        directory.distrust(why);
      } catch (IOException e) {
        log.error("it could not be written down that this data must not be served", e);
      }
      requestStop("a majority contradicts one of its replicas");
    }
  }

  static void refuseDistrusted(DataDirectory directory) throws IOException, StartException {
    String why = directory.distrust();
    if (why != null) {
      throw new StartException(
          ExitCode.UNTRUSTED_DATA,
          "data directory "
              + directory.path()
              + ": the node stopped because a majority contradicts a replica in it; nothing was changed. Keep the directory, and give"
              + " the node an empty one and a new id with \"flotilla node replace\". "
              + why,
          null);
    }
  }

  boolean isRetired() {
    return exitCode.get() == ExitCode.RETIRED;
  }

  /** Waits for so many milliseconds at most; whether the node is to stop. */
  boolean comesWithin(long millis) throws InterruptedException {
    return stopRequested.await(millis, TimeUnit.MILLISECONDS);
  }

  /** The node is being closed: nobody waits any longer. */
  void begun() {
    stopRequested.countDown();
  }
}
