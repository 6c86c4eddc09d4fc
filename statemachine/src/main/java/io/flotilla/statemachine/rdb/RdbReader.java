package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Values out of their RDB notation: all kinds that Redis 2.6 to 8.10 and Valkey write, but modules'
 * and arrays.
 *
 * <p>A value takes the encoding that Redis would give it by the limits of here. Members and fields
 * that come twice, scores that are no numbers and whatever the notation does not allow are {@link
 * Objections}: nobody but a value's own commands may make it.
 */
final class RdbReader {
  private static final int CONTAINER_PLAIN = 1;
  private static final int CONTAINER_PACKED = 2;

  /** Deadlines are read from doubles and kept so. Source: Redis, 48 bits. */
  private static final long LATEST = 0xffff_ffff_ffffL;

  private final RdbSource source;
  private final SipHash hash;
  private final EncodingLimits limits;
  private final Objections objections;

  /** Fields that hashes share, by the number by which those name them. */
  private final Map<Long, List<byte[]>> templates = new TreeMap<>();

  RdbReader(RdbSource source, SipHash hash, EncodingLimits limits, Objections objections) {
    this.objections = objections;
    this.source = source;
    this.hash = hash;
    this.limits = limits;
  }

  /** The value of this kind that comes next; it counts for nothing if there are objections. */
  Value read(int type) {
    if (!objections.areKept() && !RdbType.isInPayloads(type)) {
      throw unknown(type);
    }
    Value value =
        switch (type) {
          case RdbType.STRING -> StringValue.of(source.string());
          case RdbType.LIST -> list();
          case RdbType.LIST_ZIPLIST -> {
            ListValue list = ListValue.restoring(true);
            byte[] packed = source.string();
            objections.within(() -> Blob.ziplist(packed, list::restore));
            list.fit(limits);
            yield list;
          }
          case RdbType.LIST_QUICKLIST -> quicklist(false);
          case RdbType.LIST_QUICKLIST_2 -> quicklist(true);
          case RdbType.SET -> set();
          case RdbType.SET_INTSET -> {
            SetValue set = SetValue.empty(hash, SetValue.Form.INTEGERS);
            byte[] packed = source.string();
            objections.within(() -> Blob.intset(packed, member -> set.add(member, limits)));
            yield set;
          }
          case RdbType.SET_LISTPACK -> packedSet();
          case RdbType.SORTED_SET -> sortedSet(false);
          case RdbType.SORTED_SET_2 -> sortedSet(true);
          case RdbType.SORTED_SET_ZIPLIST -> packedSortedSet(elements(Blob::ziplist));
          case RdbType.SORTED_SET_LISTPACK -> packedSortedSet(elements(Blob::listpack));
          case RdbType.HASH -> hash();
          case RdbType.HASH_ZIPMAP -> zipmap();
          case RdbType.HASH_ZIPLIST -> packedHash(elements(Blob::ziplist));
          case RdbType.HASH_LISTPACK -> packedHash(elements(Blob::listpack));
          case RdbType.HASH_DEADLINES -> hashWithDeadlines(source.littleEndian(Long.BYTES) - 1);
          case RdbType.HASH_DEADLINES_EARLY -> hashWithDeadlines(0);
          case RdbType.HASH_LISTPACK_DEADLINES -> {
            source.littleEndian(Long.BYTES); // the first deadline, which is found anyway
            yield packedHashWithDeadlines();
          }
          case RdbType.HASH_LISTPACK_DEADLINES_EARLY -> packedHashWithDeadlines();
          case RdbType.VALKEY_HASH_DEADLINES -> hashOfValkey();
          case RdbType.HASH_TEMPLATE_LISTPACK -> {
            List<byte[]> elements = elements(Blob::listpack);
            boolean named = !elements.isEmpty() && Integers.isStrict(elements.getFirst());
            objections.check(named, "a hash that does not say which fields it has");
            yield named
                ? shared(
                    Integers.parseStrict(elements.getFirst()), elements.subList(1, elements.size()))
                : HashValue.empty(hash);
          }
          case RdbType.HASH_TEMPLATE -> {
            long template = source.length();
            List<byte[]> contents = new ArrayList<>();
            for (int left = fields(template).size(); left > 0; left--) {
              contents.add(source.string());
            }
            yield shared(template, contents);
          }
          case RdbType.STREAM,
              RdbType.STREAM_2,
              RdbType.STREAM_3,
              RdbType.STREAM_4,
              RdbType.STREAM_5 ->
              new RdbStream(source, limits, type, objections).read();
          default -> throw unknown(type);
        };
    if (value.isEmpty() && !objections.areKept()) {
      throw new CorruptException("an empty collection");
    }
    return value;
  }

