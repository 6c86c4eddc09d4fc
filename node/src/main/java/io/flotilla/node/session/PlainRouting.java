package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;

/**
 * Finds the slot whose owner runs a plain client's command.
 *
 * <p>A database other than 0 is stored whole by the owner of its anchor slot, so its commands may
 * use any keys. So may those of database 0 while it is not split. Once it is, a request across
 * shards goes to a coordinator. Below feature level 4 there is none, and requests are limited to
 * one slot even if their keys share a shard, because success must not depend on placement.
 */
final class PlainRouting {
  static final Reply.Error CROSS_SLOT =
      new Reply.Error(
          "CROSSSLOT Keys in request don't hash to the same slot. Database 0 is split by slot:"
              + " use a hash tag, or select another database");

  static final Reply.Error CROSS_SHARD =
      new Reply.Error(
          "CROSSSLOT The transaction uses databases or keys that are stored on different shards");

  private PlainRouting() {}

  static Scope scope(ClusterView view, int database) {
    return Scope.plain(database, view.isSplit());
  }

  static boolean hasOneSlotRule(ClusterView view) {
    return view.isSplit() && !view.coordinatesRequests();
  }

  /** Whether it is FLUSHALL or FLUSHDB. */
  static boolean isFlush(BoundCommand entry) {
    String name = entry.command().fullName();
    return name.equals("flushall") || name.equals("flushdb");
  }

  /** The slot for a command's keys; {@link KeySlot#CROSS_SLOT}, or another negative if none. */
  static int slotOfKeys(ClusterView view, int database, BoundCommand entry, byte[][] argv) {
    if (database != 0) {
      return Databases.anchorSlot(database);
    }
    int slot = KeySlot.of(entry, argv);
    if (slot == KeySlot.CROSS_SLOT && !hasOneSlotRule(view)) {
      return KeySlot.ofFirstKey(entry, argv);
    }
    return slot;
  }

  /**
   * The slot for a command without keys; {@link ShardRequest#NO_SLOT} if it needs all shards. Once
   * database 0 is split, slots may move to a second shard at any time.
   */
  static int slotOfKeyless(ClusterView view, int database, BoundCommand entry, byte[][] argv) {
    boolean oneShard = view.shardsWithSlots().size() == 1 && !view.isSplit();
    return switch (entry.command().coverage()) {
      case ALL_DATABASES, ALL_SHARDS -> oneShard ? 0 : ShardRequest.NO_SLOT;
      case NAMED_DATABASES -> Databases.anchorSlot(Math.max(0, DatabaseArguments.parse(argv[1])));
      case DATABASE ->
          database != 0 || oneShard ? Databases.anchorSlot(database) : ShardRequest.NO_SLOT;
      case NAMED_KEYS, NAMED_SLOT, ANY_SHARD -> Databases.anchorSlot(database);
    };
  }
}
