package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.PackedElement;
import io.flotilla.statemachine.datatypes.PackedElements;
import io.flotilla.statemachine.datatypes.PackedPartWriter;
import io.flotilla.statemachine.datatypes.PackedParts;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.modules.ModuleTypes;
import java.util.List;
import java.util.function.Consumer;

/**
 * Encodes a value: everything that affects its behavior, including its order and encoding, but
 * nothing about its memory layout.
 *
 * <p>Each structure has a tag that is never reused. Golden bytes keep old snapshots readable.
 */
final class ValueCodec {
  private enum Tag {
    STRING(1),
    STRING_CHANGED_IN_PLACE(2),
    HASH_SMALL(3),
    HASH_LARGE(4),
    LIST_SMALL(5),
    LIST_LARGE(6),
    SET_INTEGERS(7),
    SET_SMALL(8),
    SET_LARGE(9),
    SORTED_SET_SMALL(10),
    SORTED_SET_LARGE(11),
    /** The field count is followed by the TTL count, and the fields by their expiration times. */
    HASH_SMALL_WITH_TTLS(12),
    HASH_LARGE_WITH_TTLS(13),
    /** Higher tags belong to {@link ModuleTypes}. */
    STREAM(14);

    private static final Tag[] ALL = values();

    final int code;

    Tag(int code) {
      this.code = code;
    }

    static Tag of(int code) {
      for (Tag tag : ALL) {
        if (tag.code == code) {
          return tag;
        }
      }
      throw new CorruptException("value has unknown tag " + code);
    }
  }

  /** The index of a smaller sorted set fits in the CPU caches. */
  private static final int MIN_BULK_MEMBERS = 65_536;

  // The initial size of a small value's buffer.
  private static final int TYPICAL_ELEMENT_BYTES = 20;
  private static final int MAX_INITIAL_BYTES = 8192;

  private ValueCodec() {}

  static void encode(Value value, ByteSink sink) {
    header(value, sink);
    value.emit(new Elements(sink, value instanceof StringValue));
  }

  /**
   * Writes the tag, followed by the string length, the element count or the stream's block count.
   */
  static void header(Value value, ByteSink sink) {
    switch (value) {
      case StringValue string ->
          sink.u8(string.isChangedInPlace() ? Tag.STRING_CHANGED_IN_PLACE.code : Tag.STRING.code)
              .varint(string.length());
      case HashValue hash when hash.hasFieldExpiry() ->
          sink.u8(hash.isLarge() ? Tag.HASH_LARGE_WITH_TTLS.code : Tag.HASH_SMALL_WITH_TTLS.code)
              .varint(hash.size())
              .varint(hash.expiringFields());
      case HashValue hash ->
          sink.u8(hash.isLarge() ? Tag.HASH_LARGE.code : Tag.HASH_SMALL.code).varint(hash.size());
      case ListValue list ->
          sink.u8(list.isLarge() ? Tag.LIST_LARGE.code : Tag.LIST_SMALL.code).varint(list.size());
      case SetValue set ->
          sink.u8(
                  switch (set.form()) {
                    case INTEGERS -> Tag.SET_INTEGERS.code;
                    case SMALL -> Tag.SET_SMALL.code;
                    case LARGE -> Tag.SET_LARGE.code;
                  })
              .varint(set.size());
      case SortedSetValue set ->
          sink.u8(set.isLarge() ? Tag.SORTED_SET_LARGE.code : Tag.SORTED_SET_SMALL.code)
              .varint(set.size());
      case StreamValue stream -> sink.u8(Tag.STREAM.code).varint(stream.blockCount());
      case ModuleValue module -> sink.u8(module.moduleType().snapshotTag());
    }
  }

  /** Writes elements in order. A string's length is already in its header. */
  record Elements(ByteSink sink, boolean ofString) implements ElementVisitor {
    @Override
    public void element(byte[] array, int from, int length) {
      if (ofString) {
        sink.raw(array, from, length);
      } else {
        sink.block(array, from, length);
      }
    }

    @Override
    public void score(double score) {
      ValueCodec.score(score, sink);
    }

    @Override
    public void stringChunk(byte[] array, int from, int length) {
      sink.raw(array, from, length);
    }
  }

  static void score(double score, ByteSink sink) {
    sink.u64(Double.doubleToRawLongBits(score));
  }

  static boolean isString(int code) {
    return code == Tag.STRING.code || code == Tag.STRING_CHANGED_IN_PLACE.code;
  }

  static StringValue string(int code, int length, ByteSource content) {
    return StringValue.build(length, code != Tag.STRING.code, (at, count) -> content.raw(count));
  }

  static Value decode(ByteSource source, SipHash hash) {
    return decode(source.u8(), source, hash, collection -> {});
  }

