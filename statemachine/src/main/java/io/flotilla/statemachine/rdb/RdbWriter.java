package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.PackedElement;
import io.flotilla.statemachine.datatypes.PendingEntry;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Serializes values in RDB format: packed if they are packed in memory, otherwise plain.
 *
 * <p>The output targets Redis 7.0, so that both 7.0 and 7.2 can read it. A small set is written as
 * a plain set, because the packed type was added in 7.2, and Redis packs it again on load. A stream
 * consumer's active time is omitted. Only a hash with field TTLs requires Redis 7.4.
 *
 * <p>With an {@link RdbSink}, the buffer is flushed between elements, so a value of any size needs
 * little extra memory.
 */
final class RdbWriter {
  /** Buffer size that triggers a flush. */
  static final int SPILL_BYTES = 64 * 1024;

  /** Bytes per list node: Redis's default for a large list. */
  private static final int NODE_BYTES = 8192;

  /** Entries per stream node: Redis's default. */
  private static final int NODE_ENTRIES = 100;

  private static final int CONTAINER_PACKED = 2;
  private static final int LISTPACK_FRAME = 7;
  private static final int UNCOUNTED = 0xffff;

  private final ByteSink sink;
  private final @Nullable RdbSink output;

  RdbWriter(ByteSink sink) {
    this(sink, null);
  }

  RdbWriter(ByteSink sink, @Nullable RdbSink output) {
    this.sink = sink;
    this.output = output;
  }

  /** Flushes the buffer if it is full. Called between elements. */
  private void spill() {
    if (sink.size() >= SPILL_BYTES) {
      flush();
    }
  }

  /** Flushes the buffer if there is an output. */
  void flush() {
    if (output != null) {
      output.write(sink.array(), 0, sink.size());
      sink.clear();
    }
  }

  /** Writes a value's type and the value. */
  void write(Value value) {
    sink.u8(type(value));
    content(value);
  }

  /** Writes a key in file format: the value type, the key name and the value. */
  void key(byte[] key, Value value) {
    sink.u8(type(value));
    string(key);
    content(value);
    spill();
  }

  private static int type(Value value) {
    return switch (value) {
      case StringValue string -> RdbType.STRING;
      case ListValue list -> RdbType.LIST_QUICKLIST_2;
      case SetValue set -> set.form() == SetValue.Form.INTEGERS ? RdbType.SET_INTSET : RdbType.SET;
      case SortedSetValue set -> set.isLarge() ? RdbType.SORTED_SET_2 : RdbType.SORTED_SET_LISTPACK;
      case StreamValue stream -> RdbType.STREAM_2;
      case HashValue hash when hash.expiringFields() > 0 -> RdbType.HASH_TTLS;
      case HashValue hash -> hash.isLarge() ? RdbType.HASH : RdbType.HASH_LISTPACK;
    };
  }

  private void content(Value value) {
    switch (value) {
      case StringValue string -> string(string.array(), string.length());
      case ListValue list -> writeCounted(list, to -> to.nodes(list));
      case SetValue set -> {
        if (set.form() == SetValue.Form.INTEGERS) {
          integers(set);
        } else {
          length(set.size());
          set.forEach(member -> {
            string(member);
            spill();
          });
        }
      }
      case SortedSetValue set -> {
        if (set.isLarge()) {
          length(set.size());
          set.visitRange(
              set.size() - 1,
              set.size(),
              true,
              (member, score) -> {
                string(member);
                littleEndian(Double.doubleToRawLongBits(score), Long.BYTES);
                spill();
              });
        } else {
          Listpack pack = new Listpack();
          set.forEach((member, score) -> {
            pack.add(member);
            pack.add(Ascii.bytes(Doubles.format(score)));
          });
          pack.write();
        }
      }
      case StreamValue stream -> stream(stream);
      case HashValue hash when hash.expiringFields() > 0 -> {
        long first = hash.firstExpiresAtMillis();
        littleEndian(first, Long.BYTES);
        length(hash.size());
        hash.forEach((field, content) -> {
          long expiresAtMillis = hash.expiresAtMillis(field);
          length(expiresAtMillis < 0 ? 0 : expiresAtMillis - first + 1);
          string(field);
          string(content);
          spill();
        });
      }
      case HashValue hash -> {
        if (hash.isLarge()) {
          length(hash.size());
          hash.forEach((field, content) -> {
            string(field);
            string(content);
            spill();
          });
        } else {
          Listpack pack = new Listpack();
          hash.forEach((field, content) -> {
            pack.add(field);
            pack.add(content);
          });
          pack.write();
        }
      }
    }
  }

