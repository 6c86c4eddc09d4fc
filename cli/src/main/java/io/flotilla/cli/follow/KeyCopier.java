package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
import io.flotilla.cli.output.CellFormat;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ValueReader;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.KeyName;
import io.flotilla.proto.follow.KeyProblem;
import io.flotilla.proto.follow.SourceValue;
import io.flotilla.proto.follow.SyncKeysRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Copies the current values of keys, in batches of bounded size. */
final class KeyCopier {
  /** A fraction of a second of work for either side. */
  private static final long BATCH_BYTES = 4 << 20;

  /** A key of this size is copied alone, so that its cost is known. */
  private static final long LARGE_BYTES = 1 << 20;

  /** A large key that changes all the time gets about a tenth of the time. */
  private static final int COOL_DOWN_FACTOR = 10;

  /**
   * A key that expires this soon may differ only because the sides were read at different times.
   */
  private static final long EXPIRY_MARGIN_MILLIS = 1_000;

  /** One copy of a large key. */
  record LargeCopy(KeyName key, long bytes, Duration took) {
    String describe() {
      return Problems.describe(
          key, "its " + CellFormat.bytes(bytes) + " are copied whole when it changes");
    }
  }

  private final RedisSource source;
  private final ValueReader reader;
  private final FollowTarget target;
  private final FollowOptions options;
  private final PendingChanges changes;
  private final Problems problems;
  private final int maxPayloadBytes;
  private final Map<KeyName, Long> coolUntilNanos = new HashMap<>();
  private final CuckooFilters cuckooFilters = new CuckooFilters();
  private long written;
  private long differences;
  private @Nullable LargeCopy slowest;

  KeyCopier(
      RedisSource source,
      FollowTarget target,
      FollowOptions options,
      PendingChanges changes,
      Problems problems)
      throws IOException {
    this.source = source;
    this.reader = new ValueReader(source);
    this.target = target;
    this.options = options;
    this.changes = changes;
    this.problems = problems;
    this.maxPayloadBytes = maxPayloadBytes(target);
  }

  /** Returns the size of the largest value that a node accepts and this process can hold. */
  static int maxPayloadBytes(FollowTarget target) throws IOException {
    // A payload is held twice while it is sent.
    return (int)
        Math.min(
            target.describe(DescribeTargetRequest.newBuilder()).getMaxPayloadBytes(),
            Runtime.getRuntime().maxMemory() / 4);
  }

  /** The number of writes and deletions so far. */
  long written() {
    return written;
  }

  /** The part of {@link #written} that neither an expiration nor an invalid value explains. */
  long differences() {
    return differences;
  }

  /** The slowest copy of a large key since the last reset. */
  Optional<LargeCopy> slowest() {
    return Optional.ofNullable(slowest);
  }

  /** See {@link CuckooFilters}. */
  Set<KeyName> cuckooFilters() {
    return cuckooFilters.keys();
  }

  void resetSlowest() {
    slowest = null;
  }

  /** The large keys that were copied so recently that another copy should wait. */
  Set<KeyName> coolingDown() {
    coolUntilNanos.values().removeIf(until -> until - System.nanoTime() < 0);
    return new HashSet<>(coolUntilNanos.keySet());
  }

  /**
   * Makes keys of one of Flotilla's databases equal to the source's. The last batch may still be in
   * the pipeline on return.
   *
   * @param compareFirst whether most of them are probably equal already
   */
  void copy(SyncPipeline pipeline, int database, List<ByteString> names, boolean compareFirst)
      throws IOException {
    copyBySize(pipeline, database, names, sizes(database, names), compareFirst);
  }

  private void copyBySize(
      SyncPipeline pipeline,
      int database,
      List<ByteString> names,
      Map<ByteString, Long> sizes,
      boolean compareFirst)
      throws IOException {
    List<ByteString> batch = new ArrayList<>();
    long bytes = 0;
    for (ByteString name : new LinkedHashSet<>(names)) {
      long size = sizes.getOrDefault(name, (long) name.size());
      if (size >= LARGE_BYTES) {
        copyLarge(pipeline, database, name, size, compareFirst);
        continue;
      }
      batch.add(name);
      bytes += size;
      if (bytes >= BATCH_BYTES) {
        copyBatch(pipeline, database, batch, bytes, compareFirst);
        batch.clear();
        bytes = 0;
      }
    }
    if (!batch.isEmpty()) {
      copyBatch(pipeline, database, batch, bytes, compareFirst);
    }
  }

  /** Deletes those of Flotilla's keys that the source does not have. */
  void deleteExtra(int database, List<ByteString> names) throws IOException {
    Map<ByteString, Long> existing = sizes(database, names);
    try (SyncPipeline pipeline = new SyncPipeline(target::startSync)) {
      copy(
          pipeline,
          database,
          names.stream().filter(name -> !existing.containsKey(name)).toList(),
          true); // Many of them have just expired at both sides.
    }
  }

  private void copyLarge(
      SyncPipeline pipeline, int database, ByteString name, long bytes, boolean compareFirst)
      throws IOException {
    pipeline.await();
    Stopwatch copying = new Stopwatch();
    copyBatch(pipeline, database, List.of(name), bytes, compareFirst);
    pipeline.await();
    if (slowest == null || copying.exceeds(slowest.took())) {
      slowest = new LargeCopy(key(database, name), bytes, copying.elapsed());
    }
    coolUntilNanos.put(
        key(database, name), System.nanoTime() + COOL_DOWN_FACTOR * copying.elapsed().toNanos());
  }

