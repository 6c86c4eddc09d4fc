package io.flotilla.statemachine.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.statemachine.transcripts.RespConnection;
import io.flotilla.testing.TestSeed;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Reads files written by a real Redis, and a constructed file with every record type. */
class RdbFileTest {
  /** Records all listener callbacks. */
  private static class RecordingListener implements RdbFile.Listener {
    final Map<String, String> about = new HashMap<>();
    final Map<String, List<String>> contents = new HashMap<>();
    final Map<String, Long> expirations = new HashMap<>();
    final List<String> others = new ArrayList<>();

    @Override
    public void aux(String name, byte[] value) {
      about.put(name, Ascii.text(value));
    }

    @Override
    public void sizes(long keys, long expires) {
      others.add("sizes " + keys + " " + expires);
    }

    @Override
    public void key(long database, byte[] key, Value value, long expiresAtMillis) {
      assertThat(contents.put(database + ":" + Ascii.text(key), DumpPayloadTest.content(value)))
          .isNull();
      expirations.put(Ascii.text(key), expiresAtMillis);
    }

    @Override
    public void functions(byte[] library) {
      others.add("functions " + Ascii.text(library));
    }

    @Override
    public void skipped(long database, byte[] key, String reason) {
      others.add("skipped " + database + ":" + Ascii.text(key) + " " + reason);
    }

    @Override
    public void skippedOfModule(String module) {
      others.add("skipped of " + module);
    }
  }

  private static RecordingListener read(byte[] file) throws IOException {
    RecordingListener recorded = new RecordingListener();
    new RdbFile(
            new ByteArrayInputStream(file),
            RdbFile.Position.START,
            DumpPayloadTest.HASH,
            DumpPayloadTest.LIMITS)
        .read(recorded);
    return recorded;
  }

  @Test
  @Tag("slow")
  void readsFileSavedByRealRedis() throws IOException {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");
    long seed = TestSeed.get();
    System.out.println("Real Redis RDB test: seed " + seed + " (-Dtests.seed)");
    Random random = new Random(seed);
    for (String policy : List.of("noeviction", "allkeys-lru", "allkeys-lfu")) {
      Map<String, List<String>> expected = new HashMap<>();
      try (RealRedis redis = RealRedis.start();
          RespConnection client = redis.connect()) {
        client.call("CONFIG", "SET", "maxmemory-policy", policy);
        for (int i = 0; i < 150; i++) {
          Value value = DumpPayloadTest.any(random);
          if (value instanceof HashValue hash && hash.expiringFields() > 0) {
            continue; // requires Redis 7.4
          }
          byte[] key = Ascii.bytes("key:" + i);
          String ttl = i % 3 == 0 ? "" + (4_000_000_000_000L + i) : "0";
          byte[][] restore = {
            Ascii.bytes("RESTORE"),
            key,
            Ascii.bytes(ttl),
            DumpPayloadTest.forRedis70(value),
            Ascii.bytes("ABSTTL")
          };
          assertThat(client.call(restore)).as("seed %s", seed).isEqualTo(Reply.OK);
          expected.put("0:key:" + i, DumpPayloadTest.content(value));
        }
        client.call("XADD", "stream", "1-1", "f", "v");
        client.call("XGROUP", "CREATE", "stream", "group", "0");
        client.call("XREADGROUP", "GROUP", "group", "me", "STREAMS", "stream", ">");
        String library =
            "#!lua name=lib\nredis.register_function('f', function(keys, args) return 1 end)";
        client.call("FUNCTION", "LOAD", library);
        assertThat(client.call("SAVE")).isEqualTo(Reply.OK);
        Reply.Array directory = (Reply.Array) client.call("CONFIG", "GET", "dir");
        String path = Ascii.text(((Reply.Bulk) directory.elements().get(1)).bytes());
        RecordingListener recorded = read(Files.readAllBytes(Path.of(path, "dump.rdb")));
        assertThat(recorded.contents.remove("0:stream"))
            .contains("1-1 0-0 1", "entry 1-1 f v", "group group 1-1 1")
            .anyMatch(each -> each.startsWith("pending of group me: 1-1 "));
        assertThat(recorded.contents).as("seed %s", seed).isEqualTo(expected);
        assertThat(recorded.about).containsEntry("redis-ver", redis.version().redis());
        assertThat(recorded.others)
            .contains("functions " + library)
            .anyMatch(each -> each.startsWith("sizes " + (expected.size() + 1) + " "));
        expected
            .keySet()
            .forEach(name -> {
              int number = Integer.parseInt(name.substring("0:key:".length()));
              assertThat(recorded.expirations.get("key:" + number))
                  .isEqualTo(number % 3 == 0 ? 4_000_000_000_000L + number : -1);
            });
      }
    }
  }

