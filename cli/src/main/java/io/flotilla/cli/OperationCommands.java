package io.flotilla.cli;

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

/** What takes long: begun by one command, and going on in the cluster whatever becomes of that. */
final class OperationCommands {
  private OperationCommands() {}

  /** {@code flotilla slots move}. */
  @Command(
      name = "move",
      description = {
        "Moves hash slots to a shard while clients go on; returns when they are there.",
        "The move goes on if this command is interrupted: see `flotilla operations`."
      })
  static final class MoveSlots extends ClusterCommand {
    @Parameters(
        arity = "1..*",
        split = ",",
        paramLabel = "SLOTS",
        description = "Slots and ranges, as 42 or 0-999,2000-2999.")
    private List<String> slots = new ArrayList<>();

    @Option(names = "--to", required = true, paramLabel = "SHARD", description = "By number or id.")
    private String to = "";

    @Option(names = "--no-wait", description = "Return when the move has begun.")
    private boolean noWait;

    @Option(
        names = "--freeze-first",
        description =
            "Hold each slot's commands back while it is copied: for a large one that is written faster than that.")
    private boolean freezeFirst;

    MoveSlots(Context context) {
      super(context);
    }

    @Override
    public Integer call() throws InterruptedException {
      MoveSlotsRequest request =
          MoveSlotsRequest.newBuilder()
              .addAllSlots(slots.stream().map(SlotText::range).toList())
              .setToShard(to)
              .setFreezeFirst(freezeFirst)
              .build();
      try (OperationWatch watch = new OperationWatch(context, connection)) {
        OperationStatus begun = watch.session().change(s -> s.moveSlots(request));
        OperationStatus now = noWait ? begun : watch.awaitEnd(begun);
        ViewCommands.show(context, output, now, pages -> sentence(now));
        return exitCode(List.of(now));
      }
    }
  }

  /** {@code flotilla operations}. */
  @Command(
      name = "operations",
      description =
          "Lists the operations that run or have ended lately: how far, and how long yet.")
  static final class Show extends ClusterCommand {
    @Option(
        names = "--wait",
        description =
            "First wait until those that run have ended; exit code 11 if one is cancelled or fails.")
    private boolean waits;

    Show(Context context) {
      super(context);
    }

    @Override
    public Integer call() throws InterruptedException {
      try (OperationWatch watch = new OperationWatch(context, connection)) {
        ListOperationsResponse before = watch.list(false);
        List<OperationStatus> awaited = new ArrayList<>();
        for (OperationStatus each : before.getOperationsList()) {
          if (waits && OperationWatch.runs(each)) {
            awaited.add(watch.awaitEnd(each));
          }
        }
        ListOperationsResponse now = awaited.isEmpty() ? before : watch.list(true);
        ViewCommands.show(
            context,
            output,
            now,
            pages ->
                now.getOperationsCount() == 0
                    ? "There are no operations.\n"
                    : table(now).render(output.terminal(context)));
        return exitCode(awaited);
      }
    }
  }

  /** {@code flotilla operations cancel}. */
  @Command(
      name = "cancel",
      description =
          "Ends an operation: what has moved stays where it is now, the rest where it was.")
  static final class Cancel extends ClusterCommand {
    @Parameters(
        index = "0",
        paramLabel = "NUMBER",
        description = "As `flotilla operations` shows it.")
    private long number;

    Cancel(Context context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = connection.open(context)) {
        OperationStatus now =
            session.change(s ->
                s.cancelOperation(CancelOperationRequest.newBuilder().setNumber(number).build()));
        ViewCommands.show(context, output, now, pages -> sentence(now));
        return ExitCode.OK.number();
      }
    }
  }

  static int exitCode(List<OperationStatus> operations) {
    boolean well =
        operations.stream()
            .allMatch(each ->
                OperationWatch.runs(each)
                    || each.getState() == OperationState.OPERATION_STATE_DONE);
    return (well ? ExitCode.OK : ExitCode.PART_WAY).number();
  }

  private static String sentence(OperationStatus operation) {
    if (!operation.hasMoveSlots()) {
      return StepPages.sentence(operation);
    }
    SlotMoveStatus move = operation.getMoveSlots();
    if (move.getSlotCount() == 0) {
      return "Shard " + move.getToShardNumber() + " has these slots already.\n";
    }
    return String.format(
        Locale.ROOT,
        "Operation %d, %s: %d of %d slots moved to shard %d, with %d keys (%s), in %.1f s%s.\n",
        operation.getNumber(),
        state(operation),
        move.getSlotsMoved(),
        move.getSlotCount(),
        move.getToShardNumber(),
        move.getKeysMoved(),
        Words.bytes(move.getBytesMoved()),
        operation.getTookMillis() / 1000.0,
        operation.getNote().isEmpty() ? "" : "; " + operation.getNote());
  }

  static String state(OperationStatus operation) {
    return MessageJson.word(operation.getState().getValueDescriptor());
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
          state(each),
          !each.hasMoveSlots()
              ? StepPages.what(each)
              : "move "
                  + Words.ranges(move.getSlotsList())
                  + " to shard "
                  + move.getToShardNumber(),
          each.hasMoveSlots()
              ? move.getSlotsMoved() + "/" + move.getSlotCount() + " slots"
              : each.getStepsDone() + "/" + each.getStepsCount() + " steps",
          each.hasMoveSlots() ? move.getKeysMoved() : Words.NOTHING,
          Words.bytes(move.getBytesMoved() + StepPages.sum(each, StepStatus::getBytesMoved)),
          time(each.getTookMillis()),
          Words.orNothing(each.hasLeftMillis() ? time(each.getLeftMillis()) : ""),
          Words.orNothing(each.getNote()));
    }
    return table;
  }

  static String time(long millis) {
    return DurationText.ofSeconds(Math.ceilDiv(millis, 1000));
  }
}
