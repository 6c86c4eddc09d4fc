package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SipHash;
import java.util.List;
import java.util.function.Consumer;

/**
 * The parts from which a bulk load builds a large collection. {@link PackedPartWriter} writes them.
 *
 * <pre>
 *   part   type:u8 elements:varint content
 *
 *   list, stream   (count:varint leaf:block)*
 *   set            member*                  {@link PackedElement packed}, like all that follows
 *   hash           (field value)*
 *   sorted set     (member score)*          ascending across all parts
 * </pre>
 *
 * <p>The order of hashed members depends on the shard, so replicas collect them as {@link
 * UnsortedRecords}, and a part without content sorts its number of them.
 *
 * <p>Nothing is validated: a part must come from a node, and the value must consist of exactly the
 * preceding parts. Parts are stored in logs, so golden bytes fix their format.
 */
public final class PackedParts {
  /** The types, at the index of their code. */
  static final List<DataType<?>> TYPES =
      List.of(DataType.LIST, DataType.STREAM, DataType.SET, DataType.HASH, DataType.SORTED_SET);

  private PackedParts() {}

  /** Creates the empty value to which this first part can be added. */
  public static Value emptyValue(byte[] part, SipHash hash) {
    DataType<?> type = TYPES.get(part[0]);
    if (type.equals(DataType.LIST)) {
      return ListValue.restoring(true);
    } else if (type.equals(DataType.STREAM)) {
      return StreamValue.empty();
    } else if (type.equals(DataType.SET)) {
      return SetValue.empty(hash, SetValue.Form.LARGE);
    }
    return type.equals(DataType.HASH)
        ? HashValue.restoring(hash, true)
        : SortedSetValue.empty(hash, true);
  }

  /** The number of elements that a part adds or sorts. */
  public static long elements(byte[] part) {
    ByteSource source = new ByteSource(part);
    source.u8();
    return source.varint();
  }

  /** Adds a part to a value that has the type and encoding of {@link #emptyValue}. */
  public static void add(byte[] part, Value value) {
    ByteSource source = new ByteSource(part);
    source.u8();
    long elements = source.varint();
    if (source.remaining() == 0) {
      members(value).sort(elements);
    } else if (value instanceof StreamValue stream) {
      StreamValue more = StreamValue.empty();
      readLeaves(source, more::restore);
      stream.addAll(more);
    } else if (value instanceof ListValue list) {
      readLeaves(source, leaf -> list.large().insertAfter(list.large().last(), leaf, 0));
    } else {
      byte[] records = source.raw(source.remaining());
      members(value).addUnsorted(records, (int) elements);
      if (value instanceof SortedSetValue set) {
        set.order().append(records);
      }
    }
  }

  private static void readLeaves(ByteSource source, Consumer<Leaf> leaves) {
    while (source.remaining() > 0) {
      int count = source.count(1);
      leaves.accept(Leaf.of(source.block(), count));
    }
  }

  private static HashedRecords members(Value value) {
    return value instanceof SetValue set
        ? set.large()
        : value instanceof HashValue hash ? hash.large() : ((SortedSetValue) value).scores();
  }
}
