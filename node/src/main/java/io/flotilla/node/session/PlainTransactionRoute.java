package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Finds the shard of a plain client's transaction, following its SELECT commands. If the
 * transaction may span shards, this is the first of them.
 */
final class PlainTransactionRoute {
  private final ClusterView view;
  private int database;
  private int slot = KeySlot.NO_KEYS;
  private int slotInDatabase0 = KeySlot.NO_KEYS;
  private boolean needsShard;
  private boolean spansShards;

  /** Whether a command covers a whole database, and no coordinator can run it. */
  private boolean coversDatabase;

  private Reply.@Nullable Error rejection;

  /** Starts a transaction in this database. */
  PlainTransactionRoute(ClusterView view, int database) {
    this.view = view;
    this.database = database;
  }

  static boolean isSelect(BoundCommand entry) {
    return entry.command().fullName().equals("select");
  }

  void addWatched(BatchItem.Watched watched) {
    needsShard = true;
    addKeys(Databases.owningSlot(watched.database(), watched.key()), watched.database());
  }

  /**
   * Adds a command that runs on the shard.
   *
   * @param allowed whether the client's permissions let it run
   */
  void addCommand(BoundCommand entry, byte[][] argv, boolean allowed) {
    needsShard = true;
    Coverage coverage = entry.command().coverage();
    if (coverage == Coverage.ANY_SHARD || coverage == Coverage.ALL_SHARDS) {
      return; // The script cache is available on whichever shard the other commands need.
    }
    if (isSelect(entry)) {
      int selected = DatabaseArguments.parse(argv[1]);
      database = allowed && selected >= 0 ? selected : database;
    } else if (entry.coversShards()) {
      int keyless = PlainRouting.slotOfKeyless(view, database, entry, argv);
      if (view.coordinatesRequests()
          && view.featureLevel() >= FeatureLevel.UNNAMED_KEYS
          && (coverage == Coverage.DATABASE || coverage == Coverage.ALL_DATABASES)) {
        spansShards |= keyless == ShardRequest.NO_SLOT;
        addSlot(Databases.anchorSlot(database));
      } else if (keyless == ShardRequest.NO_SLOT) {
        rejection =
            RedisErrors.execAbort(
                new Reply.Error(
                    "ERR '"
                        + entry.command().fullName()
                        + "' spans several shards, but a transaction is limited to one"));
      } else {
        coversDatabase = true;
        addSlot(keyless);
      }
    } else {
      addKeys(PlainRouting.slotOfKeys(view, database, entry, argv), database);
    }
  }

  private void addKeys(int keySlot, int keyDatabase) {
    boolean secondSlot =
        keyDatabase == 0 && keySlot >= 0 && slotInDatabase0 >= 0 && keySlot != slotInDatabase0;
    if (keySlot == KeySlot.CROSS_SLOT || (secondSlot && PlainRouting.hasOneSlotRule(view))) {
      rejection = PlainRouting.CROSS_SLOT;
    } else if (keySlot >= 0) {
      slotInDatabase0 = keyDatabase == 0 ? keySlot : slotInDatabase0;
      addSlot(keySlot);
    }
  }

  private void addSlot(int added) {
    if (slot < 0) {
      slot = added;
    } else if (!spansShards) {
      spansShards = !Objects.equals(view.shardOf(slot), view.shardOf(added));
    }
  }

  /** The error for EXEC; null if the transaction can run. */
  Reply.@Nullable Error rejection() {
    return rejection == null && spansShards && (coversDatabase || !view.coordinatesRequests())
        ? PlainRouting.CROSS_SHARD
        : rejection;
  }

  /** The slot whose owner runs it; negative if it needs no shard. */
  int slot() {
    return slot < 0 && needsShard ? Databases.anchorSlot(database) : slot;
  }
}
