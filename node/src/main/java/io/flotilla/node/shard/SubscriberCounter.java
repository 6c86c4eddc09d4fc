package io.flotilla.node.shard;

import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.node.shard.hooks.Subscriptions;
import io.flotilla.statemachine.apply.CallForecast;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.log.SubscriberCounts.Coverage;
import io.flotilla.statemachine.log.SubscriberCounts.Kind;
import io.flotilla.statemachine.log.SubscriberCounts.Listing;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the subscribers for the scripts of a batch (see {@link SubscriberCounts}).
 *
 * <p>The leader cannot know on which channels a script will publish. It lists all names of a kind
 * if they are few or a script lists channels, and otherwise those that the scripts receive as keys
 * or arguments, which is how libraries pass channels, or that start with a literal in the source.
 * It lists nothing if no script names a Pub/Sub command in its source or in an argument. {@link
 * ReplyRecording} adds the counts that a partial listing lacks. A script that still lacks one is
 * deferred, and its next entry lists all names that fit.
 *
 * <p>Thread-safe.
 */
final class SubscriberCounter {
  /** Limit for listing all names of one kind, since every entry with such a script repeats them. */
  private static final int MAX_FULL_LISTING_BYTES = 4096;

  /** Limit for all names in an entry without a retry, for each port. */
  private static final int MAX_BYTES = 256 << 10;

  /** Limit on the arguments that are looked up per batch and kind: about a millisecond. */
  private static final int MAX_LOOKUPS = 16_384;

  /** A batch with more source than this is assumed to use Pub/Sub instead of being searched. */
  private static final int MAX_SEARCHED_BYTES = 1 << 20;

  /** After a script has lacked a count, this many batches assume that any script may count. */
  private static final int DISTRUSTED_BATCHES = 10_000;

  /** The index of the first key or argument in EVAL, FCALL and their variants. */
  private static final int FIRST_ARGUMENT = 3;

  private static final List<String> EVAL = List.of("EVAL", "EVAL_RO");
  private static final List<String> EVALSHA = List.of("EVALSHA", "EVALSHA_RO");
  private static final List<String> FCALL = List.of("FCALL", "FCALL_RO");
  private static final List<String> LISTINGS = List.of("CHANNELS", "SHARDCHANNELS");

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Script(byte[][] argv, PubSubUse use) {}

  private final PubSubListener node;

  /** The scripts that have run, by SHA1. */
  private final Map<String, PubSubUse> uses = new ConcurrentHashMap<>();

  /** Approximate, if a script is remembered while the map is cleared. */
  private final AtomicLong useBytes = new AtomicLong();

  private final AtomicInteger distrustedBatches = new AtomicInteger();

  SubscriberCounter(PubSubListener node) {
    this.node = node;
  }

  /** The subscriptions that a client sees at the plain port, or else at the cluster port. */
  Subscriptions visibleAt(boolean plain) {
    Subscriptions all = plain ? node.ofAllNodes() : null;
    return all == null ? node : all;
  }

  /** Whether there is any subscriber that a script could count. */
  boolean hasSubscribers() {
    return !isEmpty(visibleAt(true));
  }

  private static boolean isEmpty(Subscriptions source) {
    return source.minNames(Kind.CHANNEL) == 0
        && source.minNames(Kind.PATTERN) == 0
        && source.minNames(Kind.SHARD_CHANNEL) == 0;
  }

  /** Whether the next entry can list all names of each kind. */
  boolean listsAll() {
    return listsAll(Kind.CHANNEL) && listsAll(Kind.SHARD_CHANNEL) && listsAll(Kind.PATTERN);
  }

  /** Leaves a margin for the subscriptions that are added before the entry is proposed. */
  boolean listsAll(Kind kind) {
    Subscriptions source = visibleAt(true);
    long bytesLeft = MAX_FULL_LISTING_BYTES * 3 / 4;
    int names = source.minNames(kind);
    if (names == 0 || names > bytesLeft / SubscriberCounts.NAME_OVERHEAD_BYTES) {
      return names == 0;
    }
    for (String name : source.subscribedNames(kind)) {
      bytesLeft -= SubscriberCounts.NAME_OVERHEAD_BYTES + name.length();
    }
    return bytesLeft >= 0;
  }

