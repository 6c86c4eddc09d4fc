package io.flotilla.statemachine.commands.streams;

import com.dynatrace.hash4j.hashing.HashStream128;
import com.dynatrace.hash4j.hashing.HashValue128;
import com.dynatrace.hash4j.hashing.Hashing;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.StreamValue;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * The identity that IDMP or IDMPAUTO gives the message of an XADD.
 *
 * @param producer the producer's ID
 * @param iid the idempotent ID; null if it is to be derived from the content
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record IdempotentMessage(byte[] producer, byte @Nullable [] iid) {
  // Fixed keys, so that a message has the same ID in a cluster that was restored from a backup.
  private static final SipHash HIGH = new SipHash(0x69646d7061757430L, 0x6869676868616c66L);
  private static final SipHash LOW = new SipHash(0x69646d7061757431L, 0x6c6f772068616c66L);

  private static final int HASHED_BYTES_PER_STEP = 4;

  /** Whether the option and all its values start at this argument. */
  static boolean isAt(Arguments arguments, int index) {
    int more = arguments.count() - index - 1;
    return (more >= 1 && arguments.is(index, "IDMPAUTO"))
        || (more >= 2 && arguments.is(index, "IDMP"));
  }

  /** Parses the option at an index for which {@link #isAt} holds. */
  static IdempotentMessage at(Arguments arguments, int index) {
    boolean isAuto = arguments.is(index, "IDMPAUTO");
    byte[] producer = arguments.at(index + 1);
    byte[] iid = isAuto ? null : arguments.at(index + 2);
    if (producer.length == 0) {
      throw new CommandException(
          "ERR syntax error, "
              + (isAuto ? "IDMPAUTO" : "IDMP")
              + " requires a non-empty producer ID");
    }
    if (iid != null && iid.length == 0) {
      throw new CommandException("ERR syntax error, IDMP requires a non-empty idempotent ID");
    }
    return new IdempotentMessage(producer, iid);
  }

  /** The number of arguments that follow the option's name. */
  int valueCount() {
    return iid == null ? 1 : 2;
  }

  /** The given idempotent ID, or a 128-bit hash of the content that ignores the order of fields. */
  byte[] iidFor(ReadContext context, StreamValue stream, byte[][] fieldsAndValues) {
    if (iid != null) {
      return iid;
    }
    // A message that was added just before the level was raised must still be recognized.
    byte[] old = level3Hash(fieldsAndValues, context.meter());
    return context.featureLevel() < FeatureLevel.REDIS_IDMPAUTO
            || StreamProducerCommands.find(context, stream, producer, old) != null
        ? old
        : redisHash(fieldsAndValues);
  }

  /** Must equal Redis's, because idempotent IDs move with their streams in RDB files. */
  private static byte[] redisHash(byte[][] fieldsAndValues) {
    HashStream128 hasher = Hashing.xxh3_128().hashStream();
    long[] sums = new long[2];
    long[] masks = new long[2];
    for (int i = 0; i < fieldsAndValues.length; i += 2) {
      byte[] field = fieldsAndValues[i];
      HashValue128 pair =
          hasher
              .reset()
              .putBytes(field)
              .putLong(field.length)
              .putBytes(fieldsAndValues[i + 1])
              .get();
      long[] halves = {pair.getLeastSignificantBits(), pair.getMostSignificantBits()};
      for (int half = 0; half < 2; half++) {
        sums[half] += halves[half];
        masks[half] ^= Long.rotateLeft(halves[1 - half], 1);
      }
    }
    ByteBuffer hash = ByteBuffer.allocate(2 * Long.BYTES).order(ByteOrder.LITTLE_ENDIAN);
    return hash.putLong(sums[0] ^ masks[0]).putLong(sums[1] ^ masks[1]).array();
  }

  private static byte[] level3Hash(byte[][] fieldsAndValues, Meter meter) {
    long high = 0;
    long low = 0;
    for (int i = 0; i < fieldsAndValues.length; i += 2) {
      byte[] field = fieldsAndValues[i];
      byte[] value = fieldsAndValues[i + 1];
      meter.worked(
          2 * Meter.ELEMENT_STEPS + ((long) field.length + value.length) / HASHED_BYTES_PER_STEP);
      high += hash(HIGH, field, value);
      low += hash(LOW, field, value);
    }
    return ByteBuffer.allocate(2 * Long.BYTES).putLong(high).putLong(low).array();
  }

  private static long hash(SipHash hash, byte[] field, byte[] value) {
    return new SipHash(hash.k0(), hash.hash(field)).hash(value);
  }
}
