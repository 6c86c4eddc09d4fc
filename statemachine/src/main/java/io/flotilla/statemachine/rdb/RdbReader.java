package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.PackedElements;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import io.flotilla.statemachine.datatypes.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.LongFunction;

/**
 * Deserializes RDB values of all types that Redis 2.6 to 8.12 and Valkey write, except modules and
 * each {@link ForeignType}.
 *
 * <p>A value gets the encoding that Redis would choose under this cluster's limits. Duplicate
 * members or fields, NaN scores and other format violations are reported to {@link
 * RdbValidationErrors}, so that no value is loaded that commands could not have produced.
 */
final class RdbReader {
  private static final int CONTAINER_PLAIN = 1;
  private static final int CONTAINER_PACKED = 2;
  private static final int FIELDS_PACKED = 0;
  private static final int FIELDS_PLAIN = 1;

  /** Maximum field expiration time; these are stored as doubles. Source: Redis, 48 bits. */
  private static final long MAX_EXPIRES_AT_MILLIS = 0xffff_ffff_ffffL;

  private final RdbSource source;
  private final SipHash hash;
  EncodingLimits limits;
  private final RdbValidationErrors errors;

  /** Field templates shared by hashes, by template ID. */
  private final Map<Long, List<byte[]>> templates = new TreeMap<>();

  RdbReader(RdbSource source, SipHash hash, EncodingLimits limits, RdbValidationErrors errors) {
    this.errors = errors;
    this.source = source;
    this.hash = hash;
    this.limits = limits;
  }

  /**
   * Reads the next value of the given type. The result is invalid if an error was recorded.
   *
   * @throws UnsupportedValueException after reading all of a value that Flotilla cannot store
   */
  Value read(int type) {
    Value value =
        switch (type) {
          case RdbType.STRING -> StringValue.of(source.string());
          case RdbType.LIST -> list();
          case RdbType.LIST_ZIPLIST -> {
            ListValue list = ListValue.restoring(true);
            byte[] packed = source.string();
            errors.runChecked(() -> PackedEncodings.ziplist(packed, list::restore));
            list.fit(limits);
            yield list;
          }
          case RdbType.LIST_QUICKLIST -> quicklist(false);
          case RdbType.LIST_QUICKLIST_2 -> quicklist(true);
          case RdbType.SET, RdbType.HASH, RdbType.SORTED_SET_2 -> members(type, source.count());
          case RdbType.SET_INTSET -> intset();
          case RdbType.SET_LISTPACK -> packedSet(listpack().unpack());
          case RdbType.SET_LISTPACK_TTLS -> packedSetWithTtls();
          case RdbType.SET_TTLS -> setWithTtls();
          case RdbType.SORTED_SET -> sortedSet(false, source.count());
          case RdbType.SORTED_SET_ZIPLIST -> packedSortedSet(elements(PackedEncodings::ziplist));
          case RdbType.SORTED_SET_LISTPACK -> listpackSortedSet();
          case RdbType.HASH_ZIPMAP -> zipmap();
          case RdbType.HASH_ZIPLIST -> packedHash(elements(PackedEncodings::ziplist));
          case RdbType.HASH_LISTPACK -> listpackHash();
          case RdbType.HASH_TTLS -> hashWithTtls(source.littleEndian(Long.BYTES) - 1);
          case RdbType.HASH_TTLS_PRE_GA -> hashWithTtls(0);
          case RdbType.HASH_LISTPACK_TTLS -> {
            source.littleEndian(Long.BYTES); // the earliest expiration time; recomputed
            yield packedHashWithTtls();
          }
          case RdbType.HASH_LISTPACK_TTLS_PRE_GA -> packedHashWithTtls();
          case RdbType.VALKEY_HASH_TTLS -> valkeyHash();
          case RdbType.HASH_TEMPLATE_LISTPACK -> packedTemplateHash(this::fields);
          case RdbType.HASH_INLINE_TEMPLATE_LISTPACK -> {
            List<byte[]> fields = inlineTemplate();
            yield packedTemplateHash(id -> fields);
          }
          case RdbType.HASH_TEMPLATE -> templateHash(fields(source.length()));
          case RdbType.HASH_INLINE_TEMPLATE -> templateHash(inlineTemplate());
          case RdbType.STREAM,
              RdbType.STREAM_2,
              RdbType.STREAM_3,
              RdbType.STREAM_4,
              RdbType.STREAM_5 ->
              new RdbStream(source, limits, type, errors).read();
          default -> throw unknown(type);
        };
    if (value.isEmpty() && !errors.isCollecting()) {
      throw new CorruptException("empty collection");
    }
    return value;
  }

