package io.flotilla.statemachine.datatypes;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Consumer group of a stream: its read position, its consumers, and the entries delivered but not
 * yet acknowledged.
 *
 * <pre>
 *   pending       id → delivered(8) deliveries(8) consumer number(4)     {@link IdRecords}
 *   consumers     name → {@link StreamConsumer}, ordered by name, each with
 *     pending     the IDs that it owns                                   {@link IdRecords}
 * </pre>
 *
 * <p>A pending entry takes about 55 bytes in the two lists combined; Redis uses an allocation and
 * two radix tree paths. Consumers are numbered within the group so that the group's list can refer
 * to one in four bytes. A deleted consumer's number is reused. Numbers are not observable:
 * snapshots identify consumers by their rank in name order.
 *
 * <p>Invariant: an ID is in the group's list with a consumer's number if and only if it is in that
 * consumer's list.
 */
public final class StreamGroup {
  /** Value of the entries-read counter when it is unknown. */
  public static final long UNKNOWN = -1;

  /** Overhead of a consumer in bytes, excluding its name and pending entries. */
  public static final long CONSUMER_BYTES = 320;

  /** Bytes per pending entry in the group's and the consumer's lists combined. */
  public static final long PENDING_BYTES = 60;

  static final int PAYLOAD_BYTES = 20;

  private static final byte[] NO_PAYLOAD = {};

  /** Overhead of a group in bytes, excluding its name and consumers. */
  private static final long GROUP_BYTES = 384;

  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

  private final byte[] name;
  private final IdRecords pending;
  private final ConsumerGroupTotals totals;
  private final TreeMap<byte[], StreamConsumer> consumers = new TreeMap<>(Arrays::compareUnsigned);

  /** Consumers by number; null for a deleted consumer. */
  private final List<@Nullable StreamConsumer> byNumber = new ArrayList<>();

  /** Numbers of deleted consumers, available for reuse. */
  private final ArrayDeque<Integer> free = new ArrayDeque<>();

  private StreamId lastId;
  private long entriesRead;
  private long consumerNameBytes;

  StreamGroup(byte[] name, StreamId lastId, long entriesRead, ConsumerGroupTotals totals) {
    this(name, lastId, entriesRead, new IdRecords(PAYLOAD_BYTES), totals);
    addToTotals(1);
  }

  private StreamGroup(
      byte[] name,
      StreamId lastId,
      long entriesRead,
      IdRecords pending,
      ConsumerGroupTotals totals) {
    this.name = name;
    this.lastId = lastId;
    this.entriesRead = entriesRead;
    this.pending = pending;
    this.totals = totals;
  }

  /**
   * Adds this group to its stream's totals (1), or subtracts it (-1) before a change or removal.
   */
  void addToTotals(int sign) {
    long consumerBytes = CONSUMER_BYTES * consumers.size() + consumerNameBytes;
    long recordBytes = 2 * IdRecords.ID_BYTES + PAYLOAD_BYTES;
    totals.footprint +=
        sign * (GROUP_BYTES + name.length + consumerBytes + PENDING_BYTES * pending.size());
    totals.bytes += sign * (consumerNameBytes + recordBytes * pending.size());
    totals.weight += sign * (1 + consumers.size() + pending.size());
  }

  /** The name. It must not be modified. */
  public byte[] name() {
    return name;
  }

  /** The id of the last entry that was delivered. */
  public StreamId lastId() {
    return lastId;
  }

  /** Entries read out of all ever added to the stream, or {@link #UNKNOWN}. */
  public long entriesRead() {
    return entriesRead;
  }

  /** Sets the last delivered ID and the entries-read counter. */
  public void setReadPosition(StreamId id, long entries) {
    lastId = id;
    entriesRead = entries;
  }

  // ---------------------------------------------------------------- consumers

  /** The consumers, ordered by name. */
  public Collection<StreamConsumer> consumers() {
    return consumers.values();
  }

  /** The consumer of this name, or null. */
  public @Nullable StreamConsumer consumer(byte[] consumerName) {
    return consumers.get(consumerName);
  }

  /** Adds a consumer. The name must not be in use. */
  public StreamConsumer addConsumer(byte[] consumerName, long nowMillis) {
    Integer reused = free.poll();
    int number = reused == null ? byNumber.size() : reused;
    if (reused == null) {
      byNumber.add(null);
    }
    StreamConsumer consumer = new StreamConsumer(consumerName, number, new IdRecords(0));
    consumer.markSeen(nowMillis);
    byNumber.set(number, consumer);
    addToTotals(-1);
    consumers.put(consumerName, consumer);
    consumerNameBytes += consumerName.length;
    addToTotals(1);
    return consumer;
  }