  private void copyBatch(
      SyncPipeline pipeline, int database, List<ByteString> names, long bytes, boolean compareFirst)
      throws IOException {
    SyncKeysRequest.Builder request =
        SyncKeysRequest.newBuilder()
            .setFence(target.fence())
            .setCompareBefore(compareFirst)
            .setCompareAfter(options.cutOver());
    Map<ByteString, KeyProblem> reasons = new HashMap<>();
    Map<ByteString, ValueReader.Dump> dumps = dumps(database, names, reasons);
    Map<ByteString, Long> underestimated = new LinkedHashMap<>();
    for (ByteString name : names) {
      ValueReader.Dump dump =
          dumps.getOrDefault(name, new ValueReader.Dump(SourceValue.getDefaultInstance(), 0));
      SourceValue value = dump.value();
      if (value != null) {
        request.addValues(value.toBuilder().setKey(key(database, name)));
      } else if (names.size() > 1) {
        underestimated.put(name, dump.payloadBytes());
      } else {
        reasons.put(
            name,
            Problems.of(
                "a value of "
                    + CellFormat.bytes(dump.payloadBytes())
                    + ", but the limit is "
                    + CellFormat.bytes(maxPayloadBytes)));
        request.addValues(SourceValue.newBuilder().setKey(key(database, name)));
      }
    }
    SyncKeysRequest sent = request.build();
    if (options.cutOver()) {
      sent.getValuesList().forEach(cuckooFilters::update);
    }
    // The callback must not retain the payloads.
    List<KeyName> keys = sent.getValuesList().stream().map(SourceValue::getKey).toList();
    long[] expiresAtMillis =
        sent.getValuesList().stream().mapToLong(SourceValue::getExpiresAtMillis).toArray();
    pipeline.send(
        sent,
        Math.max(bytes, sent.getSerializedSize()),
        response -> {
          written += response.getWritten();
          differences +=
              Math.max(
                  0,
                  response.getWritten()
                      - response.getProblemsList().stream()
                          .filter(each -> !each.getUnreadable())
                          .count()
                      - expiring(expiresAtMillis));
          response.getProblemsList().forEach(each -> reasons.put(each.getKey().getName(), each));
          keys.forEach(key -> problems.update(key, reasons.get(key.getName())));
        });
    if (underestimated.size() < names.size()) { // Otherwise the same batch could repeat forever.
      copyBySize(
          pipeline, database, List.copyOf(underestimated.keySet()), underestimated, compareFirst);
      return;
    }
    for (Map.Entry<ByteString, Long> each : underestimated.entrySet()) {
      copyLarge(pipeline, database, each.getKey(), each.getValue(), compareFirst);
    }
  }

  private static long expiring(long[] expiresAtMillis) {
    long horizonMillis = System.currentTimeMillis() + EXPIRY_MARGIN_MILLIS;
    return Arrays.stream(expiresAtMillis)
        .filter(millis -> millis != 0 && millis <= horizonMillis)
        .count();
  }

  /** Reads the values. Where merged databases share a name, the lowest one wins. */
  private Map<ByteString, ValueReader.Dump> dumps(
      int database, List<ByteString> names, Map<ByteString, KeyProblem> reasons)
      throws IOException {

    long remainingBytes = names.size() == 1 ? maxPayloadBytes : 2 * BATCH_BYTES;
    List<Integer> merged = sourceDatabases(database);
    if (merged.size() == 1) {
      return reader.dumps(merged.getFirst(), names, (int) remainingBytes);
    }
    Map<ByteString, ValueReader.Dump> dumps = new HashMap<>();
    for (int from : merged) {
      for (var each : reader.dumps(from, names, (int) Math.max(0, remainingBytes)).entrySet()) {
        remainingBytes -= each.getValue().payloadBytes();
        if (dumps.putIfAbsent(each.getKey(), each.getValue()) != null) {
          reasons.put(
              each.getKey(),
              Problems.of("database " + from + " and a lower one both have this name"));
        }
      }
    }
    return dumps;
  }

  private Map<ByteString, Long> sizes(int database, List<ByteString> names) throws IOException {
    List<Integer> merged = sourceDatabases(database);
    if (merged.size() == 1) {
      return reader.sizes(merged.getFirst(), names);
    }
    Map<ByteString, Long> sizes = new HashMap<>();
    for (int from : merged) {
      reader.sizes(from, names).forEach((name, size) -> sizes.merge(name, size, Long::sum));
    }
    return sizes;
  }

  /** A database that was empty at the last refresh can have keys only through the stream. */
  private List<Integer> sourceDatabases(int database) {
    return Stream.concat(
            source.masters().stream().flatMap(master -> master.databasesToRead().stream()),
            changes.writtenDatabases().stream())
        .filter(from -> options.databases().target(from) == database)
        .distinct()
        .sorted()
        .toList();
  }

  static KeyName key(int database, ByteString name) {
    return KeyName.newBuilder().setDatabase(database).setName(name).build();
  }
}
