package io.flotilla.node.rdbimport;

import com.google.protobuf.ByteString;
import io.flotilla.proto.admin.ImportCounts;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.admin.ImportLeftOut;
import io.flotilla.proto.follow.KeyComparison;
import io.flotilla.proto.follow.KeyName;
import io.flotilla.proto.follow.KeyProblem;
import io.flotilla.proto.follow.SourceValue;
import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.proto.follow.SyncKeysResponse;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Makes one batch of keys equal to their values on another server, for {@code flotilla follow}.
 *
 * <p>The two sides are read at different times, so a key or hash field can expire in between. A
 * comparison therefore ignores, on both sides, whatever expires by its <em>horizon</em>. Before a
 * write the horizon is the current time, since a false difference costs only that write.
 */
public final class KeySync {
  /** The horizons after a write. The second covers a stalled leader, or one with a fast clock. */
  private static final List<Duration> READ_BACK_HORIZONS =
      List.of(Duration.ofSeconds(1), Duration.ofSeconds(30));

  /** A payload up to this size is not encoded again, if the shards accept its format. */
  private static final int MAX_FORWARDED_BYTES = 16 << 10;

  /** A key and its decoded value, which is null if the key must not exist. */
  private record Item(SourceValue source, @Nullable Value value, boolean restorable) {
    static Item absent(SourceValue source) {
      return new Item(source, null, false);
    }

    byte[] name() {
      return source.getKey().getName().toByteArray();
    }

    int database() {
      return source.getKey().getDatabase();
    }

    long expiresAtMillis() {
      return source.getExpiresAtMillis() == 0 ? Expirable.NEVER : source.getExpiresAtMillis();
    }

    boolean addTo(PackedWrites<SourceValue> packed) {
      return value != null && packed.add(source, database(), name(), value, expiresAtMillis());
    }

    FencedShards.Routed route(LoadWork work) {
      return new FencedShards.Routed(
          Databases.owningSlot(database(), name()), ImportBatch.inDatabase(database(), work));
    }
  }

  private record Difference(Item item, String reason) {}

  /** A replica can compute another state for these from the same commands. */
  private static final List<String> INEXACT_TYPES = List.of("TopK-TYPE", "TDIS-TYPE");

  private static final String NOT_COMPARED = "copied, but not compared: ";

  private final FencedShards shards;
  private final ValueLimits limits;
  private final LongSupplier wallMillis;
  private final Map<KeyName, KeyProblem.Builder> problems = new LinkedHashMap<>();

  /** Creates an instance for one request. */
  public KeySync(FencedShards shards, ValueLimits limits, LongSupplier wallMillis) {
    this.shards = shards;
    this.limits = limits;
    this.wallMillis = wallMillis;
  }

  /**
   * Runs the request. A key whose value cannot be stored is deleted and reported. An unreadable one
   * is only reported, so that an upgrade of the source cannot empty the copy.
   *
   * @throws ImportException if a shard does not reply or rejects a write
   */
  public SyncKeysResponse run(SyncKeysRequest request) {
    // Packed writes postpone snapshots and garbage collections, which suits only a load that ends.
    boolean pack = request.getBulk() && shards.view().featureLevel() >= FeatureLevel.BULK_LOADS;
    Stream<Item> decoded = decode(request.getValuesList(), pack);
    int written;
    if (request.getCompareBefore() || request.getCompareAfter()) {
      List<Item> items = decoded.toList();
      if (request.getCompareBefore()) {
        items = itemsOf(compare(items, Duration.ZERO, false));
      }
      written = write(items.stream(), pack);
      if (request.getCompareAfter()) {
        readBack(items, false).forEach(each -> report(each.item(), each.reason()));
      }
    } else {
      written = write(decoded, pack);
    }
    SyncKeysResponse.Builder response = SyncKeysResponse.newBuilder().setWritten(written);
    problems.values().forEach(response::addProblems);
    return response.build();
  }

  /** Compares keys with the values that a Redis replica has, and writes nothing. */
  public KeyComparison compareWithReplica(List<SourceValue> values) {
    List<Item> items = new ArrayList<>(decode(values, false).toList());
    items.removeIf(item -> problems.containsKey(item.source().getKey()));
    KeyComparison.Builder result = KeyComparison.newBuilder().addAllNotCompared(problems.keySet());
    for (Difference difference : readBack(items, true)) {
      Value value = difference.item().value();
      if (difference.reason().startsWith(NOT_COMPARED)
          || (value != null && INEXACT_TYPES.contains(value.type().toString()))) {
        result.addNotCompared(difference.item().source().getKey());
      } else {
        result.addDifferent(difference.item().source().getKey());
      }
    }
    return result.build();
  }

  /** Lazily decodes the keys to store or delete. */
  private Stream<Item> decode(List<SourceValue> values, boolean pack) {
    int level = shards.view().featureLevel();
    // A packed value keeps its encoding. For any other, the shard applies its own limits.
    EncodingLimits encodings =
        pack
            ? ClusterSettings.encodingLimits(shards.view().settings().values(), level)
            : EncodingLimits.DEFAULT;
    return values.stream().mapMulti((source, items) -> decode(source, encodings, level, items));
  }

  private void decode(
      SourceValue source, EncodingLimits encodings, int level, Consumer<Item> items) {
    if (source.getPayload().isEmpty()) {
      items.accept(Item.absent(source));
      return;
    }
    switch (SourcePayloads.decode(source.getPayload().toByteArray(), limits, encodings, level)) {
      case SourcePayloads.Storable(Value value, boolean restorable) ->
          items.accept(new Item(source, value, restorable));
      case SourcePayloads.Rejected rejected -> {
        problems.put(source.getKey(), rejected.problem(source.getKey()));
        if (!rejected.unreadable()) {
          items.accept(Item.absent(source));
        }
      }
    }
  }

