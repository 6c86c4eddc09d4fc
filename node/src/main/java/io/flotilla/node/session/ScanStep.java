package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.commands.keys.Scan;
import io.flotilla.statemachine.commands.keys.ScanCursor;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * One call of SCAN at a node that may lead several shards: which of them it asks, for which slots,
 * and where the cursor goes then.
 *
 * <p>The order of the walk is that of the slots, whoever leads them: the cursor names a slot, so a
 * slot that moves between two calls is neither passed over nor walked twice. A call stays within
 * adjacent slots of one shard.
 *
 * <p>A walk may lead on into a shard that the node has ceased to lead. Clients know no redirection
 * of SCAN, and to pass over those keys would lose them in silence; so the node's replica goes on,
 * having asked the leader how far it must have applied.
 *
 * @param shard the shard to ask
 * @param allHeld whether the walk is over all shards that the node holds, not those that it leads
 * @param ofReplica whether the node has ceased to lead it
 * @param first the first slot of the range
 * @param last its last slot
 */
record ScanStep(Shard shard, boolean allHeld, boolean ofReplica, int first, int last) {
  /** The end of a walk over no slots at all. */
  static final Reply NOTHING = Reply.array(Reply.bulk("0"), Reply.EMPTY_ARRAY);

  /**
   * The step from this cursor; null if this node walks no slot from there on.
   *
   * @throws CommandException if the walk cannot go on here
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
    int last = first;
    while (last + 1 < HashSlot.COUNT && isOf(shard, routes, last + 1)) {
      last++;
    }
    return new ScanStep(shard, allHeld, ofReplica, first, last);
  }

  private static ScanCursor cursor(byte[][] argv) {
    try {
      return ScanCursor.at(new Arguments(argv), 1);
    } catch (CommandException noCursor) {
      return ScanCursor.of(0); // whichever shard is asked will say so
    }
  }

  private static void checkReplica(Route route) {
    if (!(route instanceof Route.Local)) {
      throw new CommandException(
          route instanceof Route.Moved ? Refusals.CURSOR_LOST : Refusals.of(route));
    }
  }

  /** SCAN of the step's slots. */
  Command command() {
    return Scan.within(first, last);
  }

  /** The shard's reply, its cursor led on to the next slots that are walked here. */
  Reply next(RouteTable routes, Reply reply) {
    if (!(reply instanceof Reply.Array array)
        || array.elements().size() != 2
        || !(array.elements().get(0) instanceof Reply.Bulk cursor)
        || cursor.bytes().length != 1
        || cursor.bytes()[0] != '0') {
      return reply;
    }
    int slot = last + 1;
    while (slot < HashSlot.COUNT
        && !isWalked(routes, allHeld, slot)
        && !(ofReplica && isOf(shard, routes, slot))) {
      slot++;
    }
    long number = ScanCursor.of(slot).number();
    return Reply.array(Reply.bulk(Long.toString(number)), array.elements().get(1));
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
