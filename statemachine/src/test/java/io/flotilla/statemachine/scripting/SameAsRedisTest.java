package io.flotilla.statemachine.scripting;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.statemachine.transcripts.RealRedis;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares a fixed set of several thousand random programs with the Lua engine of a real Redis. */
@Tag("slow")
final class SameAsRedisTest {
  private static final int PROGRAMS = 5000;

  @Test
  void randomProgramsMatchRedis() {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");

    try (RealRedis redis = RealRedis.start()) {
      assertThat(LuaFuzz.compare(redis, 1, done -> done < PROGRAMS).differences()).isEmpty();
    }
  }
}