  /** Whether the item has a script that may call a Pub/Sub command. */
  boolean mayCount(BatchItem item) {
    return namesPubSub(examine(scriptsOf(List.of(item))));
  }

  /** Distrusts all sources for a while if this item has computed the name of its command. */
  void onCountLacked(BatchItem item) {
    if (!mayCount(item)) {
      distrustedBatches.set(DISTRUSTED_BATCHES);
    }
  }

  private boolean namesPubSub(List<Script> scripts) {
    boolean mayHide = distrustedBatches.get() > 0;
    return scripts.stream()
        .anyMatch(
            each -> mayHide || each.use().counts() || hasArgument(each, CallForecast.PUB_SUB));
  }

  /** Examines a script's source, which later calls by EVALSHA do not contain. */
  void remember(String sha1, byte[] source) {
    if (hasSubscribers() && !uses.containsKey(sha1)) {
      if (uses.size() >= ShardStateMachine.MAX_CACHED_SCRIPTS) {
        uses.clear();
        useBytes.set(0);
      }
      PubSubUse use = PubSubUse.of(source);
      uses.put(sha1, use);
      useBytes.addAndGet(use.heapBytes());
    }
  }

  /** The memory of the remembered scripts. */
  long bytes() {
    return useBytes.get();
  }

  /**
   * Returns the counts for a batch.
   *
   * @param items its items, with the content of those that were sent in chunks
   * @param freeBytes how much the entry may grow
   * @param inFull whether to list as many names as fit
   */
  SubscriberCounts count(List<BatchItem> items, long freeBytes, boolean inFull) {
    if (!items.isEmpty() && distrustedBatches.get() > 0) {
      distrustedBatches.decrementAndGet();
    }
    Subscriptions all = node.ofAllNodes();
    if (all == null || items.isEmpty()) {
      return count(node, scriptsOf(items), freeBytes, inFull);
    }
    List<BatchItem> ofPlainPort = new ArrayList<>();
    List<BatchItem> ofClusterPort = new ArrayList<>();
    items.forEach(
        each -> (each instanceof BatchItem.Forwarded ? ofPlainPort : ofClusterPort).add(each));
    List<byte[][]> plainScripts = scriptsOf(ofPlainPort);
    return plainScripts.isEmpty()
        ? count(node, scriptsOf(ofClusterPort), freeBytes, inFull)
        : count(node, scriptsOf(ofClusterPort), freeBytes / 2, inFull)
            .withAllNodes(count(all, plainScripts, freeBytes / 2, inFull));
  }

