package io.flotilla.statemachine.rdb;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.testing.TestSeed;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/**
 * Tests that the output of several key writers forms one file, and that large values are streamed.
 */
class RdbFileWriterTest {
  /** Records each key's value and expiration time. */
  private static final class RecordingListener implements RdbFile.Listener {
    final Map<String, String> about = new HashMap<>();
    final Map<String, Value> values = new HashMap<>();
    final Map<String, Long> expirations = new HashMap<>();
    Consumer<Value> onValue = value -> {};
    long keys;

    @Override
    public void aux(String name, byte[] value) {
      about.put(name, Ascii.text(value));
    }

    @Override
    public void sizes(long announced, long expires) {
      keys = announced;
    }

    @Override
    public void key(long database, byte[] key, Value value, long expiresAtMillis) {
      assertThat(database).isZero();
      values.put(Ascii.text(key), value);
      onValue.accept(value);
      expirations.put(Ascii.text(key), expiresAtMillis);
    }

    @Override
    public void functions(byte[] library) {
      throw new AssertionError("none was written");
    }

    @Override
    public void skipped(long database, byte[] key, String reason) {
      throw new AssertionError(reason);
    }

    @Override
    public void skippedOfModule(String module) {
      throw new AssertionError(module);
    }
  }

  private static RecordingListener read(byte[] file) throws IOException {
    RecordingListener found = new RecordingListener();
    new RdbFile(
            new ByteArrayInputStream(file),
            RdbFile.Position.START,
            DumpPayloadTest.HASH,
            DumpPayloadTest.LIMITS)
        .read(found);
    return found;
  }

  private static ListValue longList(int elements) {
    ListValue list = ListValue.restoring(true);
    for (int i = 0; i < elements; i++) {
      list.restore(Ascii.bytes("element:" + i));
    }
    return list;
  }

  @Test
  void payloadCopiedFromAFileEqualsTheSerializedOne() throws IOException {
    Random random = new Random(TestSeed.get());
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    RdbFileWriter file = new RdbFileWriter(bytes::write);
    file.begin(RdbVersion.REDIS_7_4.number);
    RdbKeyWriter keys = new RdbKeyWriter(file::keys);
    for (int i = 0; i < 400; i++) { // Some values cross the end of the reader's buffer.
      Value value = i % 2 == 0 ? longList(1 + i) : DumpPayloadTest.any(random);
      keys.key(Ascii.bytes("k" + i), value, Expirable.NEVER);
    }
    keys.flush();
    file.end();
    RdbFile reader =
        new RdbFile(
            new ByteArrayInputStream(bytes.toByteArray()),
            RdbFile.Position.START,
            DumpPayloadTest.HASH,
            DumpPayloadTest.LIMITS);
    RecordingListener listener = new RecordingListener();
    int[] copied = {0};
    listener.onValue =
        value -> {
          byte[] original = reader.originalPayload(value);
          if (original != null) {
            copied[0]++;
            assertThat(original).isEqualTo(DumpPayload.of(value));
          }
        };

    reader.read(listener);

    assertThat(copied[0]).isBetween(150, 399);
  }

  @Test
  void outputOfSeveralWritersFormsOneFile() throws IOException {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    Map<String, Value> values = new HashMap<>();
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    RdbFileWriter file = new RdbFileWriter(bytes::write);
    file.begin(RdbVersion.REDIS_7_4.number);
    file.aux("somebody's", Ascii.bytes("note"));
    file.sizes(300, 100);
    for (int part = 0; part < 3; part++) {
      RdbKeyWriter keys = new RdbKeyWriter(file::keys);
      for (int i = 0; i < 100; i++) {
        String key = part + ":" + i;
        Value value = i == 50 ? longList(20_000) : DumpPayloadTest.any(random);
        values.put(key, value);
        keys.key(Ascii.bytes(key), value, i % 3 == 0 ? 4_000_000_000_000L + i : Expirable.NEVER);
      }
      keys.flush();
    }
    file.aux("behind", Ascii.bytes("the keys"));
    file.end();

    assertThat(file.bytes()).isEqualTo(bytes.size());
    RecordingListener found = read(bytes.toByteArray());
    assertThat(found.keys).isEqualTo(300);
    assertThat(found.about).isEqualTo(Map.of("somebody's", "note", "behind", "the keys"));
    assertThat(found.values.keySet()).isEqualTo(values.keySet());
    values.forEach((key, value) ->
        assertThat(DumpPayloadTest.content(requireNonNull(found.values.get(key))))
            .as("key %s, -Dtests.seed=%s", key, seed)
            .isEqualTo(DumpPayloadTest.content(value)));
    assertThat(found.expirations)
        .containsEntry("1:3", 4_000_000_000_003L)
        .containsEntry("1:4", Expirable.NEVER);
  }

  @Test
  void largeValueIsStreamedAndMatchesDump() {
    for (Value value : new Value[] {longList(200_000), StringValue.of(new byte[3_000_000])}) {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      int[] chunks = {0};
      RdbKeyWriter keys =
          new RdbKeyWriter((b, from, length) -> {
            bytes.write(b, from, length);
            chunks[0]++;
          });
      keys.key(Ascii.bytes("k"), value, Expirable.NEVER);
      keys.flush();
      byte[] payload = DumpPayload.of(value);
      byte[] written = bytes.toByteArray();
      assertThat(written[0]).as("the type byte").isEqualTo(payload[0]);
      assertThat(Arrays.copyOfRange(written, 3, written.length)) // after the type and the key name
          .isEqualTo(Arrays.copyOfRange(payload, 1, payload.length - 10));
      if (value instanceof ListValue) {
        assertThat(chunks[0]).isGreaterThan(written.length / (4 * RdbWriter.SPILL_BYTES));
      }
    }
  }
}
