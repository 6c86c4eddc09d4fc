package io.flotilla.statemachine.modules.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ShortestDecimal;
import io.flotilla.statemachine.rdb.JsonPayloads;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Feeds mutated input to the parsers. An unexpected exception, which would halt every replica,
 * fails the test, and so does a stored document that is not canonical.
 */
final class JsonFuzzTest {
  private static final int RUNS = 10_000;

  private static final String DOCUMENT =
      "{\"a\":[1,-0.50,2E+3,18446744073709551615,{\"a\":null,\"a\":true}],"
          + "\"s\":\"é\\ud83d\\ude00\\n\\u0000\\/\",\"\":{\"b\":[[],false]}}";

  private static final List<String> PATHS =
      List.of(
          "$..a[?(@.a==true||!(@>=-1.5e0)&&$.s=~'(?i)[^a-c]{1,3}\\\\d|é')]",
          "$['a',\"s\"][0,-1,1:4:2,::-1].*",
          ".a[4].a",
          "$..[?@[?@!=$..b]]");

  /** {"a":[-1,1.5,true,null],"t":int16[-500,2],"h":bf16[1.0],"i":[_ "é\n"]} */
  private static final byte[] CBOR =
      HexFormat.of()
          .parseHex(
              "a4616184"
                  + "20f93e00f5f6"
                  + "6174d84d440cfe0200"
                  + "6168da0001000042803f"
                  + "61699f63c3a90aff");

  private final Random random = new Random(TestSeed.get());
  private final JsonShard shard = new JsonShard();

  @Test
  void acceptedTextIsStoredCanonically() {
    int accepted = 0;
    for (int run = 0; run < TestScale.of(RUNS); run++) {
      accepted += storesCanonically("JSON.SET", "k", "$", mutated(DOCUMENT.getBytes(UTF_8)));
    }
    assertThat(accepted).isBetween(1, TestScale.of(RUNS) - 1);
  }

  @Test
  void acceptedPayloadsAreStoredCanonically() {
    assertThat(shard.run("RESTORE", "k", 0, payload(4, CBOR))).isEqualTo("OK");
    assertThat(shard.run("JSON.GET", "k"))
        .isEqualTo("{\"a\":[-1,1.5,true,null],\"t\":[-500,2],\"h\":[1.0],\"i\":[\"é\\n\"]}");
    int accepted = 0;
    for (int run = 0; run < TestScale.of(RUNS); run++) {
      byte[] payload =
          run % 4 == 0 ? payload(3, mutated(DOCUMENT.getBytes(UTF_8))) : payload(4, mutated(CBOR));
      accepted += storesCanonically("RESTORE", "k", 0, payload, "REPLACE");
    }
    assertThat(accepted).isBetween(1, TestScale.of(RUNS) - 1);
  }

  @Test
  void deepAndOversizedPayloadsAreRejected() {
    byte[] deep = new byte[100_000];
    Arrays.fill(deep, (byte) 0x81);

    assertThat(
            Stream.of(
                payload(4, deep),
                payload(4, HexFormat.of().parseHex("9b7fffffffffffffff")),
                payload(4, HexFormat.of().parseHex("f97e00")),
                payload(3, "[".repeat(100_000).getBytes(UTF_8))))
        .allSatisfy(payload ->
            assertThat(shard.run("RESTORE", "k", 0, payload)).startsWith("-ERR Bad data"));
  }

  @Test
  void anyPathIsEvaluatedOrRejected() {
    List<List<String>> commands =
        Stream.of("GET $", "DEL", "CLEAR", "SET 1", "MERGE {}", "ARRPOP", "NUMPOWBY 2", "RESP")
            .map(line -> List.of(("JSON." + line).split(" ", -1)))
            .toList();
    int accepted = 0;
    for (int run = 0; run < TestScale.of(RUNS); run++) {
      shard.run("JSON.SET", "k", "$", DOCUMENT);
      List<Object> command = new ArrayList<>(commands.get(random.nextInt(commands.size())));
      command.addAll(1, List.of("k", mutated(PATHS.get(run % PATHS.size()).getBytes(UTF_8))));
      accepted += storesCanonically(command.toArray());
    }
    assertThat(accepted).isBetween(1, TestScale.of(RUNS) - 1);
  }

