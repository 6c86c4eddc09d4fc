package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * A log of feature level 3 gives the same replies, counted bytes and digest as on the release that
 * wrote it. The expected values come from release eaa9d8c9, so the history must not change.
 */
final class ReleasedLogReplayTest {
  private static final int ENTRIES = 10_000;
  private static final Pattern PLACEHOLDER = Pattern.compile("%.");

  /** See {@link #argument} for the placeholders. */
  private static final List<String> TEMPLATES =
      """
      MSET {k}%N %V {k}%N %v {k}%N %v {k}%N %v
      SET {k}%N %v PX %N
      SET %t %V
      APPEND %t %v
      SETBIT %t %N 1
      MGET %t %t {k}%N
      RENAME %t {k}%N
      HSET %h %n %v %n %v
      HDEL %h %n
      HPEXPIRE %h %N FIELDS 1 %n
      OBJECT ENCODING %h
      RPUSH %l %v %V
      LMOVE %l %l LEFT RIGHT
      LPOP %l 2
      SADD %s %n %N
      SADD %s %v
      SMOVE %s %s %n
      SPOP %s 2
      ZADD %z %n %v %n %n
      ZADD %z XX 1 a 2 b 3 c 4 d 5 e
      ZDIFF 3 %z %z %z
      ZUNIONSTORE %z 3 %s %z %z
      MEMORY USAGE %z
      PEXPIRE %z %n
      DEL %h %s %z {k}%N
      """
          .lines()
          .toList();

  private final Random random = new Random(1);
  private final PlainShard shard = new PlainShard();

  @Test
  void defaultEncodingLimits() {
    assertThat(replay())
        .isEqualTo("replies b7fb65aa bytes 161ba810 digest 401bde66f1d4ef72b01bacbd98ec3d0c");
  }

  @Test
  void smallEncodingLimits() {
    Map<String, String> limits =
        Map.of(
            "hash-max-listpack-entries", "4",
            "list-max-listpack-size", "4",
            "set-max-intset-entries", "4",
            "zset-max-listpack-entries", "4");
    shard.apply(new LogEntry.Settle(shard.nowMillis, 1, limits));

    assertThat(replay())
        .isEqualTo("replies d027fbff bytes 4040c078 digest d487c2bffb35557ffac1f45e6e854f3c");
  }

  /** Returns hashes of the replies and counted bytes of all entries, and the final digest. */
  private String replay() {
    int replies = 0;
    int bytes = 0;
    for (int i = 1; i <= ENTRIES; i++) {
      shard.nowMillis++;
      shard.budget =
          i % 5 == 0
              ? new EntryBudget(random.nextInt(500), random.nextInt(500), random.nextInt(500), 1000)
              : EntryBudget.UNLIMITED;
      String template = TEMPLATES.get(random.nextInt(TEMPLATES.size()));
      String line = PLACEHOLDER.matcher(template).replaceAll(match -> argument(match.group()));
      replies = 31 * replies + shard.runAtClusterPort(line).hashCode();
      bytes = 31 * bytes + Long.hashCode(shard.machine.bytes());
      if (i % 100 == 0) {
        shard.apply(
            new LogEntry.Sweep(shard.nowMillis, shard.machine.due(shard.nowMillis, ENTRIES)));
      }
    }
    return "replies %08x bytes %08x digest %s".formatted(replies, bytes, shard.digest());
  }

  private String argument(String placeholder) {
    return switch (placeholder) {
      case "%n" -> Integer.toString(random.nextInt(10));
      case "%N" -> Integer.toString(1 + random.nextInt(2000));
      case "%v" -> "v".repeat(1 + random.nextInt(70));
      case "%V" -> "v".repeat(1 + random.nextInt(1200));
      default -> "{k}" + placeholder.substring(1) + random.nextInt(6);
    };
  }
}
