package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Execution context of a read command: read-only access to values, the time, and the PRNG.
 *
 * <p>A type mismatch automatically aborts the command with Redis's WRONGTYPE. Returned values
 * belong to the keyspace and are valid until the command ends. A reply must contain only bytes that
 * no later command modifies in place.
 */
public sealed class ReadContext permits WriteContext {
  /** The most keys that one {@link #prefetch} covers. */
  public static final int PREFETCHED_KEYS = 32;

  private static final int EXPIRED_FIELD_STEPS = 64;

  private final Databases databases;
  private EncodingLimits limits;
  private final DeterministicRandom random;
  private final int featureLevel;
  private final ScriptRunner scripts;
  private final Meter meter = new Meter();
  private Scope scope = Scope.CLUSTER;
  private boolean inScript;
  private @Nullable SharedStreamReplies sharedStreamReplies;

  /**
   * Creates a context for commands on these databases. The caller sets their time before each
   * command.
   */
  public ReadContext(
      Databases databases,
      EncodingLimits limits,
      DeterministicRandom random,
      int featureLevel,
      ScriptRunner scripts) {
    this.databases = databases;
    this.limits = limits;
    this.random = random;
    this.featureLevel = featureLevel;
    this.scripts = scripts;
  }

  /**
   * Returns the value of a key, which must not be modified, or null if it does not exist. Fails
   * with WRONGTYPE if it has another type.
   */
  public final <T extends Value> @Nullable T read(byte[] key, DataType<T> type) {
    long skippedBefore = keyspace().expiredSkipped();
    try {
      return keyspace().read(key, type);
    } finally {
      chargeExpiredFields(skippedBefore);
    }
  }

  /**
   * Returns the value of a key of any type, which must not be modified, or null if it does not
   * exist.
   */
  public final @Nullable Value readAny(byte[] key) {
    long skippedBefore = keyspace().expiredSkipped();
    Value value = keyspace().readAny(key);
    chargeExpiredFields(skippedBefore);
    return value;
  }

  /** Like {@link #readAny}, but does not count as an access to the key. */
  public final @Nullable Value inspect(byte[] key) {
    long skippedBefore = keyspace().expiredSkipped();
    Value value = keyspace().inspect(key);
    chargeExpiredFields(skippedBefore);
    return value;
  }

  /** A read outside the log gets a copy of a hash from which its expired fields were removed. */
  private void chargeExpiredFields(long skippedBefore) {
    long fields = keyspace().expiredSkipped() - skippedBefore;
    if (fields > 0) {
      meter.worked(fields * EXPIRED_FIELD_STEPS);
    }
  }

  /** See {@link Keyspace#countLookup}. */
  public final void countLookup(byte[] key) {
    keyspace().countLookup(key);
  }

  /** Whether the key exists. */
  public final boolean exists(byte[] key) {
    return keyspace().exists(key);
  }

  /**
   * The expiration time of a key in Unix milliseconds; {@link
   * io.flotilla.statemachine.expiry.Expirable#NEVER} if none.
   */
  public final long expiresAtMillis(byte[] key) {
    return keyspace().expiresAtMillis(key);
  }

  /** The time of this command, Unix milliseconds; it does not advance while the command runs. */
  public final long nowMillis() {
    return keyspace().nowMillis();
  }

  /** The cluster's keyed hash, which orders the members of large collections. */
  public final SipHash hash() {
    return keyspace().hash();
  }

  /** The size limits of the compact encodings. */
  public final EncodingLimits limits() {
    return limits;
  }

  /** Sets the size limits of the compact encodings. */
  public final void limits(EncodingLimits value) {
    limits = value;
  }

  /** The PRNG. For write commands it gives the same results on all replicas. */
  public final DeterministicRandom random() {
    return random;
  }

  /**
   * The shard's {@link FeatureLevel}. A write command whose behavior has changed must keep the old
   * behavior below the level that introduced the new one.
   */
  public final int featureLevel() {
    return featureLevel;
  }

  /** The length that a string can grow to. */
  public final int maxStringLength() {
    return FeatureLevel.maxStringLength(featureLevel);
  }

  /** The meter with which a command reserves memory and work before using them. */
  public final Meter meter() {
    return meter;
  }

  /** The replies that blocked clients share while they are being served; null at any other time. */
  public final @Nullable SharedStreamReplies sharedStreamReplies() {
    return sharedStreamReplies;
  }

  /** Starts a pass over the blocked clients, or ends it if the argument is null. */
  public final void sharedStreamReplies(@Nullable SharedStreamReplies pass) {
    sharedStreamReplies = pass;
  }

  /** The script runner. */
  public final ScriptRunner scripts() {
    return scripts;
  }

  /**
   * Whether every replica runs the command, in which case it must not expose replica-local
   * information.
   */
  public final boolean isLogged() {
    return this instanceof WriteContext;
  }

  /** Sets whether a script is running. */
  public final void inScript(boolean on) {
    inScript = on;
  }

  /** Whether a script called the command. */
  public final boolean isInScript() {
    return inScript;
  }

  /**
   * Whether the command is part of a transaction or a script, where blocking commands do not block.
   */
  public boolean isInTransaction() {
    return inScript;
  }

  /**
   * Blocks the client of a command that found nothing. The command runs again when a key is ready,
   * and must not have modified any key. In a transaction, returns the timeout reply instead.
   *
   * @throws CommandException outside the log, because blocked clients are replicated state
   */
  public Reply await(BlockingCondition condition) {
    if (inScript) {
      return condition.timeoutReply();
    }
    throw new CommandException(
        new Reply.Error("ERR this read would wait, which only a leader lets"));
  }

  /** The selected database's keyspace, for commands that read many keys (KEYS, SCAN, DBSIZE). */
  public final Keyspace keyspace() {
    return databases.at(scope.database());
  }

  /** All databases, for the few commands that use another than the selected one. */
  public final Databases databases() {
    return databases;
  }

  /** The client's database and rules. */
  public final Scope scope() {
    return scope;
  }

  /** Sets the client's database and rules. */
  public final void scope(Scope value) {
    scope = value;
  }

  /** Prefetches the next keys from this position on. This affects only speed. */
  public void prefetch(Arguments arguments, int from) {
    byte[][] keys = new byte[Math.min(PREFETCHED_KEYS, arguments.count() - from)][];
    for (int i = 0; i < keys.length; i++) {
      keys[i] = arguments.at(from + i);
    }
    if (keys.length > 1) {
      keyspace().prefetch(keys, keys.length);
    }
  }
}
