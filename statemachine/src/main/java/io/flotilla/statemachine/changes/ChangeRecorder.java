package io.flotilla.statemachine.changes;

import com.google.protobuf.ByteString;
import io.flotilla.proto.changes.Change;
import io.flotilla.proto.changes.EntryChanges;
import io.flotilla.proto.changes.SlotBatch;
import io.flotilla.proto.changes.TransactionPart;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.datatypes.RedisModule;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.ImportKeys;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.WriteListener;
import io.flotilla.statemachine.transactions.TransactionId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Derives the change records of one log entry at a time, while a Redis replica needs them.
 *
 * <p>The keyspace reports which keys change. When a command ends, its {@link Propagation} turns
 * those into records; when its item ends, they become one command or transaction. An expiration is
 * recorded when it happens, so it precedes the write that found it.
 *
 * <p>The recorder cannot change or fail an entry. If it runs out of memory or meets a bug, the
 * entry's records are {@linkplain Result.Lost lost}, and its subscribers synchronize fully.
 *
 * <p>Confined to the shard loop.
 */
public final class ChangeRecorder implements WriteListener {

  /** A flush of some slots lists their keys, which takes about 20 ms for this many. */
  private static final int MAX_LISTED_KEYS = 100_000;

  /** The outcome of recording one entry. */
  public sealed interface Result {
    /** Its changes, which may be none. */
    record Recorded(EntryChanges changes) implements Result {}

    /** The cause is a clause for a log line. */
    record Lost(String cause) implements Result {}
  }

  private final PendingRecords pending = new PendingRecords();
  private final RespCommands encoded = new RespCommands();
  private final EntryChanges.Builder entry = EntryChanges.newBuilder();
  private boolean recording;
  private @Nullable String loss;
  private @Nullable Databases databases;
  private IntSupplier servedSlots = () -> 0;

  /** The part whose effects are being replayed. */
  private TransactionPart.@Nullable Builder part;

  // What the running command has changed.
  private List<KeyRecords> keys = new ArrayList<>();
  private final List<StreamRecords> streams = new ArrayList<>();
  private List<byte[]> fields = new ArrayList<>();
  private @Nullable Supplier<List<byte[]>> replacement;

  // ---------------------------------------------------------------- for the replica

  /** Records the next entry, in at most about this much memory beyond its longest string. */
  public void start(long maxBytes) {
    recording = true;
    loss = null;
    pending.beginEntry(maxBytes);
  }

  /** Stops recording, and returns the changes since {@link #start}. */
  public Result finish(long index) {
    endItem(false);
    addEncoded();
    EntryChanges changes = entry.setIndex(index).addAllRequirements(pending.requirements()).build();
    entry.clear();
    part = null;
    recording = false;
    listen(false);
    databases = null;
    return loss == null ? new Result.Recorded(changes) : new Result.Lost(loss);
  }

  // ---------------------------------------------------------------- for the state machine

  /** Called when an entry starts. */
  public void beginEntry(Databases written, IntSupplier served) {
    if (recording) {
      databases = written;
      servedSlots = served;
      listen(true);
    }
  }

  /** Ignores or notices changes. The keys of a slot migration are not new to a Redis replica. */
  public void listen(boolean on) {
    if (databases != null) {
      databases.writeListener(on ? this : null);
    }
  }

  /** Called after any command has run in this database, also within a script. */
  public void endCommand(Command command, int database, byte[][] argv, boolean failed) {
    if (!recording) {
      return;
    }
    if (!keys.isEmpty()) {
      derive(() -> record(command, database, argv, failed));
    }
    forgetCommand();
  }

  private void record(Command command, int database, byte[][] argv, boolean failed) {
    if (failed || namesImportKey(argv)) {
      recordStates();
      return;
    }
    List<byte[]> replaced = replacement == null ? List.of() : replacement.get();
    if (!replaced.isEmpty()) {
      pending.addCommand(database, replaced.toArray(byte[][]::new));
      return;
    }
    switch (Propagation.of(command)) {
      case STATE -> recordStates();
      case COMMAND -> pending.addCommand(database, argv);
      case FLOAT_COMMAND -> pending.addCommand(database, FloatArguments.inDecimal(command, argv));
      case JSON_COMMAND -> recordCommand(database, argv, RedisModule.JSON.redisName());
      case BLOOM_COMMAND -> recordCommand(database, argv, RedisModule.BLOOM.redisName());
      case REDIS_8_STREAM_COMMAND -> recordCommand(database, argv, Requirement.REDIS_8_STREAMS);
      case SKETCH -> keys.getFirst().sketch(argv);
      case TTL -> keys.getFirst().ttl();
      case FIELDS -> keys.getFirst().fields(fields, /* withValues= */ true);
      case FIELD_TTLS -> keys.getFirst().fields(fields, /* withValues= */ false);
      case POP -> keys.getFirst().pop(command.fullName(), argv);
      case NEW_GROUP -> keys.getFirst().newGroup(argv[3]);
      case STREAM -> streams.forEach(StreamRecords::write);
    }
  }

  private void recordCommand(int database, byte[][] argv, String requirement) {
    pending.require(requirement);
    pending.addCommand(database, argv);
  }

  /** A replica lacks the temporary keys of imports, as a backup does. */
  private static boolean namesImportKey(byte[][] argv) {
    for (byte[] argument : argv) {
      if (ImportKeys.isTemporary(argument)) {
        return true;
      }
    }
    return false;
  }

