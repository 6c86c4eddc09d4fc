package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.PackedElement;
import io.flotilla.statemachine.datatypes.PendingEntry;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamProducers;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Serializes values in RDB format: packed if they are packed in memory, otherwise plain.
 *
 * <p>The output targets Redis 7.0, so that both 7.0 and 7.2 can read it. A small set is written as
 * a plain set, because the packed type was added in 7.2, and Redis packs it again on load. A stream
 * consumer's active time is omitted unless {@link #keepsActiveTimes} is set. Only a hash with field
 * TTLs requires Redis 7.4, and only a stream with producers or released entries requires Redis 8.8.
 *
 * <p>With an {@link RdbSink}, the buffer is flushed between elements, so a value of any size needs
 * little extra memory.
 */
final class RdbWriter {
  /** Buffer size that triggers a flush. */
  static final int SPILL_BYTES = 64 * 1024;

  /** Bytes per list node: Redis's default for a large list. */
  private static final int NODE_BYTES = 8192;

  private static final int CONTAINER_PLAIN = 1;
  private static final int CONTAINER_PACKED = 2;
  private static final int MAX_INTEGER_LENGTH = 11;

  private final ByteSink sink;
  private final @Nullable RdbSink output;

  /** Empty between values. */
  private final ListpackBuilder pack;

  /** Whether strings that are 32-bit integers get their short encoding. */
  boolean packsIntegers;

  ListpackDialect dialect = ListpackDialect.PADDED;

  /** Whether a stream gets the format of Redis 7.2 if its {@link ConsumerTimes} need that. */
  boolean keepsActiveTimes;

  /** See {@link StreamNodeWriter}. */
  boolean keepsStreamBlocks;

  /** See {@link RdbKeyWriter#forValkey}. */
  boolean forValkey;

  RdbWriter(ByteSink sink) {
    this(sink, null);
  }

  RdbWriter(ByteSink sink, @Nullable RdbSink output) {
    this(sink, output, new ListpackBuilder());
  }

  private RdbWriter(ByteSink sink, @Nullable RdbSink output, ListpackBuilder pack) {
    this.pack = pack;
    this.sink = sink;
    this.output = output;
  }