  /** Reads a value of a type that {@link UnindexedCollection#supports}, after its count. */
  Value members(int type, long count) {
    return switch (type) {
      case RdbType.SET -> set(count);
      case RdbType.HASH -> hash(count);
      case RdbType.SORTED_SET_2 -> sortedSet(true, count);
      default -> throw unknown(type);
    };
  }

  /** Like {@link #members}, but builds no indexes. */
  UnindexedCollection unindexed(int type, long count) {
    return UnindexedCollection.read(type, count, source, hash, errors);
  }

  /** Whether {@link #read} supports this value type in a file. */
  static boolean supports(int type) {
    return switch (type) {
      case RdbType.MODULE, RdbType.MODULE_2, RdbType.ARRAY, RdbType.BITMAP, 8 -> false;
      case RdbType.VALKEY_HASH_TTLS -> true;
      default -> type <= RdbType.SET_TTLS;
    };
  }

  static CorruptException unknown(int type) {
    return new UnknownFormatException("unsupported value type " + (type & 0xff));
  }

  private interface Parser {
    long read(byte[] bytes, Consumer<byte[]> elements);
  }

  private List<byte[]> elements(Parser parser) {
    List<byte[]> elements = new ArrayList<>();
    byte[] packed = source.string();
    errors.runChecked(() -> {
      parser.read(packed, source.collecting(elements));
    });
    return elements;
  }

  /** Reads a listpack. An invalid one is reported and yields no elements. */
  private PackedElements listpack() {
    byte[] packed = source.string();
    PackedElements elements =
        errors.getChecked(
            () -> PackedEncodings.listpack(packed, source.meter, source.acceptsUnpadded));
    return elements == null ? new PackedElements(0) : elements;
  }

  private void checkNotDuplicate(boolean added) {
    errors.check(added, "duplicate member");
  }

  /** Returns the number of elements in complete tuples, and reports an incomplete last tuple. */
  private int completeLength(List<byte[]> elements, int tupleSize) {
    int remaining = elements.size() % tupleSize;
    errors.check(remaining == 0, "incomplete last pair");
    return elements.size() - remaining;
  }

  // ---------------------------------------------------------------- lists

  private ListValue list() {
    ListValue list = ListValue.restoring(true);
    for (long remaining = source.count(); remaining > 0; remaining--) {
      list.restore(source.string());
    }
    list.fit(limits);
    return list;
  }

  private ListValue quicklist(boolean second) {
    ListValue list = ListValue.restoring(true);
    for (long remaining = source.count(); remaining > 0; remaining--) {
      long container = second ? source.length() : CONTAINER_PACKED;
      if (container != CONTAINER_PLAIN && container != CONTAINER_PACKED) {
        throw new UnknownFormatException("unknown quicklist container type " + container);
      }
      byte[] node = source.string();
      errors.check(node.length > 0, "empty quicklist node");
      if (container == CONTAINER_PLAIN) {
        list.restore(node);
      } else if (!second) {
        errors.runChecked(() -> PackedEncodings.ziplist(node, list::restore));
      } else if (!list.tryRestoreFirst(node)) {
        errors.runChecked(() ->
            list.restoreAll(
                PackedEncodings.listpack(node, RestoreMeter.UNLIMITED, source.acceptsUnpadded)));
      }
    }
    list.fit(limits);
    return list;
  }

  // ---------------------------------------------------------------- sets

  private SetValue set(long count) {
    SetValue set =
        SetValue.empty(
            hash,
            count > limits.setMaxIntsetEntries() ? SetValue.Form.LARGE : SetValue.Form.INTEGERS);
    for (long remaining = count; remaining > 0; remaining--) {
      checkNotDuplicate(set.add(source.string(), limits));
      set.reserve(count);
    }
    set.trim();
    return set;
  }

  private SetValue intset() {
    byte[] packed = source.string();
    Integer width = errors.getChecked(() -> PackedEncodings.intsetWidth(packed));
    if (width == null) {
      return SetValue.empty(hash, SetValue.Form.INTEGERS);
    }
    byte[] integers = Arrays.copyOfRange(packed, PackedEncodings.INTSET_HEADER, packed.length);
    return SetValue.ofIntegers(hash, integers, width, limits);
  }

  private SetValue packedSet(List<byte[]> members) {
    SetValue set =
        SetValue.empty(
            hash,
            members.size() > limits.setMaxListpackEntries()
                ? SetValue.Form.LARGE
                : SetValue.Form.SMALL);
    for (byte[] member : members) {
      boolean fresh = !set.contains(member);
      checkNotDuplicate(fresh);
      if (fresh) {
        set.restore(member);
        set.reserve(members.size());
      }
    }
    set.trim();
    return set;
  }

