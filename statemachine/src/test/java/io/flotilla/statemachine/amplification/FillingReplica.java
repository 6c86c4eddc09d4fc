package io.flotilla.statemachine.amplification;

import static io.flotilla.statemachine.amplification.ReachableHeap.REGION_BYTES;
import static io.flotilla.statemachine.apply.BudgetedShard.PLENTY;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.datatypes.PackedPartWriter;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * A replica that admits writes as a node does, by what its heap bound leaves of a limit, and that
 * compares this bound with its live heap.
 */
final class FillingReplica {
  private static final Scope SCOPE = Scope.plain(0, false);
  private static final long MAX_STEPS = 2_000_000;
  private static final long REPLY_BYTES = 16 << 20;
  private static final long MAX_PACKED_BYTES = 128 << 10;
  private static final long IMPORT_STEPS = 250_000_000;
  private static final long PART_TTL_MILLIS = 60_000;

  /** What every replica has without any key. The node's own reserve covers it. */
  private static final long EMPTY_BYTES = ReachableHeap.of(empty().machine());

  /** The short keys of the last lookups. */
  private static final long TOLERATED_BYTES = 1 << 10;

  /** A destination's two sets of hidden slots. */
  private static final long MOVE_BYTES = 4 << 10;

  /** A load can leave more free space in pages than the history did (decision 0055). */
  private static final int LOAD_SLACK_FRACTION = 64;

  private final MeasuredReplica replica = empty();
  private final long initialBytes = replica.machine().bytes();
  private long limitBytes;
  private boolean refused;

  /** Creates an empty replica with room for this much data. */
  FillingReplica(long roomBytes) {
    limitBytes = initialBytes + roomBytes;
  }

  private static MeasuredReplica empty() {
    return MeasuredReplica.replaying(SCOPE, List.of(), MAX_STEPS);
  }

  /** Lowers the limit to this much above the current bound. */
  void leaveRoom(long bytes) {
    limitBytes = Math.min(limitBytes, boundBytes() + bytes);
  }

  /** Applies a command regardless of the limit. */
  void load(List<String> command) {
    replica.load(command);
  }

  /** Runs a read outside the log. */
  void read(List<String> command) {
    replica.read(command, REPLY_BYTES);
  }

  void configure(String setting, String value) {
    replica.configure(2, setting, value);
  }

  /** Applies a command within the free memory. */
  Reply run(List<String> command) {
    long freeBytes = limitBytes - boundBytes();
    Reply reply = replica.call(command, new EntryBudget(freeBytes, PLENTY, REPLY_BYTES, PLENTY));
    refused |= reply instanceof Reply.Error error && error.text().startsWith("OOM");
    return reply;
  }

  /** Whether a command has failed for lack of memory. */
  boolean hasRefused() {
    return refused;
  }

  /** The bytes by which a node admits writes. */
  long boundBytes() {
    return replica.machine().heapBound().bytes(REGION_BYTES);
  }

  /** The bytes that MEMORY USAGE reports for all keys. */
  long countedBytes() {
    return replica.machine().bytes() - initialBytes;
  }

  /** The bytes that the keys take, if they share nothing. */
  long layoutBytes() {
    return layoutBytes(replica.machine()) - initialBytes;
  }

  private static long layoutBytes(ShardStateMachine machine) {
    return ReachableHeap.databasesOf(machine).layoutBytes()
        + machine.heapBound().padding().bytes(REGION_BYTES);
  }

  /** Compares the live heap with the count of the layout, which the bound includes. */
  List<String> violations() {
    List<String> violations = new ArrayList<>();
    compare("now", replica.machine(), layoutBytes(replica.machine()), violations);
    return violations;
  }

  /** The same, and for a replica that loads its snapshot also with the bound that admitted it. */
  List<String> violationsWithRestart() {
    List<String> violations = violations();
    ShardStateMachine restarted = MeasuredReplica.restoring(SCOPE, replica.snapshot()).machine();
    compare("after a restart", restarted, layoutBytes(restarted), violations);
    long earlierBytes = boundBytes() + boundBytes() / LOAD_SLACK_FRACTION;
    compare("after a restart, by the earlier bound", restarted, earlierBytes, violations);
    return violations;
  }

  /** Compares the live heap of a slot move's destination with the bound that admits the slots. */
  List<String> violationsAfterMove() {
    ShardStateMachine destination = replica.copyBySlotMove().machine();
    assertThat(destination.moves().bytesOf(SlotSet.ALL))
        .isEqualTo(replica.machine().moves().bytesOf(SlotSet.ALL));
    List<String> violations = new ArrayList<>();
    compare("after a move", destination, layoutBytes(destination) + MOVE_BYTES, violations);
    long admittedBytes = boundOfSlots(replica.machine());
    // The per-slot arrays and the spare pages belong to no slot.
    long besideSlotsBytes = Math.max(0, layoutBytes(destination) - boundOfSlots(destination));
    compare(
        "after a move, by the source's bound",
        destination,
        admittedBytes + admittedBytes / LOAD_SLACK_FRACTION + besideSlotsBytes + MOVE_BYTES,
        violations);
    return violations;
  }

  private static long boundOfSlots(ShardStateMachine machine) {
    return machine.moves().heapBoundOf(SlotSet.ALL.stream().toArray()).bytes(REGION_BYTES);
  }

  /** Compares the live heap of a replica that imports the keys with the count of its layout. */
  List<String> violationsAfterImport() {
    MeasuredReplica target = MeasuredReplica.replaying(SCOPE, List.of(), IMPORT_STEPS);
    for (Keyspace keyspace : ReachableHeap.databasesOf(replica.machine()).all()) {
      int database = keyspace.database();
      Reply keys = replica.load(database, Notation.arguments("KEYS *"));
      for (Reply each : ((Reply.Array) keys).elements()) {
        byte[] key = ((Reply.Bulk) each).bytes();
        importKey(
            target,
            database,
            key,
            requireNonNull(keyspace.inspect(key)),
            keyspace.expiresAtMillis(key));
      }
    }
    assertThat(target.machine().keys()).isEqualTo(replica.machine().keys());
    List<String> violations = new ArrayList<>();
    compare("after an import", target.machine(), layoutBytes(target.machine()), violations);
    return violations;
  }

  /** Chooses among the commands of an import: a packed key, a collection in parts, or RESTORE. */
  private static void importKey(
      MeasuredReplica target, int database, byte[] key, Value value, long expiresAtMillis) {
    byte[] packed = BulkLoadCommands.payload(value, expiresAtMillis, MAX_PACKED_BYTES);
    if (packed != null) {
      target.load(
          database, BulkLoadCommands.keys(List.of(key), List.of(ByteBuffer.wrap(packed)), false));
    } else if (PackedPartWriter.supports(value)) {
      long[] version = {BulkLoadCommands.NO_VERSION};
      PackedPartWriter.write(
          value,
          part -> {
            byte[][] command = BulkLoadCommands.part(key, version[0], PART_TTL_MILLIS, part);
            version[0] = ((Reply.Int) target.load(database, command)).value();
          });
    } else {
      target.load(
          database,
          new byte[][] {Ascii.bytes("RESTORE"), key, Ascii.bytes("0"), DumpPayload.of(value)});
    }
  }

  private void compare(
      String when, ShardStateMachine machine, long boundBytes, List<String> violations) {
    long liveBytes = ReachableHeap.of(machine) - EMPTY_BYTES;
    if (liveBytes > boundBytes + TOLERATED_BYTES) {
      violations.add(when + ": " + liveBytes + " live bytes exceed " + boundBytes);
    }
  }
}
