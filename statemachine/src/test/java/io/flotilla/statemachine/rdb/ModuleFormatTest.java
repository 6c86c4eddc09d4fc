package io.flotilla.statemachine.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestData;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Module values in RDB files. The {@link TestData} adds files from Redis and Valkey. */
final class ModuleFormatTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  // IDs in their length encoding.
  private static final String JSON_3 = "8145e25238df912c03";
  private static final String JSON_9 = "8145e25238df912c09";
  private static final String VALKEY_BLOOM = "816e5a2899f96dac01";

  /** The string field "42". */
  private static final String NUMBER = "05023432";

  private final BareMachine machine = new BareMachine(TABLE);

  @Test
  void rejectedValueSkipsOnlyItsKey() throws IOException {
    byte[] file =
        file(
            JSON_9 + NUMBER + "00",
            VALKEY_BLOOM + "0201" + "0300000000" + "00",
            JSON_3 + "0207" + NUMBER + "00",
            JSON_3 + NUMBER + NUMBER + "00",
            JSON_3 + "00",
            JSON_3 + "05017b" + "00",
            JSON_3 + NUMBER + "00");

    assertThat(load(file, FeatureLevel.NEWEST).values())
        .satisfiesExactly(
            each -> assertThat(each).endsWith("ReJSON-RL in encoding version 9"),
            each -> assertThat(each).contains("bloomfltr (a Valkey Bloom filter"),
            each -> assertThat(each).isEqualTo("damaged: module field has opcode 2 instead of 5"),
            each -> assertThat(each).isEqualTo("damaged: module field has opcode 5 instead of 0"),
            each -> assertThat(each).isEqualTo("damaged: module field has opcode 0 instead of 5"),
            each -> assertThat(each).startsWith("damaged: "),
            each -> assertThat(each).isEqualTo("ReJSON-RL"));
    assertThat(call("JSON.GET k6")).isEqualTo("\"42\"");
  }

  @ParameterizedTest
  @ValueSource(strings = {"06", NUMBER + "06", "05c4", "0540ff"})
  void valueWithUnknownEndFailsTheFile(String fields) {
    assertThatThrownBy(() -> load(file(JSON_3 + fields), FeatureLevel.NEWEST))
        .isInstanceOf(CorruptException.class);
  }

  @Test
  void level3RejectsModuleValuesInFilesAndPayloads() throws IOException {
    byte[] file = file(JSON_3 + NUMBER + "00");
    assertThat(load(file, FeatureLevel.REDIS_8)).containsValue("a value of the module ReJSON-RL");

    load(file, FeatureLevel.NEWEST);
    byte[] payload = ((Reply.Bulk) machine.execute(words("DUMP k0"))).bytes();
    assertThat(
            Notation.inline(
                restore(new BareMachine(TABLE, FeatureLevel.REDIS_8), Ascii.bytes("k"), payload)))
        .contains("holds a value of the module ReJSON-RL, which Flotilla does not support");
  }

  @Test
  void scanFindsTypeByName() throws IOException {
    load(file(JSON_3 + NUMBER + "00"), FeatureLevel.NEWEST);
    call("SET other v");

    assertThat(call("SCAN 0 COUNT 10000 TYPE ReJSON-RL")).endsWith("[\"k0\"]]");
  }

  @ParameterizedTest
  @ValueSource(strings = {"redis-8.8.rdb", "valkey-json.rdb"})
  @EnabledIfEnvironmentVariable(named = TestData.VARIABLE, matches = ".+")
  void documentsOfOtherServersAreLoaded(String name) throws IOException {
    assertThat(load(sample(name), FeatureLevel.NEWEST)).containsEntry("json", "ReJSON-RL");

    assertThat(call("JSON.GET scalar")).isEqualTo("\"42\"");
    assertThat(call("JSON.GET arrays")).startsWith("\"[[1,2],[-500],[1.5],[0.");
  }

  @Test
  @EnabledIfEnvironmentVariable(named = TestData.VARIABLE, matches = ".+")
  void probabilisticValuesOfRedisAreLoaded() throws IOException {
    load(sample("redis-8.8.rdb"), FeatureLevel.NEWEST);

    assertThat(call("BF.MEXISTS bf a b c d"))
        .isEqualTo(call("CF.MEXISTS cf a b c d"))
        .isEqualTo("[true, true, true, false]");
    assertThat(call("CMS.QUERY cms a b c"))
        .isEqualTo(call("TOPK.COUNT topk a b c"))
        .isEqualTo("[1, 2, 3]");
    assertThat(call("TDIGEST.RANK tdigest 0 2 4")).isEqualTo("[-1, 1, 3]");
  }

  private static byte[] sample(String name) throws IOException {
    return Files.readAllBytes(TestData.path("types/" + name));
  }

  /** A file without a checksum, whose keys k0, k1 and so on have these module values. */
  private static byte[] file(String... hexValues) {
    StringBuilder hex = new StringBuilder(HexFormat.of().formatHex(Ascii.bytes("REDIS0010")));
    for (int i = 0; i < hexValues.length; i++) {
      hex.append("07026b3").append(i).append(hexValues[i]);
    }
    return HexFormat.of().parseHex(hex + "ff" + "00".repeat(Long.BYTES));
  }

  /** Stores the file's keys, and returns the type of each, or the reason why it was skipped. */
  private Map<String, String> load(byte[] file, int featureLevel) throws IOException {
    Map<String, String> outcomes = new LinkedHashMap<>();
    new RdbFile(
            new ByteArrayInputStream(file),
            RdbFile.Position.START,
            DumpPayloadTest.HASH,
            DumpPayloadTest.LIMITS)
        .withModules(ModuleTypes.at(featureLevel))
        .read(
            new RdbFile.Listener() {
              @Override
              public void key(long database, byte[] key, Value value, long expiresAtMillis) {
                assertThat(restore(machine, key, DumpPayload.of(value))).isEqualTo(Reply.OK);
                outcomes.put(Ascii.text(key), value.type().toString());
              }

              @Override
              public void skipped(long database, byte[] key, String reason) {
                outcomes.put(Ascii.text(key), reason);
              }

              @Override
              public void damaged(long database, byte[] key, String reason) {
                skipped(database, key, "damaged: " + reason);
              }

              @Override
              public void aux(String name, byte[] value) {}

              @Override
              public void sizes(long keys, long expires) {}

              @Override
              public void functions(byte[] library) {}

              @Override
              public void skippedOfModule(String module) {}
            });
    return outcomes;
  }

  private static Reply restore(BareMachine target, byte[] key, byte[] payload) {
    return target.execute(new byte[][] {Ascii.bytes("RESTORE"), key, Ascii.bytes("0"), payload});
  }

  private String call(String line) {
    return Notation.inline(machine.execute(words(line)));
  }

  private static byte[][] words(String line) {
    return Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new);
  }
}
