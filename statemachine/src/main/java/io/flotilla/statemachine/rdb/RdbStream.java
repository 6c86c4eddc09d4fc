package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A stream out of its RDB notation.
 *
 * <pre>
 *   nodes (id:16 listpack)*  entries last.ms last.seq [first.ms first.seq deleted.ms deleted.seq added]
 *   groups (name last.ms last.seq [read] pending (id:16 delivered:u64 deliveries)*
 *           consumers (name seen:u64 [active:u64] pending (id:16)*)* [released (id:16)*])*
 *   [duration most producers (name keys (key ms seq)*)* added duplicates]
 *
 *   listpack  entries deleted fields field* 0 | entry*
 *   entry     flags ms seq value* elements            fields of the node
 *             flags ms seq fields (field value)* elements
 * </pre>
 *
 * <p>Ids are distances from the node's. What is in brackets came with the second kind (Redis 7.0),
 * when a consumer was last given entries with the third (7.2), producers with the fourth (8.6),
 * entries released by their consumers with the fifth (8.8). Which entries shared a node is not
 * kept: the stream fills its blocks again.
 *
 * <p>Where a file's counts are not those of its entries, as some versions of Redis have left them,
 * the entries are right.
 */
final class RdbStream {
  static final int DELETED = 1;
  static final int SAME_FIELDS = 2;

  /** What a pending entry takes while its consumer is not known yet. */
  private static final int PENDING_BYTES = 64;

  private final RdbSource source;
  private final EncodingLimits limits;
  private final int type;
  private final Objections objections;
  private final StreamValue stream = StreamValue.empty();

  RdbStream(RdbSource source, EncodingLimits limits, int type, Objections objections) {
    this.source = source;
    this.limits = limits;
    this.type = type;
    this.objections = objections;
  }

  /** Of what is at hand as a whole. */
  private static void check(boolean fits, String what) {
    if (!fits) {
      throw new CorruptException(what);
    }
  }

  /** A count that a file may have wrong. */
  private void count(boolean fits, String what) {
    check(fits || objections.areKept(), what);
  }

  StreamValue read() {
    for (long left = source.count(); left > 0; left--) {
      ByteBuffer id = ByteBuffer.wrap(source.string());
      byte[] packed = source.string();
      objections.within(() -> {
        check(id.capacity() == 2 * Long.BYTES, "a node whose id is none");
        node(new StreamId(id.getLong(), id.getLong()), packed);
      });
    }
    count(source.length() == stream.size(), "a stream of another number of entries");
    StreamId last = id();
    if (stream.lastEntryId().isAfter(last)) {
      count(false, "a stream whose last id is before its entries");
      last = stream.lastEntryId();
    }
    StreamId deleted = StreamId.MIN;
    long added = stream.size();
    if (type != RdbType.STREAM) {
      id(); // the first one, which is found anyway
      deleted = id();
      added = source.length();
      count(added >= stream.size(), "a stream that had fewer entries than it has");
      added = Math.max(added, stream.size());
    }
    stream.remember(last, added, deleted);
    for (long left = source.count(); left > 0; left--) {
      group();
    }
    if (type >= RdbType.STREAM_4) {
      producers();
    }
    return stream;
  }

  /** What lets Redis know an entry that it was given before: there is no such command here. */
  private void producers() {
    source.length();
    source.length();
    for (long producers = source.count(); producers > 0; producers--) {
      source.string();
      for (long entries = source.count(); entries > 0; entries--) {
        source.string();
        id();
      }
    }
    source.length();
    source.length();
  }

  private StreamId id() {
    long ms = source.length();
    return new StreamId(ms, source.length());
  }

  private StreamId rawId() {
    ByteBuffer id = ByteBuffer.wrap(source.raw(2 * Long.BYTES));
    return new StreamId(id.getLong(), id.getLong());
  }

  // ---------------------------------------------------------------- entries

  /** The elements of a node, one after the other. */
  private static final class Elements {
    private final List<byte[]> all = new ArrayList<>();
    private int next;

    byte[] bytes() {
      check(next < all.size(), "an entry ends behind its node");
      return all.get(next++);
    }

    long number() {
      byte[] digits = bytes();
      check(Integers.isStrict(digits), "text where a number belongs");
      return Integers.parseStrict(digits);
    }

    int count(int each) {
      long count = number();
      check(count >= 0 && count <= (all.size() - next) / each, "more fields than there are");
      return (int) count;
    }

