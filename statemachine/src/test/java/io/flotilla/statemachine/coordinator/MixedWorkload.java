package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.DatabaseKey;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Generates commands of all types, whose results do not depend on a random seed. */
final class MixedWorkload {
  /** Databases 2 and 4 start on one shard, so that they can be swapped. */
  static final List<Integer> DATABASES = List.of(0, 0, 0, 1, 2, 4);

  /** These are on three different shards at first. */
  static final List<String> TAGS = List.of("{a}", "{b}", "{c}");

  /** The names of the keys. Each is mostly used with one type. */
  private static final String KINDS = "shlezxjbcmtd";

  private static final Pattern VARIABLE = Pattern.compile("@.|[%~^&]");

  /**
   * Templates: {@code @h} is a key of kind h, {@code @*} one of the command's random kind, {@code
   * %} a number below 40, {@code ^} a database, {@code &} many numbers and {@code ~} a JSON value.
   */
  private static final List<String> TEMPLATES =
      """
      PEXPIRE @* %0; PEXPIRE @* %00; PERSIST @*; PTTL @*; DEL @* @*; EXISTS @* @*; RENAME @* @*
      RENAMENX @* @*; COPY @* @* REPLACE; COPY @* @* DB ^ REPLACE; MOVE @* ^; OBJECT ENCODING @*
      MEMORY USAGE @*; DUMP @*; SET @s % PX %0; INCR @s; APPEND @s %; SETRANGE @s %00 x; MGET @s @s
      MSET @s % @s %; MSETEX 2 @s % @s % KEEPTTL; BITOP XOR @s @s @s; GETEX @s PERSIST
      HSET @h % %; HSET @h & &; HSETEX @h PX %0 FIELDS 2 % % % %; HPEXPIRE @h %0 FIELDS 2 % %
      HINCRBY @h % 1; HGETALL @h; HLEN @h; HPTTL @h FIELDS 2 % %; HPERSIST @h FIELDS 1 %
      RPUSH @l &; LMOVE @l @l LEFT RIGHT; LMPOP 2 @l @l LEFT COUNT %; LSET @l % x; SORT @e STORE @l
      SADD @e &; SMOVE @e @e %; SUNIONSTORE @e @e @e; SINTERCARD 2 @e @e; SREM @e % %
      ZADD @z & &; ZUNIONSTORE @z 2 @z @e; ZRANGESTORE @z @z 0 %; ZMPOP 2 @z @z MIN
      XADD @x * f %; XGROUP CREATE @x g 0 MKSTREAM; XREADGROUP GROUP g c% STREAMS @x @x > >
      XAUTOCLAIM @x g c% % 0; XINFO STREAM @x FULL; XREAD STREAMS @x @x 0 0
      JSON.SET @j $ {"a":[~,~],"o":{"x":~},"n":%}; JSON.SET @j $.o.m% ~; JSON.MGET @j @j @j $.o
      JSON.MSET @j $.o.m% ~ @j $.a[0] ~; JSON.MSET @j $ {"a":[~],"o":{}} @j $ {"a":[1],"o":{}}
      JSON.ARRAPPEND @j $.a ~; JSON.NUMINCRBY @j $..n %; JSON.DEL @j $..[%]; JSON.DEBUG MEMORY @j
      BF.MADD @b &; BF.ADD @b %; BF.INFO @b; BF.RESERVE @b 0.001 %000
      CF.INSERT @c ITEMS % % %; CF.DEL @c %; CF.COMPACT @c; CF.INFO @c
      CMS.INITBYDIM @m 9000 2; CMS.INCRBY @m % %; CMS.MERGE @m 2 @m @m; CMS.QUERY @m % %
      TOPK.RESERVE @t 3 50 4 1; TOPK.ADD @t % %; TOPK.LIST @t WITHCOUNT
      TDIGEST.CREATE @d COMPRESSION 1%; TDIGEST.ADD @d &; TDIGEST.MERGE @d 2 @d @d; TDIGEST.INFO @d
      TDIGEST.MERGE @d 1 @d OVERRIDE; TDIGEST.QUANTILE @d 0.%
      """
          .lines()
          .flatMap(line -> Arrays.stream(line.split("; ", -1)))
          .toList();

  private final Random random;

  MixedWorkload(Random random) {
    this.random = random;
  }

  /** Every key that a command can name. */
  static List<DatabaseKey> allKeys() {
    List<DatabaseKey> keys = new ArrayList<>();
    for (int database : DATABASES.stream().distinct().toList()) {
      for (String tag : TAGS) {
        KINDS
            .chars()
            .forEach(kind -> keys.add(new DatabaseKey(database, Ascii.bytes(tag + (char) kind))));
      }
    }
    return keys;
  }

  int database() {
    return pick(DATABASES);
  }

  byte[][] command() {
    char anyKind = kind();
    int count = 1 + random.nextInt(random.nextInt(4) == 0 ? 1500 : 4);
    String line =
        VARIABLE
            .matcher(pick(TEMPLATES))
            .replaceAll(variable ->
                switch (variable.group()) {
                  case "%" -> "" + random.nextInt(40);
                  case "^" -> "" + database();
                  case "&" -> numbers(count);
                  case "~" -> jsonValue();
                  case "@*" -> pick(TAGS) + (random.nextInt(30) == 0 ? kind() : anyKind);
                  default -> pick(TAGS) + variable.group().charAt(1);
                });
    return argv(line);
  }

  static byte[][] argv(String line) {
    return Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new);
  }

  private char kind() {
    return KINDS.charAt(random.nextInt(KINDS.length()));
  }

  private String numbers(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> "" + random.nextInt(40 + 2 * count))
        .collect(Collectors.joining(" "));
  }

  /** Some values are large enough to change the representation of their document. */
  private String jsonValue() {
    return random.nextBoolean()
        ? "" + random.nextInt(3)
        : "[" + "{\"n\":7,\"s\":\"text\"},".repeat(random.nextInt(400)) + "null]";
  }

  <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
