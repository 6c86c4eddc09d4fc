package io.flotilla.node.transactions;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.transactions.OpenTransaction.State;
import io.flotilla.proto.transactions.ShardTransactions;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.transactions.OpenTransaction;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** Describes a replica's locks and commit records for operators. It names no keys. */
public final class ShardTransactionReport {
  /** The number of locks, and of records, that are listed individually. */
  private static final int MAX_LISTED = 100;

  private ShardTransactionReport() {}

  /** Call on the replica's loop. */
  public static ShardTransactions of(
      ShardReplica replica, ShardStateMachine machine, ClusterView.Shard shard, ClusterView view) {
    long nowMillis = Math.max(replica.readersNowMillis(), machine.replicatedTimeMillis());
    List<OpenTransaction> oldestFirst =
        machine.transactions().open().stream()
            .sorted(Comparator.comparingLong(OpenTransaction::sinceMillis))
            .toList();
    List<OpenTransaction> locks = oldestFirst.stream().filter(each -> isLock(each)).toList();
    List<OpenTransaction> records = oldestFirst.stream().filter(each -> !isLock(each)).toList();
    ShardTransactions.Builder report =
        ShardTransactions.newBuilder()
            .setNumber(shard.number())
            .setTerm(machine.appliedTerm())
            .setOpen(locks.size())
            .setCommitRecords(records.size())
            .setOldestLockMillis(locks.isEmpty() ? 0 : nowMillis - locks.getFirst().sinceMillis());
    locks.stream()
        .map(each -> view.shard(each.id().home()))
        .filter(Objects::nonNull)
        .map(ClusterView.Shard::number)
        .distinct()
        .sorted()
        .forEach(report::addHomeShards);
    Stream.concat(locks.stream().limit(MAX_LISTED), records.stream().limit(MAX_LISTED))
        .forEach(each -> add(each, nowMillis, view, report));
    return report.build();
  }

  private static boolean isLock(OpenTransaction transaction) {
    return transaction.undelivered() == null;
  }

  private static void add(
      OpenTransaction each, long nowMillis, ClusterView view, ShardTransactions.Builder report) {
    var added =
        report
            .addTransactionsBuilder()
            .setId(each.id().toString())
            .setState(isLock(each) ? State.STATE_LOCKED : State.STATE_COMMITTED)
            .setAgeMillis(nowMillis - each.sinceMillis())
            .setKeys(each.lockedKeys())
            .setWholeShard(each.wholeShard());
    ClusterView.Shard home = view.shard(each.id().home());
    if (home != null) {
      added.setHomeShard(home.number());
    }
  }
}
