package io.flotilla.statemachine.commands.hashes;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The parsing and the costs of field TTLs, for all commands that have them. */
final class FieldTtls {
  static final int SECOND = 1000;
  static final int MILLISECOND = 1;

  /** Bytes per expiration time in the table, excluding the field name. */
  private static final int EXPIRY_BYTES = 11;

  /** The steps for finding and changing one expiration time. */
  private static final int EXPIRY_STEPS = 48;

  private static final int MOVED_BYTES_PER_STEP = 512;

  /** The latest allowed expiration time of a field, in Unix milliseconds. Source: Redis. */
  private static final long MAX_EXPIRES_AT_MILLIS = 0xffff_ffff_ffffL >> 2;

  private static final Reply.Error NEGATIVE =
      new Reply.Error("ERR invalid expire time, must be >= 0");

  private FieldTtls() {}

  /**
   * Parses the time at this index and returns it in Unix milliseconds.
   *
   * @param unit {@link #SECOND} or {@link #MILLISECOND}
   * @param base the current time for a TTL, or 0 for a Unix time
   */
  static long expiresAt(Arguments arguments, int index, int unit, long base) {
    long time = arguments.integer(index);
    if (time < 0) {
      throw new CommandException(NEGATIVE);
    }
    if (time > MAX_EXPIRES_AT_MILLIS / unit || time * unit > MAX_EXPIRES_AT_MILLIS - base) {
      throw new CommandException(
          RedisErrors.invalidExpireTime(arguments.text(0).toLowerCase(Locale.ROOT)));
    }
    return time * unit + base;
  }

  /** Sets the expiration time of an existing field. */
  static void expireAt(WriteContext context, HashValue hash, byte[] field, long expiresAtMillis) {
    hash.expireAt(field, expiresAtMillis);
    reorder(context, hash, field);
  }

  /** Clears a field's TTL, and returns whether it had one. */
  static boolean persist(WriteContext context, HashValue hash, byte[] field) {
    boolean hadTtl = hash.persist(field);
    if (hadTtl) {
      reorder(context, hash, field);
    }
    return hadTtl;
  }

  private static void reorder(WriteContext context, HashValue hash, byte[] field) {
    if (context.featureLevel() >= FeatureLevel.REDIS_8_ENCODINGS && !hash.isLarge()) {
      context.meter().worked(hash.size() + hash.packedBytes() / MOVED_BYTES_PER_STEP);
      hash.orderByTtl(field);
    }
  }

  /** Reserves the work of finding these fields and their expiration times. */
  static void reserveLookups(ReadContext context, @Nullable HashValue hash, List<byte[]> fields) {
    HashCommands.reserveLookups(context, hash, fields.size());
    context.meter().work((long) EXPIRY_STEPS * fields.size());
  }

  /** Reserves the memory for the expiration times of these fields. */
  static void reserveStorage(ReadContext context, List<byte[]> fields) {
    context.meter().store(fields.stream().mapToLong(FieldTtls::storedBytes).sum());
  }

  /** Upper bound on the bytes for a field's expiration time. The table stores the name twice. */
  private static long storedBytes(byte[] field) {
    return (field.length + EXPIRY_BYTES) * 9L / 4;
  }
}
