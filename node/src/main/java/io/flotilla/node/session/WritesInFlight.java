package io.flotilla.node.session;

import io.flotilla.statemachine.command.CommandFlag;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Waits for the writes that this node's clients have started, except for blocking commands. */
public final class WritesInFlight {
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  private WritesInFlight() {}

  /**
   * Completes with true when those writes have their replies, or with false after the timeout.
   * Thread-safe.
   */
  public static CompletableFuture<Boolean> await(SessionContext context, Duration timeout) {
    long deadlineNanos = context.nanoTime() + timeout.toNanos();
    List<CompletableFuture<Boolean>> all = new ArrayList<>();
    for (Session session : context.clients().all()) {
      CompletableFuture<Boolean> done = new CompletableFuture<>();
      all.add(done);
      session
          .connection()
          .loop()
          .execute(() -> poll(session, writesOf(session), deadlineNanos, done));
    }
    return CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new))
        .thenApply(ended -> all.stream().allMatch(CompletableFuture::join));
  }

  private static List<ClientRequest> writesOf(Session session) {
    List<ClientRequest> writes = new ArrayList<>();
    for (ClientRequest request : session.replyQueue().requests()) {
      BoundCommand entry = request.entryIfKnown();
      if (entry != null
          && (entry.changes() || entry.isExec())
          && !entry.command().has(CommandFlag.BLOCKING)) {
        writes.add(request);
      }
    }
    return writes;
  }

  private static void poll(
      Session session,
      List<ClientRequest> writes,
      long deadlineNanos,
      CompletableFuture<Boolean> done) {
    // An EXEC that pauses replies only after this wait.
    writes.removeIf(write -> write.reply() != null || write.pausesClients());
    if (writes.isEmpty()
        || session.isClosed()
        || session.context().nanoTime() - deadlineNanos >= 0) {
      done.complete(writes.isEmpty() || session.isClosed());
    } else {
      session
          .connection()
          .loop()
          .schedule(() -> poll(session, writes, deadlineNanos, done), POLL_NANOS);
    }
  }
}
