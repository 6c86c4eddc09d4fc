package io.flotilla.bench.load;

import io.flotilla.bench.server.InProcessShard;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.function.LongSupplier;

/**
 * A sequence of commands that grows one data structure element by element, reads it, and shrinks it
 * again. Redis documents each of them as O(1) or O(log N). Each function gives the i-th command of
 * its phase.
 */
public record GrowingStructure(
    String name,
    int elements,
    IntFunction<String> grow,
    IntFunction<String> use,
    IntFunction<String> shrink) {
  private static final int READS = 10_000;

  /** A prime, so multiplying by it permutes the numbers below any smaller size. */
  private static final long STRIDE = 7_368_787;

  /** One sequence for each kind of structure, with this many elements at its largest. */
  public static List<GrowingStructure> all(int elements) {
    IntUnaryOperator scatter = i -> (int) (i * STRIDE % elements);
    return List.of(
        new GrowingStructure(
            "keys",
            elements,
            i -> "SET {k}" + i + " value",
            i -> "GET {k}" + scatter.applyAsInt(i),
            i -> "DEL {k}" + scatter.applyAsInt(i)),
        new GrowingStructure(
            "keys with TTLs",
            elements,
            i -> "SET {k}" + i + " value EX " + (1_000_000 + scatter.applyAsInt(i)),
            i -> "TTL {k}" + scatter.applyAsInt(i),
            i -> "PERSIST {k}" + scatter.applyAsInt(i)),
        new GrowingStructure(
            "hash",
            elements,
            i -> "HSET k field:" + i + " value",
            i -> "HGET k field:" + scatter.applyAsInt(i),
            i -> "HDEL k field:" + scatter.applyAsInt(i)),
        new GrowingStructure(
            "fields with TTLs",
            elements,
            i -> "HSET k field:" + i + " value",
            i -> "HEXPIRE k " + (1_000_000 + i) + " FIELDS 1 field:" + scatter.applyAsInt(i),
            i -> "HDEL k field:" + scatter.applyAsInt(i)),
        new GrowingStructure(
            "list",
            elements,
            i -> (i % 2 == 0 ? "RPUSH" : "LPUSH") + " k element:" + i,
            i -> "LINDEX k " + -i % 100,
            i -> i % 3 == 0 ? "RPOP k" : "LPOP k"),
        new GrowingStructure(
            "set",
            elements,
            i -> "SADD k member:" + i,
            i -> "SISMEMBER k member:" + scatter.applyAsInt(i),
            i -> "SREM k member:" + scatter.applyAsInt(i)),
        new GrowingStructure(
            "set of integers",
            elements,
            i -> "SADD k " + scatter.applyAsInt(i),
            i -> "SRANDMEMBER k",
            i -> "SPOP k"),
        new GrowingStructure(
            "sorted set",
            elements,
            i -> "ZADD k " + scatter.applyAsInt(i) + " member:" + i,
            i -> useSortedSet(i, scatter.applyAsInt(i)),
            i -> i % 2 == 0 ? "ZREM k member:" + scatter.applyAsInt(i) : "ZPOPMIN k"),
        new GrowingStructure(
            "stream",
            elements,
            i -> "XADD k " + (i + 1) + "-1 field value",
            i -> "XRANGE k " + (scatter.applyAsInt(i) + 1) + " + COUNT 10",
            i -> "XDEL k " + (scatter.applyAsInt(i) + 1) + "-1"));
  }

  private static String useSortedSet(int i, int element) {
    return switch (i % 4) {
      case 0 -> "ZRANK k member:" + element;
      case 1 -> "ZCOUNT k 100 " + element;
      case 2 -> "ZRANGE k " + element + " " + (element + 9);
      default -> "ZINCRBY k 1000 member:" + element;
    };
  }

  /** The command with the highest cost, and that cost. */
  public record Costliest(String command, long cost) {}

  /**
   * Runs the sequence on a new shard for each run, and finds the command during which a counter
   * rises most. Each command counts with its lowest rise, which leaves out class loading, garbage
   * collections and other processes.
   */
  public Costliest costliest(int runs, LongSupplier counter) {
    long[] costs = new long[2 * elements + READS];
    Arrays.fill(costs, Long.MAX_VALUE);
    for (int run = 0; run < runs; run++) {
      InProcessShard shard = new InProcessShard();
      for (int i = 0; i < costs.length; i++) {
        byte[][] argv = InProcessShard.arguments(command(i));
        long before = counter.getAsLong();
        shard.run(argv);
        costs[i] = Math.min(costs[i], counter.getAsLong() - before);
      }
    }
    int worst = 0;
    for (int i = 1; i < costs.length; i++) {
      worst = costs[i] > costs[worst] ? i : worst;
    }
    return new Costliest(command(worst), costs[worst]);
  }

  private String command(int i) {
    if (i < elements) {
      return grow.apply(i);
    }
    return i < elements + READS ? use.apply(i - elements) : shrink.apply(i - elements - READS);
  }

  @Override
  public String toString() {
    return name;
  }
}