  /** Passes a collection that is built element by element to {@code begun} while it is empty. */
  static Value decode(int code, ByteSource source, SipHash hash, Consumer<Value> begun) {
    ModuleType module = code > Tag.STREAM.code ? ModuleTypes.withSnapshotTag(code) : null;
    if (module != null) {
      return module.decode(source, hash);
    }
    Tag tag = Tag.of(code);
    return switch (tag) {
      case STRING, STRING_CHANGED_IN_PLACE -> string(code, source.count(1), source);
      case HASH_SMALL -> smallHash(elements(source, 2L * source.count(2)), hash);
      case HASH_LARGE -> {
        HashValue value = HashValue.restoring(hash, true);
        begun.accept(value);
        for (long left = source.count(2); left > 0; left--) {
          value.restore(source.block(), source.block());
        }
        yield value;
      }
      case HASH_SMALL_WITH_TTLS, HASH_LARGE_WITH_TTLS -> {
        HashValue value = HashValue.restoring(hash, tag == Tag.HASH_LARGE_WITH_TTLS);
        begun.accept(value);
        long fields = source.count(2);
        long ttlCount = source.varint();
        if (ttlCount < 0 || ttlCount > fields) {
          throw new CorruptException(ttlCount + " TTLs for " + fields + " fields");
        }
        for (long left = fields; left > 0; left--) {
          value.restore(source.block(), source.block());
        }
        value.enableFieldExpiry();
        for (long left = ttlCount; left > 0; left--) {
          value.expireAt(source.block(), (long) Double.longBitsToDouble(source.u64()));
        }
        yield value;
      }
      case LIST_SMALL -> ListValue.ofPacked(elements(source, source.count(1)));
      case LIST_LARGE -> {
        ListValue value = ListValue.restoring(true);
        begun.accept(value);
        for (long left = source.count(1); left > 0; left--) {
          value.restore(source.block());
        }
        yield value;
      }
      case SET_INTEGERS -> SetValue.ofIntegers(hash, ascendingIntegers(source));
      case SET_SMALL -> set(source, SetValue.empty(hash, SetValue.Form.SMALL), begun);
      case SET_LARGE -> set(source, SetValue.empty(hash, SetValue.Form.LARGE), begun);
      case SORTED_SET_SMALL, SORTED_SET_LARGE -> {
        SortedSetValue value = SortedSetValue.empty(hash, tag == Tag.SORTED_SET_LARGE);
        begun.accept(value);
        readMembers(source, value);
        yield value;
      }
      case STREAM -> StreamValue.read(source);
    };
  }

  /** The members ascend by score, so inserting each would access the hash index at random. */
  private static void readMembers(ByteSource source, SortedSetValue set) {
    int count = source.count(9);
    PackedPartWriter bulk =
        set.isLarge() && count >= MIN_BULK_MEMBERS
            ? new PackedPartWriter(set.type(), part -> PackedParts.add(part, set))
            : null;
    for (int left = count; left > 0; left--) {
      byte[] member = source.block();
      double score = Double.longBitsToDouble(source.u64());
      if (bulk != null && member.length > PackedPartWriter.MAX_RECORD_BYTES) {
        bulk.finish();
        bulk = null;
      }
      if (bulk == null) {
        set.restore(member, score);
      } else {
        bulk.add(member, PackedElement.ofScore(score));
      }
    }
    if (bulk != null) {
      bulk.finish();
    }
  }

  /** Visits the members of an encoded set or sorted set, and nothing of any other value. */
  static void forEachMember(ByteSource source, Consumer<byte[]> visitor) {
    int code = source.u8();
    if (code < Tag.SET_INTEGERS.code || code > Tag.SORTED_SET_LARGE.code) {
      return;
    }
    for (long left = source.varint(); left > 0; left--) {
      visitor.accept(source.block());
      if (code >= Tag.SORTED_SET_SMALL.code) {
        source.u64();
      }
    }
  }

  /** Reads all elements of a small value, whose array would otherwise grow again and again. */
  private static PackedElements elements(ByteSource source, long count) {
    PackedElements elements =
        new PackedElements((int) Math.min(count * TYPICAL_ELEMENT_BYTES, MAX_INITIAL_BYTES));
    for (long left = count; left > 0; left--) {
      elements.pack(source);
    }
    return elements;
  }

  private static HashValue smallHash(PackedElements pairs, SipHash hash) {
    HashValue value = HashValue.ofPacked(hash, pairs);
    if (value == null) {
      value = HashValue.restoring(hash, false);
      List<byte[]> unpacked = pairs.unpack();
      for (int i = 0; i < unpacked.size(); i += 2) {
        value.restore(unpacked.get(i), unpacked.get(i + 1));
      }
    }
    return value;
  }

  private static long[] ascendingIntegers(ByteSource source) {
    long[] integers = new long[source.count(1)];
    for (int i = 0; i < integers.length; i++) {
      integers[i] = source.decimal();
      if (i > 0 && integers[i] <= integers[i - 1]) {
        throw new CorruptException("integer set is not in ascending order");
      }
    }
    return integers;
  }

  private static SetValue set(ByteSource source, SetValue value, Consumer<Value> begun) {
    begun.accept(value);
    for (long left = source.count(1); left > 0; left--) {
      value.restore(source.block());
    }
    return value;
  }

  /** Whether a value can be built up element by element and is valid after each one. */
  static boolean growsByElements(Value value) {
    return switch (value) {
      case HashValue hash -> hash.isLarge() && !hash.hasFieldExpiry();
      case ListValue list -> list.isLarge();
      case SetValue set -> set.form() == SetValue.Form.LARGE;
      case SortedSetValue set -> set.isLarge();
      case StringValue string -> false;
      case StreamValue stream -> false;
      case ModuleValue module -> false;
    };
  }

  static int tag(Value value) {
    ByteSink header = new ByteSink(16);
    header(value, header);
    return header.array()[0];
  }

  /** Creates an empty value of such a type. */
  static Value empty(int tag, SipHash hash) {
    return decode(new ByteSource(new byte[] {(byte) tag, 0}), hash);
  }

  /** Adds all these elements to such a value. */
  static void grow(Value value, ByteSource elements) {
    while (elements.remaining() > 0) {
      switch (value) {
        case HashValue hash -> hash.restore(elements.block(), elements.block());
        case ListValue list -> list.restore(elements.block());
        case SetValue set -> set.restore(elements.block());
        case SortedSetValue set ->
            set.restore(elements.block(), Double.longBitsToDouble(elements.u64()));
        default -> throw new CorruptException("cannot append elements to a " + value.type());
      }
    }
  }
}
