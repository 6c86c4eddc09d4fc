package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.snapshot.CommitRecord;
import io.flotilla.proto.snapshot.LockedKey;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.proto.snapshot.TransactionLocks;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * Snapshot header section for a shard's {@link OpenTransactions}. The header has only the length
 * and the checksum of each record's effects, whose bytes follow it in chunks.
 */
final class TransactionsSection implements SnapshotHeaderSection {
  /** A snapshot writes one chunk per step. */
  private static final int CHUNK_BYTES = 64 * 1024;

  private final OpenTransactions transactions;
  private EffectChunks pending = new EffectChunks(List.of());

  /** The effects of each record that is being restored. */
  private final SortedMap<TransactionId, SortedMap<ShardId, Effects>> restored = new TreeMap<>();

  private List<CommitRecord> savedRecords = List.of();
  private byte[] partial = Effects.NONE.bytes();

  TransactionsSection(OpenTransactions transactions) {
    this.transactions = transactions;
  }

  @Override
  public void save(ShardHead.Builder header) {
    for (OpenTransactions.Holder holder : transactions.holders()) {
      TransactionLocks.Builder saved =
          header
              .addLocksBuilder()
              .setId(encode(holder.id))
              .setTimeMillis(holder.timeMillis)
              .addAllSettings(EntryCodec.settings(holder.settings))
              .setWholeShard(holder.hasWholeShard())
              .setDatabases(holder.hasWholeShard() ? 0 : holder.databases);
      for (DatabaseKey each : holder.keys) {
        saved.addKeys(
            LockedKey.newBuilder()
                .setDatabase(each.database())
                .setKey(UnsafeByteOperations.unsafeWrap(each.key())));
      }
    }
    transactions.records().forEach((id, record) -> save(id, record, header));
  }

  private static void save(
      TransactionId id, OpenTransactions.CommitRecord record, ShardHead.Builder header) {
    CommitRecord.Builder saved =
        header.addCommitRecordsBuilder().setId(encode(id)).setTimeMillis(record.timeMillis);
    record.effects.forEach((shard, effects) -> {
      CRC32C checksum = new CRC32C();
      checksum.update(effects.bytes());
      saved
          .addEffectsBuilder()
          .setShard(shard.hex())
          .setLength(effects.bytes().length)
          .setChecksum((int) checksum.getValue());
    });
  }

  /** Returns the chunks of all effects in snapshot order. They share the records' memory. */
  List<ByteString> chunks() {
    List<ByteString> chunks = new ArrayList<>();
    for (OpenTransactions.CommitRecord record : transactions.records().values()) {
      for (Effects effects : record.effects.values()) {
        ByteString rest = UnsafeByteOperations.unsafeWrap(effects.bytes());
        while (!rest.isEmpty()) {
          int length = Math.min(rest.size(), CHUNK_BYTES);
          chunks.add(rest.substring(0, length));
          rest = rest.substring(length);
        }
      }
    }
    return chunks;
  }

  /** Restores the locks. The records exist only after their chunks and {@link #endRestore}. */
  @Override
  public void restore(ShardHead header) {
    header.getLocksList().forEach(this::restore);
    savedRecords = header.getCommitRecordsList();
    pending = new EffectChunks(savedRecords);
    for (CommitRecord saved : savedRecords) {
      SortedMap<ShardId, Effects> effects = new TreeMap<>();
      saved.getEffectsList().forEach(each -> effects.put(shard(each.getShard()), Effects.NONE));
      if (restored.put(decode(saved.getId()), effects) != null
          || effects.size() != saved.getEffectsCount()) {
        throw new CorruptException("snapshot header contains a duplicate commit record");
      }
    }
  }

  private void restore(TransactionLocks saved) {
    TransactionId id = decode(saved.getId());
    List<DatabaseKey> keys =
        saved.getKeysList().stream()
            .map(each ->
                new DatabaseKey(
                    ShardState.database(each.getDatabase()), each.getKey().toByteArray()))
            .toList();
    int all = TransactionStep.Lock.ALL_DATABASES;
    int databases = saved.getWholeShard() ? all : saved.getDatabases() & all;
    TransactionStep.Lock lock =
        new TransactionStep.Lock(id, keys, List.of(), databases, false, false, false, false);
    if (transactions.holder(id) != null || transactions.conflict(lock) != null) {
      throw new CorruptException("snapshot header contains conflicting locks");
    }
    transactions.lock(
        id, saved.getTimeMillis(), EntryCodec.settings(saved.getSettingsList()), keys, databases);
  }

  /** Whether the snapshot's next chunk belongs to a commit record. */
  boolean expectsChunk() {
    return pending.hasMore();
  }

  /** Restores the next chunk from a snapshot. */
  void restoreChunk(byte[] chunk) {
    EffectChunks.Position at = pending.accept(chunk);
    if (at.offset() == 0) {
      partial = new byte[at.length()];
      requireNonNull(restored.get(at.id())).put(at.shard(), new Effects(partial));
    }
    System.arraycopy(chunk, 0, partial, at.offset(), chunk.length);
  }

  /** Adds the records, after the whole snapshot has been read. */
  void endRestore() {
    pending.requireEnd();
    for (CommitRecord saved : savedRecords) {
      TransactionId id = decode(saved.getId());
      transactions.addRecord(
          id,
          new OpenTransactions.CommitRecord(
              saved.getTimeMillis(), requireNonNull(restored.remove(id))));
    }
    savedRecords = List.of();
    partial = Effects.NONE.bytes();
  }

  private static io.flotilla.proto.snapshot.TransactionId encode(TransactionId id) {
    return io.flotilla.proto.snapshot.TransactionId.newBuilder()
        .setHome(id.home().hex())
        .setSender(id.sender())
        .setCounter(id.counter())
        .build();
  }

  static TransactionId decode(io.flotilla.proto.snapshot.TransactionId saved) {
    return new TransactionId(shard(saved.getHome()), saved.getSender(), saved.getCounter());
  }

  static ShardId shard(String hex) {
    try {
      return new ShardId(hex);
    } catch (IllegalArgumentException e) {
      throw new CorruptException("snapshot header contains an invalid shard: " + e.getMessage());
    }
  }
}
