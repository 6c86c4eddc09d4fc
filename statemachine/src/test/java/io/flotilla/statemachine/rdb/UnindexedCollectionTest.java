package io.flotilla.statemachine.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.datatypes.PackedParts;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.Value;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntToDoubleFunction;
import java.util.function.IntUnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A file's large collections are validated without being indexed. */
final class UnindexedCollectionTest {
  private static final int MEMBERS = 20_000;

  private final List<UnindexedCollection> collections = new ArrayList<>();
  private final List<String> events = new ArrayList<>();

  @ParameterizedTest
  @ValueSource(ints = {RdbType.SET, RdbType.HASH, RdbType.SORTED_SET_2})
  void hasTheContentThatRestoreGives(int type) throws IOException {
    byte[] value = value(type, i -> i, i -> i / 7.0);
    byte[] payload =
        new ByteSink(16).u8(type).raw(value, 0, value.length).u64(0).u8(0).u8(0).toByteArray();
    Value restored =
        DumpPayload.restore(payload, DumpPayloadTest.HASH, DumpPayloadTest.LIMITS).value();

    read(type, value);

    assertThat(events).containsExactly("collection k", "key next");
    UnindexedCollection collection = collections.getFirst();
    assertThat(collection.type()).isEqualTo(restored.type());
    assertThat(collection.size()).isEqualTo(MEMBERS);
    assertThat(DumpPayload.of(collection.index())).isEqualTo(DumpPayload.of(restored));
    assertThat(collection.footprint()).isCloseTo(restored.footprint(), withinPercentage(15));
  }

  @ParameterizedTest
  @ValueSource(ints = {RdbType.SET, RdbType.HASH, RdbType.SORTED_SET_2})
  void duplicateMemberDamagesOnlyItsKey(int type) throws IOException {
    read(type, value(type, i -> i % (MEMBERS - 1), i -> i));

    assertThat(events).containsExactly("skipped k: duplicate member", "key next");
  }

  @ParameterizedTest
  @ValueSource(ints = {-1, 0, 1})
  void partsOfASortedSetAscendWhateverTheOrderOfTheFile(int scoreStep) throws IOException {
    read(RdbType.SORTED_SET_2, value(RdbType.SORTED_SET_2, i -> i, i -> i * scoreStep));
    Value built = SortedSetValue.empty(DumpPayloadTest.HASH, true);

    collections.getFirst().writeParts(part -> PackedParts.add(part, built));

    assertThat(DumpPayload.of(built)).isEqualTo(DumpPayload.of(collections.getFirst().index()));
  }

  @Test
  void scoreThatIsNotANumberDamagesOnlyItsKey() throws IOException {
    read(RdbType.SORTED_SET_2, value(RdbType.SORTED_SET_2, i -> i, i -> i == 9 ? Double.NaN : i));

    assertThat(events).containsExactly("skipped k: score is not a number", "key next");
  }

  private static byte[] value(int type, IntUnaryOperator member, IntToDoubleFunction score) {
    ByteSink sink = new ByteSink(1024);
    RdbWriter writer = new RdbWriter(sink);
    writer.length(MEMBERS);
    for (int i = 0; i < MEMBERS; i++) {
      writer.string(Ascii.bytes("member:" + member.applyAsInt(i)));
      if (type == RdbType.HASH) {
        writer.string(Ascii.bytes("value:" + i));
      } else if (type == RdbType.SORTED_SET_2) {
        writer.littleEndian(Double.doubleToLongBits(score.applyAsDouble(i)), Long.BYTES);
      }
    }
    return sink.toByteArray();
  }

  /** Reads a file with this value under the key {@code k}, followed by a string. */
  private void read(int type, byte[] value) throws IOException {
    String file =
        "REDIS0010" + (char) type + "\1k" + Ascii.text(value) + "\0\4next\1v\377" + "\0".repeat(8);
    new RdbFile(
            new ByteArrayInputStream(Ascii.bytes(file)),
            RdbFile.Position.START,
            DumpPayloadTest.HASH,
            DumpPayloadTest.LIMITS)
        .read(new Recorder());
  }

  private final class Recorder implements RdbFile.Listener {
    @Override
    public void collection(
        long database, byte[] key, UnindexedCollection collection, long expiresAtMillis) {
      events.add("collection " + Ascii.text(key));
      collections.add(collection);
    }

    @Override
    public void key(long database, byte[] key, Value value, long expiresAtMillis) {
      events.add("key " + Ascii.text(key));
    }

    @Override
    public void skipped(long database, byte[] key, String reason) {
      events.add("skipped " + Ascii.text(key) + ": " + reason);
    }

    @Override
    public void aux(String name, byte[] value) {}

    @Override
    public void sizes(long keys, long expires) {}

    @Override
    public void functions(byte[] library) {}

    @Override
    public void skippedOfModule(String module) {}
  }
}