    boolean isAtEnd() {
      return next == all.size();
    }
  }

  private void node(StreamId id, byte[] packed) {
    Elements elements = new Elements();
    Blob.listpack(packed, source.collecting(elements.all));
    long entries = elements.number();
    long deleted = elements.number();
    byte[][] fields = new byte[elements.count(1)][];
    long nameBytes = 0;
    for (int i = 0; i < fields.length; i++) {
      fields[i] = elements.bytes();
      nameBytes += fields[i].length;
    }
    check(elements.number() == 0, "a node whose head does not end");
    while (!elements.isAtEnd()) {
      long flags = elements.number();
      StreamId entry = new StreamId(id.ms() + elements.number(), id.seq() + elements.number());
      boolean same = (flags & SAME_FIELDS) != 0;
      int pairs = same ? fields.length : elements.count(2);
      byte[][] content = new byte[2 * pairs][];
      for (int i = 0; i < pairs; i++) {
        content[2 * i] = same ? fields[i] : elements.bytes();
        content[2 * i + 1] = elements.bytes();
      }
      long took = same ? pairs + 3L : 2L * pairs + 4;
      check(elements.number() == took, "an entry of another number of elements");
      if ((flags & DELETED) != 0) {
        deleted--;
      } else {
        entries--;
        check(pairs > 0 && entry.isAfter(stream.lastId()), "entries that do not ascend");
        long before = stream.footprint();
        stream.add(entry, content, limits);
        if (same) { // the payload has these names once; the stream compares and may repeat them
          source.meter.repeated(nameBytes, stream.footprint() - before >= nameBytes);
        }
      }
    }
    count(entries == 0 && deleted == 0, "a node of another number of entries");
  }

  // ---------------------------------------------------------------- groups

  /** What is known of a pending entry before its consumer is. */
  private record Delivered(long millis, long times) {}

  private void group() {
    byte[] name = source.string();
    objections.check(stream.group(name) == null, "a group comes twice");
    StreamId last = id();
    long read;
    if (type == RdbType.STREAM) {
      read = stream.countUpTo(last); // Redis before 7.0 did not count
    } else {
      read = source.length();
      objections.check(read >= StreamGroup.UNKNOWN, "a group that has read " + read + " entries");
    }
    StreamGroup group = stream.addGroup(name, last, read);
    Map<StreamId, Delivered> pending = new TreeMap<>();
    for (long left = source.count(); left > 0; left--) {
      source.meter.unpacked(PENDING_BYTES);
      StreamId id = rawId();
      long delivered = source.littleEndian(Long.BYTES);
      Delivered before = pending.put(id, new Delivered(delivered, source.length()));
      objections.check(before == null, "a pending entry comes twice");
    }
    for (long left = source.count(); left > 0; left--) {
      consumer(group, pending);
    }
    if (type >= RdbType.STREAM_5) {
      for (long released = source.count(); released > 0; released--) {
        rawId(); // they are those that are left
      }
    }
    if (!pending.isEmpty()) {
      count(false, "a pending entry without a consumer");
      adopt(group, pending);
    }
  }

  /**
   * Gives pending entries that no consumer has to the first one there is: they wait to be claimed
   * here too, and are not lost.
   */
  private static void adopt(StreamGroup group, Map<StreamId, Delivered> pending) {
    StreamConsumer consumer =
        group.consumers().isEmpty()
            ? group.addConsumer(Ascii.bytes("released"), 0)
            : group.consumers().iterator().next();
    pending.forEach((id, delivered) -> group.pend(id, delivered.millis, delivered.times, consumer));
  }

  private void consumer(StreamGroup group, Map<StreamId, Delivered> pending) {
    byte[] name = source.string();
    objections.check(group.consumer(name) == null, "a consumer comes twice");
    long seen = source.littleEndian(Long.BYTES);
    StreamConsumer consumer = group.addConsumer(name, seen);
    consumer.active(type >= RdbType.STREAM_3 ? source.littleEndian(Long.BYTES) : seen);
    for (long left = source.count(); left > 0; left--) {
      StreamId id = rawId();
      Delivered delivered = pending.remove(id);
      if (delivered == null) {
        objections.raise("a consumer's entry is not its group's");
      } else {
        group.pend(id, delivered.millis, delivered.times, consumer);
      }
    }
  }
}
