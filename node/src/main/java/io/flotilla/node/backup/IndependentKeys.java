package io.flotilla.node.backup;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.proto.snapshot.TransactionLocks;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.rdb.ListpackDialect;
import io.flotilla.statemachine.rdb.RdbKeyWriter;
import io.flotilla.statemachine.rdb.RdbSink;
import java.util.BitSet;

/**
 * The keys of a replayed shard that belong in an {@link OfflineBackup} as they are, whatever the
 * other shards contain. They are serialized directly from the shard's memory.
 */
public final class IndependentKeys {
  private IndependentKeys() {}

  /** The slots that the shard serves, and in which no transaction holds a lock. */
  public static SlotSet slots(ShardHead header) {
    BitSet locked = new BitSet();
    for (TransactionLocks locks : header.getLocksList()) {
      if (locks.getWholeShard() || locks.getDatabases() != 0) {
        return SlotSet.NONE;
      }
      locks
          .getKeysList()
          .forEach(key ->
              locked.set(Databases.owningSlot(key.getDatabase(), key.getKey().toByteArray())));
    }
    return EntryCodec.slots(header.getOwnedList()).where(slot -> !locked.get(slot));
  }

  /** Writes and counts the keys of such slots. The state machine must not be used afterward. */
  public static CutCount write(
      ShardStateMachine machine, SlotSet slots, MetadataState metadata, RdbSink output) {
    CutCount.Builder count = CutCount.newBuilder();
    RdbKeyWriter writer =
        new RdbKeyWriter(
            output,
            metadata.getFeatureLevel() >= FeatureLevel.NEWER_PAYLOADS
                ? ListpackDialect.UNPADDED_STREAMS
                : ListpackDialect.PADDED_STREAMS);
    SnapshotKeyReader keys =
        SnapshotKeyReader.of(
            KeySelection.VISIBLE,
            new CommittedEffects(),
            BackupMemory.unlimited(),
            (database, key, value, expiresAtMillis) -> {
              LocalBackupSnapshots.countValue(count, database, key, value, expiresAtMillis);
              writer.select(database);
              writer.key(key, value, expiresAtMillis);
            },
            (database, key, length, expiresAtMillis) -> {
              throw new AssertionError("strings in memory are not read in parts");
            });
    machine.visitKeys(slots, keys.readHeader(machine.snapshotHeader()));
    writer.select(Databases.FIRST);
    writer.flush();
    return count.setPartsLeftOut(keys.skippedParts()).build();
  }
}
