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
 * Values in RDB notation: packed where they are packed here, else plain.
 *
 * <p>All that there is since Redis 7.0 is written for it, so that 7.0 and 7.2 both read it: a small
 * set goes as a plain one, since its packed kind came with 7.2, and becomes small again there; of a
 * stream's consumer is not told when it was last given entries. Only a hash whose fields have
 * deadlines needs Redis 7.4.
 *
 * <p>Where there is an {@link RdbOutlet}, what has gathered goes there between two elements, so
 * that a value of any size takes little room beside itself.
 */
final class RdbWriter {
  /** What gathers before it goes to the outlet. */
  static final int SPILL_BYTES = 64 * 1024;

  /** A node of a list: what a large list's node holds in Redis by default. */
  private static final int NODE_BYTES = 8192;

  /** A node of a stream: what Redis's holds by default. */
  private static final int NODE_ENTRIES = 100;

  private static final int CONTAINER_PACKED = 2;
  private static final int LISTPACK_FRAME = 7;
  private static final int UNCOUNTED = 0xffff;

  private final ByteSink sink;
  private final @Nullable RdbOutlet outlet;

  RdbWriter(ByteSink sink) {
    this(sink, null);
  }

  RdbWriter(ByteSink sink, @Nullable RdbOutlet outlet) {
    this.sink = sink;
    this.outlet = outlet;
  }

  /** Between two elements: lets go of what has gathered, if it is much. */
  private void spill() {
    if (sink.size() >= SPILL_BYTES) {
      flush();
    }
  }

  /** Lets go of all that has gathered, where there is an outlet. */
  void flush() {
    if (outlet != null) {
      outlet.write(sink.array(), 0, sink.size());
      sink.clear();
    }
  }

  /** Writes the kind of a value and the value. */
  void write(Value value) {
    sink.u8(kind(value));
    content(value);
  }

  /** Writes a key as a file has it: the kind of its value, its name, and the value. */
  void key(byte[] key, Value value) {
    sink.u8(kind(value));
    string(key);
    content(value);
    spill();
  }

  private static int kind(Value value) {
    return switch (value) {
      case StringValue string -> RdbType.STRING;
      case ListValue list -> RdbType.LIST_QUICKLIST_2;
      case SetValue set -> set.form() == SetValue.Form.INTEGERS ? RdbType.SET_INTSET : RdbType.SET;
      case SortedSetValue set -> set.isLarge() ? RdbType.SORTED_SET_2 : RdbType.SORTED_SET_LISTPACK;
      case StreamValue stream -> RdbType.STREAM_2;
      case HashValue hash when hash.deadlines() > 0 -> RdbType.HASH_DEADLINES;
      case HashValue hash -> hash.isLarge() ? RdbType.HASH : RdbType.HASH_LISTPACK;
    };
  }

  private void content(Value value) {
    switch (value) {
      case StringValue string -> string(string.array(), string.length());
      case ListValue list -> counted(list, to -> to.nodes(list));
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
      case HashValue hash when hash.deadlines() > 0 -> {
        long first = hash.firstDeadlineMillis();
        littleEndian(first, Long.BYTES);
        length(hash.size());
        hash.forEach((field, content) -> {
          long deadline = hash.deadlineMillis(field);
          length(deadline < 0 ? 0 : deadline - first + 1);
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

  /** A length in as few bytes as it takes. */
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
    if (outlet != null && length >= SPILL_BYTES) {
      flush();
      outlet.write(bytes, 0, length);
    } else {
      sink.raw(bytes, 0, length);
    }
  }

  private void integers(SetValue set) {
    long[] values = new long[(int) set.size()];
    int[] count = {0};
    set.forEach(member -> values[count[0]++] = Integers.parseStrict(member));
    long least = values[0];
    long most = values[values.length - 1];
    int width = 8;
    if (least >= Short.MIN_VALUE && most <= Short.MAX_VALUE) {
      width = 2;
    } else if (least >= Integer.MIN_VALUE && most <= Integer.MAX_VALUE) {
      width = 4;
    }
    length(8L + (long) width * values.length);
    littleEndian(width, 4);
    littleEndian(values.length, 4);
    for (long value : values) {
      littleEndian(value, width);
    }
  }

  /** Writes nodes; how many. */
  private interface Nodes {
    long write(RdbWriter to);
  }

  /**
   * The number of nodes stands before them. So they are put together first; those of a large value
   * that goes to an outlet are counted first, and then made once more.
   */
  private void counted(Value value, Nodes nodes) {
    if (outlet != null && value.bytesUpTo(SPILL_BYTES) > SPILL_BYTES) {
      length(nodes.write(new RdbWriter(new ByteSink(2 * SPILL_BYTES), (b, from, length) -> {})));
      long unused = nodes.write(this);
      return;
    }
    ByteSink together = new ByteSink(256);
    length(nodes.write(new RdbWriter(together)));
    sink.raw(together.array(), 0, together.size());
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

  /** As {@link RdbStream} reads it. */
  private void stream(StreamValue stream) {
    counted(stream, to -> to.nodes(stream));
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
    long[] counts = {0, 0}; // of nodes, and of bytes in the last one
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

  /** An entry on its way into a node. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Entry(StreamId id, byte[][] fieldsAndValues) {}

  private void id(StreamId id) {
    length(id.ms());
    length(id.seq());
  }

  private void rawId(StreamId id) {
    sink.u64(id.ms()).u64(id.seq());
  }

  /** Entries in one listpack, all with fields of their own: the node has none. */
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

  /** Elements side by side, as {@link Blob#listpack} reads them. */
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
      int back = Blob.backBytes(packed.length);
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
