package io.flotilla.node.commands;

import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import java.util.ArrayDeque;
import java.util.Queue;

/**
 * Builds one connection's INFO and MEMORY STATS replies, one per pass of its event loop. Each takes
 * milliseconds, and a transaction can make a thousand of them due at once.
 *
 * <p>Confined to the connection's event loop.
 */
final class InfoReplyQueue implements SessionFeature {
  private final Session session;
  private final Queue<Runnable> reports = new ArrayDeque<>();
  private boolean scheduled;

  InfoReplyQueue(Session session) {
    this.session = session;
  }

  void add(Runnable report) {
    reports.add(report);
    if (!scheduled) {
      runNext();
    }
  }

  private void runNext() {
    Runnable report = reports.poll();
    scheduled = report != null;
    if (report != null) {
      session.connection().loop().schedule(this::runNext, 1);
      report.run();
    }
  }
}