  /** Builds a file from the given records and appends its checksum. */
  private static byte[] file(String version, String... parts) {
    String header = version.startsWith("VALKEY") ? version : "REDIS" + version;
    byte[] bytes = Ascii.bytes(header + String.join("", parts));
    ByteSink sink = new ByteSink(bytes.length + 9);
    sink.raw(bytes, 0, bytes.length).u8(255);
    RdbWriter writer = new RdbWriter(sink);
    writer.littleEndian(Crc64.update(0, sink.array(), 0, sink.size()), 8);
    return sink.toByteArray();
  }

  private static final String[] PARTS = {
    "\u00fa\u0009redis-ver\u00057.9.9",
    "\u00f5\u0003lib",
    // module aux data: ID of the name below, when = unsigned 2; signed, double, float, string, end
    "\u00f7\u0081"
        + "\u0000\u0010\u0083\u0010Q\u0087 \u0001"
        + "\u0002\u0002"
        + "\u0001\u0007\u0004"
        + "d".repeat(8)
        + "\u0003ffff\u0005\u0001s\u0000",
    "\u00fe\u0003\u00fb\u0005\u0002",
    "\u00f4\u0001\u0001\u0000",
    "\u00fc" + "\u0001".repeat(8) + "\u00f9\u0007\u0000\u0001a\u0001v",
    "\u00fd\u0002\u0000\u0000\u0000\u00f8\u0007\u0000\u0001b\u0001w",
    "\u0000\u0001c\u0001x",
    "\u0007\u0001m\u0081" + "\u0000\u0010\u0083\u0010Q\u0087 \u0001\u0002\u0007\u0000",
  };

  @Test
  void readsEveryRecordType() throws IOException {
    RecordingListener recorded = read(file("0011", PARTS));
    assertThat(recorded.about).containsExactlyEntriesOf(Map.of("redis-ver", "7.9.9"));
    assertThat(recorded.contents)
        .isEqualTo(Map.of("3:a", List.of("v"), "3:b", List.of("w"), "3:c", List.of("x")));
    assertThat(recorded.expirations)
        .isEqualTo(Map.of("a", 0x0101010101010101L, "b", 2000L, "c", -1L));
    assertThat(recorded.others)
        .containsExactly(
            "functions lib",
            "skipped of ABCDEFGHI",
            "sizes 5 2",
            "skipped 3:m a value of the module ABCDEFGHI");
  }

  @Test
  void rejectsCorruptionAndInvalidVersions() throws IOException {
    byte[] whole = file("0011", PARTS);
    for (int i = 0; i < whole.length; i++) {
      byte[] damaged = whole.clone();
      damaged[i] ^= 0x10;
      byte[] truncated = Arrays.copyOf(whole, i);
      assertThatThrownBy(() -> read(damaged)).as("byte " + i).isInstanceOf(CorruptException.class);
      assertThatThrownBy(() -> read(truncated))
          .as("truncated at " + i)
          .isInstanceOf(CorruptException.class);
    }
    for (String version : List.of("0000", "0080", "abcd", "VALKEY011", "VALKEY08x")) {
      assertThatThrownBy(() -> read(file(version, PARTS))).isInstanceOf(CorruptException.class);
    }
    byte[] unchecked = whole.clone();
    Arrays.fill(unchecked, whole.length - 8, whole.length, (byte) 0);
    assertThat(read(unchecked).contents).hasSize(3);
    byte[] old = file("0004", PARTS);
    assertThat(read(Arrays.copyOf(old, old.length - 8)).contents).hasSize(3);
  }

  @Test
  void resumesAfterAnyKeyAndVerifiesWholeFileChecksum() throws IOException {
    byte[] whole = file("0011", PARTS);
    List<RdbFile.Position> positions = new ArrayList<>();
    RdbFile reader =
        new RdbFile(
            new ByteArrayInputStream(whole),
            RdbFile.Position.START,
            DumpPayloadTest.HASH,
            DumpPayloadTest.LIMITS);
    reader.read(
        new RecordingListener() {
          @Override
          public void key(long database, byte[] key, Value value, long expiresAtMillis) {
            positions.add(reader.position());
          }
        });
    assertThat(positions).hasSize(3).extracting(RdbFile.Position::database).containsOnly(3L);
    for (int i = 0; i < positions.size(); i++) {
      RdbFile.Position from = positions.get(i);
      byte[] rest = Arrays.copyOfRange(whole, (int) from.offset(), whole.length);
      RecordingListener recorded = new RecordingListener();
      rest(rest, from).read(recorded);
      assertThat(recorded.contents).hasSize(2 - i);
      rest[rest.length - 1] ^= 1;
      assertThatThrownBy(() -> rest(rest, from).read(new RecordingListener()))
          .hasMessage("RDB file checksum mismatch (at byte %d)", whole.length);
    }
  }