  private SubscriberCounts count(
      Subscriptions source, List<byte[][]> calls, long freeBytes, boolean inFull) {
    if (calls.isEmpty() || isEmpty(source)) {
      return SubscriberCounts.NONE;
    }
    List<Script> scripts =
        inFull
            ? calls.stream().map(argv -> new Script(argv, PubSubUse.ANY)).toList()
            : examine(calls);
    if (!namesPubSub(scripts)) {
      return SubscriberCounts.UNKNOWN;
    }
    long bytesPerKind =
        (inFull ? freeBytes : Math.min(freeBytes, MAX_BYTES)) / Kind.values().length;
    return new SubscriberCounts(
        channels(source, Kind.CHANNEL, scripts, bytesPerKind),
        channels(source, Kind.SHARD_CHANNEL, scripts, bytesPerKind),
        all(
            source,
            Kind.PATTERN,
            inFull ? bytesPerKind : Math.min(bytesPerKind, MAX_FULL_LISTING_BYTES)),
        source.subscribedNames(Kind.PATTERN).size());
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

  private List<Script> examine(List<byte[][]> calls) {
    List<Script> scripts = new ArrayList<>();
    long searchedBytes = 0;
    for (byte[][] argv : calls) {
      Script previous = scripts.isEmpty() ? null : scripts.getLast();
      if (previous != null && Arrays.equals(previous.argv()[1], argv[1])) {
        scripts.add(new Script(argv, previous.use()));
      } else {
        searchedBytes += argv[1].length;
        scripts.add(
            new Script(argv, searchedBytes > MAX_SEARCHED_BYTES ? PubSubUse.ANY : useOf(argv)));
      }
    }
    return scripts;
  }

  private PubSubUse useOf(byte[][] argv) {
    if (isOneOf(argv[0], EVALSHA)) {
      return uses.getOrDefault(Ascii.text(argv[1]).toLowerCase(Locale.ROOT), PubSubUse.ANY);
    }
    return isOneOf(argv[0], FCALL) ? PubSubUse.COUNTS : PubSubUse.of(argv[1]);
  }

  private static boolean hasArgument(Script script, List<String> upperCaseNames) {
    for (int i = FIRST_ARGUMENT; i < script.argv().length; i++) {
      if (isOneOf(script.argv()[i], upperCaseNames)) {
        return true;
      }
    }
    return false;
  }

  private static boolean isOneOf(byte[] word, List<String> upperCaseNames) {
    for (String name : upperCaseNames) {
      if (Ascii.equalsIgnoreCase(word, name)) {
        return true;
      }
    }
    return false;
  }

  private static Listing channels(
      Subscriptions source, Kind kind, List<Script> scripts, long maxBytes) {
    boolean lists =
        scripts.stream().anyMatch(each -> each.use().lists() || hasArgument(each, LISTINGS));
    long fullBytes = lists ? maxBytes : Math.min(maxBytes, MAX_FULL_LISTING_BYTES);
    if (source.minNames(kind) <= fullBytes / SubscriberCounts.NAME_OVERHEAD_BYTES) {
      Listing all = all(source, kind, fullBytes);
      if (all.coverage() == Coverage.ALL) {
        return all;
      }
    }
    ListingBuilder listing = new ListingBuilder(source, kind, maxBytes);
    int lookups = 0;
    for (Script script : scripts) {
      byte[][] argv = script.argv();
      for (int i = FIRST_ARGUMENT; i < argv.length; i++) {
        boolean mayBeChannel = argv[i].length <= SubscriberCounts.MAX_ARGUMENT_BYTES;
        if (++lookups > MAX_LOOKUPS || (mayBeChannel && !listing.add(Ascii.text(argv[i])))) {
          return listing.build(Coverage.SOME);
        }
      }
    }
    addLiterals(listing, scripts);
    return listing.build(Coverage.ARGUMENTS);
  }

  /** Adds each literal, alone and followed by each argument, as far as the limits allow. */
  private static void addLiterals(ListingBuilder listing, List<Script> scripts) {
    int lookups = 0;
    for (Script script : scripts) {
      byte[][] argv = script.argv();
      for (String literal : script.use().literals()) {
        listing.add(literal);
        for (int i = FIRST_ARGUMENT; i < argv.length && ++lookups <= MAX_LOOKUPS; i++) {
          if (argv[i].length <= SubscriberCounts.MAX_ARGUMENT_BYTES) {
            listing.add(literal + Ascii.text(argv[i]));
          }
        }
      }
    }
  }

  /** Lists all names, or as many as fit. */
  private static Listing all(Subscriptions source, Kind kind, long maxBytes) {
    ListingBuilder listing = new ListingBuilder(source, kind, maxBytes);
    for (String name : source.subscribedNames(kind)) {
      if (!listing.add(name)) {
        return listing.build(Coverage.SOME);
      }
    }
    return listing.build(Coverage.ALL);
  }

  private static final class ListingBuilder {
    private final Subscriptions source;
    private final Kind kind;
    private final SortedMap<String, Integer> counts = new TreeMap<>();
    private long bytesLeft;

    ListingBuilder(Subscriptions source, Kind kind, long maxBytes) {
      this.source = source;
      this.kind = kind;
      this.bytesLeft = maxBytes;
    }

    /** Adds the name if it has subscribers. Returns false if it does not fit. */
    boolean add(String name) {
      int subscribers = source.subscribers(kind, name);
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
