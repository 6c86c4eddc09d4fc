package io.flotilla.statemachine.rdb;

import static io.flotilla.statemachine.rdb.RawPayloads.listpack;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.statemachine.transcripts.RespConnection;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the exchange of files and payloads with Redis 7.4 to 8.12 and Valkey 9. */
class NewerServersTest {
  private static final long EXPIRES_AT_MILLIS = 4_102_444_800_000L;
  private static final String AMBIGUOUS = "x".repeat(16_378);
  private static final String EARLIEST = "\0".repeat(Long.BYTES);
  private static final Reply WRONG_VERSION =
      Reply.error("ERR DUMP payload version or checksum are wrong");
  private static final Reply BAD_FORMAT = Reply.error("ERR Bad data format");

  /** The keys in the files that a cluster node of each server saved. */
  private static final Map<String, List<String>> SAVED =
      Map.of(
          "string", List.of("12"),
          "list", List.of("a", "1"),
          "set", List.of("a", "b"),
          "integers", List.of("1", "2"),
          "zset", List.of("a 1.5"),
          "stream", List.of("1-1 0-0 1", "entry 1-1 f v"),
          "hash", List.of("f v -1"),
          "small", List.of("a 1 -1", "b two 4102444800000"),
          "large",
              List.of("a 1 4102444800000", "b two 4102444800500", "c " + "x".repeat(70) + " -1"));

  private final Map<String, List<String>> keys = new TreeMap<>();
  private final List<String> others = new ArrayList<>();

  @Test
  void readsFileOfRedis88AndNamesKeysOfOtherTypes() throws IOException {
    assertThat(read("redis-8.8.rdb")).isEqualTo(14);

    assertThat(keys).isEqualTo(SAVED);
    assertThat(others)
        .containsExactlyInAnyOrder(
            "library",
            "string expires at " + EXPIRES_AT_MILLIS,
            "array: an array, which Redis 8.8 introduced",
            "inserted: an array, which Redis 8.8 introduced",
            "vectors: a value of the module vectorset");
  }

  @Test
  void readsFileOfValkey91() throws IOException {
    assertThat(read("valkey-9.1.rdb")).isEqualTo(80);

    assertThat(keys).isEqualTo(SAVED);
    assertThat(others).containsExactly("library", "string expires at " + EXPIRES_AT_MILLIS);
  }

  @Test
  void restoreAcceptsKnownVersionsFromLevel3() {
    String string = "\0\1v";
    for (int version : new int[] {13, 14, 80}) {
      assertThat(restore(2, string, version)).isEqualTo(WRONG_VERSION);
      assertThat(restore(FeatureLevel.REDIS_8, string, version)).isEqualTo(Reply.OK);
    }
    for (int version : new int[] {15, 79, 81}) {
      assertThat(restore(FeatureLevel.REDIS_8, string, version)).isEqualTo(WRONG_VERSION);
      assertThat(restore(4, string, version)).isEqualTo(WRONG_VERSION);
      assertThat(restore(FeatureLevel.NEWER_PAYLOADS, string, version)).isEqualTo(Reply.OK);
    }
  }

  /** Redis 8.8 accepts such a payload, and Redis 7.2 rejects it. */
  @Test
  void restoreAcceptsAZeroChecksumFromLevel6() {
    String unchecked = "\0\1v\12\0" + "\0".repeat(Long.BYTES);
    assertThat(restore(5, Ascii.bytes(unchecked))).isEqualTo(WRONG_VERSION);
    assertThat(restore(6, Ascii.bytes(unchecked))).isEqualTo(Reply.OK);
    assertThat(restore(6, Ascii.bytes(unchecked.replace("\1v", "\2v")))).isEqualTo(BAD_FORMAT);
    assertThat(restore(6, Ascii.bytes(unchecked + "\1"))).isEqualTo(WRONG_VERSION);
  }

  @Test
  void restoreReadsNewerEncodingsFromLevel5() {
    for (String fields : List.of("\0" + listpack("a", "b"), "\1\2\1a\1b")) {
      assertReadFromLevel5("\35" + fields + listpack("7", "x", "y"), "a x -1", "b y -1");
      assertReadFromLevel5("\37" + fields + "\1x\1y", "a x -1", "b y -1");
    }
    assertReadFromLevel5("\42" + EARLIEST + listpack("a", "0", "b", "0"), "a", "b");
    assertReadFromLevel5("\43" + EARLIEST + "\2\0\1a\0\1b", "a", "b");
    assertReadFromLevel5("\22\1\2" + listpack(AMBIGUOUS, "z"), AMBIGUOUS, "z");
  }

  private static void assertReadFromLevel5(String value, String... content) {
    assertThat(restore(4, value, 14)).isEqualTo(BAD_FORMAT);
    assertThat(restore(FeatureLevel.NEWER_PAYLOADS, value, 14)).isEqualTo(Reply.OK);
    assertThat(DumpPayloadTest.content(DumpPayloadTest.restored(RawPayloads.of(value, 17))))
        .containsExactly(content);
  }

  @Test
  void dumpPadsAmbiguousElementsOnlyBelowLevel5() {
    for (int level : new int[] {4, FeatureLevel.NEWER_PAYLOADS}) {
      for (String write : List.of("RPUSH k ", "XADD k 1 f ")) {
        BudgetedShard shard = BudgetedShard.atLevel(level);
        shard.run(write + AMBIGUOUS);
        String payload = Ascii.text(((Reply.Bulk) shard.run("DUMP k")).bytes());
        assertThat(payload.contains("x\0\377\377")).isEqualTo(level == 4);
      }
    }
  }