  private static RdbFile rest(byte[] rest, RdbFile.Position from) {
    return new RdbFile(
        new ByteArrayInputStream(rest), from, DumpPayloadTest.HASH, DumpPayloadTest.LIMITS);
  }

  @Test
  void reportsTruncationWithOffset() {
    byte[] whole = file("0011", PARTS);
    assertThatThrownBy(() -> read(Arrays.copyOf(whole, 60)))
        .isInstanceOf(CorruptException.class)
        .hasMessageStartingWith("the file ends in the middle")
        .hasMessageMatching(".* \\(at byte (5[0-9]|60)\\)");
    assertThatThrownBy(() -> read(new byte[0])).hasMessage("the file is empty (at byte 0)");
  }

  /** redis-cli --rdb - leaves its end marker there, and editors a newline. Redis ignores both. */
  @Test
  void ignoresTrailingBytes() throws IOException {
    byte[] whole = file("0011", PARTS);
    for (int more : new int[] {1, 40}) {
      assertThat(read(Arrays.copyOf(whole, whole.length + more)).contents).hasSize(3);
    }
  }

  // ---------------------------------------------------------------- newest versions

  private static final String KEY = "\u0000\u0001a\u0001v";

  /** Redis 8.6 and later and Valkey 9 write new version numbers in the header. */
  @Test
  void acceptsNewerHeaderVersions() throws IOException {
    for (String version : List.of("0013", "0017", "VALKEY080", "VALKEY082")) {
      assertThat(read(file(version, KEY)).contents).as(version).containsOnlyKeys("0:a");
    }
  }

  @Test
  void readsFieldTtlsInEveryFormat() throws IOException {
    String time = "\u0001\u0000\u0000\u0000\u0001\u0000\u0000\u0000";
    String valkeyHash =
        "\u0016\u0001h\u0002\u0001f\u0001v" + time + "\u0001g\u0001w" + "\u00ff".repeat(8);
    List<String> expected = List.of("f v 4294967297", "g w -1");
    assertThat(read(file("VALKEY080", valkeyHash)).contents).isEqualTo(Map.of("0:h", expected));
    String early =
        "\u0016\u0001h\u0002\u0081" + reversed(time) + "\u0001f\u0001v\u0000\u0001g\u0001w";
    assertThat(read(file("0012", early)).contents).isEqualTo(Map.of("0:h", expected));
    String packed = "\u0081f\u0002\u0081v\u0002\u00f1\u0088\u0013\u0003";
    String blob = "\u0011\u0000\u0000\u0000\u0003\u0000" + packed + "\u00ff";
    assertThat(read(file("0012", "\u0017\u0001h" + (char) blob.length() + blob)).contents)
        .isEqualTo(Map.of("0:h", List.of("f v 5000")));
  }

  private static String reversed(String text) {
    return new StringBuilder(text).reverse().toString();
  }

  /** Since Redis 8.6, every stream uses a new type, even without the new features. */
  @Test
  void readsNewestStreamTypes() throws IOException {
    // no entry, last 5-0, first 0-0, deleted 5-0, 3 added; a group g at 5-0 that has read 3
    String stream =
        "\u0000\u0000\u0005\u0000\u0000\u0000\u0005\u0000\u0003\u0001\u0001g\u0005\u0000\u0003";
    String id = "\u0000".repeat(7) + "\u0004" + "\u0000".repeat(8);
    // one pending entry, delivered twice, last at time 1; a consumer c with none
    String pending = "\u0001" + id + "\u0001" + "\u0000".repeat(7) + "\u0002";
    String consumer = "\u0001\u0001c" + "\u0000".repeat(16) + "\u0000";
    String producers = "\n\n\u0001\u0001p\u0001\u0001i\u0004\u0000\u0001\u0000";
    RecordingListener recorded =
        read(
            file(
                "0014",
                "\u001a\u0001s" + stream + "\u0000" + consumer + producers,
                "\u001b\u0001t" + stream + pending + consumer + "\u0001" + id + producers,
                KEY));
    assertThat(recorded.contents).containsOnlyKeys("0:s", "0:t", "0:a");
    assertThat(recorded.contents.get("0:s")).contains("5-0 5-0 3", "group g 5-0 3");
    assertThat(recorded.contents.get("0:t"))
        .as("an entry released by its consumer stays pending without an owner")
        .contains("pending of g : 4-0 0 2");
  }