  /** Writes a length in its shortest encoding. */
  void length(long length) {
    if (length >= 0 && length < 0x40) {
      sink.u8((int) length);
    } else if (length >= 0 && length < 0x4000) {
      sink.u8(0x40 | (int) (length >> 8)).u8((int) length);
    } else if (length >>> 32 == 0) {
      sink.u8(0x80).u32((int) length);
    } else {
      sink.u8(0x81).u64(length);
    }
  }

  void littleEndian(long value, int bytes) {
    for (int i = 0; i < bytes; i++) {
      sink.u8((int) (value >>> (i * Byte.SIZE)));
    }
  }

  void string(byte[] bytes) {
    string(bytes, bytes.length);
  }

  private void string(byte[] bytes, int length) {
    length(length);
    if (output != null && length >= SPILL_BYTES) {
      flush();
      output.write(bytes, 0, length);
    } else {
      sink.raw(bytes, 0, length);
    }
  }

  private void integers(SetValue set) {
    long[] values = new long[(int) set.size()];
    int[] count = {0};
    set.forEach(member -> values[count[0]++] = Integers.parseStrict(member));
    long min = values[0];
    long max = values[values.length - 1];
    int width = 8;
    if (min >= Short.MIN_VALUE && max <= Short.MAX_VALUE) {
      width = 2;
    } else if (min >= Integer.MIN_VALUE && max <= Integer.MAX_VALUE) {
      width = 4;
    }
    length(8L + (long) width * values.length);
    littleEndian(width, 4);
    littleEndian(values.length, 4);
    for (long value : values) {
      littleEndian(value, width);
    }
  }

  /** Writes nodes and returns their number. */
  private interface Nodes {
    long write(RdbWriter to);
  }

  /**
   * Writes the node count followed by the nodes. Normally the nodes are buffered first; for a large
   * value with an output, they are generated twice, once only to count them.
   */
  private void writeCounted(Value value, Nodes nodes) {
    if (output != null && value.bytesUpTo(SPILL_BYTES) > SPILL_BYTES) {
      length(nodes.write(new RdbWriter(new ByteSink(2 * SPILL_BYTES), (b, from, length) -> {})));
      long unused = nodes.write(this);
      return;
    }
    ByteSink buffer = new ByteSink(256);
    length(nodes.write(new RdbWriter(buffer)));
    sink.raw(buffer.array(), 0, buffer.size());
  }

  private long nodes(ListValue list) {
    long[] count = {0};
    Listpack[] pack = {new Listpack()};
    list.forEach(element -> {
      if (pack[0].count > 0 && pack[0].bytes() + element.length > NODE_BYTES) {
        node(pack[0]);
        count[0]++;
        pack[0] = new Listpack();
      }
      pack[0].add(element);
    });
    node(pack[0]);
    return count[0] + 1;
  }

  private void node(Listpack pack) {
    length(CONTAINER_PACKED);
    pack.write();
    spill();
  }

  // ---------------------------------------------------------------- streams

  /** Writes the format that {@link RdbStream} reads. */
  private void stream(StreamValue stream) {
    writeCounted(stream, to -> to.nodes(stream));
    length(stream.size());
    id(stream.lastId());
    id(stream.firstEntryId());
    id(stream.maxDeletedId());
    length(stream.entriesAdded());
    length(stream.groups().size());
    stream.groups().forEach(this::group);
  }