  private void recordStates() {
    for (KeyRecords key : keys) {
      if (!ImportKeys.isTemporary(key.key())) {
        key.state();
      }
    }
  }

  private void forgetCommand() {
    streams.forEach(StreamRecords::stopListening);
    streams.clear();
    keys = keys.isEmpty() ? keys : new ArrayList<>();
    fields = fields.isEmpty() ? fields : new ArrayList<>();
    replacement = null;
  }

  private void derive(Runnable records) {
    if (loss != null) {
      return;
    }
    try {
      records.run();
    } catch (PendingRecords.Lost e) {
      loss = String.valueOf(e.getMessage());
    } catch (RuntimeException e) {
      loss = "a change record could not be derived, which is a bug: " + e;
    }
  }

  /** Called after a command, a transaction, a script or a served client. */
  public void endItem() {
    if (recording) {
      endItem(true);
    }
  }

  private void endItem(boolean atomic) {
    if (!keys.isEmpty()) {
      derive(this::recordStates); // They have changed outside a command.
    }
    forgetCommand();
    pending.moveTo(encoded, atomic);
  }

  /** Called when the running item has been undone. */
  public void undone() {
    forgetCommand();
    pending.discard();
  }

  /** Called when a transaction across shards has been granted locks. */
  public void locked(TransactionId id) {
    if (recording) {
      add(Change.newBuilder().setLocked(id.toString()));
    }
  }

  /**
   * Called before a committed transaction's effects are replayed.
   *
   * @param others at its home, the other shards that have effects
   */
  public void beginPart(TransactionId id, Collection<ShardId> others) {
    if (recording) {
      endItem(false);
      addEncoded();
      part = TransactionPart.newBuilder().setTransaction(id.toString()).setHome(id.home().hex());
      part.addAllOthers(others.stream().map(ShardId::hex).toList());
    }
  }

  /** Called after those effects. */
  public void endPart() {
    TransactionPart.Builder ended = part;
    if (ended != null) {
      endSequence(ended);
      part = null;
      add(Change.newBuilder().setPart(ended));
    }
  }

  private void endSequence(TransactionPart.Builder running) {
    endItem(false);
    running.addCommands(encoded.take());
  }

  /** Called in a CHECK entry with the transactions that have commit records. */
  public void decided(Collection<TransactionId> ids) {
    if (recording) {
      ids.forEach(id -> add(Change.newBuilder().setDecided(id.toString())));
    }
  }

  /** Called when the source of a migration stops serving slots, and in a CHECK entry after that. */
  public void frozen(long migration, SlotSet slots) {
    if (recording && !slots.isEmpty()) {
      add(Change.newBuilder().setFrozen(batch(migration, slots)));
    }
  }

  /** Called when the destination starts to serve them. */
  public void arrived(long migration, SlotSet slots) {
    if (recording && !slots.isEmpty()) {
      add(Change.newBuilder().setArrived(batch(migration, slots)));
    }
  }

  private static SlotBatch.Builder batch(long migration, SlotSet slots) {
    return SlotBatch.newBuilder().setMigration(migration).setFirstSlot(slots.first());
  }

  private void add(Change.Builder change) {
    endItem(false);
    addEncoded();
    entry.addChanges(change);
  }

  private void addEncoded() {
    ByteString commands = encoded.take();
    if (!commands.isEmpty()) {
      entry.addChanges(Change.newBuilder().setCommands(commands));
    }
  }

  // ---------------------------------------------------------------- for the keyspace

  @Override
  public void modifying(Keyspace keyspace, byte[] key, Value value) {
    if (value instanceof StreamValue stream && stream.listener() == null) {
      streams.add(new StreamRecords(pending, keyspace.database(), key, stream));
      stream.listener(streams.getLast());
    }
  }

  @Override
  public void changed(Keyspace keyspace, byte[] key) {
    if (keys.isEmpty() || !keys.getLast().isFor(keyspace, key)) {
      keys.add(new KeyRecords(pending, keyspace, key));
    }
  }

  @Override
  public void fieldsChanged(List<byte[]> changed) {
    fields.addAll(changed);
  }

  @Override
  public void removed(Keyspace keyspace, byte[] key) {
    derive(() -> pending.add(keyspace.database(), "DEL", key));
  }

  @Override
  public void fieldsExpired(Keyspace keyspace, byte[] key, List<byte[]> expired) {
    derive(() -> pending.addVariadic(keyspace.database(), expired, "HDEL", key));
  }

  /** Redis cannot flush some slots of database 0, as a cluster client does at each node in turn. */
  @Override
  public boolean flushing(Keyspace keyspace) {
    TransactionPart.Builder running = part;
    boolean isSplit =
        keyspace.database() == Databases.FIRST && servedSlots.getAsInt() < HashSlot.COUNT;
    if (isSplit && running != null) {
      endSequence(running.setServedSlots(servedSlots.getAsInt()));
    } else if (isSplit && keyspace.size() > MAX_LISTED_KEYS) {
      loss = "one shard was flushed that had more than " + MAX_LISTED_KEYS + " keys";
    } else if (isSplit) {
      return true;
    } else if (keyspace.size() > 0) {
      derive(() -> pending.add(keyspace.database(), "FLUSHDB", "ASYNC"));
    }
    return false;
  }

  @Override
  public void swapped(int one, int other) {
    derive(() -> pending.add(Databases.FIRST, "SWAPDB", one, other));
  }

  @Override
  public void replaceCommand(Supplier<List<byte[]>> argv) {
    replacement = argv;
  }
}