  /** Records a problem unless the key has one. */
  private void report(Item item, String reason) {
    problems.computeIfAbsent(
        item.source().getKey(), key -> KeyProblem.newBuilder().setKey(key).setReason(reason));
  }

  /** Returns the number of items. A packed value's objects are not kept during replication. */
  private int write(Stream<Item> items, boolean pack) {
    PackedWrites<SourceValue> packed = new PackedWrites<>(shards);
    List<Item> others = items.filter(item -> !pack || !item.addTo(packed)).toList();
    List<Item> small = new ArrayList<>();
    List<FencedShards.Routed> work = new ArrayList<>();
    for (Item item : others) {
      Value value = item.value();
      byte[] payload = value == null ? null : wholePayload(item, value);
      if (value != null && payload == null) {
        writeInChunks(item, value);
      } else {
        small.add(item);
        work.add(item.route(workFor(item, payload)));
      }
    }
    packed.groups().forEach(group -> work.add(group.work()));
    List<LoadOutcome> outcomes = shards.run(work);
    for (int i = 0; i < small.size(); i++) {
      ImportException.throwIfRejected(small.get(i).name(), outcomes.get(i));
    }
    for (int i = 0; i < packed.groups().size(); i++) {
      // The shard's feature level may lag, or the keys together may exceed a limit.
      if (!outcomes.get(small.size() + i).getError().isEmpty()) {
        write(decode(packed.groups().get(i).keys, false), false);
      }
    }
    return others.size() + packed.groups().stream().mapToInt(group -> group.keys.size()).sum();
  }

  /** Returns the payload for one RESTORE, or null if the value must be sent in chunks. */
  private byte @Nullable [] wholePayload(Item item, Value value) {
    ByteString original = item.source().getPayload();
    boolean usable =
        original.size() <= MAX_FORWARDED_BYTES && item.restorable() && !ValueLimits.isLarge(value);
    return usable ? original.toByteArray() : limits.wholePayload(value);
  }

  private static LoadWork workFor(Item item, byte @Nullable [] payload) {
    return payload == null
        ? ImportBatch.of(
            List.<byte[][]>of(ImportBatch.command(ImportBatch.arg("DEL"), item.name())))
        : ImportBatch.restore(item.name(), payload, item.expiresAtMillis(), true);
  }

  private void writeInChunks(Item item, Value value) {
    ImportCounters counters = new ImportCounters();
    ConflictPolicy replace = new ConflictPolicy(ImportExisting.IMPORT_EXISTING_REPLACE);
    new LargeKeyLoader(item.database(), shards, shards::view, replace, wallMillis, reason -> {})
        .load(item.name(), new LargeValue.Built(value), item.expiresAtMillis(), counters, () -> {});
    ImportCounts counts = counters.toProto();
    if (counts.getExpired() > 0) { // The loader has left the previous value in place.
      write(Stream.of(Item.absent(item.source())), false);
    }
    for (ImportLeftOut part : counts.getLeftOutList()) {
      report(item, "copied without " + part.getCount() + " " + part.getWhat());
    }
  }

  private List<Difference> readBack(List<Item> written, boolean asReplicated) {
    List<Item> suspects = written;
    List<Difference> differences = List.of();
    for (Duration horizon : READ_BACK_HORIZONS) {
      differences = compare(suspects, horizon, asReplicated);
      suspects = itemsOf(differences);
    }
    return differences;
  }

  private static List<Item> itemsOf(List<Difference> differences) {
    return differences.stream().map(Difference::item).toList();
  }

  private List<Difference> compare(List<Item> items, Duration horizon, boolean asReplicated) {
    long horizonMillis = wallMillis.getAsLong() + horizon.toMillis();
    List<FencedShards.Routed> work = new ArrayList<>();
    for (Item item : items) {
      work.add(
          item.route(
              ImportBatch.compare(item.name()).toBuilder()
                  .setHorizonMillis(horizonMillis)
                  .setAsReplicated(asReplicated)
                  .build()));
    }
    List<LoadOutcome> outcomes = shards.run(work);
    List<Difference> differences = new ArrayList<>();
    for (int i = 0; i < items.size(); i++) {
      String reason = difference(items.get(i), outcomes.get(i), horizonMillis, asReplicated);
      if (reason != null) {
        differences.add(new Difference(items.get(i), reason));
      }
    }
    return differences;
  }

  private static @Nullable String difference(
      Item item, LoadOutcome stored, long horizonMillis, boolean asReplicated) {
    if (!stored.getError().isEmpty()) {
      return NOT_COMPARED + stored.getError();
    }
    Value value = item.value();
    ByteString expected =
        value != null && outlives(item.expiresAtMillis(), horizonMillis)
            ? ByteString.copyFrom(ValueFingerprint.of(value, horizonMillis, asReplicated))
            : ByteString.EMPTY;
    ByteString actual =
        outlives(stored.getDeadlineMillis(), horizonMillis)
            ? stored.getFingerprint()
            : ByteString.EMPTY;
    if (!expected.equals(actual)) {
      return actual.isEmpty() ? "missing after it was copied" : "different after it was copied";
    }
    long offByMillis = Math.abs(stored.getDeadlineMillis() - item.expiresAtMillis());
    return expected.isEmpty() || offByMillis <= item.source().getToleranceMillis()
        ? null
        : "a different expiration time after it was copied";
  }

  private static boolean outlives(long expiresAtMillis, long horizonMillis) {
    return expiresAtMillis == Expirable.NEVER || expiresAtMillis > horizonMillis;
  }
}
