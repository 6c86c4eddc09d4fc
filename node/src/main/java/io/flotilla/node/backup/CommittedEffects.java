package io.flotilla.node.backup;

import com.google.protobuf.ByteString;
import io.flotilla.proto.nodes.CutEffects;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.TransactionId;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The effects for one shard in the commit records of a backup's snapshots. Thread-safe. */
final class CommittedEffects {
  private final Map<String, ByteString> byTransaction = new ConcurrentHashMap<>();

  /** Appends these chunks to their transactions' effects. */
  void add(CutEffects effects) {
    for (CutEffects.Chunk chunk : effects.getChunksList()) {
      byTransaction.merge(chunk.getTransaction(), chunk.getContent(), ByteString::concat);
    }
  }

  /** Returns no effects if the transaction has not committed. */
  Effects of(TransactionId id) {
    return new Effects(byTransaction.getOrDefault(id.toString(), ByteString.EMPTY).toByteArray());
  }
}
