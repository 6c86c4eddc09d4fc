package io.flotilla.statemachine.datatypes;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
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
   */
  @SuppressWarnings("ArrayRecordComponent") // compared only with OLDEST_FIRST
  public record Message(byte[] producer, byte[] iid, StreamId id) {}

  /** Numbers of producers and messages. */
  public record Counts(long producers, long messages) {}

  private static final Comparator<Message> OLDEST_FIRST =
      Comparator.comparing(Message::id)
          .thenComparing(Message::producer, Arrays::compareUnsigned)
          .thenComparing(Message::iid, Arrays::compareUnsigned);

  private static final class Producer {
    final byte[] name;
    final TreeMap<byte[], Message> byIid = new TreeMap<>(Arrays::compareUnsigned);
    final TreeSet<Message> oldestFirst = new TreeSet<>(OLDEST_FIRST);

    Producer(byte[] name) {
      this.name = name;
    }
  }

  private final TreeMap<byte[], Producer> producers = new TreeMap<>(Arrays::compareUnsigned);
  private final TreeSet<Message> all = new TreeSet<>(OLDEST_FIRST);
  private int durationSeconds;
  private int maxSize;
  private long added;
  private long duplicates;
  private long nameBytes;

  /** Creates the state without messages. Limits outside their ranges are clamped. */
  public StreamProducers(long durationSeconds, long maxSize) {
    this.durationSeconds = Math.clamp(durationSeconds, 1, MAX_DURATION_SECONDS);
    this.maxSize = Math.clamp(maxSize, 1, MAX_SIZE);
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
      all.clear();
      nameBytes = 0;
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
    Producer producer = producers.get(producerName);
    Message message = producer == null ? null : producer.byIid.get(iid);
    return message == null || isExpired(message, nowMillis) ? null : message.id;
  }

  /** Adds a message in place of one with the same idempotent ID, or of a full producer's oldest. */
  public void add(byte[] producerName, byte[] iid, StreamId id) {
    Producer producer = producers.get(producerName);
    if (producer == null) {
      producer = new Producer(producerName);
      producers.put(producerName, producer);
      nameBytes += producerName.length;
    }
    Message replaced = producer.byIid.get(iid);
    if (replaced != null) {
      remove(producer, replaced);
    } else if (producer.byIid.size() >= maxSize) {
      remove(producer, producer.oldestFirst.first());
    }
    Message message = new Message(producer.name, iid, id);
    producer.byIid.put(iid, message);
    producer.oldestFirst.add(message);
    all.add(message);
    nameBytes += iid.length;
    added++;
  }

  private void remove(Producer producer, Message message) {
    producer.byIid.remove(message.iid);
    producer.oldestFirst.remove(message);
    all.remove(message);
    nameBytes -= message.iid.length;
  }

  private boolean isExpired(Message message, long nowMillis) {
    long latest = nowMillis - durationSeconds * 1000L;
    return latest >= 0 && Long.compareUnsigned(message.id.ms(), latest) <= 0;
  }

  private Producer producerOf(Message message) {
    return Objects.requireNonNull(producers.get(message.producer));
  }

  /** Removes up to this many expired messages, and returns their number. */
  public int removeExpired(long nowMillis, int limit) {
    int removed = 0;
    for (; removed < limit && !all.isEmpty() && isExpired(all.first(), nowMillis); removed++) {
      Producer producer = producerOf(all.first());
      remove(producer, all.first());
      if (producer.byIid.isEmpty()) {
        producers.remove(producer.name);
        nameBytes -= producer.name.length;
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
    for (Message message : all) {
      if (!isExpired(message, nowMillis)) {
        break;
      }
      liveMessages--;
      if (OLDEST_FIRST.compare(message, producerOf(message).oldestFirst.last()) == 0) {
        liveProducers--;
      }
    }
    return new Counts(liveProducers, liveMessages);
  }

  /**
   * Visits the producers in name order, each as a new list of its messages from oldest to newest.
   */
  public void forEachProducer(Consumer<List<Message>> visitor) {
    producers.values().forEach(producer -> visitor.accept(List.copyOf(producer.oldestFirst)));
  }

  /** Adds the messages of another state, and takes over its limits and counters. */
  public void addAll(StreamProducers other) {
    configure(other.durationSeconds, other.maxSize);
    other.all.forEach(message -> add(message.producer, message.iid, message.id));
    setCounters(other.added, other.duplicates);
  }

  StreamProducers copy() {
    StreamProducers copy = new StreamProducers(durationSeconds, maxSize);
    copy.addAll(this);
    return copy;
  }

  /** Its part of {@link Value#footprint}. */
  public long footprint() {
    return OVERHEAD_BYTES * weight() + nameBytes;
  }

  long bytes() {
    return nameBytes + (long) IdRecords.ID_BYTES * all.size();
  }

  long weight() {
    return 1L + producers.size() + all.size();
  }
}
