package io.flotilla.node.session;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;

/**
 * Finds the slot whose owner runs a plain client's command.
 *
 * <p>A database other than 0 is stored whole by the owner of its anchor slot, so its commands may
 * use any keys. So may those of database 0 while it is not split. Once it is, they are limited to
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

  /** The slot for a command's keys; {@link KeySlot#CROSS_SLOT}, or another negative if none. */
  static int slotOfKeys(ClusterView view, int database, BoundCommand entry, byte[][] argv) {
    if (database != 0) {
      return Databases.anchorSlot(database);
    }
    int slot = KeySlot.of(entry, argv);
    if (slot == KeySlot.CROSS_SLOT && !view.isSplit()) {
      return HashSlot.of(argv[requireNonNull(entry.command().keyIndexes(argv))[0]]);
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
