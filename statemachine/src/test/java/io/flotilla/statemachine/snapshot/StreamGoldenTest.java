package io.flotilla.statemachine.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.KeyspaceWalk;
import io.flotilla.statemachine.keyspace.NotificationClass;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/**
 * A stream's blocks are written to snapshots in their in-memory format, so every later release must
 * be able to read that format. {@code -Dgolden.write=true} writes a new file. Never change an
 * existing line.
 */
final class StreamGoldenTest {
  private static final String FILE = "/golden/snapshot/level-2-streams.hex";
  private static final SipHash HASH = new SipHash(5, 6);
  private static final EncodingLimits LIMITS = EncodingLimits.DEFAULT;

  private static byte[][] fields(String... texts) {
    byte[][] all = new byte[texts.length][];
    for (int i = 0; i < texts.length; i++) {
      all[i] = Ascii.bytes(texts[i]);
    }
    return all;
  }

  private static Map<String, StreamValue> values() {
    Map<String, StreamValue> values = new LinkedHashMap<>();
    values.put("empty", StreamValue.empty());

    StreamValue entries = StreamValue.empty();
    entries.add(new StreamId(5, 7), fields("name", "x", "n", "1"), LIMITS);
    entries.add(new StreamId(5, 9), fields("name", "", "n", "-70000"), LIMITS);
    entries.add(new StreamId(6, 0), fields("n", "1", "name", "\u0000\u00ff"), LIMITS);
    entries.add(new StreamId(700_000, -1), fields("other", "4294967296"), LIMITS);
    entries.add(new StreamId(700_001, 3), fields("name", "y".repeat(5000), "n", "17"), LIMITS);
    entries.add(new StreamId(-1, -1), fields("name", "last", "n", "1"), LIMITS);
    entries.delete(new StreamId(5, 9));
    values.put("entries", entries);

    StreamValue grouped = StreamValue.empty();
    for (int i = 1; i <= 150; i++) {
      grouped.add(new StreamId(1_700_000_000_000L + i, 0), fields("n", "" + i), LIMITS);
    }
    StreamGroup group = grouped.addGroup(Ascii.bytes("workers"), StreamId.MIN, 0);
    grouped.addGroup(Ascii.bytes("idle"), StreamId.MAX, StreamGroup.UNKNOWN);
    StreamConsumer gone = group.addConsumer(Ascii.bytes("gone"), 1);
    StreamConsumer bob = group.addConsumer(Ascii.bytes("bob"), 1_700_000_000_500L);
    StreamConsumer alice = group.addConsumer(Ascii.bytes("alice"), 1_700_000_000_600L);
    alice.markActive(1_700_000_000_700L);
    group.remove(gone);
    for (int i = 1; i <= 80; i++) {
      StreamId id = new StreamId(1_700_000_000_000L + i, 0);
      grouped.recordDelivery(group, id, false);
      group.putPending(id, 1_700_000_001_000L + i, i % 3, i % 4 == 0 ? bob : alice);
    }
    group.removePending(new StreamId(1_700_000_000_003L, 0));
    values.put("grouped", grouped);
    return values;
  }

  private static byte[] encoded(String name, StreamValue value) {
    ByteSink sink = new ByteSink(64);
    KeyCodec.encode(Ascii.bytes(name), value, 1_700_000_000_123L, 42, sink);
    return sink.toByteArray();
  }

  private static StreamValue decoded(String name, byte[] bytes) {
    ByteSource source = new ByteSource(bytes);
    Keyspace keyspace = new Keyspace(HASH);
    KeyCodec.decode(new KeyByKeyLoader(keyspace), 0, source);
    source.end();
    keyspace.beginRead(0, 0);
    return (StreamValue) Objects.requireNonNull(keyspace.readAny(Ascii.bytes(name)));
  }

  @Test
  void keysMatchGoldenBytes() throws IOException {
    List<String> lines = new ArrayList<>();
    values()
        .forEach((name, value) ->
            lines.add(name + " " + HexFormat.of().formatHex(encoded(name, value))));
    if (Boolean.getBoolean("golden.write")) {
      Files.write(Path.of("src/test/resources" + FILE), lines);
    }
    assertThat(lines).containsExactlyElementsOf(golden());
  }

