package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.SipHash;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Redis hash: a map from fields to values.
 *
 * <pre>
 *   small   one leaf:   field value field value …      in insertion order
 *   large   {@link HashedRecords}: records of (hash, field, value) ordered by keyed hash
 * </pre>
 *
 * <p>A hash is small while it has at most {@code hash-max-listpack-entries} fields and no field or
 * value is longer than {@code hash-max-listpack-value} bytes. A small hash is searched linearly,
 * which beats any index for a few KB in one array. As in Redis, a large hash never converts back.
 *
 * <p>Both orders are deterministic. The small order depends on the operations and is preserved by
 * snapshots; the large order depends only on the fields. HRANDFIELD can therefore pick a rank and
 * get the same field on every replica.
 *
 * <p>Fields are distinct. Fields and values are byte strings of any length.
 *
 * <p>A field may have an expiration time. These are rare and are stored separately, in a sorted set
 * ordered by time and name. That makes the next expiration and the number of expired fields quick
 * to find, and costs nothing for a hash without TTLs. The caller supplies the current time. Expired
 * fields remain until {@link #removeExpired}; a caller that exposes the hash before then must hide
 * them.
 */
public final class HashValue implements Value {
  private static final int OBJECT_BYTES = 24;

  /** Maximum size of a small hash regardless of the limits, because it must fit in a byte array. */
  private static final int MAX_SMALL_BYTES = 1 << 28;

  private final SipHash hash;

  /** A {@link Leaf} while it is small, then {@link HashedRecords}. */
  private Object form;

  /** Null until a field is given a TTL. */
  private @Nullable FieldExpirations expiringFields;

  private HashValue(SipHash hash, Object form) {
    this.hash = hash;
    this.form = form;
  }

  /** Creates an empty hash. The hash function orders its fields once it becomes large. */
  public static HashValue empty(SipHash hash) {
    return new HashValue(hash, Leaf.empty());
  }

  /** Creates an empty hash to be filled by {@link #restore} in the order of {@link #capture}. */
  public static HashValue restoring(SipHash hash, boolean large) {
    return large
        ? new HashValue(hash, new HashedRecords(hash, HashedRecords.ELEMENT))
        : empty(hash);
  }

  /**
   * Creates a small hash from alternating fields and values. Returns null unless they are certainly
   * complete pairs with distinct fields.
   */
  public static @Nullable HashValue ofPacked(SipHash hash, PackedElements pairs) {
    return pairs.hasDistinctKeys()
        ? new HashValue(hash, Leaf.of(Arrays.copyOf(pairs.array(), pairs.end()), pairs.count() / 2))
        : null;
  }

  static HashValue ofLeaf(SipHash hash, Leaf leaf) {
    return new HashValue(hash, leaf);
  }

  @Nullable PackedValue packed() {
    return hasFieldExpiry() ? null : PackedValue.ofLeaf(PackedValue.Format.HASH, small());
  }

  /** Receives a field and its value. Both arrays may be retained and are never modified. */
  @FunctionalInterface
  public interface Visitor {
    /** Receives a field and its value. */
    void visit(byte[] field, byte[] value);
  }

  /** The number of fields. */
  public long size() {
    return form instanceof Leaf leaf ? leaf.count : large().size();
  }

  /** Whether it uses the large encoding. */
  public boolean isLarge() {
    return !(form instanceof Leaf);
  }

  private @Nullable Leaf small() {
    return form instanceof Leaf leaf ? leaf : null;
  }

  HashedRecords large() {
    return (HashedRecords) form;
  }

  // ---------------------------------------------------------------- reading

  /** The value of a field, or null if it does not exist. */
  public byte @Nullable [] get(byte[] field) {
    Leaf small = small();
    if (small != null) {
      int at = find(small, PackedElement.of(field));
      return at < 0 ? null : PackedElement.bytes(small.array, valueAt(small, at));
    }
    byte[][] found = new byte[1][];
    return large().visit(field, (array, at, value) -> found[0] = PackedElement.bytes(array, value))
        ? found[0]
        : null;
  }

  /** Whether the field exists. */
  public boolean contains(byte[] field) {
    Leaf small = small();
    return small != null ? find(small, PackedElement.of(field)) >= 0 : large().contains(field);
  }

  /** The length of a field's value in bytes, or 0 if it does not exist. */
  public int valueLength(byte[] field) {
    Leaf small = small();
    if (small != null) {
      int at = find(small, PackedElement.of(field));
      return at < 0 ? 0 : PackedElement.unpackedLength(small.array, valueAt(small, at));
    }
    int[] length = {0};
    large()
        .visit(field, (array, at, value) -> length[0] = PackedElement.unpackedLength(array, value));
    return length[0];
  }

  /** Visits all fields in order. */
  public void forEach(Visitor visitor) {
    Leaf small = small();
    if (small != null) {
      forEach(small, visitor);
    } else {
      large().forEach(unpacking(visitor));
    }
  }

  /** Visits the alternating fields and values in order, without unpacking them. */
  public void forEachPacked(PackedVisitor visitor) {
    visitAll((array, field, value) -> {
      visitor.packed(array, field, value - field);
      visitor.packed(array, value, PackedElement.length(array, value));
    });
  }

  /** Visits all field names in order, without copying any value. */
  public void forEachField(Consumer<byte[]> visitor) {
    visitAll((array, field, value) -> visitor.accept(PackedElement.bytes(array, field)));
  }

  /** Visits all values in order, without copying any name. */
  public void forEachValue(Consumer<byte[]> visitor) {
    visitAll((array, field, value) -> visitor.accept(PackedElement.bytes(array, value)));
  }

  private void visitAll(HashedRecords.Visitor visitor) {
    Leaf small = small();
    if (small == null) {
      large().forEach(visitor);
      return;
    }
    for (int at = small.start; at < small.end; at = next(small, at)) {
      visitor.visit(small.array, at, valueAt(small, at));
    }
  }

  /** The packed bytes of all fields and values. */
  public long packedBytes() {
    Leaf small = small();
    return small != null ? small.length() : large().bytesUpTo(Long.MAX_VALUE);
  }

  /** Packed bytes including expiration times. Unlike {@link #bytesUpTo}, unchanged by a restore. */
  public long contentBytes() {
    return packedBytes() + (expiringFields == null ? 0 : expiringFields.contentBytes());
  }

  /** Visits the field at the given rank, 0 to {@link #size} − 1. */
  public void visitRank(long rank, Visitor visitor) {
    visitPacked(rank, unpacking(visitor));
  }

  /** The name of the field of this rank, without copying its value. */
  public byte[] fieldAt(long rank) {
    byte[][] found = new byte[1][];
    visitPacked(rank, (array, field, value) -> found[0] = PackedElement.bytes(array, field));
    return found[0];
  }

  private void visitPacked(long rank, HashedRecords.Visitor visitor) {
    Leaf small = small();
    if (small == null) {
      large().visitRank(rank, visitor);
      return;
    }
    int at = small.start;
    for (long remaining = rank; remaining > 0; remaining--) {
      at = next(small, at);
    }
    visitor.visit(small.array, at, valueAt(small, at));
  }

  /**
   * Visits about {@code count} fields from the cursor (0 to start) and returns the next cursor, or
   * 0 at the end. A small hash is visited whole. A field that exists for the whole scan is visited
   * at least once, whichever replica serves each call.
   */
  public long scan(long cursor, long count, Visitor visitor) {
    Leaf small = small();
    if (small != null) {
      forEach(small, visitor);
      return 0;
    }
    return large().scan(cursor, count, unpacking(visitor));
  }

  private static HashedRecords.Visitor unpacking(Visitor visitor) {
    return (array, field, value) ->
        visitor.visit(PackedElement.bytes(array, field), PackedElement.bytes(array, value));
  }

  // ---------------------------------------------------------------- writing

  /**
   * Converts to the large encoding up front if a command's number of pairs, or its longest field or
   * value, exceeds the compact limits.
   */
  public void prepareAdd(int pairs, int longestBytes, EncodingLimits limits) {
    if (pairs > limits.hashMaxListpackEntries() || longestBytes > limits.hashMaxListpackValue()) {
      convertToLarge();
    }
  }

  /** Sets a field and clears its TTL. Returns whether the field is new. */
  public boolean set(byte[] field, byte[] value, EncodingLimits limits) {
    if (expiringFields != null) {
      expiringFields.remove(field);
    }
    return setKeepingTtl(field, value, limits);
  }

  /** Sets a field and keeps its TTL. Returns whether the field is new. */
  public boolean setKeepingTtl(byte[] field, byte[] value, EncodingLimits limits) {
    prepareAdd(1, Math.max(field.length, value.length), limits);
    Leaf small = small();
    if (small == null) {
      return large().put(field, PackedElement.of(value));
    }
    boolean added = setSmall(small, PackedElement.of(field), PackedElement.of(value));
    if (small.count > limits.hashMaxListpackEntries() || small.length() > MAX_SMALL_BYTES) {
      convertToLarge();
    }
    return added;
  }

  private static boolean setSmall(Leaf leaf, byte[] field, byte[] value) {
    int at = find(leaf, field);
    if (at >= 0) {
      int valueAt = at + field.length;
      int gap = leaf.gap(valueAt, PackedElement.length(leaf.array, valueAt), value.length);
      System.arraycopy(value, 0, leaf.array, gap, value.length);
      return false;
    }
    append(leaf, field, value);
    return true;
  }

  private static void append(Leaf leaf, byte[] field, byte[] value) {
    int gap = leaf.gap(leaf.end, 0, field.length + value.length);
    System.arraycopy(field, 0, leaf.array, gap, field.length);
    System.arraycopy(value, 0, leaf.array, gap + field.length, value.length);
    leaf.count++;
  }

  /** Removes a field. Returns whether it existed. */
  public boolean remove(byte[] field) {
    if (expiringFields != null) {
      expiringFields.remove(field);
    }
    Leaf small = small();
    if (small == null) {
      return large().remove(field);
    }
    int at = find(small, PackedElement.of(field));
    if (at < 0) {
      return false;
    }
    small.remove(at, next(small, at) - at);
    return true;
  }

  /** Adds a field from a snapshot, in snapshot order. The field must not exist yet. */
  public void restore(byte[] field, byte[] value) {
    Leaf small = small();
    if (small != null) {
      append(small, PackedElement.of(field), PackedElement.of(value));
    } else {
      large().put(field, PackedElement.of(value));
    }
  }

  private void convertToLarge() {
    Leaf small = small();
    if (small != null) {
      HashedRecords records = new HashedRecords(hash, HashedRecords.ELEMENT);
      forEach(small, (field, value) -> records.put(field, PackedElement.of(value)));
      form = records;
    }
  }

  // ---------------------------------------------------------------- field expiration

  /** Whether any field has, or ever had, a TTL. */
  public boolean hasFieldExpiry() {
    return expiringFields != null;
  }

  /** The number of fields with a TTL. */
  public long expiringFields() {
    return expiringFields == null ? 0 : expiringFields.size();
  }

  /** Marks the hash as supporting field TTLs, which shows in its reported encoding. */
  public void enableFieldExpiry() {
    if (expiringFields == null) {
      expiringFields = new FieldExpirations(hash);
    }
  }

  /** The expiration time of a field in Unix milliseconds, or −1 if it has none. */
  public long expiresAtMillis(byte[] field) {
    return expiringFields == null ? -1 : expiringFields.of(field);
  }

  /** The earliest expiration time of any field in Unix milliseconds, or −1 if there is none. */
  public long firstExpiresAtMillis() {
    return expiringFields == null ? -1 : expiringFields.first();
  }

  /** Counts the fields that expire at or before this time. */
  public long expiredCount(long nowMillis) {
    return expiringFields == null ? 0 : expiringFields.expiredCount(nowMillis);
  }

  /** Sets the expiration time of an existing field. The time must be less than 2⁵³. */
  public void expireAt(byte[] field, long expiresAtMillis) {
    enableFieldExpiry();
    if (expiringFields != null) {
      expiringFields.put(field, expiresAtMillis);
    }
  }

  /** Clears a field's TTL. Returns whether it had one. */
  public boolean persist(byte[] field) {
    return expiringFields != null && expiringFields.remove(field);
  }

  /**
   * Moves a field of a small hash whose TTL has changed: behind the fields that expire earlier, or
   * to the end if it has no TTL.
   */
  public void orderByTtl(byte[] field) {
    Leaf small = small();
    if (small == null) {
      return;
    }
    long expiresAt = expiresAtMillis(field);
    long rank = expiresAt < 0 ? small.count - 1 : expiredCount(expiresAt - 1);
    int from = find(small, PackedElement.of(field));
    byte[] pair = Arrays.copyOfRange(small.array, from, next(small, from));
    small.remove(from, pair.length);
    int to = small.start;
    for (; rank > 0; rank--) {
      to = next(small, to);
    }
    int gap = small.gap(to, 0, pair.length);
    System.arraycopy(pair, 0, small.array, gap, pair.length);
    small.count++;
  }

  /** Removes up to {@code limit} expired fields, earliest first, and returns their names. */
  public List<byte[]> removeExpired(long nowMillis, long limit) {
    if (expiringFields == null) {
      return List.of();
    }
    List<byte[]> fields = expiringFields.removeFirst(Math.min(limit, expiredCount(nowMillis)));
    fields.forEach(this::remove);
    return fields;
  }

  // ---------------------------------------------------------------- small encoding

  /** Returns the field's offset, or −1. */
  private static int find(Leaf leaf, byte[] packedField) {
    for (int at = leaf.start; at < leaf.end; at = next(leaf, at)) {
      if (PackedElement.is(leaf.array, at, packedField)) {
        return at;
      }
    }
    return -1;
  }

  private static int valueAt(Leaf leaf, int at) {
    return at + PackedElement.length(leaf.array, at);
  }

  private static int next(Leaf leaf, int at) {
    int valueAt = valueAt(leaf, at);
    return valueAt + PackedElement.length(leaf.array, valueAt);
  }

  private static void forEach(Leaf leaf, Visitor visitor) {
    for (int at = leaf.start; at < leaf.end; at = next(leaf, at)) {
      visitor.visit(
          PackedElement.bytes(leaf.array, at), PackedElement.bytes(leaf.array, valueAt(leaf, at)));
    }
  }

  // ---------------------------------------------------------------- Value methods

  @Override
  public ElementChunks capture() {
    Leaf small = small();
    ElementChunks fields =
        small != null
            ? ElementChunks.Leaves.of(small.copy(null), HashValue::emit)
            : large().capture();
    return expiringFields == null || expiringFields.size() == 0
        ? fields
        : new ElementChunks.Concatenated(fields, expiringFields.capture());
  }

  @Override
  public void emit(ElementVisitor visitor) {
    Leaf small = small();
    if (small != null) {
      emit(small, visitor);
    } else {
      large().emit(visitor);
    }
    if (expiringFields != null) {
      expiringFields.emit(visitor);
    }
  }

  private static void emit(Leaf leaf, ElementVisitor visitor) {
    for (int at = leaf.start; at < leaf.end; at = next(leaf, at)) {
      PackedElement.emit(leaf.array, at, visitor);
      PackedElement.emit(leaf.array, valueAt(leaf, at), visitor);
    }
  }

  @Override
  public long footprint() {
    Leaf small = small();
    long bytes = small != null ? small.footprint() : large().footprint();
    return expiringFields == null ? bytes : bytes + expiringFields.footprint();
  }

  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    Leaf small = small();
    if (small != null) {
      small.tallyHeap(tally);
    } else {
      large().tallyHeap(tally);
    }
    if (expiringFields != null) {
      expiringFields.tallyHeap(tally);
    }
  }

  @Override
  public long bytesUpTo(long limit) {
    Leaf small = small();
    long bytes = small != null ? small.length() : large().bytesUpTo(limit);
    return expiringFields == null || bytes > limit
        ? bytes
        : bytes + expiringFields.bytesUpTo(limit);
  }

  @Override
  public DataType<HashValue> type() {
    return DataType.HASH;
  }

  @Override
  public boolean isEmpty() {
    return size() == 0;
  }

  @Override
  public HashValue copy() {
    Leaf small = small();
    HashValue copy = new HashValue(hash, small != null ? small.copy(null) : large().copy());
    copy.expiringFields = expiringFields == null ? null : expiringFields.copy();
    return copy;
  }

  @Override
  public void reportCopies(@Nullable LongConsumer listener) {
    if (form instanceof HashedRecords records) {
      records.reportCopies(listener);
    }
    if (expiringFields != null) {
      expiringFields.reportCopies(listener);
    }
  }

  @Override
  public String encoding() {
    Leaf small = small();
    return small == null ? "hashtable" : expiringFields == null ? "listpack" : "listpackex";
  }

  @Override
  public long weight() {
    return size();
  }

  /** Checks the invariants; for tests. */
  public void validate() {
    Leaf small = small();
    if (small == null) {
      large().validate();
      return;
    }
    int count = 0;
    int at = small.start;
    for (; at < small.end; at = next(small, at)) {
      count++;
    }
    LeafSequence.check(at == small.end, "pair extends past the end of its leaf");
    LeafSequence.check(count == small.count, "small hash field count mismatch");
  }
}
