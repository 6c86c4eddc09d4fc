package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.redis.RedisReply;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.cli.redis.ValueReader;
import io.flotilla.proto.follow.CompareKeysRequest;
import io.flotilla.proto.follow.KeyComparison;
import io.flotilla.proto.follow.KeyName;
import io.flotilla.proto.follow.KeyPage;
import io.flotilla.proto.follow.ScanKeysRequest;
import io.flotilla.proto.follow.SourceValue;
import io.flotilla.proto.follow.SyncLibrariesRequest;
import io.flotilla.proto.follow.SyncLibrariesResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Compares the cluster with a Redis replica while clients write.
 *
 * <p>A key can differ only because the replica lags, so it is compared again after the replica has
 * caught up. If it still differs, only a comparison without writes can decide. That one is bounded,
 * and gives priority to the keys whose value at the replica never changed.
 */
final class ReplicaComparison {
  static final String COPY_AGAIN =
      "\nTo copy all data again, run REPLICAOF NO ONE at the target, and repeat this command with --replace.";

  /** A fraction of a second of work for either side. */
  private static final long BATCH_BYTES = 4 << 20;

  /** An import assembles large values under such names, which are not replicated. */
  private static final ByteString TEMPORARY_PREFIX = ByteString.copyFromUtf8("flotilla:import:");

  private static final int ROUNDS = 3;

  /** The number of suspects that share the waits for the replica. */
  private static final int MAX_SUSPECTS = 10_000;

  /** These limit the comparison while writes are stopped to about 100 ms. */
  private static final int MAX_FINAL_KEYS = 1_000;

  private static final long MAX_FINAL_BYTES = 1 << 20;
  private static final int MAX_NAMED_KEYS = 10;

  /** Waits until the replica has every acknowledged write. */
  interface CatchUp {
    void await() throws IOException;
  }

  /** The replica's version of a key that differed. */
  private record Version(int hash, long bytes) {}

  private final RedisSource redis;
  private final ValueReader reader;
  private final FollowTarget cluster;
  private final CatchUp catchUp;
  private final int maxPayloadBytes;
  private final Map<KeyName, Version> suspects = new HashMap<>();
  private final Map<KeyName, Version> unchanged = new LinkedHashMap<>();
  private final Map<KeyName, Version> changing = new LinkedHashMap<>();
  private long visitedKeys;
  private long uncomparedKeys;

  ReplicaComparison(RedisSource redis, FollowTarget cluster, CatchUp catchUp) throws IOException {
    this.redis = redis;
    this.reader = new ValueReader(redis);
    this.cluster = cluster;
    this.catchUp = catchUp;
    this.maxPayloadBytes = KeyCopier.maxPayloadBytes(cluster);
  }

  long equalKeys() {
    return visitedKeys - uncomparedKeys;
  }

  long uncomparedKeys() {
    return uncomparedKeys;
  }

  /** Compares the replica's keys, and looks for keys that only the cluster has. */
  void scan(FollowProgress progress) throws IOException {
    catchUp.await();
    ServerInfo server = redis.refreshSingle();
    List<Long> counts = cluster.keyCounts();
    long total = counts.stream().mapToLong(Long::longValue).sum();
    for (int database = 0; database < counts.size(); database++) {
      String cursor = "";
      for (boolean more = server.keys(database) > 0; more; more = !cursor.isEmpty()) {
        KeyPage page = redis.scan(server, database, cursor);
        visit(database, page.getNamesList());
        progress.status("Compared " + visitedKeys + " of " + total + " keys");
        cursor = page.getCursor();
      }
      for (boolean more = counts.get(database) > 0; more; more = !cursor.isEmpty()) {
        KeyPage page =
            cluster.scanWithRetries(
                ScanKeysRequest.newBuilder().setDatabase(database).setCursor(cursor).build());
        List<ByteString> missing = new ArrayList<>(page.getNamesList());
        missing.removeIf(name -> name.startsWith(TEMPORARY_PREFIX));
        missing.removeAll(reader.types(database, missing).keySet());
        visit(database, missing);
        progress.status("Looking for keys that the target lacks in database " + database);
        cursor = page.getCursor();
      }
    }
    recheck();
  }

  private void visit(int database, List<ByteString> names) throws IOException {
    visitedKeys += names.size();
    compare(database, names, suspects);
    if (suspects.size() >= MAX_SUSPECTS) {
      recheck();
    }
  }

