package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.PackedElement;
import io.flotilla.statemachine.datatypes.PackedPartWriter;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A large set, hash or sorted set from a file, validated and kept as a plain list of its members.
 *
 * <p>An import only passes the members on, and building the indexes of a {@link Value} would cost
 * several times as much as reading them.
 */
public final class UnindexedCollection {
  /** Smaller collections fit in the CPU caches, where indexing is cheap. */
  private static final long MIN_MEMBERS = 16_384;

  /** The most members whose hashes fit in one array. */
  private static final long MAX_MEMBERS = 1 << 29;

  private static final int PAGE_BYTES = 64 * 1024;
  private static final int PAGE_MEMBERS = 4096;

  /** What a member takes in a value besides its bytes: its hash, tags and a share of its leaf. */
  private static final int MEMBER_OVERHEAD_BYTES = 8;

  private static final byte[] NO_CONTENT = {};

  /** Receives a member with its value in a hash, or with its score in a sorted set. */
  @FunctionalInterface
  public interface Visitor {
    /** Receives a member. The content is empty and the score 0 where the type has none. */
    void visit(byte[] member, byte[] content, double score);
  }

  private final int type;
  private final long size;
  private final SipHash hash;

  /** Each page holds whole members: {@code member [content | score]}, all packed. */
  private final List<byte[]> pages = new ArrayList<>();

  private long bytes;
  private long longest;

  /** Whether each member precedes the one before it in a sorted set, as Redis saves them. */
  private boolean descending = true;

  private byte @Nullable [] lastMember;
  private double lastScore;

  private UnindexedCollection(int type, long size, SipHash hash) {
    this.type = type;
    this.size = size;
    this.hash = hash;
  }

  /** Whether values of this RDB type consist of a count and a list of members. */
  static boolean supports(int type) {
    return type == RdbType.SET || type == RdbType.HASH || type == RdbType.SORTED_SET_2;
  }

  /** Whether a collection of this size is worth leaving unindexed. */
  static boolean suits(long count) {
    return count >= MIN_MEMBERS && count <= MAX_MEMBERS;
  }

  /** Reads the members that follow the count. The result is invalid if an error was recorded. */
  static UnindexedCollection read(
      int type, long count, RdbSource source, SipHash hash, RdbValidationErrors errors) {
    UnindexedCollection collection = new UnindexedCollection(type, count, hash);
    ByteSink page = new ByteSink(2 * PAGE_BYTES);
    boolean allNumbers = true;
    for (long remaining = count; remaining > 0; remaining--) {
      allNumbers &= collection.readMember(source, page);
      if (page.size() >= PAGE_BYTES || remaining % PAGE_MEMBERS == 1) {
        collection.pages.add(page.toByteArray());
        page.clear();
      }
    }
    errors.check(allNumbers, "score is not a number");
    if (allNumbers && !collection.hasDistinctHashes()) {
      errors.check(collection.index().weight() == count, "duplicate member");
    }
    return collection;
  }

  /** Copies a member to the page. Returns false if its score is NaN. */
  private boolean readMember(RdbSource source, ByteSink page) {
    byte[] member = source.string();
    append(page, PackedElement.of(member));
    long length = member.length;
    double score = 0;
    if (type == RdbType.HASH) {
      byte[] content = source.string();
      append(page, PackedElement.of(content));
      length += content.length;
    } else if (type == RdbType.SORTED_SET_2) {
      score = source.score();
      append(page, PackedElement.ofScore(score));
      descending &=
          lastMember == null
              || score < lastScore
              || (score == lastScore && Arrays.compareUnsigned(member, lastMember) < 0);
      lastMember = member;
      lastScore = score;
    }
    bytes += length;
    longest = Math.max(longest, length);
    return !Double.isNaN(score);
  }

  private static void append(ByteSink page, byte[] packed) {
    page.shortRaw(packed, 0, packed.length);
  }

  /** Whether the members have distinct 64-bit hashes, which proves that they are distinct. */
  private boolean hasDistinctHashes() {
    long[] table = new long[Integer.highestOneBit((int) (size + size / 2)) << 1];
    return pages.stream().allMatch(page -> insertAll(table, hashes(page)));
  }

