package io.flotilla.bench.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.redis.RespSocket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.IntSummaryStatistics;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Tests the requests of each dataset. */
final class KeyShapeTest {
  private final SplittableRandom random = new SplittableRandom(1);

  /** Checks the encoding of a request, and returns its arguments separated by spaces. */
  private static String decode(Consumer<ByteBuffer> encoder) {
    ByteBuffer out = ByteBuffer.allocate(KeyShape.MAX_REQUEST_BYTES);
    encoder.accept(out);
    String request = StandardCharsets.US_ASCII.decode(out.flip()).toString();
    String[] args = request.lines().filter(s -> !s.matches("[*$].*")).toArray(String[]::new);
    assertThat(request).isEqualTo(RespSocket.encode(args));
    return String.join(" ", args);
  }

  @Test
  void stringsHaveAFixedSize() {
    assertThat(decode(out -> KeyShape.STRINGS.create(out, 19_999_999, random)))
        .matches("SET key:000019999999 [a-z]{64}");
    assertThat(decode(out -> KeyShape.STRINGS.read(out, 7, random)))
        .isEqualTo("GET " + KeyShape.STRINGS.key(7));
  }

  @Test
  void sessionsVaryInLengthAndAlwaysHaveATtl() {
    IntSummaryStatistics lengths = new IntSummaryStatistics();
    for (int i = 0; i < 1000; i++) {
      String request = decode(out -> KeyShape.SESSIONS.overwrite(out, 0, random));
      assertThat(request).matches("SET session:0{12} [a-z]+ EX [1-9]\\d{4,5}");
      lengths.accept(request.split(" ", -1)[2].length());
    }

    assertThat(lengths.getMin()).isEqualTo(32);
    assertThat(lengths.getMax()).isEqualTo(160);
  }

  @Test
  void hashesAreCreatedWholeAndUsedByField() {
    assertThat(decode(out -> KeyShape.HASHES.create(out, 0, random)))
        .matches("HSET user:0{12} name \\w{12} mail \\w{12} city \\w{12} plan \\w{12}");
    assertThat(decode(out -> KeyShape.HASHES.overwrite(out, 0, random)))
        .matches("HSET user:0{12} (name|mail|city|plan) \\w{12}");
    assertThat(decode(out -> KeyShape.HASHES.read(out, 0, random)))
        .matches("HGET user:0{12} (name|mail|city|plan)");
  }
}
