package io.flotilla.statemachine.command;

import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.keyspace.WriteListener;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Execution context of a write command: everything that a read may access, plus keyspace
 * modifications.
 *
 * <p>Validate everything before changing anything. An error after the first change would leave the
 * command half applied.
 *
 * <pre>{@code
 * ListValue list = context.modify(key, DataType.LIST);      // null if missing; throws WRONGTYPE
 * if (list == null) list = new ListValue(context.limits());
 * list.pushRight(element);
 * context.changed(key, list, NotificationClass.LIST, "rpush");     // stores, versions, notifies; deletes if empty
 * }</pre>
 */
public final class WriteContext extends ReadContext {
  private static final long TTL_BYTES = 24;

  private static final Reply WAITS = new Reply.Waits();

  private long padding;
  private boolean inTransaction;
  private @Nullable BlockingCondition pendingCondition;

  /** Creates a context for the commands of an entry that is being applied. */
  public WriteContext(
      Databases databases,
      EncodingLimits limits,
      DeterministicRandom random,
      int featureLevel,
      ScriptRunner scripts) {
    super(databases, limits, random, featureLevel, scripts);
  }

  /** Starts a command or a transaction. */
  public void begin(boolean transaction) {
    padding = 0;
    inTransaction = transaction;
  }

  @Override
  public boolean isInTransaction() {
    return inTransaction || super.isInTransaction();
  }

  @Override
  public Reply await(BlockingCondition condition) {
    if (isInTransaction()) {
      return condition.timeoutReply();
    }
    pendingCondition = condition;
    return WAITS;
  }

  /** Returns the blocking condition of the command that just returned {@link Reply.Waits}. */
  public BlockingCondition blockingCondition() {
    BlockingCondition last = pendingCondition;
    if (last == null) {
      throw new IllegalStateException("no command has blocked");
    }
    pendingCondition = null;
    return last;
  }

  /**
   * Records that a string is about to grow by this many bytes of padding, such as the zeros before
   * SETRANGE's offset.
   *
   * @throws CommandException if this exceeds the limit for one command or transaction
   */
  public void pad(long bytes) {
    padding += Math.max(0, bytes);
    if (padding > maxStringLength()) {
      throw CommandException.ofLimit(RedisErrors.STRING_TOO_LONG);
    }
  }

  /**
   * Reserves memory for a write that ends at byte {@code end} of a string. A string that must move
   * to a new array briefly exists twice, so its whole length is reserved in that case.
   */
  public void reserveString(StringValue string, long end) {
    long length = Math.max(end, string.length());
    meter().store(string.reallocatesWhenGrownTo(length) ? length : length - string.length());
  }

  /** Stores a value whose encoding has changed, but not its content or version. */
  public void reencoded(byte[] key, Value value) {
    keyspace().reencoded(key, value);
  }

  /**
   * Returns the value of a key for in-place modification, or null if it does not exist. Call {@link
   * #changed} afterward.
   */
  public <T extends Value> @Nullable T modify(byte[] key, DataType<T> type) {
    return keyspace().modify(key, type);
  }

  /** Returns a new value for a key that does not exist, which the command will modify. */
  public <T extends Value> T create(byte[] key, T empty) {
    WriteListener listener = databases().writeListener();
    if (listener != null) {
      listener.modifying(keyspace(), key, empty);
    }
    return empty;
  }

  /** Lets Redis replicas repeat this command, if the test says that they get the same result. */
  public void propagateIf(Arguments arguments, BooleanSupplier isReproducible) {
    propagateAs(() -> isReproducible.getAsBoolean() ? List.of(arguments.all()) : List.of());
  }

  /**
   * Gives the command that Redis replicas run in place of this one, if it changes a key. An empty
   * one selects the default.
   */
  public void propagateAs(Supplier<List<byte[]>> argv) {
    WriteListener listener = databases().writeListener();
    if (listener != null) {
      listener.replaceCommand(argv);
    }
  }

  /** Stores a changed or new value and keeps the TTL. Deletes an empty collection. */
  public void changed(byte[] key, Value value, NotificationClass eventClass, String event) {
    keyspace().changed(key, value, eventClass, event);
  }

  /** Like {@link #changed}, for a hash. The event names the fields that have changed. */
  public void fieldsChanged(byte[] key, HashValue hash, String event, List<byte[]> fields) {
    keyspace().changed(key, hash, NotificationClass.HASH, event, fields);
  }

  /** Emits an event on hash fields without changing the key. */
  public void notifyFieldEvent(String event, byte[] key, List<byte[]> fields) {
    keyspace().notifyEvent(NotificationClass.HASH, event, key, fields);
  }