  private SetValue packedSetWithTtls() {
    source.littleEndian(Long.BYTES); // the earliest expiration time
    List<byte[]> elements = listpack().unpack();
    int size = completeLength(elements, 2);
    List<byte[]> members = new ArrayList<>();
    for (int i = 0; i < size; i += 2) {
      members.add(elements.get(i));
      requireNoMemberTtl(!Ascii.text(elements.get(i + 1)).equals("0"));
    }
    return packedSet(members);
  }

  private SetValue setWithTtls() {
    source.littleEndian(Long.BYTES); // the earliest expiration time
    SetValue set = SetValue.empty(hash, SetValue.Form.INTEGERS);
    boolean hasTtl = false;
    for (long remaining = source.count(); remaining > 0; remaining--) {
      hasTtl |= source.length() != 0;
      checkNotDuplicate(set.add(source.string(), limits));
    }
    requireNoMemberTtl(hasTtl);
    return set;
  }

  /** A set can keep the encoding for TTLs after the last one is gone. */
  private static void requireNoMemberTtl(boolean hasTtl) {
    if (hasTtl) {
      throw new UnsupportedValueException("a set with member TTLs");
    }
  }

  // ---------------------------------------------------------------- sorted sets

  private SortedSetValue sortedSet(boolean binary, long count) {
    SortedSetValue set = SortedSetValue.empty(hash, true);
    for (long remaining = count; remaining > 0; remaining--) {
      byte[] member = source.string();
      put(
          set,
          member,
          binary ? source.score() : Doubles.parseRangeBound(Ascii.bytes(source.scoreAsText())));
    }
    set.compactIfFits(limits);
    return set;
  }

  /** Copies a well-formed small sorted set, and rebuilds any other member by member. */
  private SortedSetValue listpackSortedSet() {
    PackedElements pairs = listpack();
    SortedSetValue small =
        pairs.count() / 2 > limits.zsetMaxListpackEntries()
            ? null
            : SortedSetValue.ofPacked(hash, pairs);
    return small != null ? small : packedSortedSet(pairs.unpack());
  }

  private SortedSetValue packedSortedSet(List<byte[]> elements) {
    int size = completeLength(elements, 2);
    SortedSetValue set = SortedSetValue.empty(hash, size / 2 > limits.zsetMaxListpackEntries());
    for (int i = 0; i < size; i += 2) {
      put(set, elements.get(i), Doubles.parseRangeBound(elements.get(i + 1)));
    }
    return set;
  }

  private void put(SortedSetValue set, byte[] member, double score) {
    errors.check(!Double.isNaN(score), "score is not a number");
    if (set.isLarge() && !Double.isNaN(score)) {
      checkNotDuplicate(set.putIfAbsent(member, score));
      return;
    }
    boolean fresh = Double.isNaN(set.score(member));
    checkNotDuplicate(fresh);
    if (fresh && !Double.isNaN(score)) {
      set.restore(member, score);
    }
  }

  // ---------------------------------------------------------------- hashes

  private HashValue hash(long count) {
    HashValue value = HashValue.restoring(hash, count > limits.hashMaxListpackEntries());
    for (long remaining = count; remaining > 0; remaining--) {
      checkNotDuplicate(value.set(source.string(), source.string(), limits));
    }
    return value;
  }

  /** Reads a field template that later hashes share. */
  void template() {
    templates.put(source.length(), strings(source.count()));
  }

  private List<byte[]> inlineTemplate() {
    long format = source.length();
    if (format != FIELDS_PACKED && format != FIELDS_PLAIN) {
      throw new UnknownFormatException("unknown hash template format " + format);
    }
    return format == FIELDS_PACKED ? listpack().unpack() : strings(source.count());
  }

  private List<byte[]> strings(long count) {
    List<byte[]> strings = new ArrayList<>();
    Consumer<byte[]> collector = source.collecting(strings);
    for (long remaining = count; remaining > 0; remaining--) {
      collector.accept(source.string());
    }
    return strings;
  }

  private HashValue templateHash(List<byte[]> fields) {
    return hashFromTemplate(fields, strings(fields.size()));
  }

  /** Reads a listpack of a template ID and the values. */
  private HashValue packedTemplateHash(LongFunction<List<byte[]>> fieldsById) {
    List<byte[]> elements = listpack().unpack();
    boolean named = !elements.isEmpty() && Integers.isStrict(elements.getFirst());
    errors.check(named, "hash has no template ID");
    return named
        ? hashFromTemplate(
            fieldsById.apply(Integers.parseStrict(elements.getFirst())),
            elements.subList(1, elements.size()))
        : HashValue.empty(hash);
  }

