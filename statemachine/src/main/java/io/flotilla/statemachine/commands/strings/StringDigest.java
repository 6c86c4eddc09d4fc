package io.flotilla.statemachine.commands.strings;

import com.dynatrace.hash4j.hashing.HashStream64;
import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.StringValue;
import java.util.HexFormat;

/** The digest of a string as Redis defines it: the unseeded 64-bit XXH3 hash, in hexadecimal. */
final class StringDigest {
  /** The number of digits in a digest. */
  static final int LENGTH = 16;

  private static final int HASHED_BYTES_PER_STEP = 16;
  private static final Hasher64 XXH3 = Hashing.xxh3_64();

  private StringDigest() {}

  /** Computes the digest, in lowercase, and charges the work. */
  static String of(Meter meter, StringValue string) {
    meter.worked(string.length() / HASHED_BYTES_PER_STEP);
    HashStream64 hash = XXH3.hashStream();
    string.forEachRun(0, string.length(), hash::putBytes);
    return HexFormat.of().toHexDigits(hash.getAsLong());
  }
}
