package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.RegionPadding;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The state of idempotent XADD for one stream: the messages that each producer added recently, the
 * limits on them, and two counters.
 *
 * <p>A message expires {@link #durationSeconds} after the time in its entry's ID, and a producer
 * has at most {@link #maxSize} messages. Expired messages are ignored at once and removed by later
 * writes ({@link #removeExpired}); until then they count as used memory.
 *
 * <p>Invariant: every producer has a message, and {@code all} holds the messages of all producers.
 *
 * <p>Names can be long and are metered once each, so no method looks one up for every message.
 */
public final class StreamProducers {
  /** Redis's default for both limits. */
  public static final int DEFAULT_LIMIT = 100;

  /** The greatest {@link #durationSeconds}: one day. */
  public static final int MAX_DURATION_SECONDS = 86_400;

  /** The greatest {@link #maxSize}. */
  public static final int MAX_SIZE = 10_000;

  /** Overhead in bytes of this object, of a producer and of a message, excluding their names. */
  public static final long OVERHEAD_BYTES = 208;

  /**
   * A message that a producer added.
   *
   * @param producer the producer's ID
   * @param iid the message's idempotent ID, unique for that producer
   * @param id the ID of its entry, which may have been deleted since
   * @param run grows whenever a producer's messages are recorded out of ID order
   */
  @SuppressWarnings("ArrayRecordComponent") // compared only with comparators
  public record Message(byte[] producer, byte[] iid, StreamId id, long run) {}

  /** The order in which a full producer forgets its messages. */
  public enum Order {
    /** By entry ID, below feature level 4. */
    BY_ID,
    AS_RECORDED
  }

  /** Numbers of producers and messages. */
  public record Counts(long producers, long messages) {}

  private static final Comparator<byte[]> BY_BYTES = Arrays::compareUnsigned;

  private static final Comparator<Message> OLDEST_FIRST =
      Comparator.comparing(Message::id)
          .thenComparing(Message::producer, Arrays::compareUnsigned)
          .thenComparing(Message::iid, Arrays::compareUnsigned);

  private static final Comparator<Message> FIRST_RECORDED =
      Comparator.comparingLong(Message::run).thenComparing(OLDEST_FIRST);

  private static final class Producer {
    /** Unique in the stream, and cheaper to compare than the name. */
    final Long number;

    final byte[] name;
    final CopyOnWriteTree<byte[], Message> byIid;
    final CopyOnWriteTree<Message, Message> oldestFirst;

    Producer(long number, byte[] name) {
      this.number = number;
      this.name = name;
      byIid = new CopyOnWriteTree<>(BY_BYTES);
      oldestFirst = new CopyOnWriteTree<>(FIRST_RECORDED);
    }

    Producer(Producer original) {
      number = original.number;
      name = original.name;
      byIid = original.byIid.copyOfShared();
      oldestFirst = original.oldestFirst.copyOfShared();
    }
  }

  /** The producers' numbers by name. */
  private final CopyOnWriteTree<byte[], Long> producers;

  private final CopyOnWriteTree<Long, Producer> byNumber;

  /** Each message with the number of its producer. */
  private final CopyOnWriteTree<Message, Long> all;

  private int durationSeconds;
  private int maxSize;
  private long added;
  private long duplicates;
  private long nameBytes;
  private RegionPadding namePadding = RegionPadding.NONE;
  private long nextProducerNumber;

  /** Creates the state without messages. Limits outside their ranges are clamped. */
  public StreamProducers(long durationSeconds, long maxSize) {
    this.durationSeconds = Math.clamp(durationSeconds, 1, MAX_DURATION_SECONDS);
    this.maxSize = Math.clamp(maxSize, 1, MAX_SIZE);
    producers = new CopyOnWriteTree<>(BY_BYTES);
    byNumber = new CopyOnWriteTree<>(Long::compare);
    all = new CopyOnWriteTree<>(OLDEST_FIRST);
  }

  private StreamProducers(StreamProducers original) {
    producers = original.producers.copy();
    byNumber = original.byNumber.copy();
    all = original.all.copy();
    durationSeconds = original.durationSeconds;
    maxSize = original.maxSize;
    added = original.added;
    duplicates = original.duplicates;
    nameBytes = original.nameBytes;
    namePadding = original.namePadding;
    nextProducerNumber = original.nextProducerNumber;
  }

  /** How long a message is remembered. */
  public int durationSeconds() {
    return durationSeconds;
  }

  /** How many messages of one producer are remembered. */
  public int maxSize() {
    return maxSize;
  }

  /** Sets the limits, which must be in their ranges. A change forgets all messages, as in Redis. */
  public void configure(int newDurationSeconds, int newMaxSize) {
    if (newDurationSeconds != durationSeconds || newMaxSize != maxSize) {
      producers.clear();
      byNumber.clear();
      all.clear();
      nameBytes = 0;
      namePadding = RegionPadding.NONE;
    }
    durationSeconds = newDurationSeconds;
    maxSize = newMaxSize;
  }

  /** The number of messages ever added. */
  public long added() {
    return added;
  }

  /** The number of duplicates ever detected. */
  public long duplicates() {
    return duplicates;
  }

  /** Sets both counters. */
  public void setCounters(long newAdded, long newDuplicates) {
    added = newAdded;
    duplicates = newDuplicates;
  }

  /** Counts a detected duplicate. */
  public void countDuplicate() {
    duplicates++;
  }

  /** The entry ID of this message, or null if it is unknown or has expired. */
  public @Nullable StreamId find(byte[] producerName, byte[] iid, long nowMillis) {
    Long number = producers.get(producerName);
    Message message = number == null ? null : numbered(number).byIid.get(iid);
    return message == null || isExpired(message, nowMillis) ? null : message.id;
  }

  /** Adds a message in place of one with the same idempotent ID, or of a full producer's oldest. */
  public void add(byte[] producerName, byte[] iid, StreamId id, Order order) {
    add(findOrCreate(producerName), iid, id, order);
  }

  private void add(Producer producer, byte[] iid, StreamId id, Order order) {
    Message replaced = producer.byIid.get(iid);
    if (replaced != null) {
      remove(producer, replaced);
    } else if (producer.byIid.size() >= maxSize) {
      remove(producer, producer.oldestFirst.firstKey());
    }
    long run = 0;
    if (order == Order.AS_RECORDED && !producer.oldestFirst.isEmpty()) {
      Message last = producer.oldestFirst.lastKey();
      run =
          id.isAfter(last.id) || (id.equals(last.id) && BY_BYTES.compare(iid, last.iid) > 0)
              ? last.run
              : last.run + 1;
    }
    Message message = new Message(producer.name, iid, id, run);
    producer.byIid.put(iid, message);
    producer.oldestFirst.put(message, message);
    all.put(message, producer.number);
    countName(iid, 1);
    added++;
  }

  /** Adds messages that all have the same producer. */
  void addOfOneProducer(List<Message> messages, Order order) {
    if (!messages.isEmpty()) {
      Producer producer = findOrCreate(messages.getFirst().producer);
      messages.forEach(message -> add(producer, message.iid, message.id, order));
    }
  }

  private Producer findOrCreate(byte[] name) {
    Long number = producers.get(name);
    if (number != null) {
      return byNumber.writable(number, Producer::new);
    }
    Producer producer = new Producer(nextProducerNumber++, name);
    producers.put(name, producer.number);
    byNumber.put(producer.number, producer);
    countName(name, 1);
    return producer;
  }

  private Producer numbered(Long number) {
    return Objects.requireNonNull(byNumber.get(number));
  }

  private void remove(Producer producer, Message message) {
    producer.byIid.remove(message.iid);
    producer.oldestFirst.remove(message);
    all.remove(message);
    countName(message.iid, -1);
  }

  private void countName(byte[] name, int sign) {
    nameBytes += (long) sign * name.length;
    namePadding = namePadding.plusArray(name.length, sign);
  }

  private boolean isExpired(Message message, long nowMillis) {
    long latest = nowMillis - durationSeconds * 1000L;
    return latest >= 0 && Long.compareUnsigned(message.id.ms(), latest) <= 0;
  }

  /** Removes up to this many expired messages, and returns their number. */
  public int removeExpired(long nowMillis, int limit) {
    int removed = 0;
    for (; removed < limit && !all.isEmpty() && isExpired(all.firstKey(), nowMillis); removed++) {
      Message oldest = all.firstKey();
      Producer producer = byNumber.writable(Objects.requireNonNull(all.get(oldest)), Producer::new);
      remove(producer, oldest);
      if (producer.byIid.isEmpty()) {
        producers.remove(producer.name);
        byNumber.remove(producer.number);
        countName(producer.name, -1);
      }
    }
    return removed;
  }

  /** What is stored, whether or not it has expired. */
  public Counts stored() {
    return new Counts(producers.size(), all.size());
  }

  /** What has not expired. Takes time in proportion to the stored messages that have. */
  public Counts live(long nowMillis) {
    long liveProducers = producers.size();
    long liveMessages = all.size();
    TreeMap<Long, Integer> expired = new TreeMap<>();
    for (Map.Entry<Message, Long> entry : all.view(Map::entry)) {
      Message message = entry.getKey();
      if (!isExpired(message, nowMillis)) {
        break;
      }
      liveMessages--;
      Producer producer = numbered(entry.getValue());
      if (expired.merge(producer.number, 1, Integer::sum) == producer.byIid.size()) {
        liveProducers--;
      }
    }
    return new Counts(liveProducers, liveMessages);
  }

  /**
   * Visits the producers in name order, each as a new list of its messages from oldest to newest.
   */
  public void forEachProducer(Consumer<List<Message>> visitor) {
    producers
        .view((name, number) -> List.copyOf(numbered(number).oldestFirst.keys()))
        .forEach(visitor);
  }

  /** Adds the messages of another state, and takes over its limits and counters. */
  public void addAll(StreamProducers other, Order order) {
    configure(other.durationSeconds, other.maxSize);
    other.forEachProducer(messages -> addOfOneProducer(messages, order));
    setCounters(other.added, other.duplicates);
  }

  StreamProducers copy() {
    return new StreamProducers(this);
  }

  /** Its part of {@link Value#footprint}. */
  public long footprint() {
    return OVERHEAD_BYTES * weight() + nameBytes;
  }

  /** See {@link Value#tallyHeap}. */
  void tallyHeap(HeapTally tally) {
    tally.add(footprint(), namePadding);
  }

  long bytes() {
    return nameBytes + (long) IdRecords.ID_BYTES * all.size();
  }

  long weight() {
    return 1L + producers.size() + all.size();
  }
}
