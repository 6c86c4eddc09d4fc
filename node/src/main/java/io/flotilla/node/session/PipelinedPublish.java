package io.flotilla.node.session;

import io.flotilla.statemachine.command.CommandFlag;
import java.util.ArrayDeque;
import java.util.Iterator;

/**
 * Runs a plain client's PUBLISH once its earlier requests have their replies, without stopping the
 * later commands on keys, which can then share log entries with the earlier ones.
 *
 * <p>Confined to the connection's loop.
 */
final class PipelinedPublish {
  /** A PUBLISH, and the pending requests from the previous one on, oldest first. */
  private record Deferred(ClientRequest request, ArrayDeque<ClientRequest> earlier) {
    boolean isReady() {
      while (!earlier.isEmpty() && earlier.element().reply() != null) {
        earlier.remove();
      }
      return earlier.isEmpty();
    }
  }

  private final Session session;
  private final ArrayDeque<Deferred> queue = new ArrayDeque<>(1);
  private boolean running;
  private boolean scheduled;

  /** The request memory that it holds for a closed connection. */
  private long heldBytes;

  PipelinedPublish(Session session) {
    this.session = session;
  }

  /** Takes a request that waits for earlier replies; returns false if it must stop the pipeline. */
  boolean tryDefer(ClientRequest request) {
    if (!request.entry().command().fullName().equals("publish")
        || !session.isPlain()
        || session.client().type() == ClientType.PUBSUB
        || session.replyQueue().isWithheld()
        || notifiesKeyspaceEvents()) {
      return false;
    }
    ArrayDeque<ClientRequest> earlier = new ArrayDeque<>(2);
    for (Iterator<ClientRequest> all = session.replyQueue().newestFirst(); all.hasNext(); ) {
      ClientRequest each = all.next();
      if (!queue.isEmpty() && each.equals(queue.getLast().request())) {
        earlier.addFirst(each);
        break;
      }
      if (each.reply() == null) {
        if (each.slot() < 0) {
          return false; // It may change the session or the settings.
        }
        earlier.addFirst(each);
      }
    }
    Monitor.feed(session, request);
    session.replyQueue().add(request);
    queue.add(new Deferred(request, earlier));
    return true;
  }

  /** Whether this command must not overtake a deferred message. */
  boolean delays(BoundCommand entry) {
    return !queue.isEmpty()
        && (entry.target() != CommandRunner.Target.KEYS
            || !entry.isShardCommand()
            || entry.command().runsScript()
            || entry.command().has(CommandFlag.BLOCKING)
            || notifiesKeyspaceEvents());
  }

  private boolean notifiesKeyspaceEvents() {
    return session.context().router().table().view().notifiesKeyspaceEvents();
  }

  boolean isRunning() {
    return running;
  }

  /** Publishes the messages that are next in order; returns whether there were any. */
  boolean runReady() {
    boolean ran = false;
    while (!queue.isEmpty() && !running && !scheduled && queue.element().isReady()) {
      if (session.isYielding()) {
        scheduled = true;
        session.connection().loop().schedule(this::resume, 1);
        break;
      }
      ClientRequest request = queue.remove().request();
      running = true;
      request.entry().runner().run(session, request);
      running = false;
      session.withheldReplies().admit(null); // A new PUBLISH would overtake pending requests.
      ran = true;
    }
    if (heldBytes > 0 && queue.isEmpty()) {
      session.context().requestMemory().add(-heldBytes);
      heldBytes = 0;
    }
    return ran;
  }

  private void resume() {
    scheduled = false;
    session.flushCompleted();
  }

  /** The messages outlive the connection, as the writes around them do. */
  void closed() {
    if (!queue.isEmpty()) {
      heldBytes = queue.stream().mapToLong(each -> each.request().cost()).sum();
      session.context().requestMemory().add(heldBytes);
      session.connection().loop().execute(session::flushCompleted);
    }
  }
}
