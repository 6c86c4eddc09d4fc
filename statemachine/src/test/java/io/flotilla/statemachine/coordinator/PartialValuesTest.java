package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Commands on a large value b and a small value a, with limits far below the size of b. */
final class PartialValuesTest extends ClusterScenarios {
  private final SimulatedShard reference = SimulatedShard.standalone();

  private void onBoth(String key, String line) {
    assertThat(reference.run(0, single(line))).isNotInstanceOf(Reply.Error.class);
    cluster.ownerOf(key).run(line);
  }

  private void fill(String key, String command, int size) {
    StringBuilder line = new StringBuilder(command + " " + key);
    for (int i = size; i > 0; i--) {
      line.append(
              switch (command) {
                case "ZADD", "HSET" -> " " + i / 10.0;
                case "GEOADD" -> " " + i / 100.0 + " 0";
                default -> "";
              })
          .append(" m")
          .append(i);
    }
    onBoth(key, line.toString());
  }

  private void assertSameAsOnOneShard(String line) {
    reference.events.clear();
    cluster.members.forEach(each -> each.events.clear());
    assertThat(run(line)).isEqualTo(shown(reference.run(0, single(line))));
    assertThat(cluster.members.stream().flatMap(each -> each.events.stream()))
        .containsExactlyInAnyOrderElementsOf(reference.events);
    for (String key : List.of("a", "b", "c")) {
      for (String query : List.of("DUMP ", "OBJECT ENCODING ", "PEXPIRETIME ")) {
        assertThat(run(query + key))
            .as(query + key)
            .isEqualTo(shown(reference.run(0, single(query + key))));
      }
    }
  }

  @ParameterizedTest(name = "{1} after {0}")
  @CsvSource({
    "SADD, SINTER b a",
    "SADD, SINTER b c",
    "SADD, SINTERCARD 2 a b LIMIT 2",
    "SADD, SINTERSTORE b a b",
    "SADD, SDIFF a b",
    "SADD, SDIFF c b",
    "SADD, SDIFFSTORE c a b",
    "SADD, SUNIONSTORE b a c",
    "SADD, ZINTERSTORE c 2 b a",
    "SADD, SORT a ALPHA STORE b",
    "SADD, BITOP NOT b c",
    "SADD, RENAME a b",
    "SADD, RENAMENX b a",
    "SADD, COPY b a",
    "SADD, ZRANGESTORE c b 0 1",
    "HSET, SINTER a b",
    "HSET, COPY a b REPLACE",
    "ZADD, ZINTER 3 b a b WEIGHTS 1e16 1 -1e16 WITHSCORES",
    "ZADD, ZINTERCARD 2 b a",
    "ZADD, ZDIFF 2 a b",
    "ZADD, ZDIFFSTORE b 2 a b",
    "ZADD, ZRANGESTORE c b 100 104 REV",
    "ZADD, ZRANGESTORE a b (5 +inf BYSCORE LIMIT 7 3",
    "ZADD, ZRANGESTORE a b 9 1",
    "ZADD, ZRANGESTORE a b 0 -1 WITHSCORES",
    "GEOADD, GEOSEARCHSTORE c b FROMMEMBER m70 BYRADIUS 9 km DESC COUNT 3 STOREDIST",
    "GEOADD, GEOSEARCHSTORE c b FROMMEMBER none BYRADIUS 9 km",
    "GEOADD, GEORADIUS b 1 0 50 km COUNT 3 ANY STORE c",
    "GEOADD, GEORADIUSBYMEMBER b m70 3 km STOREDIST a",
  })
  void aLargeValueIsNotTransferred(String filler, String line) {
    fill("a", filler, 3);
    fill("b", filler, 2000);
    onBoth("b", "PEXPIREAT b 4000000000000");
    cluster.maxCommandBytes = 512;

    assertSameAsOnOneShard(line);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "RENAME b a",
        "RENAME b c",
        "COPY b c REPLACE",
        "ZINTER 3 b c a WEIGHTS 1e16 -1e16 1 WITHSCORES",
        "ZINTERSTORE a 2 b c",
        "ZDIFF 2 b c"
      })
  void severalLargeValuesGiveTheSameResult(String line) {
    fill("a", "SADD", 3);
    fill("b", "ZADD", 2000);
    fill("c", "ZADD", 1000);
    onBoth("b", "PEXPIREAT b 4000000000000");

    assertSameAsOnOneShard(line);
  }

  @Test
  void anIntersectionCostsItsSmallestSet() {
    fill("a", "SADD", 3);
    fill("c", "SADD", 3);
    fill("b", "SADD", 200_000);

    assertThat(stepsOf("SINTER a b")).isBetween(1L, 3 * stepsOf("SINTER a c"));
  }

  /** The work of the shards and of the coordinator. */
  private long stepsOf(String line) {
    SimulatedClient client = cluster.start(line);
    cluster.deliverAll();
    Coordinator.Outcome.Replied replied =
        (Coordinator.Outcome.Replied) requireNonNull(client.outcome);
    assertThat(shown(replied.replies().getFirst())).isEqualTo("m3 m2 m1");
    return replied.steps().getFirst();
  }
}
