package io.flotilla.statemachine.log;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The subscriptions on the node that proposed a batch. The leader writes them into the entry, so
 * that PUBLISH and PUBSUB in its scripts reply identically on all replicas. From feature level 3
 * on.
 *
 * <pre>
 *   block   := counts all_nodes:counts?
 *   counts  := channels:listing shard_channels:listing patterns:listing pattern_count:signed
 *   listing := coverage:u8 size:varint (name:block subscribers:varint)*
 * </pre>
 *
 * @param patternCount the number of patterns with subscribers, listed or not; negative if unknown
 * @param allNodes the subscriptions on all nodes, for plain clients' scripts; from feature level 4
 *     on
 */
public record SubscriberCounts(
    Listing channels,
    Listing shardChannels,
    Listing patterns,
    int patternCount,
    @Nullable SubscriberCounts allNodes) {
  /** Longer arguments are not part of {@link Coverage#ARGUMENTS}. */
  public static final int MAX_ARGUMENT_BYTES = 1024;

  /** Upper bound on the encoded size of a listed name, beyond its bytes. */
  public static final int NAME_OVERHEAD_BYTES = 8;

  /** The node has no subscribers, or the batch has no scripts. Takes no space in the entry. */
  public static final SubscriberCounts NONE = empty(Coverage.ALL, 0);

  /** The node has subscribers, but the leader expects no script of the batch to count them. */
  public static final SubscriberCounts UNKNOWN = empty(Coverage.SOME, -1);

  /** The kinds of names that clients subscribe to. */
  public enum Kind {
    CHANNEL,
    SHARD_CHANNEL,
    PATTERN
  }

  /** Which of the names with subscribers a listing contains. */
  public enum Coverage {
    /** Every name. */
    ALL(0),
    /** Every name that is a key or an argument of one of the batch's scripts. */
    ARGUMENTS(1),
    /** Any name may be missing. */
    SOME(2);

    private final int code;

    Coverage(int code) {
      this.code = code;
    }

    private static Coverage of(int code) {
      for (Coverage coverage : values()) {
        if (coverage.code == code) {
          return coverage;
        }
      }
      throw new CorruptException("subscriber counts have unknown coverage " + code);
    }
  }

  /** The number of subscribers by name. Names are Latin-1 strings, one char per byte. */
  public record Listing(Coverage coverage, SortedMap<String, Integer> subscribers) {
    private void encode(ByteSink sink) {
      sink.u8(coverage.code).varint(subscribers.size());
      subscribers.forEach((name, count) -> sink.block(Ascii.bytes(name)).varint(count));
    }

    private static Listing decode(ByteSource source) {
      Coverage coverage = Coverage.of(source.u8());
      SortedMap<String, Integer> subscribers = new TreeMap<>();
      for (int left = source.count(2); left > 0; left--) {
        subscribers.put(Ascii.text(source.block()), (int) source.varint());
      }
      return new Listing(coverage, subscribers);
    }
  }

  /** Creates counts that apply at both ports. */
  public SubscriberCounts(
      Listing channels, Listing shardChannels, Listing patterns, int patternCount) {
    this(channels, shardChannels, patterns, patternCount, null);
  }

  /** Returns a copy with separate counts for plain clients. */
  public SubscriberCounts withAllNodes(SubscriberCounts counts) {
    return new SubscriberCounts(channels, shardChannels, patterns, patternCount, counts);
  }

  private static SubscriberCounts empty(Coverage coverage, int patternCount) {
    Listing empty = new Listing(coverage, Collections.emptySortedMap());
    return new SubscriberCounts(empty, empty, empty, patternCount);
  }

  /** The listing for this kind of name. */
  public Listing of(Kind kind) {
    return switch (kind) {
      case CHANNEL -> channels;
      case SHARD_CHANNEL -> shardChannels;
      case PATTERN -> patterns;
    };
  }

  byte[] encode() {
    ByteSink sink = new ByteSink(64);
    encode(sink);
    if (allNodes != null) {
      allNodes.encode(sink);
    }
    return sink.toByteArray();
  }

  private void encode(ByteSink sink) {
    channels.encode(sink);
    shardChannels.encode(sink);
    patterns.encode(sink);
    sink.signed(patternCount);
  }

  static SubscriberCounts decode(byte[] bytes) {
    ByteSource source = new ByteSource(bytes);
    SubscriberCounts counts = decode(source);
    if (source.remaining() > 0) {
      counts = counts.withAllNodes(decode(source));
    }
    source.end();
    return counts;
  }

  private static SubscriberCounts decode(ByteSource source) {
    return new SubscriberCounts(
        Listing.decode(source),
        Listing.decode(source),
        Listing.decode(source),
        (int) source.signed());
  }
}