  @Test
  void missingTypesAreNamedAndSkipped() throws IOException {
    assertSkipped(17, "\41", "\11\3abc", "a compressed bitmap");
    assertSkipped(17, "\42", EARLIEST + listpack("a", "9", "b", "0"), "a set with member TTLs");
    assertSkipped(17, "\43", EARLIEST + "\2\1\1a\0\1b", "a set with member TTLs");
    assertSkipped(17, "\44", "\11", "a GCRA rate limiter");
    assertSkipped(81, "\27", "\2\1p\1\1f\1v\1q\1\1f\1v", "a path hash");
  }

  private void assertSkipped(int version, String type, String value, String name)
      throws IOException {
    assertThat(((Reply.Error) restore(FeatureLevel.NEWER_PAYLOADS, type + value, version)).text())
        .contains(name);
    assertThat(restore(4, type + value, version < 80 ? 14 : 80)).isEqualTo(BAD_FORMAT);

    String header = (version < 80 ? "REDIS00" : "VALKEY0") + version;
    String file = header + type + "\1k" + value + "\0\4next\1v\377" + "\0".repeat(Long.BYTES);
    new RdbFile(
            new ByteArrayInputStream(Ascii.bytes(file)),
            RdbFile.Position.START,
            DumpPayloadTest.HASH,
            DumpPayloadTest.LIMITS)
        .read(new Recorder());
    assertThat(others.removeLast()).startsWith("k: " + name);
    assertThat(keys.remove("next")).containsExactly("v");
  }

  @Test
  void restoreRejectsNewerTypesAsBeforeBelowLevel3() {
    String hashOfReleaseCandidate = "\26\1\0\1f\1v";
    String array = "\34\1\0\0\3\1a";

    assertThat(restore(FeatureLevel.REDIS_8, hashOfReleaseCandidate, 12)).isEqualTo(Reply.OK);
    assertThat(restore(2, hashOfReleaseCandidate, 12)).isEqualTo(BAD_FORMAT);
    assertThat(restore(2, array, 12)).isEqualTo(BAD_FORMAT);
  }

  @Test
  @Tag("slow")
  void realRedisLoadsFileWithFieldTtls() throws IOException {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");
    try (RealRedis redis = RealRedis.start();
        RespConnection client = redis.connect()) {
      assumeTrue(
          !(client.call("HTTL", "k", "FIELDS", "1", "f") instanceof Reply.Error),
          "redis-server is older than 7.4");
      Map<String, HashValue> hashes = Map.of("small", hash(3), "large", hash(2000));
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      RdbFileWriter file = new RdbFileWriter(bytes::write);
      file.begin(RdbVersion.REDIS_7_4.number);
      file.aux("unknown-to-redis", Ascii.bytes("note"));
      file.sizes(hashes.size(), 0);
      RdbKeyWriter writer = new RdbKeyWriter(file::keys);
      hashes.forEach((key, hash) -> writer.key(Ascii.bytes(key), hash, Expirable.NEVER));
      writer.flush();
      file.end();
      Reply.Array setting = (Reply.Array) client.call("CONFIG", "GET", "dir");
      String directory = Ascii.text(((Reply.Bulk) setting.elements().get(1)).bytes());
      Files.write(Path.of(directory, "dump.rdb"), bytes.toByteArray());

      assertThat(client.call("DEBUG", "RELOAD", "NOSAVE")).isEqualTo(Reply.OK);

      hashes.forEach((key, hash) -> {
        byte[] payload = ((Reply.Bulk) client.call("DUMP", key)).bytes();
        assertThat(DumpPayloadTest.content(DumpPayloadTest.restored(payload)))
            .isEqualTo(DumpPayloadTest.content(hash));
      });
    }
  }

  /** A hash in which every other field has a TTL. */
  private static HashValue hash(int size) {
    HashValue hash = HashValue.empty(DumpPayloadTest.HASH);
    for (int i = 0; i < size; i++) {
      byte[] field = Ascii.bytes("field:" + i);
      hash.set(field, Ascii.bytes("" + i), DumpPayloadTest.LIMITS);
      if (i % 2 == 0) {
        hash.expireAt(field, EXPIRES_AT_MILLIS - i);
      }
    }
    return hash;
  }

  private static Reply restore(int level, String value, int version) {
    return restore(level, RawPayloads.of(value, version));
  }

  private static Reply restore(int level, byte[] payload) {
    byte[][] argv = BudgetedShard.argv("RESTORE key 0 payload");
    argv[3] = payload;
    return BudgetedShard.atLevel(level).run(EntryBudget.UNLIMITED, argv);
  }

  private int read(String name) throws IOException {
    try (InputStream in = requireNonNull(getClass().getResourceAsStream("/rdb/" + name))) {
      return new RdbFile(in, RdbFile.Position.START, DumpPayloadTest.HASH, DumpPayloadTest.LIMITS)
          .read(new Recorder());
    }
  }

  private final class Recorder implements RdbFile.Listener {
    @Override
    public void aux(String name, byte[] value) {}

    @Override
    public void sizes(long announced, long expires) {}

    @Override
    public void key(long database, byte[] key, Value value, long expiresAtMillis) {
      keys.put(Ascii.text(key), DumpPayloadTest.content(value));
      if (expiresAtMillis != Expirable.NEVER) {
        others.add(Ascii.text(key) + " expires at " + expiresAtMillis);
      }
    }

    @Override
    public void functions(byte[] library) {
      others.add("library");
    }

    @Override
    public void skipped(long database, byte[] key, String reason) {
      others.add(Ascii.text(key) + ": " + reason);
    }

    @Override
    public void skippedOfModule(String module) {
      others.add("data of " + module);
    }
  }
}