  /** Redis 8.10 writes the field names shared by many hashes only once. */
  @Test
  void readsTemplatedHashes() throws IOException {
    String template = "\u00f2\u0005\u0002\u0001f\u0001g";
    String packed = "\u0005\u0001\u0081v\u0002\u0081w\u0002";
    String blob =
        (char) (packed.length() + 7) + "\u0000\u0000\u0000\u0003\u0000" + packed + "\u00ff";
    String small = "\u001e\u0001s" + (char) blob.length() + blob;
    String large = "\u00f1 \u0001l\u0005\u0001v\u0001w";
    List<String> expected = List.of("f v -1", "g w -1");
    assertThat(read(file("0016", template, small, large)).contents)
        .isEqualTo(Map.of("0:s", expected, "0:l", expected));
    assertThatThrownBy(() -> read(file("0016", large)))
        .hasMessageStartingWith("hash uses a field template that precedes the resume position");
  }

  @Test
  void skipsUnsupportedRecords() throws IOException {
    String array =
        "\u001c\u0001r\u0003\u0001\u0007"
            + "\u0000\u0000\u0001x"
            + ("\u0001\u0001" + "n".repeat(8))
            + ("\u0002\u0002" + "d".repeat(8));
    String metadata = "\u00f3\u0001kmet\u0002\u0005\u0000";
    RecordingListener recorded = read(file("0014", array, metadata + KEY));
    assertThat(recorded.contents).containsOnlyKeys("0:a");
    assertThat(recorded.others).containsExactly("skipped 0:r an array, which Redis 8.8 introduced");
    String slots = "\u00f3\u0003job\u0002\u0001\u0002\u0005\u0007";
    assertThat(read(file("VALKEY080", slots, KEY)).contents).containsOnlyKeys("0:a");
    String function = "\u00f6\u0003lib\u0003LUA\u0001\u0004text\u0004code";
    assertThat(read(file("0010", function)).others)
        .containsExactly("functions #!lua name=lib\ncode");
  }

  @Test
  void reportsUnknownTypeWithKey() {
    assertThatThrownBy(() -> read(file("0017", "%\u0003key")))
        .hasMessageStartingWith("key \"key\" has value type 37, which Flotilla does not support");
    assertThatThrownBy(() -> read(file("0011", "kxx")))
        .hasMessageStartingWith("unknown opcode 107, which neither Redis nor Valkey uses");
  }

  // ---------------------------------------------------------------- invalid values

  /** Old Redis versions could write such values, and Redis loads them. */
  @Test
  void invalidValueSkipsOnlyItsKey() throws IOException {
    RecordingListener recorded =
        read(
            file(
                "0009",
                "\u0001\u0001e\u0000", // an empty list
                "\u0002\u0001d\u0002\u0001m\u0001m", // a set with a duplicate member
                "\u0004\u0001h\u0002\u0001f\u0001v\u0001f\u0001w",
                "\u0003\u0001z\u0002\u0001m\u00fd\u0001n\u00011", // a NaN score
                "\u0010\u0001p\u0003...", // an invalid listpack
                "\u0000\u0001l\u00c3\u0003\u0080\bX;\u0001...", // 140 000 001 bytes
                KEY));
    assertThat(recorded.contents).containsOnlyKeys("0:a");
    assertThat(recorded.others)
        .containsExactly(
            "skipped 0:d duplicate member",
            "skipped 0:h duplicate member",
            "skipped 0:z score is not a number",
            "skipped 0:p listpack has no header",
            "skipped 0:l string of 140000001 bytes exceeds the limit of 134217728");
  }

  /** A stream that declares 2 entries but has 1, as versions before 7.2 could write. */
  @Test
  void streamEntriesOverrideWrongCount() throws IOException {
    byte[] file =
        Base64.getDecoder()
            .decode(
                "UkVESVMwMDA5+glyZWRpcy12ZXIBeP4AAAFhATEPAnN0ARAAAAAAAAAABQAAAAAAAAAAHR0AAAAKAAEBAAEBAYFmAgAB"
                    + "AgEAAQABgXYCBAH/AgUAAAABYgEy/wAAAAAAAAAA");
    assertThat(read(file).contents).containsOnlyKeys("0:a", "0:st", "0:b");
    assertThat(read(file).contents.get("0:st")).contains("entry 5-0 f v");
  }

  /** The strings of one value may together exceed the limit for a single string. */
  @Test
  void acceptsLargeValueOfManyCompressedStrings() {
    int repeats = 270_000;
    ByteSink sink = new ByteSink(3 * repeats + 20);
    for (int strings = 0; strings < 2; strings++) {
      sink.u8(0xc3);
      RdbWriter writer = new RdbWriter(sink);
      writer.length(3L * repeats + 2);
      writer.length(264L * repeats + 1);
      sink.u8(0).u8('x');
      for (int i = 0; i < repeats; i++) {
        sink.u8(0xe0).u8(0xff).u8(0);
      }
    }
    RdbSource source = new RdbSource(new ByteArrayInputStream(sink.toByteArray()), 0, 0);
    for (int strings = 0; strings < 2; strings++) {
      assertThat(source.string().length).isEqualTo(264 * repeats + 1);
    }
    assertThat(source.takeTooLong()).isZero();
  }
}