  /** Whether a file may have this kind of value, and {@link #read} takes it. */
  static boolean knows(int type) {
    return switch (type) {
      case RdbType.MODULE, RdbType.MODULE_2, RdbType.ARRAY, 8 -> false;
      case RdbType.HASH_TEMPLATE_LISTPACK, RdbType.HASH_TEMPLATE, RdbType.VALKEY_HASH_DEADLINES ->
          true;
      default -> type <= RdbType.STREAM_5;
    };
  }

  private static CorruptException unknown(int type) {
    return new CorruptException("a value of the kind " + type);
  }

  private interface Form {
    long read(byte[] bytes, java.util.function.Consumer<byte[]> elements);
  }

  private List<byte[]> elements(Form form) {
    List<byte[]> elements = new ArrayList<>();
    byte[] packed = source.string();
    objections.within(() -> {
      form.read(packed, source.collecting(elements));
    });
    return elements;
  }

  private void isNew(boolean added) {
    objections.check(added, "a member comes twice");
  }

  /** All elements but those of a last group that is none. */
  private int inGroups(List<byte[]> elements, int each) {
    int left = elements.size() % each;
    objections.check(left == 0, "the last of the pairs is none");
    return elements.size() - left;
  }

  // ---------------------------------------------------------------- lists

  private ListValue list() {
    ListValue list = ListValue.restoring(true);
    for (long left = source.count(); left > 0; left--) {
      list.restore(source.string());
    }
    list.fit(limits);
    return list;
  }

  private ListValue quicklist(boolean second) {
    ListValue list = ListValue.restoring(true);
    for (long left = source.count(); left > 0; left--) {
      long container = second ? source.length() : CONTAINER_PACKED;
      if (container != CONTAINER_PLAIN && container != CONTAINER_PACKED) {
        throw new CorruptException("a container of the kind " + container);
      }
      byte[] node = source.string();
      objections.check(node.length > 0, "a node without content");
      if (container == CONTAINER_PLAIN) {
        list.restore(node);
      } else if (second) {
        objections.within(() -> Blob.listpack(node, list::restore));
      } else {
        objections.within(() -> Blob.ziplist(node, list::restore));
      }
    }
    list.fit(limits);
    return list;
  }

  // ---------------------------------------------------------------- sets

  private SetValue set() {
    long count = source.count();
    SetValue set =
        SetValue.empty(
            hash,
            count > limits.setMaxIntsetEntries() ? SetValue.Form.LARGE : SetValue.Form.INTEGERS);
    for (long left = count; left > 0; left--) {
      isNew(set.add(source.string(), limits));
    }
    return set;
  }

  private SetValue packedSet() {
    List<byte[]> members = elements(Blob::listpack);
    SetValue set =
        SetValue.empty(
            hash,
            members.size() > limits.setMaxListpackEntries()
                ? SetValue.Form.LARGE
                : SetValue.Form.SMALL);
    for (byte[] member : members) {
      boolean fresh = !set.contains(member);
      isNew(fresh);
      if (fresh) {
        set.restore(member);
      }
    }
    return set;
  }

  // ---------------------------------------------------------------- sorted sets

  private SortedSetValue sortedSet(boolean binary) {
    SortedSetValue set = SortedSetValue.empty(hash, true);
    for (long left = source.count(); left > 0; left--) {
      byte[] member = source.string();
      put(set, member, binary ? source.score() : Doubles.bound(Ascii.bytes(source.scoreAsText())));
    }
    set.settle(limits);
    return set;
  }

  private SortedSetValue packedSortedSet(List<byte[]> elements) {
    int size = inGroups(elements, 2);
    SortedSetValue set = SortedSetValue.empty(hash, size / 2 > limits.zsetMaxListpackEntries());
    for (int i = 0; i < size; i += 2) {
      put(set, elements.get(i), Doubles.bound(elements.get(i + 1)));
    }
    return set;
  }

  private void put(SortedSetValue set, byte[] member, double score) {
    objections.check(!Double.isNaN(score), "a score that is no number");
    boolean fresh = Double.isNaN(set.score(member));
    isNew(fresh);
    if (fresh && !Double.isNaN(score)) {
      set.restore(member, score);
    }
  }

