package io.flotilla.bench.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.redis.RespSocket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Tests the encoding of the requests. */
final class NumberedKeysTest {
  private final SplittableRandom random = new SplittableRandom(1);

  /** Checks the encoding of a request, and returns its arguments separated by spaces. */
  private static String decode(Consumer<ByteBuffer> encoder) {
    ByteBuffer out = ByteBuffer.allocate(NumberedKeys.MAX_REQUEST_BYTES);
    encoder.accept(out);
    String request = StandardCharsets.US_ASCII.decode(out.flip()).toString();
    String[] args = request.lines().filter(s -> !s.matches("[*$].*")).toArray(String[]::new);
    assertThat(request).isEqualTo(RespSocket.encode(args));
    return String.join(" ", args);
  }

  @Test
  void stringsHaveAFixedSize() {
    assertThat(decode(out -> NumberedKeys.set(out, 19_999_999, random)))
        .matches("SET key:000019999999 [a-z]{64}");
    assertThat(decode(out -> NumberedKeys.get(out, 7))).isEqualTo("GET key:000000000007");
  }
}
