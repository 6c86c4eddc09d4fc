package io.flotilla.statemachine.datatypes;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.RdbKeyWriter;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.snapshot.Digest;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Blocks are replicated state, so building a stream in bulk must give those of XADD. */
final class StreamBuilderTest {
  private static final List<String> ELEMENTS =
      List.of("", "0", "-1", "007", "1.5", "4096", "-9223372036854775808", "a", "b".repeat(64));

  private final Random random = new Random(1);

  @ParameterizedTest
  @CsvSource({"4096, 100", "0, 0", "200, 0", "0, 1", "1, 7"})
  void entriesFromBlockSequencesAndFilesGetTheBlocksOfXadd(String maxBytes, String maxEntries) {
    EncodingLimits limits =
        ClusterSettings.encodingLimits(
            Map.of("stream-node-max-bytes", maxBytes, "stream-node-max-entries", maxEntries), 3);
    StreamValue source = randomStream();
    source.delete(source.firstEntryId());
    StreamValue added = StreamValue.empty();
    source.range(
        StreamId.MIN,
        StreamId.MAX,
        (id, fieldsAndValues) -> {
          added.add(id, fieldsAndValues, limits);
          return true;
        });
    StreamBuilder builder = new StreamBuilder(limits);

    StreamBlockSequence.write(
        source,
        10_000,
        sequence ->
            StreamBlockSequence.read(
                sequence,
                (ms, seq, array, offsets, pairs, sharedBytes) ->
                    builder.add(ms, seq, array, offsets, pairs)),
        entry -> {
          throw new AssertionError("no block is overlong");
        });

    StreamValue built = builder.build();
    built.validate();
    assertThat(digest(built)).isEqualTo(digest(added));
    assertThat(built.footprint()).isEqualTo(added.footprint());
    assertThat(built.lastEntryId()).isEqualTo(added.lastId());
    StreamValue read = throughFile(source, limits);
    read.setMetadata(added.lastId(), added.entriesAdded(), added.maxDeletedId());
    assertThat(digest(read)).isEqualTo(digest(added));
  }

  /** Without its empty key and with a footer, a file's record is a DUMP payload. */
  private static StreamValue throughFile(StreamValue stream, EncodingLimits limits) {
    ByteSink record = new ByteSink(1024);
    RdbKeyWriter writer = new RdbKeyWriter(record::raw);
    writer.key(new byte[0], stream, Expirable.NEVER);
    writer.flush();
    assertThat(record.size()).as("shares fields").isLessThan(DumpPayload.of(stream).length - 1000);
    byte[] payload =
        new ByteSink(1024)
            .u8(record.array()[0])
            .raw(record.array(), 2, record.size() - 2)
            .u8(10)
            .u8(0)
            .u64(0)
            .toByteArray();
    return (StreamValue) DumpPayload.restore(payload, new SipHash(0, 0), limits).value();
  }

  private StreamValue randomStream() {
    StreamValue stream = StreamValue.empty();
    byte[][] entry = randomEntry();
    long ms = 1;
    long seq = 0;
    for (int i = 0; i < 5_000; i++) {
      long step = i == 2_500 ? Long.MAX_VALUE : random.nextInt(3) * (1L << random.nextInt(40));
      ms += step;
      seq = step == 0 ? seq + 1 + random.nextInt(300) : random.nextLong(2) << 40;
      entry = random.nextInt(10) == 0 ? randomEntry() : entry;
      entry[entry.length - 1] = randomElement();
      stream.add(new StreamId(ms, seq), entry, EncodingLimits.DEFAULT);
    }
    return stream;
  }

  private byte[][] randomEntry() {
    byte[][] entry = new byte[2 + 2 * random.nextInt(3)][];
    for (int i = 0; i < entry.length; i++) {
      entry[i] = randomElement();
    }
    return entry;
  }

  private byte[] randomElement() {
    return Ascii.bytes(
        random.nextInt(300) == 0
            ? "x".repeat(random.nextInt(20_000))
            : ELEMENTS.get(random.nextInt(ELEMENTS.size())));
  }

  private static String digest(StreamValue stream) {
    Digest digest = new Digest();
    digest.key(new byte[0], stream, 0, 0);
    return digest.hex();
  }
}
