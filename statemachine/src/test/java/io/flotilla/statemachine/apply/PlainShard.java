package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** A state machine whose commands come from plain clients, each in an entry of its own. */
final class PlainShard {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final NodeId NODE = new NodeId("ab".repeat(20));

  /** The keyspace events so far, as "database event key". */
  final List<String> events = new ArrayList<>();

  /** The replies to clients that were blocked. */
  final List<String> served = new ArrayList<>();

  private final List<ConsistencyCheckResult> checks = new ArrayList<>();
  final ShardStateMachine machine = new ShardStateMachine(TABLE, 7, checks::add);
  final UnloggedRead reads = new UnloggedRead();
  long nowMillis = 1_000_000;
  Scope.Mode mode = Scope.Mode.PLAIN;
  EntryBudget budget = EntryBudget.UNLIMITED;
  long maxReplyBytes;
  Permissions caller = Permissions.ALL;
  final long sender;
  private long index;
  private long number;

  /** Creates a shard that owns all slots. */
  PlainShard() {
    this(0, HashSlot.COUNT - 1);
  }

  PlainShard(int firstSlot, int lastSlot) {
    apply(new LogEntry.Genesis(nowMillis, new SipHash(1, 2)));
    apply(new LogEntry.Raise(nowMillis, FeatureLevel.PLAIN_CLIENTS));
    apply(new LogEntry.Own(nowMillis, List.of(new LogEntry.SlotRange(firstSlot, lastSlot, 1))));
    apply(new LogEntry.OpenSender(nowMillis, NODE, 1));
    sender = index;
    machine.observer((database, eventClass, event, key) -> {
      if (!eventClass.isSupplementary()) {
        events.add(database + " " + event + " " + Ascii.text(key));
      }
    });
    machine
        .effects()
        .setListener(effect -> {
          if (effect instanceof BlockedClientEffects.Effect.Served each) {
            served.add(shown(each.reply()));
          }
        });
  }

  /** Raises the shard from feature level 3 to the newest. */
  PlainShard raised() {
    apply(new LogEntry.Raise(nowMillis, FeatureLevel.NEWEST));
    return this;
  }

  /** A read between the writes of a batch. Such a batch must be applied without being encoded. */
  static BatchItem localRead(String line) {
    byte[][] argv = Notation.arguments(line);
    return new BatchItem.LocalRead(requireNonNull(TABLE.find(argv)), argv);
  }

  /** Applies a batch as its leader does. */
  Reply[] batchOnLeader(BatchItem... items) {
    BatchId id = new BatchId(NODE, 1, index);
    return machine.apply(1, ++index, new LogEntry.Batch(id, nowMillis, List.of(items), budget));
  }

  /** Applies an entry as a follower reads it from its log. */
  Reply[] apply(LogEntry entry) {
    Reply[] replies =
        machine.apply(1, ++index, EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry))));
    machine.effects().release();
    return replies;
  }

  Reply[] batch(BatchItem... items) {
    return apply(
        new LogEntry.Batch(new BatchId(NODE, 1, index), nowMillis, List.of(items), budget));
  }

  BatchItem forwarded(int database, BatchItem item) {
    number++;
    return new BatchItem.Forwarded(
        sender, number, number, false, 0, new Scope(database, mode), item, maxReplyBytes, 0);
  }

  BatchItem forwarded(int database, String line) {
    return forwarded(database, new BatchItem.Single(Notation.arguments(line), false, caller));
  }

  /** Runs a command through the log. */
  String run(int database, String line) {
    return shown(batch(forwarded(database, line))[0]);
  }

  /** Runs a command of the cluster port. */
  String runAtClusterPort(String line) {
    return shown(batch(new BatchItem.Single(Notation.arguments(line)))[0]);
  }

  /** Runs a read outside the log. */
  Reply read(int database, String line) {
    byte[][] argv = Notation.arguments(line);
    return requireNonNull(
        machine.read(
            reads.caller(caller).scope(new Scope(database, mode)),
            requireNonNull(TABLE.find(argv)),
            argv,
            nowMillis,
            0));
  }

  BatchItem.Watched watch(int database, String key) {
    Reply version = ((Reply.Array) read(database, "WATCH " + key)).elements().getFirst();
    return new BatchItem.Watched(Ascii.bytes(key), ((Reply.Int) version).value(), database);
  }

  Reply transaction(int database, List<BatchItem.Watched> watched, List<String> lines) {
    List<byte[][]> commands = lines.stream().map(Notation::arguments).toList();
    return batch(forwarded(database, new BatchItem.Transaction(watched, commands)))[0];
  }

  String exec(int database, String... lines) {
    return shown(transaction(database, List.of(), List.of(lines)));
  }

  /** Whether a transaction that watches this key still runs. */
  boolean isUnchanged(BatchItem.Watched watched) {
    return transaction(0, List.of(watched), List.of("SELECT 0")) instanceof Reply.Array;
  }

  byte[] snapshot() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    machine.beginSnapshot(bytes::writeBytes);
    finishScans();
    return bytes.toByteArray();
  }

  void restore(byte[] snapshot) throws IOException {
    machine.restore(new ByteArrayInputStream(snapshot));
  }

  String digest() {
    apply(new LogEntry.Check(0, index));
    finishScans();
    return checks.getLast().digest();
  }

  void finishScans() {
    while (machine.hasWork()) {
      machine.step(1 << 20);
    }
  }

  static String shown(Reply reply) {
    return switch (reply) {
      case Reply.Error error -> "-" + error.text();
      case Reply.NoReply none -> none.toString();
      case Reply.Waits waits -> "blocked";
      case Reply.Unblocked unblocked -> "unblocked";
      default -> Notation.inline(reply);
    };
  }
}