  /**
   * Stores a changed or new non-empty value without a notification, and without aborting a WATCH.
   */
  public void changedSilently(byte[] key, Value value) {
    keyspace().changed(key, value);
  }

  /** Like {@link #changed}, for a stream's groups or counters, which a WATCH does not cover. */
  public void streamMetadataChanged(byte[] key, StreamValue stream, String event) {
    changedSilently(key, stream);
    notifyEvent(NotificationClass.STREAM, event, key);
    signalReady(key);
  }

  /** Retries the clients that are blocked on a key after {@link #changedSilently}. */
  public void signalReady(byte[] key) {
    keyspace().touched(key);
  }

  /** Replaces any existing value and clears the TTL. */
  public void put(byte[] key, Value value, NotificationClass eventClass, String event) {
    keyspace().put(key, value, eventClass, event);
  }

  /**
   * Replaces any existing value and sets this expiration time, in Unix milliseconds or {@link
   * Expirable#NEVER}. Emits no event for the TTL; a command that reports it calls {@link
   * #notifyEvent}.
   */
  public void put(
      byte[] key, Value value, long expiresAtMillis, NotificationClass eventClass, String event) {
    keyspace().put(key, value, expiresAtMillis, eventClass, event);
  }

  /** See {@link Keyspace#putSilently}; for commands whose events have another order. */
  public @Nullable DataType<?> putSilently(byte[] key, Value value, long expiresAtMillis) {
    return keyspace().putSilently(key, value, expiresAtMillis);
  }

  /** See {@link Keyspace#notifyReplaced}. */
  public void notifyReplaced(byte[] key, @Nullable DataType<?> replaced, Value value) {
    keyspace().notifyReplaced(key, replaced, value);
  }

  /**
   * Replaces any existing value with the events of RENAME, COPY and RESTORE. In Redis these delete
   * and recreate the key, so it always counts as new, and the events of the replacement come last.
   *
   * @param commandEvents emits the command's own events
   */
  public void recreate(byte[] key, Value value, long expiresAtMillis, Runnable commandEvents) {
    recreate(keyspace(), key, value, expiresAtMillis, commandEvents);
  }

  /** The same, in this keyspace. */
  public void recreate(
      Keyspace keyspace, byte[] key, Value value, long expiresAtMillis, Runnable commandEvents) {
    DataType<?> replaced = keyspace.putSilently(key, value, expiresAtMillis);
    if (replaced != null) {
      keyspace.notifyEvent(NotificationClass.NEW, "new", key);
    }
    commandEvents.run();
    keyspace.notifyReplaced(key, replaced, value);
  }

  /** Emits a keyspace event without changing the key. */
  public void notifyEvent(NotificationClass eventClass, String event, byte[] key) {
    keyspace().notifyEvent(eventClass, event, key);
  }

  /** Removes a key with the event {@code del}; returns whether it existed. */
  public boolean remove(byte[] key) {
    return keyspace().remove(key, NotificationClass.GENERIC, "del");
  }

  /**
   * Sets a key's expiration time in Unix milliseconds, with the event {@code expire}; returns
   * whether the key exists.
   */
  public boolean expireAt(byte[] key, long expiresAtMillis) {
    return keyspace().setExpiresAt(key, expiresAtMillis, "expire");
  }

  /**
   * Throws if the heap is full. A command without DENYOOM calls this before it adds about this many
   * bytes, because nothing else keeps it from filling the heap.
   */
  public void checkFree(long bytes) {
    if (featureLevel() >= FeatureLevel.CHECKED_GROWTH) {
      meter().checkFree(bytes);
    }
  }

  /**
   * Stops the command's script or transaction, which undoes what the command has changed so far.
   * Does nothing for a single command, whose reply must report the limit.
   */
  public void stopIfUndoable(Reply.Error limit) {
    if (isInTransaction() && featureLevel() >= FeatureLevel.WHOLE_REQUESTS) {
      throw CommandException.ofLimit(limit);
    }
  }

  /** Calls {@link #checkFree} for a TTL, unless the key has one. */
  public void checkFreeForTtl(byte[] key) {
    checkFree(expiresAtMillis(key) == Expirable.NEVER ? TTL_BYTES : 0);
  }

  /** Clears a key's TTL with the event {@code persist}; returns whether the key exists. */
  public boolean persist(byte[] key) {
    return keyspace().setExpiresAt(key, Expirable.NEVER, "persist");
  }

  /**
   * Removes a key without an event, as RENAME does, and returns its value, or null if it does not
   * exist.
   */
  public @Nullable Value take(byte[] key) {
    return keyspace().take(key);
  }
}