  @Test
  void goldenKeysAreStillReadable() {
    List<String> golden = golden();
    assertThat(golden).hasSizeGreaterThan(2);
    for (String line : golden) {
      String[] columns = line.split(" ", 2);
      byte[] bytes = HexFormat.of().parseHex(columns[1]);
      StreamValue read = decoded(columns[0], bytes);
      assertThat(encoded(columns[0], read)).isEqualTo(bytes);
      assertThat(read.size()).isEqualTo(Objects.requireNonNull(values().get(columns[0])).size());
    }
  }

  /**
   * Blocks, consumers and pending entries larger than a fragment are split at arbitrary offsets and
   * reassembled.
   */
  @Test
  void largeStreamIsEncodedInFragments() throws IOException {
    StreamValue stream = StreamValue.empty();
    byte[] name = Ascii.bytes("g".repeat(100_000));
    StreamGroup group = stream.addGroup(name, StreamId.MIN, 0);
    StreamConsumer consumer = group.addConsumer(Ascii.bytes("c".repeat(100_000)), 3);
    for (int i = 1; i <= 30_000; i++) {
      StreamId id = new StreamId(i, 0);
      String value = i % 9_000 == 0 ? "giant".repeat(50_000) : "value:" + i;
      stream.add(id, fields("field", value), LIMITS);
      stream.recordDelivery(group, id, false);
      group.putPending(id, 9, 1, consumer);
    }
    byte[] whole = encoded("large", stream);
    ChunkedKeyEncoder encoder =
        new ChunkedKeyEncoder(Ascii.bytes("large"), stream, 1_700_000_000_123L, 42);
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    while (!encoder.isDone()) {
      ByteSink fragment = new ByteSink(1000);
      encoder.next(fragment);
      assertThat(fragment.size()).isBetween(1, 2 * ChunkedKeyEncoder.FRAGMENT_BYTES);
      all.write(fragment.array(), 0, fragment.size());
    }
    assertThat(all.toByteArray()).isEqualTo(whole);
    assertThat(encoded("large", decoded("large", whole))).isEqualTo(whole);

    Keyspace keyspace = new Keyspace(HASH);
    keyspace.beginWrite(1_000, 1);
    keyspace.put(Ascii.bytes("large"), stream, NotificationClass.GENERIC, "put");
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    ChunkWriter writer = new ChunkWriter(snapshot::writeBytes);
    KeyspaceWalk walk = Objects.requireNonNull(keyspace.beginWalk(writer));
    writer.header(Ascii.bytes("head"));
    int steps = 0;
    while (walk.step(1)) {
      steps++;
    }
    writer.end();
    assertThat(steps).isGreaterThan(10);
    Keyspace[] read = new Keyspace[1];
    new ChunkReader(new ByteArrayInputStream(snapshot.toByteArray()))
        .read(header -> {
          read[0] = new Keyspace(HASH);
          read[0].beginWrite(0, 0);
          return database -> read[0];
        });
    assertThat(digest(read[0])).isEqualTo(digest(keyspace));
  }

  private static String digest(Keyspace keyspace) {
    Digest digest = new Digest();
    KeyspaceWalk walk = Objects.requireNonNull(keyspace.beginWalk(digest));
    int steps = 1;
    while (walk.step(1_000)) {
      steps++;
    }
    assertThat(steps).as("steps of a walk with a small budget").isGreaterThan(1);
    assertThat(digest.keys()).as("keys in the digest").isPositive();
    return digest.hex();
  }

  private static List<String> golden() {
    try (InputStream in = StreamGoldenTest.class.getResourceAsStream(FILE)) {
      if (in == null) {
        return Files.readAllLines(Path.of("src/test/resources" + FILE));
      }
      return new String(in.readAllBytes(), StandardCharsets.US_ASCII).lines().toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
