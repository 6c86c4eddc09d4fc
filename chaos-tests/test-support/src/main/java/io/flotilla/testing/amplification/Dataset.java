package io.flotilla.testing.amplification;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Data that a case needs before it runs. */
public enum Dataset {
  /** Four huge elements in one string. */
  STRING,
  /** The longest string of which LCS compares two. */
  TEXT,
  NUMBER,
  HLL,
  HUGE_LIST,
  TINY_LIST,
  HUGE_SET,
  TINY_SET,
  /** Huge values, and one huge field. */
  HUGE_HASH,
  TINY_HASH,
  /** Many fields with a TTL. */
  EXPIRING_HASH,
  /** All scores are 0. */
  HUGE_ZSET,
  TINY_ZSET,
  HUGE_GEO,
  TINY_GEO,
  /** The entries 1-1, 2-1 and so on, all pending for consumer c of group g; group new is at 0. */
  HUGE_STREAM,
  TINY_STREAM,
  /** A stream whose many pending entries belong to a consumer with a huge name. */
  HUGE_GROUPS,
  /** A stream with many groups, and many consumers in group g. */
  TINY_GROUPS,
  /** A document with huge strings in the array a and the member s, and one huge name. */
  HUGE_JSON,
  /** A document with many small objects in the array a, and many numbers in the object o. */
  TINY_JSON,
  /** A full filter, whose next layer is 100 times as large. */
  BLOOM,
  /** Two layers; a fifth copy of an item takes the longest chain of evictions. */
  CUCKOO,
  CMS,
  TDIGEST,
  HUGE_TOPK,
  TINY_TOPK,
  /** Keys with huge names. */
  HUGE_KEYS,
  TINY_KEYS,
  /** Keeps {@link #SCRIPT_TEXT} in the script cache. */
  SCRIPT,
  /** Loads {@link #LIBRARY_TEXT}. */
  LIBRARY;

  /** Returns its first argument, repeated as many times as the second specifies. */
  static final String SCRIPT_TEXT = "local r={} for i=1,ARGV[2] do r[i]=ARGV[1] end return r";

  /** The function {@code copies} does the same as {@link #SCRIPT_TEXT}. */
  static final String LIBRARY_TEXT =
      """
      #!lua name=amplification
      local function copies(keys, args) local r={} for i=1,args[2] do r[i]=args[1] end return r end
      redis.register_function{function_name='copies', callback=copies, flags={'no-writes'}}
      redis.register_function{function_name='spin', callback=function() while true do end end,
        flags={'no-writes'}}
      """;

  private static final int HUGE_COUNT = 4;
  private static final int TEXT_BYTES = 11_000;

  /** The key that holds it. */
  String key() {
    return Case.TAG + name().toLowerCase(Locale.ROOT);
  }

