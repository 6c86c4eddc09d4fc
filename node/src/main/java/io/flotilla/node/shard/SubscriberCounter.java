package io.flotilla.node.shard;

import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.log.SubscriberCounts.Coverage;
import io.flotilla.statemachine.log.SubscriberCounts.Kind;
import io.flotilla.statemachine.log.SubscriberCounts.Listing;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Counts this node's subscribers for the scripts of a batch (see {@link SubscriberCounts}).
 *
 * <p>The leader cannot know on which channels a script will publish. It lists all names of a kind
 * if they are few, and otherwise those that the scripts receive as keys or arguments, which is how
 * libraries pass channels. It lists nothing if no script names a Pub/Sub command in its source or
 * in an argument.
 *
 * <p>Thread-safe.
 */
final class SubscriberCounter {
  /** Limit for listing all names of one kind, since every entry with such a script repeats them. */
  private static final int MAX_FULL_LISTING_BYTES = 4096;

  /** Limit for all names in an entry. */
  private static final int MAX_BYTES = 256 << 10;

  /** Limit on the arguments that are looked up per batch and kind: about a millisecond. */
  private static final int MAX_LOOKUPS = 16_384;

  /** A batch with more source than this is assumed to use Pub/Sub instead of being searched. */
  private static final int MAX_SEARCHED_BYTES = 1 << 20;

  /** The index of the first key or argument in EVAL, FCALL and their variants. */
  private static final int FIRST_ARGUMENT = 3;

  private static final List<String> EVAL = List.of("EVAL", "EVAL_RO");
  private static final List<String> EVALSHA = List.of("EVALSHA", "EVALSHA_RO");
  private static final List<String> FCALL = List.of("FCALL", "FCALL_RO");
  private static final List<String> PUB_SUB = List.of("PUBLISH", "SPUBLISH", "PUBSUB");

  private final PubSubListener node;

  /** Whether the source of a script that has run names a Pub/Sub command, by its SHA1. */
  private final Map<String, Boolean> namesPubSub = new ConcurrentHashMap<>();

  SubscriberCounter(PubSubListener node) {
    this.node = node;
  }

  /** Whether any client of this node is subscribed to anything. */
  boolean hasSubscribers() {
    return node.hasSubscribers() || !node.subscribedNames(Kind.SHARD_CHANNEL).isEmpty();
  }

  /** Examines a script's source, which later calls by EVALSHA do not contain. */
  void remember(String sha1, byte[] source) {
    if (hasSubscribers() && !namesPubSub.containsKey(sha1)) {
      if (namesPubSub.size() >= ShardStateMachine.MAX_CACHED_SCRIPTS) {
        namesPubSub.clear();
      }
      namesPubSub.put(sha1, namesPubSub(source));
    }
  }

  /**
   * Returns the counts for a batch.
   *
   * @param items its items, with the content of those that were sent in chunks
   * @param freeBytes how much the entry may grow
   */
  SubscriberCounts count(List<BatchItem> items, long freeBytes) {
    List<byte[][]> scripts = scriptsOf(items);
    if (scripts.isEmpty()) {
      return SubscriberCounts.NONE;
    }
    if (!mayUsePubSub(scripts)) {
      return SubscriberCounts.UNKNOWN;
    }
    long bytesPerKind = Math.min(freeBytes, MAX_BYTES) / Kind.values().length;
    return new SubscriberCounts(
        channels(Kind.CHANNEL, scripts, bytesPerKind),
        channels(Kind.SHARD_CHANNEL, scripts, bytesPerKind),
        all(Kind.PATTERN, bytesPerKind),
        node.subscribedNames(Kind.PATTERN).size());
  }

  private static List<byte[][]> scriptsOf(List<BatchItem> items) {
    List<byte[][]> scripts = new ArrayList<>();
    for (BatchItem each : items) {
      BatchItem item = each instanceof BatchItem.Forwarded forwarded ? forwarded.item() : each;
      if (item instanceof BatchItem.Single single && isScript(single.argv())) {
        scripts.add(single.argv());
      } else if (item instanceof BatchItem.Transaction transaction) {
        transaction.commands().stream().filter(SubscriberCounter::isScript).forEach(scripts::add);
      }
    }
    return scripts;
  }