  private List<byte[]> fields(long template) {
    List<byte[]> fields = templates.get(template);
    if (fields == null) {
      throw new CorruptException(
          "hash uses a field template that precedes the resume position; read the file"
              + " from the beginning (--restart)");
    }
    return fields;
  }

  private HashValue hashFromTemplate(List<byte[]> fields, List<byte[]> contents) {
    errors.check(fields.size() == contents.size(), "hash field count does not match its template");
    HashValue value = HashValue.restoring(hash, fields.size() > limits.hashMaxListpackEntries());
    for (int i = 0; i < Math.min(fields.size(), contents.size()); i++) {
      checkNotDuplicate(value.set(fields.get(i), contents.get(i), limits));
    }
    return value;
  }

  private HashValue zipmap() {
    List<byte[]> elements = elements(PackedEncodings::zipmap);
    int size = completeLength(elements, 2);
    HashValue value = HashValue.restoring(hash, size / 2 > limits.hashMaxListpackEntries());
    for (int i = 0; i < size; i += 2) {
      checkNotDuplicate(value.set(elements.get(i), elements.get(i + 1), limits));
    }
    return value;
  }

  /** Copies a well-formed small hash, and rebuilds any other field by field. */
  private HashValue listpackHash() {
    PackedElements pairs = listpack();
    HashValue small =
        pairs.count() / 2 > limits.hashMaxListpackEntries()
            ? null
            : HashValue.ofPacked(hash, pairs);
    return small != null ? small : packedHash(pairs.unpack());
  }

  private HashValue packedHash(List<byte[]> elements) {
    int size = completeLength(elements, 2);
    HashValue value = HashValue.restoring(hash, size / 2 > limits.hashMaxListpackEntries());
    Set<byte[]> seen = new TreeSet<>(Arrays::compare);
    for (int i = 0; i < size; i += 2) {
      restore(value, seen, elements.get(i), elements.get(i + 1));
    }
    return value;
  }

  private void restore(HashValue value, Set<byte[]> seen, byte[] field, byte[] content) {
    boolean fresh = seen.add(field); // A lookup in a small hash would be linear.
    checkNotDuplicate(fresh);
    if (fresh) {
      value.restore(field, content);
    }
  }

  /**
   * Reads a hash whose fields are each preceded by an expiration time relative to {@code base}; 0
   * means none.
   */
  private HashValue hashWithTtls(long base) {
    long count = source.count();
    HashValue value = HashValue.restoring(hash, count > limits.hashMaxListpackEntries());
    for (long remaining = count; remaining > 0; remaining--) {
      long expireAt = source.length();
      byte[] field = source.string();
      checkNotDuplicate(value.set(field, source.string(), limits));
      expireAt(value, field, expireAt == 0 ? 0 : base + expireAt);
    }
    return value;
  }

  /** Reads a Valkey hash of field, value and expiration time; -1 means none. */
  private HashValue valkeyHash() {
    long count = source.count();
    HashValue value = HashValue.restoring(hash, count > limits.hashMaxListpackEntries());
    for (long i = count; i > 0; i--) {
      byte[] field = source.string();
      checkNotDuplicate(value.set(field, source.string(), limits));
      long expireAt = source.littleEndian(Long.BYTES);
      expireAt(value, field, expireAt == -1 ? 0 : expireAt);
    }
    return value;
  }

  private HashValue packedHashWithTtls() {
    List<byte[]> elements = listpack().unpack();
    int size = completeLength(elements, 3);
    HashValue value = HashValue.restoring(hash, size / 3 > limits.hashMaxListpackEntries());
    Set<byte[]> seen = new TreeSet<>(Arrays::compare);
    for (int i = 0; i < size; i += 3) {
      restore(value, seen, elements.get(i), elements.get(i + 1));
      byte[] digits = elements.get(i + 2);
      boolean isNumber = Integers.isStrict(digits);
      errors.check(isNumber, "field expiration time is not an integer");
      expireAt(value, elements.get(i), isNumber ? Integers.parseStrict(digits) : 0);
    }
    return value;
  }

  /** An expiration time of 0 means none. */
  private void expireAt(HashValue value, byte[] field, long expireAt) {
    boolean inRange = expireAt >= 0 && expireAt <= MAX_EXPIRES_AT_MILLIS;
    errors.check(inRange, "field expiration time out of range: " + expireAt);
    value.enableFieldExpiry();
    if (inRange && expireAt > 0) {
      value.expireAt(field, expireAt);
    }
  }
}
