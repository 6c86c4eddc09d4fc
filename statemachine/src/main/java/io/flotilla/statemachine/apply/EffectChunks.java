package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.CommitRecord;
import io.flotilla.proto.snapshot.StoredEffects;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.transactions.TransactionId;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.zip.CRC32C;

/**
 * Assigns the first chunks of a snapshot to the commit records of its header, and verifies them.
 */
public final class EffectChunks {
  /**
   * The place of a chunk in the effects of one transaction on one shard.
   *
   * @param length that of all of these effects
   */
  public record Position(TransactionId id, ShardId shard, int offset, int length) {}

  private record Expected(TransactionId id, ShardId shard, int length, int checksum) {}

  private final Queue<Expected> expected = new ArrayDeque<>();
  private final CRC32C checksum = new CRC32C();
  private int offset;

  /** Expects the effects of these records. Throws {@link CorruptException}, as all methods may. */
  public EffectChunks(List<CommitRecord> records) {
    for (CommitRecord record : records) {
      TransactionId id = TransactionsSection.decode(record.getId());
      for (StoredEffects effects : record.getEffectsList()) {
        ShardId shard = TransactionsSection.shard(effects.getShard());
        if (effects.getLength() < 0) {
          throw new CorruptException("snapshot header contains effects of invalid length");
        }
        if (effects.getLength() > 0) {
          expected.add(new Expected(id, shard, effects.getLength(), effects.getChecksum()));
        }
      }
    }
  }

  /** Whether the next chunk belongs to a commit record. */
  public boolean hasMore() {
    return !expected.isEmpty();
  }

  /** Returns the position of the next chunk. Call only while {@link #hasMore}. */
  public Position accept(byte[] chunk) {
    Expected current = expected.element();
    if (chunk.length == 0 || chunk.length > current.length - offset) {
      throw new CorruptException("snapshot chunk does not fit the commit record " + current.id);
    }
    Position position = new Position(current.id, current.shard, offset, current.length);
    checksum.update(chunk);
    offset += chunk.length;
    if (offset == current.length) {
      if ((int) checksum.getValue() != current.checksum) {
        throw new CorruptException("the checksum of commit record " + current.id + " is wrong");
      }
      expected.remove();
      checksum.reset();
      offset = 0;
    }
    return position;
  }

  /** Verifies that no chunk is missing. */
  public void requireEnd() {
    if (hasMore()) {
      throw new CorruptException("snapshot lacks effects of transaction " + expected.element().id);
    }
  }
}
