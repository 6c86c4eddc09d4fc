package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.keyspace.KeySizes;
import io.flotilla.statemachine.keyspace.KeyspaceStats;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

final class KeySizesTest {
  private final PlainShard shard = new PlainShard();

  private KeySizes sizes() {
    return shard.machine.stats().databases().stream()
        .filter(each -> each.database() == 0)
        .map(each -> Objects.requireNonNull(each.sizes()))
        .findAny()
        .orElse(KeySizes.NONE);
  }

  @Test
  void linesAreThoseOfRedis() {
    for (String command :
        List.of(
            "SET a \"\"",
            "SET b 12345",
            "SETRANGE c 5000 x",
            "HSET h a 1 b 2",
            "HEXPIRE h 1000 FIELDS 1 a",
            "RPUSH l 1",
            "XADD x 1 a b",
            "SADD s 1",
            "ZADD z 1 a")) {
      shard.run(0, command);
    }

    assertThat(sizes().lines(0).lines())
        .containsExactly(
            "db0_distrib_strings_sizes:0=1,4=1,4K=1",
            "db0_distrib_lists_items:1=1",
            "db0_distrib_sets_items:1=1",
            "db0_distrib_zsets_items:1=1",
            "db0_distrib_hashes_items:2=1");
    assertThat(sizes().withFieldTtls()).isEqualTo(1);

    shard.nowMillis += 1_000_000;
    shard.run(0, "HSET h b 3");
    assertThat(sizes().withFieldTtls()).isZero();
    assertThat(shard.machine.stats().expirations())
        .isEqualTo(new KeyspaceStats.Expirations(1, 0, 0));
  }

  @Test
  void countsMatchTheLengthsAfterAnyWrite() {
    List<String> templates =
        List.of(
            "SET @ #",
            "APPEND @ #",
            "DEL @",
            "RENAME @ {a}0",
            "MOVE @ 1",
            "RPUSH @ # #",
            "LPOP @ 3",
            "SADD @ #",
            "SPOP @",
            "ZADD @ 1 #",
            "ZPOPMIN @",
            "HSET @ f 1 # 1",
            "HEXPIRE @ 99 FIELDS 1 f",
            "HPERSIST @ FIELDS 1 f",
            "HDEL @ f",
            "SWAPDB 0 1");
    List<String> keys = List.of("{a}0", "{a}1", "{a}2", "{a}3", "b");
    Random random = new Random(Long.getLong("tests.seed", 1));
    for (int step = 1; step <= 1_500; step++) {
      String command =
          step % 200 == 0
              ? "FLUSHDB"
              : templates
                  .get(random.nextInt(templates.size()))
                  .replace("@", keys.get(random.nextInt(keys.size())))
                  .replace("#", "7".repeat(1 + random.nextInt(1 << random.nextInt(12))));
      shard.run(0, command);

      assertThat(sizes().lines(0))
          .as("step %d: %s", step, command)
          .isEqualTo(
              line("strings_sizes", "STRLEN", keys)
                  + line("lists_items", "LLEN", keys)
                  + line("sets_items", "SCARD", keys)
                  + line("zsets_items", "ZCARD", keys)
                  + line("hashes_items", "HLEN", keys));
    }
  }

  private String line(String name, String lengthCommand, List<String> keys) {
    Map<Long, Integer> counts = new TreeMap<>();
    for (String key : keys) {
      if (shard.read(0, lengthCommand + " " + key) instanceof Reply.Int length
          && length.value() > 0) {
        counts.merge(Long.highestOneBit(length.value()), 1, Integer::sum);
      }
    }
    List<String> bins = new ArrayList<>();
    counts.forEach(
        (from, count) -> bins.add((from < 1024 ? from + "=" : from / 1024 + "K=") + count));
    return bins.isEmpty() ? "" : "db0_distrib_" + name + ":" + String.join(",", bins) + "\r\n";
  }
}
