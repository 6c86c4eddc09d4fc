package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.proto.snapshot.TransactionLocks;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.TransactionId;
import java.util.BitSet;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Completes the committed transactions that still hold locks in a snapshot, for a reader that sees
 * one key at a time. It holds only their keys, and gives them the values that COMMIT would.
 *
 * <p>A transaction that locks whole databases also locks each key that it uses by name. Only a
 * flush changes their other keys.
 */
public final class CommitReplay {
  /** Receives the resulting keys. */
  public interface KeyConsumer {
    void key(int database, byte[] key, Value value, long expiresAtMillis);
  }

  private final ShardState state = new ShardState();
  private final CommandTable table;
  private final SortedMap<TransactionId, Effects> committed;
  private final BitSet flushed = new BitSet();

  private CommitReplay(CommandTable table, SortedMap<TransactionId, Effects> committed) {
    this.table = table;
    this.committed = committed;
  }

  /**
   * Returns null if none of the snapshot's locks needs a replay.
   *
   * @param effectsOf returns a transaction's effects on this shard; none unless it has committed
   */
  public static @Nullable CommitReplay of(
      ShardHead header, Function<TransactionId, Effects> effectsOf, Supplier<CommandTable> table) {
    ShardHead.Builder relevant =
        ShardHead.newBuilder()
            .setIndex(header.getIndex())
            .setMachineTimeMillis(header.getMachineTimeMillis())
            .setFeatureLevel(header.getFeatureLevel())
            .setHash(header.getHash());
    SortedMap<TransactionId, Effects> committed = new TreeMap<>();
    for (TransactionLocks locks : header.getLocksList()) {
      TransactionId id = TransactionsSection.decode(locks.getId());
      Effects effects = effectsOf.apply(id);
      if (!effects.isEmpty()) {
        committed.put(id, effects);
        relevant.addLocks(locks);
      }
    }
    if (committed.isEmpty()) {
      return null;
    }
    CommitReplay replay = new CommitReplay(table.get(), committed);
    replay.state.restore(relevant.build().toByteArray());
    for (OpenTransactions.Holder holder : replay.state.transactions.holders()) {
      if (holder.databases != 0) {
        replay.effectsOf(holder).forEachName(replay::addFlush);
      }
    }
    return replay;
  }

  private Effects effectsOf(OpenTransactions.Holder holder) {
    return committed.getOrDefault(holder.id, Effects.NONE);
  }

  private void addFlush(byte[] command, int database) {
    if (Ascii.equalsIgnoreCase(command, "FLUSHALL")) {
      flushed.set(0, Databases.COUNT);
    } else if (Ascii.equalsIgnoreCase(command, "FLUSHDB")) {
      flushed.set(database);
    }
  }

  /** The hash function for the values. It determines the elements that SPOP, for one, removes. */
  public SipHash hash() {
    return state.databases().at(Databases.FIRST).hash();
  }

  /** Whether the keys of this database are gone, apart from those that it {@link #holds}. */
  public boolean flushes(int database) {
    return flushed.get(database);
  }

  /** Whether this key must be passed to {@link #add}, even if it has expired. */
  public boolean holds(int database, byte[] key) {
    return state.transactions.isLockedByName(new DatabaseKey(database, key));
  }

  /** Takes a key of the snapshot. */
  public void add(int database, byte[] key, Value value, long expiresAtMillis, long version) {
    state.databases().at(database).restore(key, value, expiresAtMillis, version);
  }

  /** Replays the effects, and passes on the locked keys that exist afterward, expired or not. */
  public void finish(KeyConsumer output) {
    CommandExecutor executor = new CommandExecutor(table, state);
    for (OpenTransactions.Holder holder : state.transactions.holders()) {
      new EffectReplay(executor, state, holder).run(effectsOf(holder));
      state.databases().beginWrite(0, state.version()); // before all expiration times
      for (DatabaseKey each : holder.keys) {
        Keyspace keyspace = state.databases().at(each.database());
        long expiresAtMillis = keyspace.expiresAtMillis(each.key());
        Value value = keyspace.take(each.key());
        if (value != null) {
          output.key(each.database(), each.key(), value, expiresAtMillis);
        }
      }
    }
  }
}