  private long[] hashes(byte[] page) {
    int[] offsets = offsets(page);
    long[] hashes = new long[offsets.length - 1];
    for (int i = 0; i < hashes.length; i++) {
      hashes[i] = hash.hash(page, offsets[i], PackedElement.length(page, offsets[i])) | 1;
    }
    return hashes;
  }

  /** The offset of each member, followed by the end of the page. */
  private int[] offsets(byte[] page) {
    int[] offsets = new int[PAGE_MEMBERS + 1];
    int count = 0;
    for (int at = 0; at < page.length; offsets[++count] = at) {
      at += PackedElement.length(page, at);
      at += type == RdbType.SET ? 0 : PackedElement.length(page, at);
    }
    return Arrays.copyOf(offsets, count + 1);
  }

  /** A loop of its own lets the CPU overlap the cache misses. */
  private static boolean insertAll(long[] table, long[] numbers) {
    boolean allNew = true;
    for (long number : numbers) {
      allNew &= insert(table, number);
    }
    return allNew;
  }

  /** Adds a number other than 0 to a hash table. Returns whether it is new. */
  private static boolean insert(long[] table, long number) {
    int bucket = (int) (number >>> Integer.SIZE) & (table.length - 1);
    while (table[bucket] != 0) {
      if (table[bucket] == number) {
        return false;
      }
      bucket = (bucket + 1) & (table.length - 1);
    }
    table[bucket] = number;
    return true;
  }

  /** The type of the value. */
  public DataType<?> type() {
    return switch (type) {
      case RdbType.SET -> DataType.SET;
      case RdbType.HASH -> DataType.HASH;
      default -> DataType.SORTED_SET;
    };
  }

  /** The number of members. */
  public long size() {
    return size;
  }

  /** The total length of the members and their contents. */
  public long bytes() {
    return bytes;
  }

  /** The length of the longest member together with its content. */
  public long longest() {
    return longest;
  }

  /** Approximately the {@link Value#footprint} of the value. */
  public long footprint() {
    long oneIndex = bytes + size * MEMBER_OVERHEAD_BYTES;
    return type == RdbType.SORTED_SET_2 ? 2 * oneIndex + size * Double.BYTES : oneIndex;
  }

  /** Visits the members in the order of the file. */
  public void forEach(Visitor visitor) {
    for (byte[] page : pages) {
      visitPage(page, visitor);
    }
  }

  private void visitPage(byte[] page, Visitor visitor) {
    int[] offsets = offsets(page);
    for (int i = 0; i < offsets.length - 1; i++) {
      int second = offsets[i] + PackedElement.length(page, offsets[i]);
      visitor.visit(
          PackedElement.bytes(page, offsets[i]),
          type == RdbType.HASH ? PackedElement.bytes(page, second) : NO_CONTENT,
          type == RdbType.SORTED_SET_2 ? PackedElement.score(page, second) : 0);
    }
  }

  /** Writes the members as packed parts, in the reverse order of the file. */
  public void writeParts(Consumer<byte[]> parts) {
    if (!descending) {
      PackedPartWriter.write(index(), parts);
      return;
    }
    PackedPartWriter writer = new PackedPartWriter(type(), parts);
    for (byte[] page : pages.reversed()) {
      int[] offsets = offsets(page);
      for (int i = offsets.length - 1; i > 0; i--) {
        writer.add(page, offsets[i - 1], offsets[i]);
      }
    }
    writer.finish();
  }

  /** Builds the value, in its large encoding. */
  public Value index() {
    if (type == RdbType.SET) {
      SetValue set = SetValue.empty(hash, SetValue.Form.LARGE);
      forEach((member, content, score) -> set.restore(member));
      return set;
    }
    if (type == RdbType.HASH) {
      HashValue fields = HashValue.restoring(hash, true);
      forEach((member, content, score) -> fields.restore(member, content));
      return fields;
    }
    SortedSetValue set = SortedSetValue.empty(hash, true);
    forEach((member, content, score) -> set.putIfAbsent(member, score));
    return set;
  }
}
