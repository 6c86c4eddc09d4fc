package io.flotilla.cli;

import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Follows operations to their ends, at whichever node answers. */
final class OperationWatch implements AutoCloseable {
  private static final Duration POLL = Duration.ofMillis(100);

  /** One look in so many asks the metadata group, so that a node which is cut off is noticed. */
  private static final int LOOKS_PER_CONFIRMATION = 20;

  /** For how long no node may answer. */
  private static final Duration SILENCE = Duration.ofMinutes(1);

  private final Context context;
  private final ConnectionOptions connection;
  private @Nullable AdminSession session;

  OperationWatch(Context context, ConnectionOptions connection) {
    this.context = context;
    this.connection = connection;
  }

  AdminSession session() {
    if (session == null) {
      session = connection.open(context);
    }
    return session;
  }

  static boolean runs(OperationStatus operation) {
    return operation.getState() == OperationState.OPERATION_STATE_RUNNING;
  }

  ListOperationsResponse list(boolean localOnly) {
    return session()
        .ask(s ->
            s.listOperations(ListOperationsRequest.newBuilder().setLocalOnly(localOnly).build()));
  }

  /** Shows how it gets on, and what holds it up. */
  OperationStatus awaitEnd(OperationStatus begun) throws InterruptedException {
    ProgressLine line =
        new ProgressLine(
            context,
            "moving",
            begun.getMoveSlots().getBytesMoved(),
            begun.getMoveSlots().getBytesExpected());
    OperationStatus now = begun;
    try {
      for (long looks = 1; runs(now); looks++) {
        Thread.sleep(POLL);
        String note = now.getNote();
        now = look(now.getNumber(), looks % LOOKS_PER_CONFIRMATION != 0);
        if (runs(now) && !now.getNote().isEmpty() && !now.getNote().equals(note)) {
          line.end();
          context.err().println("A batch is tried again: " + now.getNote() + ".");
          context.err().flush();
        }
        line.at(now.getMoveSlots().getBytesMoved(), now.getMoveSlots().getKeysMoved());
      }
      return now;
    } finally {
      line.end();
    }
  }

  private OperationStatus look(long number, boolean localOnly) throws InterruptedException {
    long deadline = System.nanoTime() + SILENCE.toNanos();
    String why = "It is not listed any more.";
    for (boolean first = true; System.nanoTime() - deadline < 0; first = false) {
      try {
        for (OperationStatus each : list(localOnly && first).getOperationsList()) {
          if (each.getNumber() == number) {
            return each;
          }
        }
      } catch (CliException e) {
        why = e.sentence();
        close();
      }
      Thread.sleep(POLL);
    }
    throw new CliException(
        ExitCode.UNKNOWN_OUTCOME,
        "operation-unseen",
        "Operation " + number + " cannot be followed, and goes on by itself. " + why);
  }

  @Override
  public void close() {
    if (session != null) {
      session.close();
      session = null;
    }
  }
}
