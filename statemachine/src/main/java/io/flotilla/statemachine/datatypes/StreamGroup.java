package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.RegionPadding;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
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
 * <p>An entry that XNACK released has the consumer number {@link #RELEASED}, and its release number
 * in place of the delivery time. A group with such entries has a {@link ClaimOrder}.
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

  /** The consumer number, and the rank in snapshots, of an entry without an owner. */
  static final int RELEASED = -1;

  private static final byte[] NO_PAYLOAD = {};

  /** Overhead of a group in bytes, excluding its name and consumers. */
  private static final long GROUP_BYTES = 384;

  /** The heap of this object, its entry among the groups, its empty trees and its name's header. */
  private static final long GROUP_HEAP_BYTES = 264;

  /** The same for a consumer, with its two tree nodes and an empty list. */
  private static final long CONSUMER_HEAP_BYTES = 160 + LeafSequence.ROOT_HEAP_BYTES;

  /** The first branch and leaf of a consumer's list, with their free space. */
  private static final long FIRST_LEAF_HEAP_BYTES =
      LeafSequence.BRANCH_HEAP_BYTES + LeafSequence.LEAF_HEAP_BYTES + 48;

  /** An ID in a consumer's list, whose leaves hold 512 bytes on average or more. */
  private static final long OWNED_ID_HEAP_BYTES = 21;

  private static final long FREE_NUMBER_HEAP_BYTES = 16;

  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

  private final byte[] name;
  private final IdRecords pending;
  private final ConsumerGroupTotals totals;

  /** The consumers' numbers by name. */
  private final CopyOnWriteTree<byte[], Integer> consumers;

  private final CopyOnWriteTree<Integer, StreamConsumer> byNumber;

  /** Immutable stack of the numbers of deleted consumers, available for reuse. */
  private record FreeNumber(int number, @Nullable FreeNumber next) {}

  private @Nullable FreeNumber free;
  private @Nullable ClaimOrder claimOrder;
  private StreamId lastId;
  private long entriesRead;
  private long consumerNameBytes;
  private int freeCount;

  /** Of its own name and those of its consumers. */
  private RegionPadding namePadding;

  StreamGroup(byte[] name, StreamId lastId, long entriesRead, ConsumerGroupTotals totals) {
    this.name = name;
    this.lastId = lastId;
    this.entriesRead = entriesRead;
    this.totals = totals;
    namePadding = RegionPadding.ofArray(name.length);
    pending = new IdRecords(PAYLOAD_BYTES);
    consumers = new CopyOnWriteTree<>(Arrays::compareUnsigned);
    byNumber = new CopyOnWriteTree<>(Integer::compare);
    addToTotals(1);
  }

  private StreamGroup(StreamGroup original, ConsumerGroupTotals totals) {
    this.totals = totals;
    name = original.name;
    lastId = original.lastId;
    entriesRead = original.entriesRead;
    pending = original.pending.copy();
    consumers = original.consumers.copy();
    byNumber = original.byNumber.copy();
    free = original.free;
    freeCount = original.freeCount;
    namePadding = original.namePadding;
    claimOrder = original.claimOrder == null ? null : original.claimOrder.copy();
    consumerNameBytes = original.consumerNameBytes;
    addToTotals(1);
  }

  /**
   * Adds this group to its stream's totals (1), or subtracts it (-1) before a change or removal.
   */
  void addToTotals(int sign) {
    long consumerBytes = CONSUMER_BYTES * consumers.size() + consumerNameBytes;
    long recordBytes = 2 * IdRecords.ID_BYTES + PAYLOAD_BYTES;
    totals.footprint +=
        sign * (GROUP_BYTES + name.length + consumerBytes + bytesPerPending() * pending.size());
    totals.released += sign * releasedCount();
    totals.bytes += sign * (consumerNameBytes + recordBytes * pending.size());
    totals.weight += sign * (1 + consumers.size() + pending.size());
    totals.heap.add(heapBytes(), namePadding, sign);
  }

  private long heapBytes() {
    return GROUP_HEAP_BYTES
        + name.length
        + pending.leaves().heapBytes()
        + CONSUMER_HEAP_BYTES * consumers.size()
        + consumerNameBytes
        + FIRST_LEAF_HEAP_BYTES * Math.min(consumers.size(), pending.size())
        + (OWNED_ID_HEAP_BYTES + (claimOrder == null ? 0 : ClaimOrder.ENTRY_BYTES)) * pending.size()
        + FREE_NUMBER_HEAP_BYTES * freeCount;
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
    if (totals.listener != null) {
      totals.listener.positionChanged(this);
    }
  }

  // ---------------------------------------------------------------- consumers

  /** The consumers, ordered by name. Copies may share them, so they must not be modified. */
  public Collection<StreamConsumer> consumers() {
    return consumers.view((consumerName, number) -> numbered(number));
  }

  /** The consumer of this name, or null. It may be modified until the stream is next copied. */
  public @Nullable StreamConsumer consumer(byte[] consumerName) {
    Integer number = consumers.get(consumerName);
    return number == null ? null : writable(number);
  }

  /** Adds a consumer. The name must not be in use. */
  public StreamConsumer addConsumer(byte[] consumerName, long nowMillis) {
    int number = free == null ? byNumber.size() : free.number;
    StreamConsumer consumer = new StreamConsumer(consumerName, number, new IdRecords(0));
    consumer.markSeen(nowMillis);
    byNumber.put(number, consumer);
    addToTotals(-1);
    consumers.put(consumerName, number);
    consumerNameBytes += consumerName.length;
    namePadding = namePadding.plusArray(consumerName.length, 1);
    if (free != null) {
      free = free.next;
      freeCount--;
    }
    addToTotals(1);
    if (totals.listener != null) {
      totals.listener.consumerAdded(this, consumerName);
    }
    return consumer;
  }

  /** Removes a consumer with its pending entries. */
  public void remove(StreamConsumer consumer) {
    addToTotals(-1);
    IdRecords ids = consumer.pending;
    for (long at = ids.first(); at != IdRecords.NO_LOCATION; at = ids.next(at)) {
      StreamId id = ids.id(at);
      if (claimOrder != null) {
        claimOrder.remove(claimKey(pending.find(id)));
      }
      pending.remove(id);
    }
    consumers.remove(consumer.name);
    byNumber.remove(consumer.number);
    free = new FreeNumber(consumer.number, free);
    freeCount++;
    consumerNameBytes -= consumer.name.length;
    namePadding = namePadding.plusArray(consumer.name.length, -1);
    addToTotals(1);
  }

  private StreamConsumer writable(int number) {
    return byNumber.writable(number, StreamConsumer::copyOfShared);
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
    int number = consumerNumber(leaf.array, payload);
    return new PendingEntry(
        pending.id(location),
        number == RELEASED ? 0 : (long) LONG.get(leaf.array, payload),
        (long) LONG.get(leaf.array, payload + 8),
        number == RELEASED ? null : numbered(number));
  }

  /** Makes an entry pending for this consumer, replacing any previous owner. */
  public void putPending(
      StreamId id, long deliveredMillis, long deliveries, StreamConsumer consumer) {
    put(id, deliveredMillis, deliveries, consumer.number);
    if (totals.listener != null) {
      totals.listener.pendingChanged(this, id);
    }
  }

  /** Makes an entry pending without an owner, as the last of the released entries. */
  public void release(StreamId id, long deliveries) {
    ClaimOrder order = claimOrder();
    keep(order);
    put(id, order.nextReleaseNumber(), deliveries, RELEASED);
  }

  /** Writes an entry's record, with a delivery time or a release number as its rank. */
  void put(StreamId id, long rank, long deliveries, int number) {
    addToTotals(-1);
    long before = pending.find(id);
    int numberBefore = before == IdRecords.NO_LOCATION ? RELEASED : numberAt(before);
    if (numberBefore != number && numberBefore != RELEASED) {
      writable(numberBefore).pending.remove(id);
    }
    if (numberBefore != number && number != RELEASED) {
      writable(number).pending.put(id, NO_PAYLOAD);
    }
    if (claimOrder != null) {
      if (before != IdRecords.NO_LOCATION) {
        claimOrder.remove(claimKey(before));
      }
      claimOrder.add(new ClaimOrder.Key(number == RELEASED, rank, id.ms(), id.seq()));
    }
    byte[] payload = new byte[PAYLOAD_BYTES];
    LONG.set(payload, 0, rank);
    LONG.set(payload, 8, deliveries);
    INT.set(payload, 16, number);
    pending.put(id, payload);
    addToTotals(1);
  }

  /** Removes an entry from the pending lists. Returns whether it was pending. */
  public boolean removePending(StreamId id) {
    long location = pending.find(id);
    if (location == IdRecords.NO_LOCATION) {
      return false;
    }
    addToTotals(-1);
    int number = numberAt(location);
    if (number != RELEASED) {
      writable(number).pending.remove(id);
    }
    if (claimOrder != null) {
      claimOrder.remove(claimKey(location));
    }
    pending.remove(id);
    addToTotals(1);
    if (totals.listener != null) {
      totals.listener.pendingChanged(this, id);
    }
    return true;
  }

  private int numberAt(long location) {
    Leaf leaf = pending.leaf(location);
    return consumerNumber(leaf.array, pending.payloadAt(leaf, location));
  }

  // ---------------------------------------------------------------- claim order

  /** Whether the group maintains a {@link ClaimOrder}. This is replicated state. */
  public boolean hasClaimOrder() {
    return claimOrder != null;
  }

  /** The memory that each pending entry takes in this group. */
  public long bytesPerPending() {
    return PENDING_BYTES + (claimOrder == null ? 0 : ClaimOrder.ENTRY_BYTES);
  }

  /** The group's claim order. If it has none, builds one without changing the group. */
  public ClaimOrder claimOrder() {
    if (claimOrder != null) {
      return claimOrder;
    }
    ClaimOrder built = new ClaimOrder();
    for (long at = pending.first(); at != IdRecords.NO_LOCATION; at = pending.next(at)) {
      built.add(claimKey(at));
    }
    return built;
  }

  /** Maintains the result of {@link #claimOrder} from now on. No entry may have changed since. */
  public void keep(ClaimOrder order) {
    addToTotals(-1);
    claimOrder = order;
    addToTotals(1);
  }

  private ClaimOrder.Key claimKey(long location) {
    Leaf leaf = pending.leaf(location);
    long rank = (long) LONG.get(leaf.array, pending.payloadAt(leaf, location));
    StreamId id = pending.id(location);
    return new ClaimOrder.Key(numberAt(location) == RELEASED, rank, id.ms(), id.seq());
  }

  /** The number of pending entries without an owner. */
  public long releasedCount() {
    return claimOrder == null ? 0 : claimOrder.releasedCount();
  }

  /** The pending entries without an owner, in the order of their release. */
  public List<PendingEntry> released() {
    List<PendingEntry> released = new ArrayList<>();
    if (releasedCount() > 0) {
      claimOrder()
          .visit(id -> {
            released.add(Objects.requireNonNull(pending(id)));
            return released.size() < releasedCount();
          });
    }
    return released;
  }

  /** The consumer that receives entries which need an owner: the first, or else a new one. */
  public StreamConsumer fallbackOwner() {
    return consumers.isEmpty()
        ? addConsumer(Ascii.bytes("released"), 0)
        : Objects.requireNonNull(consumer(consumers.firstKey()));
  }

  // ---------------------------------------------------------------- as part of a stream

  /** The list of all pending entries. */
  IdRecords records() {
    return pending;
  }

  /** The rank of each consumer, by its number. */
  int[] ranks() {
    int[] ranks = new int[byNumber.isEmpty() ? 0 : byNumber.lastKey() + 1];
    int rank = 0;
    for (StreamConsumer consumer : consumers()) {
      ranks[consumer.number] = rank++;
    }
    return ranks;
  }

  /** The number of the consumer in a record's payload. */
  static int consumerNumber(byte[] array, int payloadAt) {
    return (int) INT.get(array, payloadAt + 16);
  }

  StreamGroup copy(ConsumerGroupTotals copyTotals) {
    return new StreamGroup(this, copyTotals);
  }

  /** Checks the invariants; for tests. */
  void validate() {
    pending.validate();
    long owned = 0;
    for (StreamConsumer consumer : consumers()) {
      IdRecords ids = consumer.pending;
      ids.validate();
      owned += ids.size();
      LeafSequence.check(
          numbered(consumer.number).equals(consumer),
          "consumer number maps to a different consumer");
      for (long at = ids.first(); at != IdRecords.NO_LOCATION; at = ids.next(at)) {
        PendingEntry entry = pending(ids.id(at));
        LeafSequence.check(
            entry != null && consumer.equals(entry.consumer()),
            "consumer lists an ID that it does not own");
      }
    }
    LeafSequence.check(owned + releasedCount() == pending.size(), "pending ID has no consumer");
    LeafSequence.check(
        claimOrder == null || claimOrder.size() == pending.size(), "claim order is out of date");
  }
}
