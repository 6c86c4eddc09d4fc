package io.flotilla.statemachine.amplification;

import static io.flotilla.statemachine.amplification.ReachableHeap.REGION_BYTES;
import static io.flotilla.statemachine.apply.BudgetedShard.PLENTY;

import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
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

  /** What every replica has without any key. The node's own reserve covers it. */
  private static final long EMPTY_BYTES = ReachableHeap.of(empty().machine());

  /** The short keys of the last lookups. */
  private static final long TOLERATED_BYTES = 1 << 10;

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

  private void compare(
      String when, ShardStateMachine machine, long boundBytes, List<String> violations) {
    long liveBytes = ReachableHeap.of(machine) - EMPTY_BYTES;
    if (liveBytes > boundBytes + TOLERATED_BYTES) {
      violations.add(when + ": " + liveBytes + " live bytes exceed " + boundBytes);
    }
  }
}
