package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.CellFormat;
import io.flotilla.cli.output.StepViews;
import io.flotilla.cli.output.Table;
import io.flotilla.proto.admin.CancelOperationRequest;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.MoveSlotsRequest;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.SlotMoveStatus;
import io.flotilla.proto.admin.StepStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Commands for long-running operations, which continue in the cluster even if the CLI exits. */
public final class OperationCommands {
  private OperationCommands() {}

  /** {@code flotilla slots move}. */
  @Command(
      name = "move",
      description = {
        "Move hash slots to a shard without downtime, and wait for the move to finish.",
        "The move continues if this command is interrupted. Track it with `flotilla"
            + " operations`."
      })
  public static final class MoveSlots extends ClusterCommand {
    @Parameters(
        arity = "1..*",
        split = ",",
        paramLabel = "SLOTS",
        description = "Slots or slot ranges, for example 42 or 0-999,2000-2999.")
    private List<String> slots = new ArrayList<>();

    @Option(
        names = "--to",
        required = true,
        paramLabel = "SHARD",
        description = "Number or ID of the destination shard.")
    private String to = "";

    @Option(names = "--no-wait", description = "Return as soon as the move has started.")
    private boolean noWait;

    @Option(
        names = "--freeze-first",
        description =
            "Block commands on each slot while it is copied. Use for a large slot that is"
                + " written faster than it can be copied.")
    private boolean freezeFirst;

    public MoveSlots(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() throws InterruptedException {
      MoveSlotsRequest request =
          MoveSlotsRequest.newBuilder()
              .addAllSlots(slots.stream().map(SlotRangeParser::range).toList())
              .setToShard(to)
              .setFreezeFirst(freezeFirst)
              .build();
      try (OperationWatcher watcher = new OperationWatcher(context, connection)) {
        OperationStatus started = watcher.session().change(s -> s.moveSlots(request));
        OperationStatus current = noWait ? started : watcher.awaitEnd(started);
        ViewCommands.show(context, output, current, views -> summary(current));
        return exitCode(List.of(current));
      }
    }
  }

  /** {@code flotilla operations}. */
  @Command(
      name = "operations",
      description =
          "List running and recent operations with their progress and estimated time remaining.")
  public static final class Show extends ClusterCommand {
    @Option(
        names = "--wait",
        description =
            "Wait for running operations to finish first. Exits with 11 if one fails or is"
                + " canceled.")
    private boolean waitForCompletion;

    public Show(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() throws InterruptedException {
      try (OperationWatcher watcher = new OperationWatcher(context, connection)) {
        ListOperationsResponse before = watcher.list(false);
        List<OperationStatus> awaited = new ArrayList<>();
        for (OperationStatus each : before.getOperationsList()) {
          if (waitForCompletion && OperationWatcher.isRunning(each)) {
            awaited.add(watcher.awaitEnd(each));
          }
        }
        ListOperationsResponse current = awaited.isEmpty() ? before : watcher.list(true);
        ViewCommands.show(
            context,
            output,
            current,
            views ->
                current.getOperationsCount() == 0
                    ? "No operations found.\n"
                    : table(current).render(output.terminal(context)));
        return exitCode(awaited);
      }
    }
  }

  /** {@code flotilla operations cancel}. */
  @Command(
      name = "cancel",
      description = "Cancel an operation. Data that has already moved is not moved back.")
  public static final class Cancel extends ClusterCommand {
    @Parameters(
        index = "0",
        paramLabel = "NUMBER",
        description = "Operation number, as shown by `flotilla operations`.")
    private long number;

    public Cancel(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = connection.open(context)) {
        OperationStatus current =
            session.change(s ->
                s.cancelOperation(CancelOperationRequest.newBuilder().setNumber(number).build()));
        ViewCommands.show(context, output, current, views -> summary(current));
        return ExitCode.OK.number();
      }
    }
  }

  static int exitCode(List<OperationStatus> operations) {
    boolean succeeded =
        operations.stream()
            .allMatch(each ->
                OperationWatcher.isRunning(each)
                    || each.getState() == OperationState.OPERATION_STATE_DONE);
    return (succeeded ? ExitCode.OK : ExitCode.PARTIALLY_APPLIED).number();
  }

  private static String summary(OperationStatus operation) {
    if (!operation.hasMoveSlots()) {
      return StepViews.summary(operation);
    }
    SlotMoveStatus move = operation.getMoveSlots();
    if (move.getSlotCount() == 0) {
      return "Shard " + move.getToShardNumber() + " already owns these slots.\n";
    }
    return String.format(
        Locale.ROOT,
        "Operation %d, %s: %d of %d slots moved to shard %d, with %d keys (%s), in %.1f s%s.\n",
        operation.getNumber(),
        StepViews.state(operation),
        move.getSlotsMoved(),
        move.getSlotCount(),
        move.getToShardNumber(),
        move.getKeysMoved(),
        CellFormat.bytes(move.getBytesMoved()),
        operation.getTookMillis() / 1000.0,
        operation.getNote().isEmpty() ? "" : "; " + operation.getNote());
  }

  private static Table table(ListOperationsResponse operations) {
    Table table =
        new Table()
            .number("NUMBER", 0)
            .column("STATE", 0)
            .column("WHAT", 1)
            .number("DONE", 0)
            .number("KEYS", 5)
            .number("MEMORY", 6)
            .number("TOOK", 4)
            .number("LEFT", 2)
            .column("NOTE", 3);
    for (OperationStatus each : operations.getOperationsList()) {
      SlotMoveStatus move = each.getMoveSlots();
      table.row(
          each.getNumber(),
          StepViews.state(each),
          !each.hasMoveSlots()
              ? StepViews.describe(each)
              : "move "
                  + CellFormat.ranges(move.getSlotsList())
                  + " to shard "
                  + move.getToShardNumber(),
          each.hasMoveSlots()
              ? move.getSlotsMoved() + "/" + move.getSlotCount() + " slots"
              : each.getStepsDone() + "/" + each.getStepsCount() + " steps",
          each.hasMoveSlots() ? move.getKeysMoved() : CellFormat.DASH,
          CellFormat.bytes(move.getBytesMoved() + StepViews.sum(each, StepStatus::getBytesMoved)),
          StepViews.time(each.getTookMillis()),
          CellFormat.orDash(each.hasLeftMillis() ? StepViews.time(each.getLeftMillis()) : ""),
          CellFormat.orDash(each.getNote()));
    }
    return table;
  }
}