  @Test
  void numbersKeepTheirValueWithTheShortestDigits() {
    for (int run = 0; run < TestScale.of(RUNS); run++) {
      BigDecimal decimal =
          BigDecimal.valueOf(random.nextLong() >> random.nextInt(64), 1 + random.nextInt(24));
      double bits = Double.longBitsToDouble(random.nextLong() >>> random.nextInt(2, 64));
      for (String text : List.of(decimal.toPlainString(), Double.toString(bits))) {
        shard.run("JSON.SET", "k", "$", text);
        String stored = shard.run("JSON.GET", "k");
        double value = Double.parseDouble(text);

        assertThat(stored).as(text).isEqualTo(ShortestDecimal.format(value));
        assertThat(Double.parseDouble(stored)).isEqualTo(value);
        int digits = new BigDecimal(stored).stripTrailingZeros().precision();
        if (digits > 1) {
          assertThat(new BigDecimal(value).round(new MathContext(digits - 1)).doubleValue())
              .isNotEqualTo(value);
        }
      }
    }
  }

  @Test
  void halfPrecisionRoundsLikeTheJdk() {
    for (int run = 0; run < TestScale.of(RUNS); run++) {
      float value = Math.scalb(random.nextFloat() - 0.5f, random.nextInt(-26, 17));
      shard.run("JSON.SET", "k", "$", "[" + (double) value + "]", "FPHA", "FP16");

      assertThat(Double.parseDouble(shard.run("JSON.GET", "k", "[0]")))
          .isEqualTo(Float.float16ToFloat(Float.floatToFloat16(value)));
    }
  }

  @Test
  void invalidUnicodeIsRejected() {
    for (String hex : List.of("c080", "e08080", "eda080", "f4908080", "c3", "80", "0a")) {
      assertThat(shard.run("JSON.SET", "k", "$", HexFormat.of().parseHex("22" + hex + "22")))
          .as(hex)
          .contains(" at line ");
    }
    assertThat(shard.run("JSON.SET", "k", "$", "\"\\udc00\"")).startsWith("-lone surrogate");
  }

  /** Runs a command, and returns 1 if it succeeded. A failure must change nothing. */
  private int storesCanonically(Object... command) {
    String before = shard.run("JSON.GET", "k");
    boolean failed = shard.call(command) instanceof Reply.Error;
    String after = shard.run("JSON.GET", "k");
    if (failed) {
      assertThat(after).isEqualTo(before);
      return 0;
    }
    if (!after.equals("nil")) {
      assertThat(shard.run("JSON.SET", "other", "$", after)).isEqualTo("OK");
      assertThat(shard.run("JSON.GET", "other")).isEqualTo(after);
    }
    return 1;
  }

  /** Replaces, inserts or removes a few bytes. Most new bytes come from the input. */
  private byte[] mutated(byte[] input) {
    byte[] bytes = input;
    for (int i = random.nextInt(3); i >= 0 && bytes.length > 0; i--) {
      int at = random.nextInt(bytes.length);
      int rest = random.nextInt(20) == 0 ? bytes.length : at + random.nextInt(2);
      ByteSink out = new ByteSink(bytes.length + 1).raw(bytes, 0, at);
      if (random.nextInt(3) > 0) {
        out.u8(random.nextInt(4) == 0 ? random.nextInt(256) : input[random.nextInt(input.length)]);
      }
      bytes = out.raw(bytes, rest, bytes.length - rest).toByteArray();
    }
    return bytes;
  }

  private static byte[] payload(int version, byte[] field) {
    return JsonPayloads.of(version, field);
  }
}