  // ---------------------------------------------------------------- hashes

  private HashValue hash() {
    long count = source.count();
    HashValue value = HashValue.restoring(hash, count > limits.hashMaxListpackEntries());
    for (long left = count; left > 0; left--) {
      isNew(value.set(source.string(), source.string(), limits));
    }
    return value;
  }

  /** Fields that hashes behind them share. */
  void template() {
    long template = source.length();
    List<byte[]> fields = new ArrayList<>();
    for (long left = source.count(); left > 0; left--) {
      fields.add(source.string());
    }
    templates.put(template, fields);
  }

  private List<byte[]> fields(long template) {
    List<byte[]> fields = templates.get(template);
    if (fields == null) {
      throw new CorruptException(
          "a hash whose fields stand farther ahead in the file than reading began; it must be read"
              + " from its beginning (--restart)");
    }
    return fields;
  }

  private HashValue shared(long template, List<byte[]> contents) {
    List<byte[]> fields = fields(template);
    objections.check(fields.size() == contents.size(), "a hash of another number of fields");
    HashValue value = HashValue.restoring(hash, fields.size() > limits.hashMaxListpackEntries());
    for (int i = 0; i < Math.min(fields.size(), contents.size()); i++) {
      isNew(value.set(fields.get(i), contents.get(i), limits));
    }
    return value;
  }

  private HashValue zipmap() {
    List<byte[]> elements = elements(Blob::zipmap);
    int size = inGroups(elements, 2);
    HashValue value = HashValue.restoring(hash, size / 2 > limits.hashMaxListpackEntries());
    for (int i = 0; i < size; i += 2) {
      isNew(value.set(elements.get(i), elements.get(i + 1), limits));
    }
    return value;
  }

  private HashValue packedHash(List<byte[]> elements) {
    int size = inGroups(elements, 2);
    HashValue value = HashValue.restoring(hash, size / 2 > limits.hashMaxListpackEntries());
    Set<byte[]> seen = new TreeSet<>(Arrays::compare);
    for (int i = 0; i < size; i += 2) {
      restore(value, seen, elements.get(i), elements.get(i + 1));
    }
    return value;
  }

  private void restore(HashValue value, Set<byte[]> seen, byte[] field, byte[] content) {
    boolean fresh = seen.add(field); // A small hash would be searched from its beginning.
    isNew(fresh);
    if (fresh) {
      value.restore(field, content);
    }
  }

  /** Each field behind its deadline, from which this much was taken; 0 is none. */
  private HashValue hashWithDeadlines(long taken) {
    long count = source.count();
    HashValue value = HashValue.restoring(hash, count > limits.hashMaxListpackEntries());
    for (long left = count; left > 0; left--) {
      long deadline = source.length();
      byte[] field = source.string();
      isNew(value.set(field, source.string(), limits));
      deadline(value, field, deadline == 0 ? 0 : taken + deadline);
    }
    return value;
  }

  /** Each field with its content and its deadline behind it; -1 is none. */
  private HashValue hashOfValkey() {
    long count = source.count();
    HashValue value = HashValue.restoring(hash, count > limits.hashMaxListpackEntries());
    for (long i = count; i > 0; i--) {
      byte[] field = source.string();
      isNew(value.set(field, source.string(), limits));
      long deadline = source.littleEndian(Long.BYTES);
      deadline(value, field, deadline == -1 ? 0 : deadline);
    }
    return value;
  }

  private HashValue packedHashWithDeadlines() {
    List<byte[]> elements = elements(Blob::listpack);
    int size = inGroups(elements, 3);
    HashValue value = HashValue.restoring(hash, size / 3 > limits.hashMaxListpackEntries());
    Set<byte[]> seen = new TreeSet<>(Arrays::compare);
    for (int i = 0; i < size; i += 3) {
      restore(value, seen, elements.get(i), elements.get(i + 1));
      byte[] digits = elements.get(i + 2);
      boolean isNumber = Integers.isStrict(digits);
      objections.check(isNumber, "a deadline that is no number");
      deadline(value, elements.get(i), isNumber ? Integers.parseStrict(digits) : 0);
    }
    return value;
  }

  /** A deadline of 0 is none. */
  private void deadline(HashValue value, byte[] field, long deadline) {
    boolean fits = deadline >= 0 && deadline <= LATEST;
    objections.check(fits, "a deadline of " + deadline);
    value.allowDeadlines();
    if (fits && deadline > 0) {
      value.deadline(field, deadline);
    }
  }
}
