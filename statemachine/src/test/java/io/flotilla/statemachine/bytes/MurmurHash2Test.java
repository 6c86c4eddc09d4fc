package io.flotilla.statemachine.bytes;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.function.ToLongBiFunction;
import org.junit.jupiter.api.Test;

/** Checks the hashes against the verification codes of SMHasher, their author's test suite. */
final class MurmurHash2Test {
  @Test
  void hash32HasPublishedVerificationCode() {
    assertThat(verificationCode(MurmurHash2::hash32, Integer.BYTES)).isEqualTo(0x27864c1e);
  }

  @Test
  void hash64HasPublishedVerificationCode() {
    assertThat(verificationCode(MurmurHash2::hash64, Long.BYTES)).isEqualTo(0x1f0d3804);
  }

  /** The hash of the hashes of {}, {0}, {0, 1} and so on, with the seeds 256, 255, 254. */
  private static int verificationCode(ToLongBiFunction<byte[], Integer> hash, int hashBytes) {
    byte[] key = new byte[256];
    byte[] hashes = new byte[256 * hashBytes];
    for (int i = 0; i < 256; i++) {
      key[i] = (byte) i;
      long value = hash.applyAsLong(Arrays.copyOf(key, i), 256 - i);
      for (int b = 0; b < hashBytes; b++) {
        hashes[i * hashBytes + b] = (byte) (value >>> (Byte.SIZE * b));
      }
    }
    return (int) hash.applyAsLong(hashes, 0);
  }
}
