package io.flotilla.cli;

import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Follows operations to their ends, at whichever node answers. */
final class OperationWatch implements AutoCloseable {
  private static final Duration POLL = Duration.ofMillis(100);

  /** One look in so many asks the metadata group, so that a node which is cut off is noticed. */
  private static final int LOOKS_PER_CONFIRMATION = 20;

  /** For how long no node may answer. */
  private static final Duration SILENCE = Duration.ofMinutes(1);

  private final Context context;
  private final List<Supplier<AdminSession>> ways = new ArrayList<>();
  private @Nullable AdminSession session;

  OperationWatch(Context context, ConnectionOptions connection) {
    this(context, () -> connection.open(context));
  }

  OperationWatch(Context context, Supplier<AdminSession> way) {
    this.context = context;
    ways.add(way);
  }

  /** The node that was named may be the one that leaves. */
  void alsoAsk(List<NodeStatus> nodes, ConnectionOptions connection) {
    nodes.forEach(node ->
        ways.add(
            () -> connection.open(context, HostPort.of(node.getAdmin()), SILENCE.dividedBy(10))));
  }

  AdminSession session() {
    if (session == null) {
      session = ways.getFirst().get();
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
    int told = begun.getStepsDone();
    try {
      for (long looks = 1; runs(now); looks++) {
        Thread.sleep(POLL);
        String note = now.getNote();
        now = look(now.getNumber(), looks % LOOKS_PER_CONFIRMATION != 0);
        for (; told < Math.min(now.getStepsDone() + 1, now.getStepsCount()); told++) {
          context
              .err()
              .println((told + 1) + "/" + now.getStepsCount() + " " + now.getSteps(told).getWhat());
          context.err().flush();
        }
        if (runs(now) && !now.getNote().isEmpty() && !now.getNote().equals(note)) {
          line.end();
          context
              .err()
              .println(
                  (now.hasMoveSlots() ? "A batch is tried again: " : "  waits: ")
                      + now.getNote()
                      + ".");
          context.err().flush();
        }
        if (now.hasMoveSlots()) {
          line.at(now.getMoveSlots().getBytesMoved(), now.getMoveSlots().getKeysMoved());
        }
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
        Collections.rotate(ways, -1);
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
