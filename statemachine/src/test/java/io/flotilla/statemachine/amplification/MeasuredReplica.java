package io.flotilla.statemachine.amplification;

import com.google.protobuf.ByteString;
import com.sun.management.ThreadMXBean;
import io.flotilla.statemachine.apply.BlockedClientEffects;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.apply.StateMachineObserver;
import io.flotilla.statemachine.apply.UnloggedRead;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A shard's state machine that reports the {@link Usage} of each entry and each read. */
final class MeasuredReplica implements StateMachineObserver {
  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  private static final long NOW_MILLIS = 1_700_000_000_000L;
  private static final NodeId NODE = new NodeId("ab".repeat(20));
  private static final int ARGUMENT_OVERHEAD_BYTES = 24;

  /** The ID of the plain clients' sender, which is the index of the entry that opens it. */
  private static final long SENDER = 3;

  private static final long MAX_ENTRY_ITEMS = 1 << 10;
  private static final int MOVE_STEP_BYTES = 256 << 10;

  /**
   * The meter of the state machine that last ran TESTMETER. It is only accessible from a command.
   */
  private static final ThreadLocal<Meter> LAST_METER = new ThreadLocal<>();

  private static final CommandTable TABLE = tableWithTestMeter();

  private long maxReplyBytes;
  private final ShardStateMachine machine =
      new ShardStateMachine(TABLE, 1, check -> digest = check.digest());
  private final Scope scope;
  private final List<Reply> served = new ArrayList<>();
  private Meter meter = new Meter();
  private String digest = "";
  private long steps;

  private MeasuredReplica(Scope scope) {
    this.scope = scope;
    machine.observer(this);
    machine
        .effects()
        .setListener(effect -> {
          if (effect instanceof BlockedClientEffects.Effect.Served client) {
            served.add(client.reply());
          } else if (effect instanceof BlockedClientEffects.Effect.Deferred) {
            served.add(Reply.DEFERRED);
          }
        });
  }

  private static CommandTable tableWithTestMeter() {
    CommandSpec row =
        CommandSpec.write(
                "TESTMETER",
                (context, arguments) -> {
                  LAST_METER.set(context.meter());
                  return Reply.OK;
                })
            .covers(Coverage.ANY_SHARD, ReplyMerge.NONE)
            .summary("Exposes the meter to the test.")
            .since("1.0.0")
            .complexity("O(1)");
    CommandGroup family = CommandGroup.of("server", List.of(List.of(row)));
    return new CommandTable(Stream.concat(CommandGroups.ALL.stream(), Stream.of(family)).toList());
  }

