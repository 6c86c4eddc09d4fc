package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.statemachine.bytes.HashSlot;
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
 * <p>A walk may continue into a shard that the node no longer leads. Clients do not handle
 * redirects for SCAN, and skipping those keys would lose them silently, so the local replica
 * continues after getting a read index from the leader.
 *
 * @param shard the shard to query
 * @param isScanned whether the walk covers a slot
 * @param ofReplica whether the node no longer leads the shard
 * @param first the first slot of the range
 * @param last the last slot of the range
 */
record ScanStep(Shard shard, IntPredicate isScanned, boolean ofReplica, int first, int last) {
  /** The reply that ends a walk over no slots. */
  static final Reply EMPTY_REPLY = Reply.array(Reply.bulk("0"), Reply.EMPTY_ARRAY);

  /**
   * The step that starts at this cursor; null if this node scans no slot from there on.
   *
   * @param allHeld whether the walk also covers the local replicas that do not lead
   * @throws CommandException if the walk cannot continue on this node
   */
  static @Nullable ScanStep from(RouteTable routes, boolean allHeld, byte[][] argv) {
    ScanCursor cursor = cursor(argv);
    boolean begins = cursor.equals(ScanCursor.of(0)) || cursor.equals(ScanCursor.END);
    boolean ofReplica = !begins && !isWalked(routes, allHeld, cursor.slot());
    if (ofReplica) {
      checkReplica(routes.route(cursor.slot(), true));
    }
    int first = ofReplica ? cursor.slot() : nextWalked(routes, allHeld, cursor.slot());
    Shard shard = first == HashSlot.COUNT ? null : routes.view().shardOf(first);
    if (shard == null) {
      return null;
    }
    IntPredicate isScanned =
        slot -> isWalked(routes, allHeld, slot) || (ofReplica && isOf(shard, routes, slot));
    return new ScanStep(shard, isScanned, ofReplica, first, lastAdjacent(shard, routes, first));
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

  private static void checkReplica(Route route) {
    if (!(route instanceof Route.Local)) {
      throw new CommandException(
          route instanceof Route.Moved ? ErrorReplies.CURSOR_LOST : ErrorReplies.of(route));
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
    int slot = last + 1;
    while (slot < HashSlot.COUNT && !isScanned.test(slot)) {
      slot++;
    }
    long number = ScanCursor.of(slot).number();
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

  private static int nextWalked(RouteTable routes, boolean allHeld, int from) {
    int slot = from;
    while (slot < HashSlot.COUNT && !isWalked(routes, allHeld, slot)) {
      slot++;
    }
    return slot;
  }

  private static boolean isWalked(RouteTable routes, boolean allHeld, int slot) {
    return routes.route(slot, allHeld) instanceof Route.Local;
  }

  private static boolean isOf(Shard shard, RouteTable routes, int slot) {
    Shard owner = routes.view().shardOf(slot);
    return owner != null && owner.id().equals(shard.id());
  }
}
