package io.flotilla.node.rdbimport;

import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import io.flotilla.statemachine.datatypes.PendingEntry;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;

/**
 * A 32-byte digest of a value's content that is independent of its encoding and origin (RESTORE,
 * commands or a file).
 *
 * <p>Ordered elements are digested in order; for members and fields, whose order is irrelevant, the
 * individual digests are summed. The last-seen times of stream consumers are excluded, because
 * other servers do not replicate them exactly. So are its producers, which expire.
 */
final class ValueFingerprint {
  private static final byte[] HLL_MAGIC = {'H', 'Y', 'L', 'L'};
  private static final int HLL_HEADER_BYTES = 16;

  private final MessageDigest digest = sha256();
  private final MessageDigest elementDigest = sha256();
  private final boolean asReplicated;
  private long sum;
  private long otherSum;
  private long count;

  private ValueFingerprint(boolean asReplicated) {
    this.asReplicated = asReplicated;
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }

  /** Returns the fingerprint of a value. */
  static byte[] of(Value value) {
    return of(value, 0, false);
  }

  /**
   * Returns the fingerprint that a value will have at a later time, when hash fields have expired.
   * It is empty if no field will remain.
   *
   * @param asReplicated whether to omit a stream's delivery times and greatest deleted ID, which a
   *     Redis replica does not receive exactly
   */
  static byte[] of(Value value, long horizonMillis, boolean asReplicated) {
    ValueFingerprint fingerprint = new ValueFingerprint(asReplicated);
    byte[] bytes = fingerprint.digest(value, horizonMillis);
    return value instanceof HashValue && fingerprint.count == 0 ? new byte[0] : bytes;
  }

  private byte[] digest(Value value, long horizonMillis) {
    add(digest, ImportBatch.arg(value.type().toString()));
    switch (value) {
      case StringValue string -> string(string);
      case ListValue list -> list.forEach(element -> add(digest, element));
      case SetValue set ->
          set.forEach(member -> {
            add(elementDigest, member);
            addUnordered();
          });
      case SortedSetValue set ->
          set.forEach((member, score) -> {
            add(elementDigest, member);
            add(elementDigest, score == 0 ? 0 : Double.doubleToLongBits(score));
            addUnordered();
          });
      case HashValue hash ->
          hash.forEach((field, content) -> {
            long expiresAtMillis = hash.expiresAtMillis(field);
            if (expiresAtMillis == Expirable.NEVER || expiresAtMillis > horizonMillis) {
              add(elementDigest, field);
              add(elementDigest, content);
              add(elementDigest, expiresAtMillis);
              addUnordered();
            }
          });
      case StreamValue stream -> stream(stream);
      case ModuleValue module -> module.writeFingerprint(new ModuleFields());
    }
    add(digest, count);
    add(digest, sum);
    add(digest, otherSum);
    return digest.digest();
  }

  private final class ModuleFields implements ModuleWriter {
    @Override
    public void writeInteger(long value) {
      add(digest, value);
    }

    @Override
    public void writeDouble(double value) {
      add(digest, Double.doubleToLongBits(value));
    }

    @Override
    public void beginString(long length) {
      add(digest, length);
    }

    @Override
    public void writeStringPart(byte[] array, int from, int length) {
      digest.update(array, from, length);
    }
  }

  /** PFCOUNT changes a HyperLogLog's cached count even at a replica. */
  private void string(StringValue string) {
    int from = 0;
    if (asReplicated
        && string.length() >= HLL_HEADER_BYTES
        && Arrays.equals(string.range(0, HLL_MAGIC.length), HLL_MAGIC)) {
      string.forEachRun(0, HLL_HEADER_BYTES - Long.BYTES, digest::update);
      from = HLL_HEADER_BYTES;
    }
    string.forEachRun(from, string.length(), digest::update);
  }

  private void addUnordered() {
    ByteBuffer bytes = ByteBuffer.wrap(elementDigest.digest());
    sum += bytes.getLong();
    otherSum += bytes.getLong();
    count++;
  }

  private void stream(StreamValue stream) {
    add(digest, stream.lastId());
    add(digest, asReplicated ? StreamId.MIN : stream.maxDeletedId());
    add(digest, stream.entriesAdded());
    stream.range(
        StreamId.MIN,
        StreamId.MAX,
        (id, fieldsAndValues) -> {
          add(digest, id);
          add(digest, fieldsAndValues.length);
          for (byte[] each : fieldsAndValues) {
            add(digest, each);
          }
          return true;
        });
    for (StreamGroup group : stream.groups()) {
      group(group);
    }
  }

  private void group(StreamGroup group) {
    add(elementDigest, group.name());
    add(elementDigest, group.lastId());
    add(elementDigest, group.entriesRead());
    addUnordered();
    for (StreamConsumer consumer : group.consumers()) {
      add(elementDigest, group.name());
      add(elementDigest, consumer.name());
      addUnordered();
    }
    PendingEntry entry = group.pendingFrom(StreamId.MIN);
    while (entry != null) {
      add(elementDigest, group.name());
      add(elementDigest, entry.consumerName());
      add(elementDigest, entry.id());
      add(elementDigest, asReplicated ? 0 : entry.deliveredMillis());
      add(elementDigest, entry.deliveries());
      addUnordered();
      StreamId next = entry.id().next();
      entry = next == null ? null : group.pendingFrom(next);
    }
  }

  private static void add(MessageDigest target, StreamId id) {
    add(target, id.ms());
    add(target, id.seq());
  }

  private static void add(MessageDigest target, long number) {
    target.update(ByteBuffer.allocate(Long.BYTES).putLong(0, number));
  }

  private static void add(MessageDigest target, byte[] bytes) {
    add(target, bytes.length);
    target.update(bytes);
  }
}
