package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.LedSlots;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.commands.keys.ScanCommand;
import io.flotilla.statemachine.commands.keys.ScanCursor;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * One SCAN call on a node that may lead several shards: the shard to query, the slot range, and the
 * next cursor.
 *
 * <p>The walk follows slot order, regardless of which shard owns a slot. The cursor names a slot,
 * so a slot that moves between two calls is neither skipped nor scanned twice. A call stays within
 * adjacent slots of one shard.
 *
 * <p>A walk also covers the slots that the node {@linkplain LedSlots has led recently}, and the
 * shard of its cursor. Clients do not handle redirects for SCAN, and skipping those keys would lose
 * them silently, so the node reads them linearizably from its replica or from the leader.
 *
 * @param shard the shard to query
 * @param isScanned whether the walk covers a slot
 * @param isForeign whether the node no longer leads the slots
 * @param first the first slot of the range
 * @param last the last slot of the range
 */
record ScanStep(Shard shard, IntPredicate isScanned, boolean isForeign, int first, int last) {
  /** The reply that ends a walk over no slots. */
  static final Reply EMPTY_REPLY = Reply.array(Reply.bulk("0"), Reply.EMPTY_ARRAY);

  /**
   * The step that starts at this cursor; null if this node scans no slot from there on.
   *
   * @param allHeld whether the walk also covers the local replicas that do not lead
   * @throws CommandException if the slot has no owner
   */
  static @Nullable ScanStep from(
      RouteTable routes, boolean allHeld, SlotSet recentlyLed, byte[][] argv) {
    ScanCursor cursor = cursor(argv);
    boolean begins = cursor.equals(ScanCursor.of(0)) || cursor.equals(ScanCursor.END);
    IntPredicate isWalked = slot -> isLocal(routes, allHeld, slot) || recentlyLed.has(slot);
    int first = begins ? firstMatch(isWalked, cursor.slot()) : cursor.slot();
    Shard shard = first == HashSlot.COUNT ? null : routes.view().shardOf(first);
    if (first == HashSlot.COUNT) {
      return null;
    }
    if (shard == null) {
      throw new CommandException(ErrorReplies.NOT_SERVED);
    }
    IntPredicate isScanned =
        isWalked.test(first) ? isWalked : isWalked.or(slot -> isOf(shard, routes, slot));
    int last = firstMatch(slot -> !isScanned.test(slot) || !isOf(shard, routes, slot), first) - 1;
    return new ScanStep(shard, isScanned, !isLocal(routes, allHeld, first), first, last);
  }

  /** The step of a plain client, whose walk covers all shards; null at the end. */
  static @Nullable ScanStep ofCluster(RouteTable routes, byte[][] argv) {
    int first = cursor(argv).slot();
    Shard shard = first >= HashSlot.COUNT ? null : routes.view().shardOf(first);
    return shard == null
        ? null
        : new ScanStep(shard, slot -> true, false, first, lastAdjacent(shard, routes, first));
  }

  /** The last of the shard's consecutive slots that begin with this one. */
  static int lastAdjacent(Shard shard, RouteTable routes, int first) {
    int last = first;
    while (last + 1 < HashSlot.COUNT && isOf(shard, routes, last + 1)) {
      last++;
    }
    return last;
  }

  private static ScanCursor cursor(byte[][] argv) {
    try {
      return ScanCursor.at(new Arguments(argv), 1);
    } catch (CommandException noCursor) {
      return ScanCursor.of(0); // the shard will report the invalid cursor
    }
  }

  /** The SCAN command restricted to the step's slots. */
  Command command() {
    return ScanCommand.within(first, last);
  }

  /** The shard's reply, with its cursor advanced to the next slots of the walk. */
  Reply next(Reply reply) {
    if (!endsRange(reply)) {
      return reply;
    }
    long number = ScanCursor.of(firstMatch(isScanned, last + 1)).number();
    return Reply.array(Reply.bulk(Long.toString(number)), ((Reply.Array) reply).elements().get(1));
  }

  /** Whether a reply has the cursor 0. */
  static boolean endsRange(Reply reply) {
    return reply instanceof Reply.Array array
        && array.elements().size() == 2
        && array.elements().get(0) instanceof Reply.Bulk cursor
        && cursor.bytes().length == 1
        && cursor.bytes()[0] == '0';
  }

  /** The first slot from this one on that meets the condition; the number of slots if none does. */
  private static int firstMatch(IntPredicate condition, int from) {
    int slot = from;
    while (slot < HashSlot.COUNT && !condition.test(slot)) {
      slot++;
    }
    return slot;
  }

  private static boolean isLocal(RouteTable routes, boolean allHeld, int slot) {
    return routes.route(slot, allHeld) instanceof Route.Local;
  }

  private static boolean isOf(Shard shard, RouteTable routes, int slot) {
    Shard owner = routes.shardOf(slot);
    return owner != null && owner.id().equals(shard.id());
  }
}
