package io.flotilla.statemachine.modules.sketch;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.RdbFile;
import io.flotilla.testing.TestData;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Compares values with those that Redis 8.8 built from the same commands. Its RDB file is part of
 * the {@link TestData}.
 */
@EnabledIfEnvironmentVariable(named = TestData.VARIABLE, matches = ".+")
final class RedisSketchesTest {
  @ParameterizedTest
  @CsvSource({
    "bf, BF.RESERVE k 0.01 2; BF.MADD k a b c",
    "cf, CF.INSERT k ITEMS a b c",
    "cms, CMS.INITBYDIM k 20 3; CMS.INCRBY k a 1 b 2 c 3",
    "topk, TOPK.RESERVE k 4 50 3 0.9; TOPK.INCRBY k a 1 b 2 c 3",
    "tdigest, TDIGEST.CREATE k; TDIGEST.ADD k 1 2 3"
  })
  void sameCommandsBuildSameValue(String key, String commands) throws IOException {
    SketchShard shard = new SketchShard();

    shard.run(commands);

    assertThat(shard.dump("k")).isEqualTo(payloads(TestData.path("types/redis-8.8.rdb")).get(key));
  }

  private static Map<String, byte[]> payloads(Path file) throws IOException {
    Map<String, byte[]> payloads = new TreeMap<>();
    RdbFile.Listener listener =
        new RdbFile.Listener() {
          @Override
          public void key(long database, byte[] key, Value value, long expiresAtMillis) {
            payloads.put(Ascii.text(key), DumpPayload.of(value));
          }

          @Override
          public void aux(String name, byte[] value) {}

          @Override
          public void sizes(long keys, long expires) {}

          @Override
          public void functions(byte[] library) {}

          @Override
          public void skipped(long database, byte[] key, String reason) {}

          @Override
          public void skippedOfModule(String module) {}
        };
    try (InputStream in = Files.newInputStream(file)) {
      new RdbFile(in, RdbFile.Position.START, new SipHash(1, 2), EncodingLimits.DEFAULT)
          .withModules(ModuleTypes.ALL)
          .read(listener);
    }
    return payloads;
  }
}
