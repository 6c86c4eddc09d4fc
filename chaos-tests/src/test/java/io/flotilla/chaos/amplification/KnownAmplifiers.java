package io.flotilla.chaos.amplification;

import static java.util.Collections.nCopies;
import static java.util.stream.Collectors.joining;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Short requests that exhaust a small heap, or hold a shard for minutes, unless they are limited.
 */
final class KnownAmplifiers {
  /** Pipelined requests, and the commands that create their data. */
  record Recipe(String name, List<List<String>> data, List<List<String>> requests) {}

  private KnownAmplifiers() {}

  static List<Recipe> all() {
    List<List<String>> none = List.of();
    List<List<String>> bitmap = List.of(split("SETBIT {a}b 40000000 1"));
    List<List<String>> member = List.of(List.of("SADD", "{a}s", "m".repeat(1000)));
    List<List<String>> field = List.of(List.of("HSET", "{a}h", "f", "v".repeat(1000)));
    List<List<String>> list = nCopies(100, List.of("RPUSH", "{a}l", "e".repeat(100_000)));
    List<List<String>> set =
        IntStream.range(0, 50)
            .mapToObj(i -> List.of("SADD", "{a}s", i + "m".repeat(100_000)))
            .toList();
    List<String> draw = split("SRANDMEMBER {a}s -1000000");
    List<String> range = split("LRANGE {a}l 0 -1");
    return List.of(
        new Recipe("pipelined SETRANGE", none, numbered(6, "SETRANGE {a}# 100000000 x")),
        new Recipe("pipelined SETBIT", none, numbered(7, "SETBIT {a}# 1000000000 1")),
        new Recipe("BITOP in MULTI", bitmap, multi(numbered(60, "BITOP NOT {a}# {a}b"))),
        new Recipe("pipelined SUNIONSTORE", set, numbered(70, "SUNIONSTORE {a}# {a}s")),
        new Recipe("SRANDMEMBER", member, List.of(draw)),
        new Recipe("SRANDMEMBER in MULTI", member, multi(List.of(draw))),
        new Recipe(
            "SRANDMEMBER in a script",
            member,
            List.of(eval("return #redis.call('SRANDMEMBER',KEYS[1],-1000000)"))),
        new Recipe(
            "HRANDFIELD in MULTI",
            field,
            multi(List.of(split("HRANDFIELD {a}h -1000000 WITHVALUES")))),
        new Recipe("LRANGE in MULTI", list, multi(nCopies(30, range))),
        new Recipe("pipelined LRANGE", list, nCopies(40, range)),
        new Recipe("pipelined GET", bitmap, nCopies(100, split("GET {a}b"))),
        new Recipe(
            "a script of 30 MB",
            none,
            List.of(eval("local a=0 " + "a=a+1 ".repeat(5_000_000) + "return a"))),
        new Recipe(
            "endless scripts in MULTI", none, multi(nCopies(2000, eval("while true do end")))));
  }

  /** Requests that make a coordinator gather, or a shard copy and record, more than the heap. */
  static List<Recipe> acrossShards() {
    List<List<String>> strings = numbered(8, "SETRANGE {a}s# 4000000 x");
    String sources = IntStream.range(0, 8).mapToObj(i -> " {a}s" + i).collect(joining());
    return List.of(
        new Recipe("MGET of repeated keys", strings, List.of(split("MGET" + sources.repeat(20)))),
        new Recipe("gathered BITOP", strings, List.of(split("BITOP OR {a}d" + sources))),
        new Recipe("gathered COPY in MULTI", strings, multi(numbered(80, "COPY {a}s0 {a}#"))),
        new Recipe("copies in MULTI", List.of(), multi(numbered(80, "SETRANGE {a}# 4000000 x"))),
        new Recipe(
            "effects of a script",
            List.of(),
            List.of(
                eval(
                    "local v=string.rep('v',1e6) for i=1,400 do redis.call('SET',KEYS[1],v) end"))),
        new Recipe(
            "locks of a script",
            List.of(),
            List.of(eval("local k=string.rep('k',4e6) for i=1,80 do redis.call('GET',i..k) end"))));
  }

  /** A transaction with a write, so that it goes through the log. */
  private static List<List<String>> multi(List<List<String>> commands) {
    List<List<String>> all = new ArrayList<>(List.of(split("MULTI"), split("INCR {a}n")));
    all.addAll(commands);
    all.add(split("EXEC"));
    return all;
  }

  private static List<List<String>> numbered(int count, String line) {
    return IntStream.range(0, count).mapToObj(i -> split(line.replace("#", "" + i))).toList();
  }

  private static List<String> eval(String script) {
    return List.of("EVAL", script, "1", "{a}s");
  }

  private static List<String> split(String line) {
    return List.of(line.split(" "));
  }
}
