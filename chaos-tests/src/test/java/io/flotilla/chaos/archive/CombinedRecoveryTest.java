package io.flotilla.chaos.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestSeed;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Recovers an archive of transactions, all types, several databases, eviction, expiration, slot
 * moves and changes of shards, and compares the result with the cluster that wrote it.
 */
@Tag("cluster")
final class CombinedRecoveryTest {
  private static final int WRITERS = 3;

  @TempDir Path directory;

  @Test
  void recoveredDataEqualsTheLiveData() throws Exception {
    String url = directory.resolve("archive").toString();
    Map<String, String> live;
    try (LocalCluster source = new LocalCluster(directory.resolve("source"), 3, 2)) {
      source.create();
      source.succeed("archive", "start", url, "--upload-every", "1s");
      prepare(source);
      changeShardsUnderLoad(source);
      assertThat(source.call("INFO", "stats")).containsPattern("evicted_keys:[1-9]");
      source.call("CONFIG", "SET", "maxmemory", "0");
      source.succeed("archive", "sync");
      live = ClusterContents.of(source);
      undoFlushOfOneDatabase(source, url, live);
      source.succeed("archive", "sync");
    }
    for (String type :
        "string list set zset hash stream ReJSON MBbloom-- MBbloomCF CMS TopK TDIS"
            .split(" ", -1)) {
      assertThat(live.values()).as(type).anyMatch(value -> value.startsWith("+" + type));
    }
    try (LocalCluster target = new LocalCluster(directory.resolve("target"), 1, 5)) {
      target.create();
      assertThat(target.succeed("archive", "verify", url)).doesNotContain("compared 0", "Warning");
      target.succeed("restore", "--from", url);
      assertHas(target, live);
      assertThat(target.call("FCALL", "pick", "2", "set:0", "list:0")).startsWith(":");
    }
  }

  /** The large values are restored in chunks. */
  private static void prepare(LocalCluster cluster) throws IOException {
    try (RespSocket client = cluster.connect()) {
      assertThat(
              List.of(
                  client.call("CONFIG", "SET", "maxmemory", "6mb"),
                  client.call("CONFIG", "SET", "maxmemory-policy", "volatile-ttl"),
                  client.call("CONFIG", "SET", "stream-node-max-entries", "3"),
                  client.call("FUNCTION", "LOAD", MixedWriter.LIBRARY),
                  client.call("SELECT", "3"),
                  client.call("BF.RESERVE", "large:bloom", "0.001", "400000"),
                  client.call("BF.ADD", "large:bloom", "member"),
                  client.call("JSON.SET", "large:json", "$", "[\"" + "j".repeat(600_000) + "\"]"),
                  client.call("EXPIRE", "large:json", "86400")))
          .noneMatch(reply -> reply.startsWith("-"));
    }
  }

  private static void changeShardsUnderLoad(LocalCluster cluster) throws Exception {
    AtomicBoolean stop = new AtomicBoolean();
    List<Future<Integer>> writers = new ArrayList<>();
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      for (int i = 0; i < WRITERS; i++) {
        writers.add(
            threads.submit(new MixedWriter(cluster, new Random(TestSeed.get() + i), stop::get)));
      }
      try {
        cluster.succeed("shard", "add", "--empty");
        cluster.succeed("slots", "move", "4000-4500,12000-12500", "--to", "2");
        cluster.succeed("archive", "sync", "--base");
        cluster.succeed("slots", "move", "8192", "--to", "0");
        cluster.succeed("shard", "remove", "2");
      } finally {
        stop.set(true);
      }
      for (Future<Integer> writer : writers) {
        assertThat(writer.get()).isPositive();
      }
    }
  }

  /** The key that is deleted in another database after the flush must not return. */
  private static void undoFlushOfOneDatabase(
      LocalCluster cluster, String url, Map<String, String> before) throws IOException {
    try (RespSocket client = cluster.connect()) {
      client.call("SET", "session", "revoked after the flush");
      client.call("SELECT", "3");
      assertThat(client.call("FLUSHDB")).isEqualTo("+OK");
    }
    cluster.succeed(
        "archive", "sync"); // Shards that were not flushed end a moment after the flush.
    assertThat(cluster.call("DEL", "session")).isEqualTo(":1");
    cluster.succeed("restore", "--from", url, "--before-flush", "last", "--existing", "skip");
    assertHas(cluster, before);
  }

  private static void assertHas(LocalCluster cluster, Map<String, String> expected)
      throws IOException {
    Map<String, String> actual = ClusterContents.of(cluster);
    assertThat(actual.keySet()).containsExactlyElementsOf(expected.keySet());
    expected.forEach((key, value) -> assertThat(actual.get(key)).as(key).isEqualTo(value));
  }
}
