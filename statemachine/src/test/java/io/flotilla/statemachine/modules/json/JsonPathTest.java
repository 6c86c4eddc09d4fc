package io.flotilla.statemachine.modules.json;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What paths select. The regular expressions also pin RE2/J, on which logged commands depend. */
final class JsonPathTest {
  private static final String DOCUMENT =
      """
      {"l": [0, 1, 2, 3, 4], "a-b": 1, "é \\"'": 2, "big": 9007199254740993, "re": "^b",
       "p": [{"n": 1, "s": "ab", "o": {"x": 1, "y": [2]}},
             {"n": 2.0, "s": "b\\n", "o": {"y": [2.0], "x": 1}},
             {"s": "b!"}]}
      """;

  private final JsonShard shard = new JsonShard();

  @ParameterizedTest
  @CsvSource(
      delimiterString = " -> ",
      quoteCharacter = '`',
      textBlock =
          """
          $.l[1:3] -> [1,2]
          $.l[::-2] -> [4,2,0]
          $.l[3:0:-2] -> [3,1]
          $.l[-99:99:3] -> [0,3]
          $.l[::0] -> []
          $.l[ 4 , 0:2 ] -> [4,0,1]
          $.l[99999999999999999999] -> []
          $.a-b -> [1]
          $.["a-b"] -> [1]
          $['\\u00e9 "\\''] -> [2]
          $..x -> [1,1]
          $..[1].n -> [2.0]
          $.p[?@.n].s -> ["ab","b\\n"]
          $.p[?!@.n].s -> ["b!"]
          $.p[?@.n==2].n -> [2.0]
          $.p[?(@.n>1 || @.s=='ab' && @.n<=1)].n -> [1,2.0]
          $.p[?!(@.n>=1)].s -> ["b!"]
          $.p[?@.s<'b!'].n -> [1,2.0]
          $.p[?@.o==$.p[0].o].n -> [1,2.0]
          $.p[?@.o[?@==1]].n -> [1,2.0]
          $.p[?@.s=~$.re].s -> ["b\\n","b!"]
          $[?@>9007199254740992.0] -> [9007199254740993]
          $[ -> -ERR invalid path at position 3: expected a quoted name, an index, a slice, a filter or '*'
          $.l[?1] -> -ERR invalid path at position 7: expected a comparison operator
          $[?length(@)>1] -> -ERR invalid path at position 10: functions are not supported
          """)
  void pathSelects(String path, String expected) {
    shard.run("JSON.SET", "k", "$", DOCUMENT);

    assertThat(shard.run("JSON.GET", "k", path)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiterString = " -> ",
      quoteCharacter = '`',
      textBlock =
          """
          b -> abc -> true
          ^b -> abc -> false
          ^.$ -> 😀 -> true
          (?i)ÉЖ -> éж -> true
          (?i)\\\\p{Ll} -> A -> false
          ^\\\\pL+$ -> aé -> true
          ^\\\\d{2,3}$ -> 1234 -> false
          ^[[:alpha:]{(]{2}$ -> a( -> true
          ^(a+)+$ -> aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa! -> false
          (a)\\\\1 -> aa -> invalid escape sequence
          (?=a) -> a -> invalid or unsupported Perl syntax
          ( -> a -> missing closing )
          ((a{100}){100}){100} -> a -> too large
          (a{100}[)]){100} -> a -> too large
          (a{100}\\\\Q)\\\\E){100} -> a -> too large
          a{100}(?s){100} -> a -> too large
          a{100}\\\\Q\\\\E{100} -> a -> too large
          [+-[:](a{100}){100}:] -> a -> escape the
          (?i)\\u1c80 -> a -> (?i) supports only
          (?i)[a-\\\\x{1c81}] -> a -> (?i) supports only
          """)
  void regularExpressionMatches(String pattern, String text, String expected) {
    shard.run("JSON.SET", "k", "$", "[\"" + text + "\"]");

    assertThat(shard.run("JSON.GET", "k", "$[?@=~\"" + pattern + "\"]"))
        .startsWith(
            switch (expected) {
              case "true" -> "[\"" + text + "\"]";
              case "false" -> "[]";
              default -> "-ERR invalid regular expression: " + expected;
            });
  }

  @Test
  void caseFoldingTerminatesForEveryAcceptedCharacter() {
    shard.run("JSON.SET", "k", "$", "[\"\\u1c80\\u1c88\\ua64b\"]");

    assertThat(shard.run("JSON.GET", "k", "$[?@=~'(?i)^[\\u0001-\\u052f]*$']")).isEqualTo("[]");
  }

  @Test
  void writesApplyToDuplicateAndNestedMatches() {
    shard.run("JSON.SET", "k", "$", "[1,[[2,3],4]]");

    assertThat(shard.run("JSON.NUMINCRBY", "k", "$[0,0]", 1)).isEqualTo("[2,3]");
    assertThat(shard.run("JSON.ARRINSERT", "k", "$..*", 0, 9))
        .isEqualTo("[nil, 3, 3, nil, nil, nil]");
    assertThat(shard.run("JSON.GET", "k")).isEqualTo("[3,[9,[9,2,3],4]]");
    assertThat(shard.run("JSON.DEL", "k", "$[1][0,0,2]")).isEqualTo("2");
    assertThat(shard.run("JSON.GET", "k")).isEqualTo("[3,[[9,2,3]]]");
  }
}
