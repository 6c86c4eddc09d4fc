package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.output.ProgressLine;
import io.flotilla.cli.output.TerminalText;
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

/** Polls operations until they finish, using any node that responds. */
final class OperationWatcher implements AutoCloseable {
  private static final Duration POLL = Duration.ofMillis(100);

  /** Every Nth poll queries the metadata group, to detect that the polled node is partitioned. */
  private static final int POLLS_PER_CONFIRMATION = 20;

  /** How long to keep trying while no node responds. */
  private static final Duration UNREACHABLE_TIMEOUT = Duration.ofMinutes(1);

  private final CliContext context;
  private final List<Supplier<AdminSession>> connectors = new ArrayList<>();
  private @Nullable AdminSession session;

  OperationWatcher(CliContext context, ConnectionOptions connection) {
    this(context, () -> connection.open(context));
  }

  OperationWatcher(CliContext context, Supplier<AdminSession> connector) {
    this.context = context;
    connectors.add(connector);
  }

  /** Adds fallback nodes, because the connected node may be the one being removed. */
  void addFallbacks(List<NodeStatus> nodes, ConnectionOptions connection) {
    nodes.forEach(node ->
        connectors.add(() ->
            connection.open(
                context, HostPort.of(node.getAdmin()), UNREACHABLE_TIMEOUT.dividedBy(10))));
  }

  AdminSession session() {
    if (session == null) {
      session = connectors.getFirst().get();
    }
    return session;
  }

  static boolean isRunning(OperationStatus operation) {
    return operation.getState() == OperationState.OPERATION_STATE_RUNNING;
  }

  ListOperationsResponse list(boolean localOnly) {
    return session()
        .query(s ->
            s.listOperations(ListOperationsRequest.newBuilder().setLocalOnly(localOnly).build()));
  }

  /** Waits for the operation to finish, printing its progress and anything that delays it. */
  OperationStatus awaitEnd(OperationStatus started) throws InterruptedException {
    ProgressLine line =
        new ProgressLine(
            context,
            "moving",
            started.getMoveSlots().getBytesMoved(),
            started.getMoveSlots().getBytesExpected());
    OperationStatus current = started;
    int printedSteps = started.getStepsDone();
    try {
      for (long polls = 1; isRunning(current); polls++) {
        Thread.sleep(POLL);
        String note = current.getNote();
        current = poll(current.getNumber(), polls % POLLS_PER_CONFIRMATION != 0);
        for (;
            printedSteps < Math.min(current.getStepsDone() + 1, current.getStepsCount());
            printedSteps++) {
          context
              .err()
              .println(
                  (printedSteps + 1)
                      + "/"
                      + current.getStepsCount()
                      + " "
                      + TerminalText.line(current.getSteps(printedSteps).getWhat()));
          context.err().flush();
        }
        if (isRunning(current) && !current.getNote().isEmpty() && !current.getNote().equals(note)) {
          line.end();
          context
              .err()
              .println(
                  (current.hasMoveSlots() ? "Retrying batch: " : "  waiting: ")
                      + TerminalText.line(current.getNote())
                      + ".");
          context.err().flush();
        }
        if (current.hasMoveSlots()) {
          line.update(
              current.getMoveSlots().getBytesMoved(), current.getMoveSlots().getKeysMoved());
        }
      }
      return current;
    } finally {
      line.end();
    }
  }

  private OperationStatus poll(long number, boolean localOnly) throws InterruptedException {
    long deadline = System.nanoTime() + UNREACHABLE_TIMEOUT.toNanos();
    String reason = "It is no longer listed.";
    for (boolean first = true; System.nanoTime() - deadline < 0; first = false) {
      try {
        for (OperationStatus each : list(localOnly && first).getOperationsList()) {
          if (each.getNumber() == number) {
            return each;
          }
        }
      } catch (CliException e) {
        reason = e.userMessage();
        Collections.rotate(connectors, -1);
        close();
      }
      Thread.sleep(POLL);
    }
    throw new CliException(
        ExitCode.UNKNOWN_OUTCOME,
        "operation-unseen",
        "Lost track of operation " + number + ", which continues in the background. " + reason);
  }

  @Override
  public void close() {
    if (session != null) {
      session.close();
      session = null;
    }
  }
}