  /**
   * Creates a replica that has run these commands without a budget. Later items are limited to
   * maxSteps.
   */
  static MeasuredReplica replaying(Scope scope, List<List<String>> commands, long maxSteps) {
    MeasuredReplica replica = new MeasuredReplica(scope);
    replica.apply(new LogEntry.Raise(NOW_MILLIS, FeatureLevel.NEWEST));
    replica.apply(new LogEntry.Genesis(NOW_MILLIS, new SipHash(1, 2)));
    replica.apply(
        new LogEntry.Own(NOW_MILLIS, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    replica.apply(new LogEntry.OpenSender(NOW_MILLIS, NODE, 1));
    commands.forEach(replica::load);
    replica.configure(1, ClusterSettings.COMMAND_MAX_STEPS.name(), "" + maxSteps);
    return replica;
  }

  /** A replica without slots that has received a copy of all slots of this one. */
  MeasuredReplica copyBySlotMove() {
    MeasuredReplica destination = new MeasuredReplica(scope);
    destination.apply(new LogEntry.Raise(NOW_MILLIS, FeatureLevel.NEWEST));
    destination.apply(new LogEntry.Genesis(NOW_MILLIS, new SipHash(1, 2)));
    SlotExport export = machine.moves().beginExport(1, SlotSet.ALL);
    destination.apply(new LogEntry.Move(NOW_MILLIS, export.openStep()));
    while (export.backlog().hasKeys()) {
      destination.apply(new LogEntry.Move(NOW_MILLIS, export.next(MOVE_STEP_BYTES)));
    }
    machine.moves().endExport();
    return destination;
  }

  /** Applies a command that must succeed in this database, without a budget. */
  Reply load(int database, byte[][] argv) {
    long number = machine.appliedIndex() * MAX_ENTRY_ITEMS;
    BatchItem item =
        new BatchItem.Forwarded(
            SENDER,
            number,
            number,
            false,
            number,
            Scope.plain(database, false),
            new BatchItem.Single(argv),
            0,
            0);
    BatchId id = new BatchId(NODE, 1, machine.appliedIndex());
    Reply reply =
        apply(new LogEntry.Batch(id, NOW_MILLIS, List.of(item), EntryBudget.UNLIMITED))[0];
    if (reply instanceof Reply.Error error) {
      throw new AssertionError("loading failed: " + error.text());
    }
    return reply;
  }

  /** Replaces the settings with this one, at a version above the last. */
  void configure(long version, String setting, String value) {
    apply(new LogEntry.Settle(NOW_MILLIS, version, Map.of(setting, value)));
  }

  /** A replica that starts from this snapshot. */
  static MeasuredReplica restoring(Scope scope, byte[] snapshot) {
    MeasuredReplica replica = new MeasuredReplica(scope);
    try {
      replica.machine.restore(new ByteArrayInputStream(snapshot));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return replica;
  }

  ShardStateMachine machine() {
    return machine;
  }

  /** Applies one command as an entry, without measuring it. */
  Reply call(List<String> command, EntryBudget budget) {
    Reply reply = apply(batch(List.of(single(command)), budget))[0];
    machine.effects().release();
    return reply;
  }

  /** Applies a command that must succeed, without a budget. */
  void load(List<String> command) {
    if (command.getFirst().equals("FUNCTION")) {
      apply(
          new LogEntry.Libraries(
              NOW_MILLIS, 1, List.of(ByteString.copyFromUtf8(command.getLast()))));
    } else if (apply(batch(List.of(single(command)), EntryBudget.UNLIMITED))[0]
        instanceof Reply.Error error) {
      throw new AssertionError("loading failed at " + command.getFirst() + ": " + error.text());
    }
  }

  /** The command that these arguments call. */
  static Command commandOf(List<String> command) {
    return Objects.requireNonNull(
        TABLE.find(argv(command.subList(0, Math.min(2, command.size())))), command.getFirst());
  }

  /** Stops building replies, as a follower does. */
  MeasuredReplica withoutReplies() {
    machine.repliesNeeded(false);
    return this;
  }

  /** Applies one entry with these commands, or with one transaction of them. */
  Usage run(List<List<String>> commands, boolean asTransaction, EntryBudget budget) {
    apply(batch(List.of(single(List.of("TESTMETER"))), EntryBudget.UNLIMITED));
    meter = LAST_METER.get();
    List<BatchItem> items =
        asTransaction
            ? List.of(
                new BatchItem.Transaction(
                    List.of(), commands.stream().map(MeasuredReplica::argv).toList()))
            : commands.stream().map(MeasuredReplica::single).toList();
    LogEntry entry = batch(items, budget);
    served.clear();
    steps = 0;
    long bytesBefore = machine.bytes();
    long allocatedBefore = THREADS.getCurrentThreadAllocatedBytes();
    Reply[] replies = apply(entry);
    long allocated = THREADS.getCurrentThreadAllocatedBytes() - allocatedBefore;
    machine.effects().release();
    long deferred = Stream.of(replies).filter(Reply.Deferred.class::isInstance).count();
    return new Usage(
        Stream.concat(Stream.of(replies), served.stream()).toList(),
        size(commands.subList(0, commands.size() - (int) deferred)),
        allocated,
        machine.bytes() - bytesBefore,
        steps);
  }

  /** Executes a read outside the log. */
  Usage read(List<String> command, long limitBytes) {
    Command read = commandOf(command);
    byte[][] argv = argv(command);
    UnloggedRead context = new UnloggedRead().scope(scope).limitBytes(limitBytes);
    long bytesBefore = machine.bytes();
    long allocatedBefore = THREADS.getCurrentThreadAllocatedBytes();
    Reply reply = Objects.requireNonNull(machine.read(context, read, argv, NOW_MILLIS, 1));
    long allocated = THREADS.getCurrentThreadAllocatedBytes() - allocatedBefore;
    return new Usage(
        List.of(reply),
        size(List.of(command)),
        allocated,
        machine.bytes() - bytesBefore,
        context.steps());
  }

  /** The digest of the whole state, and the counted size of the dataset. */
  String state() {
    // Raises the sender's floor, which erases its record of the last entry's commands.
    apply(batch(List.of(single(List.of("TESTMETER"))), EntryBudget.UNLIMITED));
    apply(new LogEntry.Check(NOW_MILLIS, 1));
    finishWalk();
    return digest + " of " + machine.bytes() + " bytes";
  }

  byte[] snapshot() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    machine.beginSnapshot(bytes::writeBytes);
    finishWalk();
    return bytes.toByteArray();
  }

  private void finishWalk() {
    while (machine.hasWork()) {
      machine.step(Integer.MAX_VALUE);
    }
  }

  @Override
  public void itemEnded(int index, Reply reply) {
    steps += meter.usedSteps();
  }

  @Override
  public void waiterEnded(Waiter.Name waiter, Reply reply) {
    steps += meter.usedSteps();
  }

  @Override
  public void onEvent(int database, NotificationClass eventClass, String event, byte[] key) {}

  private Reply[] apply(LogEntry entry) {
    return machine.apply(1, machine.appliedIndex() + 1, entry);
  }

  /** Sets the reply limit of the origin of later forwarded commands. */
  void limitOrigin(long bytes) {
    maxReplyBytes = bytes;
  }

  private LogEntry batch(List<BatchItem> items, EntryBudget budget) {
    return new LogEntry.Batch(
        new BatchId(NODE, 1, machine.appliedIndex()),
        NOW_MILLIS,
        scope.isPlain() ? forwarded(items) : items,
        budget);
  }

  /** Numbers the items by their entry, so that a restored replica uses the same numbers. */
  private List<BatchItem> forwarded(List<BatchItem> items) {
    long floor = machine.appliedIndex() * MAX_ENTRY_ITEMS;
    return IntStream.range(0, items.size())
        .<BatchItem>mapToObj(i ->
            new BatchItem.Forwarded(
                SENDER, floor + i, floor, false, floor, scope, items.get(i), maxReplyBytes, 0))
        .toList();
  }

  private static BatchItem single(List<String> command) {
    return new BatchItem.Single(argv(command));
  }

  private static byte[][] argv(List<String> command) {
    return command.stream()
        .map(argument -> argument.getBytes(StandardCharsets.ISO_8859_1))
        .toArray(byte[][]::new);
  }

  private static long size(List<List<String>> commands) {
    return commands.stream()
        .flatMap(List::stream)
        .mapToLong(argument -> ARGUMENT_OVERHEAD_BYTES + argument.length())
        .sum();
  }
}
