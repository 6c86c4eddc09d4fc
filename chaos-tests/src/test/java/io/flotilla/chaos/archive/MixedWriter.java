package io.flotilla.chaos.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.redis.RespFrame;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;

/** Writes all types to several databases, with random commands that mostly span shards. */
final class MixedWriter implements Callable<Integer> {
  static final String LIBRARY =
      """
      #!lua name=mixed
      redis.register_function('pick', function(keys)
        return redis.call('RPUSH', keys[2], redis.call('SPOP', keys[1]) or redis.call('TIME')[2])
      end)\
      """;

  private static final int[] DATABASES = {0, 0, 1, 2, 3};
  private static final int KEYS_PER_TYPE = 6;
  private static final int CACHED_BYTES = 16 << 10;

  /** The errors of commands whose keys are missing or exist already. */
  private static final Pattern EXPECTED_ERROR =
      Pattern.compile("exist|no such key|are the same|created at the root");

  /** K is the number of a key, N is a larger number, and a semicolon separates commands. */
  private static final List<String> TEMPLATES =
      List.of(
          "MSET string:K N string:K N",
          "SET string:K N PX 50",
          "SET string:K N EX 3600",
          "MOVE string:K 2",
          "MOVE json:K 0",
          "COPY bloom:K bloom:K DB 1 REPLACE",
          "RENAME hash:K hash:K",
          "HSET hash:K fN N a N b N;HPEXPIRE hash:K 50 FIELDS 1 a;HEXPIRE hash:K 3600 FIELDS 1 b",
          "SADD set:K N N mN;SUNIONSTORE set:K set:K set:K;SPOP set:K 2",
          "FCALL pick 2 set:K list:K",
          "LMOVE list:K list:K LEFT RIGHT",
          "MULTI;ZINCRBY zset:K 0.1 mK;XADD stream:K MAXLEN ~ 5 * f N;PFADD hll:K N;EXEC",
          "MULTI;JSON.SET json:K $ {\"n\":N};SELECT 3;BF.ADD bloom:K N;CF.ADD cuckoo:K N;EXEC",
          "JSON.MSET json:K $ {\"n\":N} json:K $ {\"n\":0.N};JSON.NUMINCRBY json:K $.n 1.5",
          "CMS.INITBYDIM cms:K 20 3;CMS.INCRBY cms:K N 2;CMS.MERGE cms:K 1 cms:K",
          "TOPK.RESERVE topk:K 3 4 2 0.9;MULTI;TOPK.ADD topk:K K K N;INCR count:K;EXEC",
          "TDIGEST.CREATE digest:K;TDIGEST.ADD digest:K N N;TDIGEST.MERGE digest:K 1 digest:K");

  private final LocalCluster cluster;
  private final Random random;
  private final BooleanSupplier stopped;

  MixedWriter(LocalCluster cluster, Random random, BooleanSupplier stopped) {
    this.cluster = cluster;
    this.random = random;
    this.stopped = stopped;
  }

  /** Returns the number of rounds. */
  @Override
  public Integer call() throws IOException {
    int rounds = 0;
    try (RespSocket client = cluster.connect()) {
      for (; !stopped.getAsBoolean(); rounds++) {
        send(client, "SELECT " + DATABASES[random.nextInt(DATABASES.length)]);
        send(client, "SET cached:N " + "x".repeat(CACHED_BYTES) + " EX 600");
        for (String command : TEMPLATES.get(random.nextInt(TEMPLATES.size())).split(";", -1)) {
          send(client, command);
        }
      }
    }
    return rounds;
  }

  private void send(RespSocket client, String template) throws IOException {
    String[] words = template.split(" ", -1);
    for (int i = 1; i < words.length; i++) {
      if (!words[i].matches("[A-Z]{2,}")) {
        words[i] =
            words[i]
                .replace("K", Integer.toString(random.nextInt(KEYS_PER_TYPE)))
                .replace("N", Integer.toString(random.nextInt(1000)));
      }
    }
    client.write(words);
    client.flush();
    RespFrame reply = client.readFrame();
    if (reply.type() == '-') {
      assertThat(reply.header()).as(words[0]).containsPattern(EXPECTED_ERROR);
    }
  }
}