  private static boolean isScript(byte[][] argv) {
    return argv.length >= FIRST_ARGUMENT
        && (isOneOf(argv[0], EVALSHA) || isOneOf(argv[0], EVAL) || isOneOf(argv[0], FCALL));
  }

  private boolean mayUsePubSub(List<byte[][]> scripts) {
    long searchedBytes = 0;
    for (byte[][] argv : scripts) {
      searchedBytes += argv[1].length;
      if (searchedBytes > MAX_SEARCHED_BYTES || mayUsePubSub(argv)) {
        return true;
      }
    }
    return false;
  }

  /** A function's source can be replaced before the call runs, so any function may. */
  private boolean mayUsePubSub(byte[][] argv) {
    for (int i = FIRST_ARGUMENT; i < argv.length; i++) {
      if (isOneOf(argv[i], PUB_SUB)) {
        return true;
      }
    }
    if (isOneOf(argv[0], EVALSHA)) {
      return namesPubSub.getOrDefault(Ascii.text(argv[1]).toLowerCase(Locale.ROOT), true);
    }
    return isOneOf(argv[0], FCALL) || namesPubSub(argv[1]);
  }

  private static boolean namesPubSub(byte[] source) {
    String text = Ascii.text(source).toLowerCase(Locale.ROOT);
    return text.contains("publish") || text.contains("pubsub");
  }

  private static boolean isOneOf(byte[] word, List<String> upperCaseNames) {
    for (String name : upperCaseNames) {
      if (Ascii.equalsIgnoreCase(word, name)) {
        return true;
      }
    }
    return false;
  }

  private Listing channels(Kind kind, List<byte[][]> scripts, long maxBytes) {
    int names = node.subscribedNames(kind).size();
    if (names <= MAX_FULL_LISTING_BYTES / SubscriberCounts.NAME_OVERHEAD_BYTES) {
      Listing all = all(kind, maxBytes);
      if (all.coverage() == Coverage.ALL) {
        return all;
      }
    }
    ListingBuilder listing = new ListingBuilder(kind, maxBytes);
    int lookups = 0;
    for (byte[][] argv : scripts) {
      for (int i = FIRST_ARGUMENT; i < argv.length; i++) {
        boolean mayBeChannel = argv[i].length <= SubscriberCounts.MAX_ARGUMENT_BYTES;
        if (++lookups > MAX_LOOKUPS || (mayBeChannel && !listing.add(Ascii.text(argv[i])))) {
          return listing.build(Coverage.SOME);
        }
      }
    }
    return listing.build(Coverage.ARGUMENTS);
  }

  /** Lists all names, or as many as fit. */
  private Listing all(Kind kind, long maxBytes) {
    ListingBuilder listing = new ListingBuilder(kind, Math.min(maxBytes, MAX_FULL_LISTING_BYTES));
    for (String name : node.subscribedNames(kind)) {
      if (!listing.add(name)) {
        return listing.build(Coverage.SOME);
      }
    }
    return listing.build(Coverage.ALL);
  }

  private final class ListingBuilder {
    private final Kind kind;
    private final SortedMap<String, Integer> counts = new TreeMap<>();
    private long bytesLeft;

    ListingBuilder(Kind kind, long maxBytes) {
      this.kind = kind;
      this.bytesLeft = maxBytes;
    }

    /** Adds the name if it has subscribers. Returns false if it does not fit. */
    boolean add(String name) {
      int subscribers = node.subscribers(kind, name);
      if (subscribers == 0 || counts.containsKey(name)) {
        return true;
      }
      bytesLeft -= SubscriberCounts.NAME_OVERHEAD_BYTES + name.length();
      if (bytesLeft >= 0) {
        counts.put(name, subscribers);
      }
      return bytesLeft >= 0;
    }

    Listing build(Coverage coverage) {
      return new Listing(coverage, counts);
    }
  }
}
