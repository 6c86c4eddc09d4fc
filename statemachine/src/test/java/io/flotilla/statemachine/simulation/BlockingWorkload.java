package io.flotilla.statemachine.simulation;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.log.BatchItem;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.IntSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Generates batch items that block on, expire and recreate a few keys of one slot, mixed with
 * commands of all groups from a {@link RandomHistory}. In the templates, k is a random key, and
 * scripts use tabs for spaces.
 */
final class BlockingWorkload {
  static final int KEYS = 4;

  private static final List<String> LOGGED =
      List.of(
          "XGROUP CREATE k g0 $ MKSTREAM",
          "XGROUP CREATE k g0 0 MKSTREAM",
          "XREADGROUP GROUP g0 c0 BLOCK 0 STREAMS k >",
          "XREADGROUP GROUP g0 c1 BLOCK 0 STREAMS k >",
          "XREADGROUP GROUP g0 c2 BLOCK 0 STREAMS k k > >",
          "XREAD BLOCK 0 STREAMS k $",
          "XADD k * f v",
          "BLPOP k k 0",
          "BLMOVE k k LEFT RIGHT 0",
          "BZPOPMIN k 0",
          "RPUSH k a",
          "ZADD k 1 a",
          "PEXPIRE k 5",
          "PEXPIRE k 20",
          "PEXPIRE k 60",
          "SET k text PX 10",
          "DEL k",
          "EVAL for\ti=1,2\tdo\tredis.call('DEL',KEYS[i])"
              + "redis.call('RPUSH',KEYS[i],math.random(99))end\treturn\t'script' 2 k k",
          "EVAL redis.pcall('XGROUP','CREATE',KEYS[1],'g0','$','MKSTREAM')"
              + "redis.call('XADD',KEYS[1],'*','f','v')return\t'script' 1 k",
          "EVAL redis.call('PEXPIRE',KEYS[1],math.random(30))return\t'script' 1 k");

  private static final List<String> READS =
      List.of(
          "EXISTS k",
          "XINFO STREAM k FULL",
          "LRANGE k 0 -1",
          "WATCH k",
          "RANDOMKEY",
          "EVAL_RO return\tredis.call('TYPE',KEYS[1]) 1 k");

  private final CommandTable table;
  private final RandomHistory history;
  private final Random random;

  BlockingWorkload(CommandTable table, RandomHistory history, Random random) {
    this.table = table;
    this.history = history;
    this.random = random;
  }

  /**
   * Returns the items of a batch as the leader sees them: commands and transactions mixed with
   * reads.
   */
  List<BatchItem> items() {
    List<BatchItem> items = new ArrayList<>();
    for (int i = random.nextInt(4); i >= 0; i--) {
      if (random.nextBoolean()) {
        items.add(read());
      }
      items.add(
          random.nextInt(6) == 0
              ? new BatchItem.Transaction(
                  List.of(), Stream.generate(this::logged).limit(3).toList())
              : new BatchItem.Single(logged()));
    }
    return items;
  }

  /**
   * Returns what an application sends after keys expired: a read, then a transaction that refills
   * them.
   */
  List<BatchItem> refill() {
    List<String> lines =
        random.nextBoolean()
            ? List.of("XGROUP CREATE k g0 $ MKSTREAM", "XADD k * f v")
            : List.of("RPUSH k a");
    List<Integer> keys = new ArrayList<>(IntStream.range(0, KEYS).boxed().toList());
    Collections.shuffle(keys, random);
    List<byte[][]> commands = new ArrayList<>();
    for (int key : keys) {
      lines.forEach(line -> commands.add(argv(line, () -> key)));
    }
    return List.of(read(), new BatchItem.Transaction(List.of(), commands));
  }

  /** A read that only the leader runs. */
  BatchItem.LocalRead read() {
    byte[][] argv = history.line();
    Command command = requireNonNull(table.find(argv));
    if (!(command.body() instanceof Command.Body.Read) || !command.acceptsCount(argv.length)) {
      argv = oneOf(READS);
    }
    return new BatchItem.LocalRead(requireNonNull(table.find(argv)), argv);
  }

  byte[][] logged() {
    return random.nextInt(8) == 0 ? history.line() : oneOf(LOGGED);
  }

  private byte[][] oneOf(List<String> lines) {
    return argv(lines.get(random.nextInt(lines.size())), () -> random.nextInt(KEYS));
  }

  private static byte[][] argv(String line, IntSupplier key) {
    return Arrays.stream(line.split(" ", -1))
        .map(token -> token.equals("k") ? "{k}" + key.getAsInt() : token)
        .map(Ascii::bytes)
        .toArray(byte[][]::new);
  }
}