  /** Flushes the buffer if it is full. Called between elements. */
  void spill() {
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

  /** Writes a value's type and the value, and returns that type. */
  int write(Value value) {
    int type = typeInDialect(value);
    sink.u8(type);
    content(value, type);
    return type;
  }

  /** Writes a key in file format: the value type, the key name and the value. */
  void key(byte[] key, Value value) {
    int type = typeInDialect(value);
    sink.u8(type);
    string(key);
    content(value, type);
    spill();
  }

  static int type(Value value) {
    return switch (value) {
      case StringValue string -> RdbType.STRING;
      case ListValue list -> RdbType.LIST_QUICKLIST_2;
      case SetValue set -> set.form() == SetValue.Form.INTEGERS ? RdbType.SET_INTSET : RdbType.SET;
      case SortedSetValue set -> set.isLarge() ? RdbType.SORTED_SET_2 : RdbType.SORTED_SET_LISTPACK;
      case StreamValue stream -> stream.hasRedis8State() ? RdbType.STREAM_5 : RdbType.STREAM_2;
      case ModuleValue module -> RdbType.MODULE_2;
      case HashValue hash when hash.expiringFields() > 0 -> RdbType.HASH_TTLS;
      case HashValue hash -> hash.isLarge() ? RdbType.HASH : RdbType.HASH_LISTPACK;
    };
  }

  private int typeInDialect(Value value) {
    int type = type(value);
    if (forValkey && type == RdbType.HASH_TTLS) {
      return RdbType.VALKEY_HASH_TTLS;
    }
    if (keepsActiveTimes
        && type == RdbType.STREAM_2
        && ConsumerTimes.needRedis72((StreamValue) value)) {
      return RdbType.STREAM_3;
    }
    if (dialect != ListpackDialect.PADDED
        && (type == RdbType.HASH_LISTPACK || type == RdbType.SORTED_SET_LISTPACK)
        && ListpackDialect.hasAmbiguousElement(value)) {
      return type == RdbType.HASH_LISTPACK ? RdbType.HASH : RdbType.SORTED_SET_2;
    }
    return type;
  }

  private void content(Value value, int type) {
    switch (value) {
      case StringValue string when output != null && string.length() >= SPILL_BYTES -> {
        length(string.length());
        flush();
        output.write(string);
      }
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
        if (type == RdbType.SORTED_SET_2) {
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

          set.forEach((member, score) -> {
            pack.add(member);
            pack.add(Ascii.bytes(Doubles.format(score)));
          });
          pack.drainTo(this);
        }
      }
      case StreamValue stream -> stream(stream, type);
      case ModuleValue module -> ModuleFieldWriter.write(module, this);
      case HashValue hash when type == RdbType.VALKEY_HASH_TTLS -> {
        length(hash.size());
        hash.forEach((field, content) -> {
          string(field);
          string(content);
          littleEndian(hash.expiresAtMillis(field), Long.BYTES); // -1 for none
          spill();
        });
      }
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
        if (type == RdbType.HASH) {
          length(hash.size());
          hash.forEach((field, content) -> {
            string(field);
            string(content);
            spill();
          });
        } else {

          hash.forEachPacked(pack);
          pack.drainTo(this);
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

  /** Writes bytes that are already encoded. */
  void raw(ByteSink bytes) {
    sink.raw(bytes.array(), 0, bytes.size());
  }

  void string(byte[] bytes) {
    string(bytes, bytes.length);
  }

  /** Writes the text as an integer of 1, 2 or 4 bytes, and returns whether it is one. */
  private boolean packInteger(byte[] text) {
    if (!Integers.isStrict(text)) {
      return false;
    }
    long number = Integers.parseStrict(text);
    if (number != (int) number) {
      return false;
    }
    int width = number == (byte) number ? 0 : number == (short) number ? 1 : 2;
    sink.u8(0xc0 | width);
    littleEndian(number, 1 << width);
    return true;
  }

  private void string(byte[] bytes, int length) {
    if (packsIntegers
        && length <= MAX_INTEGER_LENGTH
        && packInteger(Arrays.copyOf(bytes, length))) {
      return;
    }
    length(length);
    stringPart(bytes, 0, length);
  }

  /** Writes bytes without their length. Long runs bypass the buffer. */
  void stringPart(byte[] bytes, int from, int length) {
    if (output != null && length >= SPILL_BYTES) {
      flush();
      output.write(bytes, from, length);
    } else {
      sink.raw(bytes, from, length);
    }
  }

  private void integers(SetValue set) {
    long bytes = set.bytesUpTo(Long.MAX_VALUE);
    length(PackedEncodings.INTSET_HEADER + bytes);
    littleEndian(bytes / set.size(), 4);
    littleEndian(set.size(), 4);
    set.writeIntegers(sink);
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
      length(nodes.write(nested(new ByteSink(2 * SPILL_BYTES), (b, from, length) -> {})));
      long unused = nodes.write(this);
      return;
    }
    ByteSink buffer = new ByteSink(256);
    length(nodes.write(nested(buffer, null)));
    raw(buffer);
  }

  private RdbWriter nested(ByteSink buffer, @Nullable RdbSink to) {
    RdbWriter writer = new RdbWriter(buffer, to, pack);
    writer.dialect = dialect;
    return writer;
  }

  private long nodes(ListValue list) {
    long[] count = {0};

    list.forEachPacked((array, at, length) -> {
      if (!pack.isEmpty() && pack.bytes() + PackedElement.unpackedLength(array, at) > NODE_BYTES) {
        endNode();
        count[0]++;
      }
      if (dialect != ListpackDialect.PADDED && ListpackDialect.isAmbiguous(length)) {
        plainNode(array, at + length, PackedElement.unpackedLength(array, at));
        count[0]++;
      } else {
        pack.packed(array, at, length);
      }
    });
    if (!pack.isEmpty()) {
      endNode();
      count[0]++;
    }
    return count[0];
  }

  private void plainNode(byte[] array, int end, int bytes) {
    length(CONTAINER_PLAIN);
    length(bytes);
    stringPart(array, end - bytes, bytes);
    spill();
  }

  private void endNode() {
    length(CONTAINER_PACKED);
    pack.drainTo(this);
    spill();
  }

  // ---------------------------------------------------------------- streams

  /** Writes the format that {@link RdbStream} reads. */
  private void stream(StreamValue stream, int type) {
    if (keepsStreamBlocks) {
      length(stream.blockCount());
      long unused = nodes(stream);
    } else {
      writeCounted(stream, to -> to.nodes(stream));
    }
    length(stream.size());
    id(stream.lastId());
    id(stream.firstEntryId());
    id(stream.maxDeletedId());
    length(stream.entriesAdded());
    length(stream.groups().size());
    stream.groups().forEach(group -> group(group, type));
    if (type == RdbType.STREAM_5) {
      StreamProducers producers = stream.producers();
      int limit = StreamProducers.DEFAULT_LIMIT;
      producers(producers == null ? new StreamProducers(limit, limit) : producers);
    }
  }

  private void producers(StreamProducers producers) {
    length(producers.durationSeconds());
    length(producers.maxSize());
    length(producers.stored().producers());
    producers.forEachProducer(messages -> {
      string(messages.getFirst().producer());
      length(messages.size());
      for (StreamProducers.Message message : messages) {
        string(message.iid());
        id(message.id());
        spill();
      }
    });
    length(producers.added());
    length(producers.duplicates());
  }

  private long nodes(StreamValue stream) {
    StreamNodeWriter nodes = new StreamNodeWriter(this);
    stream.visit(
        StreamId.MIN,
        StreamId.MAX,
        false,
        entry -> {
          nodes.add(entry);
          return true;
        });
    return nodes.finish();
  }

  private void id(StreamId id) {
    length(id.ms());
    length(id.seq());
  }

  void rawId(StreamId id) {
    sink.u64(id.ms()).u64(id.seq());
  }

  private void group(StreamGroup group, int type) {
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
      if (type != RdbType.STREAM_2) {
        littleEndian(consumer.activeMillis(), Long.BYTES);
      }
      length(consumer.pendingCount());
      for (StreamId id = consumer.pendingFrom(StreamId.MIN); id != null; ) {
        rawId(id);
        spill();
        StreamId next = id.next();
        id = next == null ? null : consumer.pendingFrom(next);
      }
    }
    if (type == RdbType.STREAM_5) {
      length(group.releasedCount());
      for (PendingEntry entry : group.released()) {
        rawId(entry.id());
        spill();
      }
    }
  }
}
