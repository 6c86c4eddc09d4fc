package io.flotilla.bench.load;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/** The loads of {@code bin/bench transactions}, on keys whose shards are known. */
public final class TransactionLoads {
  public static final int SHARDS = 3;
  public static final int MANY_CLIENTS = 50;

  private static final int KEYS_PER_SHARD = 30_000;
  private static final String VALUE = "x".repeat(Load.VALUE_BYTES);
  private static final int ELEMENTS_PER_PUSH = 1000;

  /** A key's index in its shard. The random keys come after these. */
  private static final int HOT = 0;

  private static final int SHORT_LIST = 1;
  private static final int LONG_LIST = 2;
  private static final int FIRST_RANDOM = 3;

  private final List<List<String>> keysByShard = new ArrayList<>();

  public TransactionLoads(ClusterStatus status) {
    for (ShardStatus shard : status.getShardsList()) {
      keysByShard.add(
          IntStream.iterate(0, i -> i + 1)
              .mapToObj(Load::key)
              .filter(key -> owns(shard, HashSlot.of(Ascii.bytes(key))))
              .limit(KEYS_PER_SHARD)
              .toList());
    }
  }

  private static boolean owns(ShardStatus shard, int slot) {
    return shard.getSlotsList().stream()
        .anyMatch(range -> range.getFirst() <= slot && slot <= range.getLast());
  }

  private String key(int shard, int index) {
    return keysByShard.get(shard % SHARDS).get(index);
  }

  private String key(int shard, RandomGenerator random) {
    return key(shard, random.nextInt(FIRST_RANDOM, KEYS_PER_SHARD));
  }

  private static List<String[]> one(String... command) {
    return List.<String[]>of(command);
  }

  public RequestLoad set(int clients) {
    return new RequestLoad(
        "SET", clients, random -> one("SET", key(random.nextInt(SHARDS), random), VALUE));
  }

  public RequestLoad get(int clients) {
    return new RequestLoad(
        "GET", clients, random -> one("GET", key(random.nextInt(SHARDS), random)));
  }

  public RequestLoad mset(int clients) {
    return new RequestLoad(
        "MSET on two shards",
        clients,
        random -> {
          int shard = random.nextInt(SHARDS);
          return one("MSET", key(shard, random), VALUE, key(shard + 1, random), VALUE);
        });
  }

  public RequestLoad multi(int clients) {
    return new RequestLoad(
        "MULTI on two shards",
        clients,
        random -> {
          int shard = random.nextInt(SHARDS);
          return List.of(
              new String[] {"MULTI"},
              new String[] {"SET", key(shard, random), VALUE},
              new String[] {"SET", key(shard + 1, random), VALUE},
              new String[] {"EXEC"});
        });
  }

  public RequestLoad mget() {
    return new RequestLoad(
        "MGET on three shards",
        1,
        random -> one("MGET", key(0, random), key(1, random), key(2, random)));
  }

  public RequestLoad pipeline(int clients, int depth, boolean withHotKey) {
    String name = "pipeline of " + depth + " SETs" + (withHotKey ? " with a hot key" : "");
    return new RequestLoad(
        name,
        clients,
        random ->
            IntStream.range(0, depth)
                .mapToObj(i ->
                    withHotKey && i == depth / 2
                        ? key(0, HOT)
                        : key(random.nextInt(SHARDS), random))
                .map(key -> new String[] {"SET", key, VALUE})
                .toList());
  }

  public RequestLoad hotKey() {
    return new RequestLoad(
        "MSET with one hot key",
        MANY_CLIENTS,
        random -> one("MSET", key(0, HOT), VALUE, key(1, random), VALUE));
  }

  /** Moves elements in both directions, so that the lists keep about their lengths. */
  public RequestLoad lmove(boolean longLists) {
    int list = longLists ? LONG_LIST : SHORT_LIST;
    AtomicInteger moves = new AtomicInteger();
    return new RequestLoad(
        "LMOVE between " + (longLists ? "long" : "short") + " lists",
        1,
        random -> {
          int from = moves.getAndIncrement() % 2;
          return one("LMOVE", key(from, list), key(1 - from, list), "LEFT", "RIGHT");
        });
  }

  /** Returns MSETs that use only these keys, of which the first half is on one shard. */
  public RequestLoad msetAmong(List<String> keys) {
    int half = keys.size() / 2;
    return new RequestLoad(
        "MSET",
        half,
        random -> {
          int pair = random.nextInt(half);
          return one("MSET", keys.get(pair), VALUE, keys.get(half + pair), VALUE);
        });
  }

  /** Returns this many keys of one shard, followed by as many of another. */
  public List<String> pairs(int count) {
    return IntStream.range(0, 2 * count)
        .mapToObj(i -> key(i / count, FIRST_RANDOM + i % count))
        .toList();
  }

  /** Writes the strings and the lists, one shard at a time. */
  public void fill(int port, int longListElements) throws IOException {
    try (DataSet.Pipe pipe = new DataSet.Pipe(port)) {
      for (int shard = 0; shard < SHARDS; shard++) {
        for (int index = FIRST_RANDOM; index < KEYS_PER_SHARD; index++) {
          pipe.send("SET", key(shard, index), VALUE);
        }
      }
      for (int shard = 0; shard < 2; shard++) {
        pipe.send("RPUSH", key(shard, SHORT_LIST), "a", "b", "c");
        String[] push = new String[2 + ELEMENTS_PER_PUSH];
        Arrays.fill(push, "element");
        push[0] = "RPUSH";
        push[1] = key(shard, LONG_LIST);
        for (int i = 0; i < longListElements; i += ELEMENTS_PER_PUSH) {
          pipe.send(push);
        }
      }
      pipe.drain();
    }
  }
}