  /** Removes a consumer with its pending entries. */
  public void remove(StreamConsumer consumer) {
    addToTotals(-1);
    IdRecords ids = consumer.pending;
    for (long at = ids.first(); at != IdRecords.NO_LOCATION; at = ids.next(at)) {
      pending.remove(ids.id(at));
    }
    consumers.remove(consumer.name);
    byNumber.set(consumer.number, null);
    free.add(consumer.number);
    consumerNameBytes -= consumer.name.length;
    addToTotals(1);
  }

  private StreamConsumer numbered(int number) {
    StreamConsumer consumer = byNumber.get(number);
    if (consumer == null) {
      throw new AssertionError(
          "pending entry belongs to consumer " + number + ", which was deleted");
    }
    return consumer;
  }

  // ---------------------------------------------------------------- pending entries

  /** The number of pending entries. */
  public long pendingCount() {
    return pending.size();
  }

  /** The pending entry of this id, or null. */
  public @Nullable PendingEntry pending(StreamId id) {
    return at(pending.find(id));
  }

  /** The first pending entry with an ID greater than or equal to this one, or null. */
  public @Nullable PendingEntry pendingFrom(StreamId from) {
    return at(pending.ceiling(from));
  }

  /** The last pending entry, or null. */
  public @Nullable PendingEntry lastPending() {
    return at(pending.last());
  }

  private @Nullable PendingEntry at(long location) {
    if (location == IdRecords.NO_LOCATION) {
      return null;
    }
    Leaf leaf = pending.leaf(location);
    int payload = pending.payloadAt(leaf, location);
    return new PendingEntry(
        pending.id(location),
        (long) LONG.get(leaf.array, payload),
        (long) LONG.get(leaf.array, payload + 8),
        numbered((int) INT.get(leaf.array, payload + 16)));
  }

  /** Makes an entry pending for this consumer, replacing any previous owner. */
  public void putPending(
      StreamId id, long deliveredMillis, long deliveries, StreamConsumer consumer) {
    PendingEntry before = pending(id);
    if (before == null || before.consumer().number != consumer.number) {
      if (before != null) {
        before.consumer().pending.remove(id);
      }
      consumer.pending.put(id, NO_PAYLOAD);
    }
    byte[] payload = new byte[PAYLOAD_BYTES];
    LONG.set(payload, 0, deliveredMillis);
    LONG.set(payload, 8, deliveries);
    INT.set(payload, 16, consumer.number);
    addToTotals(-1);
    pending.put(id, payload);
    addToTotals(1);
  }

  /** Removes an entry from the pending lists. Returns whether it was pending. */
  public boolean removePending(StreamId id) {
    PendingEntry before = pending(id);
    if (before == null) {
      return false;
    }
    before.consumer().pending.remove(id);
    addToTotals(-1);
    pending.remove(id);
    addToTotals(1);
    return true;
  }

  // ---------------------------------------------------------------- as part of a stream

  /** The list of all pending entries. */
  IdRecords records() {
    return pending;
  }

  /** The rank of each consumer, by its number. */
  int[] ranks() {
    int[] ranks = new int[byNumber.size()];
    int rank = 0;
    for (StreamConsumer consumer : consumers.values()) {
      ranks[consumer.number] = rank++;
    }
    return ranks;
  }

  /** The number of the consumer in a record's payload. */
  static int consumerNumber(byte[] array, int payloadAt) {
    return (int) INT.get(array, payloadAt + 16);
  }

  StreamGroup copy(ConsumerGroupTotals copyTotals) {
    StreamGroup copy = new StreamGroup(name, lastId, entriesRead, pending.copy(), copyTotals);
    for (StreamConsumer consumer : byNumber) {
      StreamConsumer copied = consumer == null ? null : consumer.copy();
      copy.byNumber.add(copied);
      if (copied != null) {
        copy.consumers.put(copied.name, copied);
      }
    }
    copy.free.addAll(free);
    copy.consumerNameBytes = consumerNameBytes;
    copy.addToTotals(1);
    return copy;
  }

  /** Checks the invariants; for tests. */
  void validate() {
    pending.validate();
    long owned = 0;
    for (StreamConsumer consumer : consumers.values()) {
      IdRecords ids = consumer.pending;
      ids.validate();
      owned += ids.size();
      LeafSequence.check(
          numbered(consumer.number).equals(consumer),
          "consumer number maps to a different consumer");
      for (long at = ids.first(); at != IdRecords.NO_LOCATION; at = ids.next(at)) {
        PendingEntry entry = pending(ids.id(at));
        LeafSequence.check(
            entry != null && entry.consumer().equals(consumer),
            "consumer lists an ID that it does not own");
      }
    }
    LeafSequence.check(owned == pending.size(), "pending ID has no consumer");
  }
}