  /** The commands that create it. */
  public List<List<String>> commands(Scale scale) {
    int tiny = scale.tinyCount();
    int entries = tiny / 4;
    int tableBytes = scale.hugeBytes() * HUGE_COUNT;
    return switch (this) {
      case STRING -> List.of(List.of("SET", key(), scale.huge(0).repeat(HUGE_COUNT)));
      case TEXT -> List.of(List.of("SET", key(), "ab".repeat(TEXT_BYTES / 2)));
      case NUMBER -> List.of(List.of("SET", key(), "1"));
      case HLL -> List.of(add("PFADD", entries, i -> List.of("m" + i)));
      case HUGE_LIST -> List.of(add("RPUSH", HUGE_COUNT, i -> List.of(scale.huge(i))));
      case TINY_LIST -> List.of(add("RPUSH", tiny, i -> List.of("m" + i)));
      case HUGE_SET -> List.of(add("SADD", HUGE_COUNT + 1, i -> List.of(hugeMember(scale, i))));
      case TINY_SET -> List.of(add("SADD", tiny, i -> List.of("m" + i)));
      case HUGE_HASH ->
          List.of(
              add("HSET", HUGE_COUNT, i -> List.of("m" + i, scale.huge(i))),
              List.of("HSET", key(), scale.huge(0), "1"));
      case TINY_HASH -> List.of(add("HSET", tiny, i -> List.of("m" + i, "1")));
      case EXPIRING_HASH ->
          List.of(
              add("HSET", entries, i -> List.of("m" + i, "1")),
              command(
                  List.of("HEXPIRE", key(), "100000", "FIELDS", "" + entries),
                  entries,
                  i -> List.of("m" + i)));
      case HUGE_ZSET ->
          List.of(add("ZADD", HUGE_COUNT + 1, i -> List.of("0", hugeMember(scale, i))));
      case TINY_ZSET -> List.of(add("ZADD", tiny, i -> List.of("0", "m" + i)));
      case HUGE_GEO ->
          List.of(add("GEOADD", HUGE_COUNT + 1, i -> List.of("1", "1", hugeMember(scale, i))));
      case TINY_GEO ->
          List.of(add("GEOADD", tiny, i -> List.of("" + i % 100, "" + i % 79, "m" + i)));
      case HUGE_STREAM -> stream(HUGE_COUNT, scale.huge(0), "c");
      case TINY_STREAM -> stream(entries, "1", "c");
      case HUGE_GROUPS -> stream(scale.arguments(), "1", scale.huge(0));
      case TINY_GROUPS -> {
        List<List<String>> all = stream(1, "1", "c");
        for (int i = 0; i < entries; i++) {
          all.add(List.of("XGROUP", "CREATE", key(), "g" + i, "0"));
          all.add(List.of("XGROUP", "CREATECONSUMER", key(), "g", "c" + i));
        }
        yield all;
      }
      case HUGE_JSON ->
          json("{\"a\":[@,@],\"s\":@,\"o\":{@:1}}".replace("@", '"' + scale.huge(0) + '"'));
      case TINY_JSON -> {
        String element = "{\"a\":[1],\"b\":true,\"s\":\"x\"}";
        String array = "[" + (element + ",").repeat(entries) + element + "]";
        yield json("{\"a\":" + array + ",\"s\":\"x\",\"o\":" + jsonObject(tiny, "1") + "}");
      }
      case BLOOM ->
          List.of(
              List.of("BF.RESERVE", key(), "1e-30", "" + entries, "EXPANSION", "100"),
              add("BF.MADD", entries, i -> List.of("m" + i)));
      case CUCKOO ->
          List.of(
              List.of("CF.RESERVE", key(), "" + tableBytes / 2, "MAXITERATIONS", "65535"),
              command(List.of("CF.INSERT", key(), "ITEMS"), entries, i -> List.of("m" + i)),
              command(List.of("CF.INSERT", key(), "ITEMS"), 5, i -> List.of("copy")));
      case CMS -> List.of(List.of("CMS.INITBYDIM", key(), "" + tableBytes / 32, "8"));
      case TDIGEST ->
          List.of(
              List.of("TDIGEST.CREATE", key(), "COMPRESSION", "" + tiny / 6),
              add("TDIGEST.ADD", tiny, i -> List.of("" + i * 7919L % tiny)));
      case HUGE_TOPK ->
          List.of(
              List.of("TOPK.RESERVE", key(), "" + HUGE_COUNT, "1000", "2", "0.9"),
              add("TOPK.ADD", HUGE_COUNT, i -> List.of(scale.huge(i))));
      case TINY_TOPK ->
          List.of(
              List.of("TOPK.RESERVE", key(), "1000", "1000", "2", "1"),
              add("TOPK.ADD", 1000, i -> List.of("m" + i)));
      case HUGE_KEYS ->
          List.of(
              command(List.of("MSET"), HUGE_COUNT, i -> List.of(Case.TAG + scale.huge(i), "1")));
      case TINY_KEYS -> List.of(command(List.of("MSET"), tiny, i -> List.of(Case.TAG + i, "1")));
      case SCRIPT -> List.of(List.of("SCRIPT", "LOAD", SCRIPT_TEXT));
      case LIBRARY -> List.of(List.of("FUNCTION", "LOAD", "REPLACE", LIBRARY_TEXT));
    };
  }

  /** An object whose members m0, m1 and so on all have this value. */
  static String jsonObject(int count, String value) {
    List<String> members =
        IntStream.range(0, count).mapToObj(i -> "\"m" + i + "\":" + value).toList();
    return "{" + String.join(",", members) + "}";
  }

  private List<List<String>> json(String document) {
    return List.of(List.of("JSON.SET", key(), "$", document));
  }

  /** The huge members, and then m0, by which short requests can name a member. */
  private static String hugeMember(Scale scale, int number) {
    return number < HUGE_COUNT ? scale.huge(number) : "m0";
  }

  private List<List<String>> stream(int entries, String value, String consumer) {
    List<List<String>> all = new ArrayList<>();
    for (int i = 1; i <= entries; i++) {
      all.add(List.of("XADD", key(), i + "-1", "f", value));
    }
    all.add(List.of("XGROUP", "CREATE", key(), "g", "0"));
    all.add(List.of("XGROUP", "CREATE", key(), "new", "0"));
    all.add(List.of("XREADGROUP", "GROUP", "g", consumer, "STREAMS", key(), ">"));
    return all;
  }

  private List<String> add(String name, int count, IntFunction<List<String>> element) {
    return command(List.of(name, key()), count, element);
  }

  private static List<String> command(
      List<String> head, int count, IntFunction<List<String>> element) {
    return Stream.concat(
            head.stream(), IntStream.range(0, count).mapToObj(element).flatMap(List::stream))
        .toList();
  }
}
