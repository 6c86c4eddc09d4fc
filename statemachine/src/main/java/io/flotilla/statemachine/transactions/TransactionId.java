package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.ids.ShardId;
import java.util.Comparator;

/**
 * Identifies one attempt of a transaction across shards.
 *
 * @param home the shard whose log decides the outcome
 * @param sender the ID under which the coordinator's node is registered at the home
 * @param counter increases with each attempt of that node; from 1
 */
public record TransactionId(ShardId home, long sender, long counter)
    implements Comparable<TransactionId> {
  private static final Comparator<TransactionId> ORDER =
      Comparator.comparingLong(TransactionId::counter)
          .thenComparingLong(TransactionId::sender)
          .thenComparing(TransactionId::home);

  @Override
  public int compareTo(TransactionId other) {
    return ORDER.compare(this, other);
  }

  @Override
  public String toString() {
    return home + "-" + sender + "-" + counter;
  }
}