  private long nodes(StreamValue stream) {
    List<Entry> entries = new ArrayList<>();
    long[] counts = {0, 0}; // node count, and bytes in the last node
    stream.range(
        StreamId.MIN,
        StreamId.MAX,
        (id, fieldsAndValues) -> {
          if (entries.size() == NODE_ENTRIES || counts[1] > NODE_BYTES) {
            node(entries);
            counts[0]++;
            counts[1] = 0;
            entries.clear();
          }
          entries.add(new Entry(id, fieldsAndValues));
          for (byte[] each : fieldsAndValues) {
            counts[1] += each.length;
          }
          return true;
        });
    if (!entries.isEmpty()) {
      node(entries);
      counts[0]++;
    }
    return counts[0];
  }

  /** An entry buffered for the next node. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Entry(StreamId id, byte[][] fieldsAndValues) {}

  private void id(StreamId id) {
    length(id.ms());
    length(id.seq());
  }

  private void rawId(StreamId id) {
    sink.u64(id.ms()).u64(id.seq());
  }

  /** Writes entries as one listpack. Each entry has its own fields; the node has no shared ones. */
  private void node(List<Entry> entries) {
    StreamId first = entries.get(0).id;
    length(2 * Long.BYTES);
    rawId(first);
    Listpack pack = new Listpack();
    pack.add(entries.size());
    pack.add(0);
    pack.add(0);
    pack.add(0);
    for (Entry entry : entries) {
      pack.add(0);
      pack.add(entry.id.ms() - first.ms());
      pack.add(entry.id.seq() - first.seq());
      pack.add(entry.fieldsAndValues.length / 2);
      for (byte[] each : entry.fieldsAndValues) {
        pack.add(each);
      }
      pack.add(entry.fieldsAndValues.length + 4L);
    }
    pack.write();
    spill();
  }

  private void group(StreamGroup group) {
    string(group.name());
    id(group.lastId());
    length(group.entriesRead());
    length(group.pendingCount());
    for (PendingEntry entry = group.pendingFrom(StreamId.MIN); entry != null; ) {
      rawId(entry.id());
      littleEndian(entry.deliveredMillis(), Long.BYTES);
      length(entry.deliveries());
      spill();
      StreamId next = entry.id().next();
      entry = next == null ? null : group.pendingFrom(next);
    }
    length(group.consumers().size());
    for (StreamConsumer consumer : group.consumers()) {
      string(consumer.name());
      littleEndian(consumer.seenMillis(), Long.BYTES);
      length(consumer.pendingCount());
      for (StreamId id = consumer.pendingFrom(StreamId.MIN); id != null; ) {
        rawId(id);
        spill();
        StreamId next = id.next();
        id = next == null ? null : consumer.pendingFrom(next);
      }
    }
  }

  /** Builds a listpack, as {@link PackedEncodings#listpack} reads it. */
  private final class Listpack {
    private final ByteSink entries = new ByteSink(128);
    private long count;

    int bytes() {
      return entries.size();
    }

    void add(long number) {
      add(Integers.format(number));
    }

    void add(byte[] element) {
      byte[] packed = PackedElement.of(element);
      entries.raw(packed, 0, packed.length);
      int back = PackedEncodings.backBytes(packed.length);
      for (int i = 0; i < back; i++) {
        int bits = packed.length >>> (7 * (back - 1 - i)) & 0x7f;
        entries.u8(i > 0 ? bits | 0x80 : bits);
      }
      count++;
    }

    void write() {
      int total = entries.size() + LISTPACK_FRAME;
      length(total);
      littleEndian(total, 4);
      littleEndian(Math.min(count, UNCOUNTED), 2);
      sink.raw(entries.array(), 0, entries.size());
      sink.u8(0xff);
    }
  }
}