  private void recheck() throws IOException {
    Map<KeyName, Version> latest = suspects;
    for (int round = 0; round < ROUNDS && !latest.isEmpty(); round++) {
      catchUp.await();
      latest = differences(latest.keySet());
      suspects.entrySet().retainAll(latest.entrySet());
    }
    latest.forEach(
        (key, version) -> (suspects.containsKey(key) ? unchanged : changing).put(key, version));
    suspects.clear();
    int freeKeys = MAX_FINAL_KEYS - unchanged.size();
    long freeBytes = MAX_FINAL_BYTES - unchanged.values().stream().mapToLong(Version::bytes).sum();
    if (freeKeys < 0 || freeBytes < 0) {
      throw diverged(unchanged.keySet());
    }
    for (var each = changing.values().iterator(); each.hasNext(); ) {
      long bytes = each.next().bytes();
      if (freeKeys > 0 && bytes <= freeBytes) {
        freeKeys--;
        freeBytes -= bytes;
      } else {
        each.remove();
        uncomparedKeys++;
      }
    }
  }

  /** Compares the undecided keys. Writes must have stopped, and the replica must have them all. */
  void finish() throws IOException {
    changing.putAll(unchanged);
    Map<KeyName, Version> different = differences(changing.keySet());
    if (!different.isEmpty()) {
      throw diverged(different.keySet());
    }
  }

  /** The same for the function libraries. Returns what could not be compared, if anything. */
  Optional<String> compareLibraries() throws IOException {
    RedisReply dump =
        redis.connection(redis.connector().url().address()).tryCall("FUNCTION", "DUMP");
    if (dump.type() != RedisReply.Type.SCALAR) {
      return Optional.of("the function libraries, because FUNCTION DUMP failed");
    }
    SyncLibrariesResponse response =
        cluster.syncLibraries(
            SyncLibrariesRequest.newBuilder()
                .setCheckOnly(true)
                .setCompareOnly(true)
                .addPayloads(dump.bytes()));
    if (!response.hasEqual()) {
      return Optional.of("the function libraries, because the node did not compare them");
    }
    if (!response.getEqual()) {
      throw new CliException(
          ExitCode.DIVERGED,
          "libraries-differ",
          "The function libraries differ between the cluster and the target. If the target's log names one that it cannot load, replace or delete that in the cluster."
              + COPY_AGAIN);
    }
    return Optional.empty();
  }

  private Map<KeyName, Version> differences(Collection<KeyName> keys) throws IOException {
    Map<KeyName, Version> different = new HashMap<>();
    for (var each : keys.stream().collect(Collectors.groupingBy(KeyName::getDatabase)).entrySet()) {
      compare(each.getKey(), each.getValue().stream().map(KeyName::getName).toList(), different);
    }
    return different;
  }

  private void compare(int database, List<ByteString> names, Map<KeyName, Version> different)
      throws IOException {
    Map<ByteString, Long> sizes = reader.sizes(database, names);
    int from = 0;
    while (from < names.size()) {
      int to = from;
      long bytes = 0;
      while (to < names.size() && bytes < BATCH_BYTES) {
        bytes += sizes.getOrDefault(names.get(to++), 0L);
      }
      compareBatch(database, names.subList(from, to), different);
      from = to;
    }
  }

  private void compareBatch(int database, List<ByteString> names, Map<KeyName, Version> different)
      throws IOException {
    Map<ByteString, ValueReader.Dump> dumps =
        reader.dumps(
            database, names, names.size() == 1 ? maxPayloadBytes : (int) (2 * BATCH_BYTES));
    Map<KeyName, SourceValue> values = new HashMap<>();
    for (ByteString name : names) {
      ValueReader.Dump dump = dumps.get(name);
      SourceValue value = dump == null ? SourceValue.getDefaultInstance() : dump.value();
      if (value != null) {
        KeyName key = KeyCopier.key(database, name);
        values.put(key, value.toBuilder().setKey(key).build());
      } else if (names.size() > 1) {
        compareBatch(database, List.of(name), different);
      } else {
        uncomparedKeys++;
      }
    }
    KeyComparison result =
        cluster.compare(CompareKeysRequest.newBuilder().addAllValues(values.values()).build());
    uncomparedKeys += result.getNotComparedCount();
    for (KeyName key : result.getDifferentList()) {
      SourceValue value = values.getOrDefault(key, SourceValue.getDefaultInstance());
      different.put(key, new Version(value.hashCode(), value.getSerializedSize()));
    }
  }

  private static CliException diverged(Collection<KeyName> keys) {
    return new CliException(
        ExitCode.DIVERGED,
        "keys-differ",
        "Keys differ between the cluster and the target:"
            + FollowReports.lines(
                "  ",
                keys.stream()
                    .limit(MAX_NAMED_KEYS)
                    .map(key -> Problems.describe(key, "different"))
                    .toList())
            + COPY_AGAIN);
  }
}
