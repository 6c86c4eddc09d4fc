package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * What a reading command may touch: values that it must not change, the time, and dice.
 *
 * <p>A wrong type ends the command by itself with Redis's WRONGTYPE. Values given out belong to the
 * keyspace and are valid until the command ends; what goes into a reply must be bytes that no later
 * command changes in place.
 */
public sealed class ReadContext permits WriteContext {
  private static final int EXPIRED_FIELD_STEPS = 64;

  final Keyspace keyspace;
  private final EncodingLimits limits;
  private final Dice dice;
  private final int featureLevel;
  private final Scripts scripts;
  private final Meter meter = new Meter();
  private boolean inScript;
  private @Nullable FanOut fanOut;

  /** A context for commands on this keyspace, whose time the caller sets before each. */
  public ReadContext(
      Keyspace keyspace, EncodingLimits limits, Dice dice, int featureLevel, Scripts scripts) {
    this.keyspace = keyspace;
    this.limits = limits;
    this.dice = dice;
    this.featureLevel = featureLevel;
    this.scripts = scripts;
  }

  /**
   * The value of a key, not to be changed, or null where there is none; WRONGTYPE if it is of
   * another type.
   */
  public final <T extends Value> @Nullable T read(byte[] key, DataType<T> type) {
    long skippedBefore = keyspace.expiredSkipped();
    try {
      return keyspace.read(key, type);
    } finally {
      chargeExpiredFields(skippedBefore);
    }
  }

  /** The value of a key whatever its type, not to be changed, or null where there is none. */
  public final @Nullable Value readAny(byte[] key) {
    long skippedBefore = keyspace.expiredSkipped();
    Value value = keyspace.readAny(key);
    chargeExpiredFields(skippedBefore);
    return value;
  }

  /** The same for a look that does not count as a use of the key. */
  public final @Nullable Value inspect(byte[] key) {
    long skippedBefore = keyspace.expiredSkipped();
    Value value = keyspace.inspect(key);
    chargeExpiredFields(skippedBefore);
    return value;
  }

  /** A read outside the log gets a copy of a hash from which its expired fields were removed. */
  private void chargeExpiredFields(long skippedBefore) {
    long fields = keyspace.expiredSkipped() - skippedBefore;
    if (fields > 0) {
      meter.worked(fields * EXPIRED_FIELD_STEPS);
    }
  }

  /** Whether the key exists. */
  public final boolean exists(byte[] key) {
    return keyspace.exists(key);
  }

  /**
   * The deadline of a key in Unix milliseconds; {@link
   * io.flotilla.statemachine.expiry.Expirable#NEVER} if none.
   */
  public final long deadlineMillis(byte[] key) {
    return keyspace.deadlineMillis(key);
  }

  /** The time of this command, Unix milliseconds; it does not advance while the command runs. */
  public final long nowMillis() {
    return keyspace.nowMillis();
  }

  /** The cluster's keyed hash, which orders the members of large collections. */
  public final SipHash hash() {
    return keyspace.hash();
  }

  /** Up to which sizes values stay compact. */
  public final EncodingLimits limits() {
    return limits;
  }

  /** Chance, alike on all replicas where the command writes. */
  public final Dice dice() {
    return dice;
  }

  /**
   * The {@link FeatureLevel} of the shard: a command that changes data, and means more than it once
   * did, must mean the old thing below the level that brought the new one.
   */
  public final int featureLevel() {
    return featureLevel;
  }

  /** Where a command reserves memory and work before it uses them. */
  public final Meter meter() {
    return meter;
  }

  /** What blocked clients share while they are being served; null at any other time. */
  public final @Nullable FanOut fanOut() {
    return fanOut;
  }

  /** A pass over the blocked clients begins, or with null ends. */
  public final void fanOut(@Nullable FanOut pass) {
    fanOut = pass;
  }

  /** What runs scripts. */
  public final Scripts scripts() {
    return scripts;
  }

  /** Whether every replica runs the command, so that it must not tell what only this one knows. */
  public final boolean isLogged() {
    return this instanceof WriteContext;
  }

  /** The command runs others from now on, or has ended that. */
  public final void inScript(boolean on) {
    inScript = on;
  }

  /**
   * Whether the command is one of a transaction or a script: there a command that would block does
   * not.
   */
  public boolean isInTransaction() {
    return inScript;
  }

  /**
   * The end of a command that found nothing and lets its client wait: it is run again when there is
   * something, and until then must have left the keys as they were. Within a transaction it is as
   * if the time were over.
   *
   * @throws CommandException outside of the log, for whoever waits is replicated state
   */
  public Reply await(Wait wait) {
    if (inScript) {
      return wait.otherwise();
    }
    throw new CommandException(
        new Reply.Error("ERR this read would wait, which only a leader lets"));
  }

  /** All keys, for the commands that look at many (KEYS, SCAN, DBSIZE); reading only. */
  public final Keyspace keyspace() {
    return keyspace;
  }
}
