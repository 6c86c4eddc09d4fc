package io.flotilla.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares random queries between random writes with a scan of the documents. */
final class QueryModelTest {
  private record Item(
      String key,
      List<String> tags,
      List<String> words,
      List<Integer> numbers,
      List<Integer> longitudes,
      int vector) {}

  private record Question(String text, Predicate<Item> matches) {}

  private final Random random = new Random(TestSeed.get());
  private final Map<String, Item> items = new TreeMap<>();

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void searchesAgreeWithAScan(int count, @TempDir Path directory) {
    try (SimulatedShards shards = new SimulatedShards(directory, count)) {
      shards.call(
          """
          FT.CREATE i ON JSON SCHEMA $.t AS t TAG INDEXMISSING $.x AS x TEXT NOSTEM $.n AS n NUMERIC
          $.g AS g GEO $.v AS v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2
          """);
      for (int round = 0; round < TestScale.of(300); round++) {
        for (int writes = random.nextInt(20) == 0 ? 60 : 2; writes > 0; writes--) {
          write(shards);
        }
        if (random.nextInt(20) == 0) {
          shards.advance(1);
        }
        shards.separateSlots =
            random.nextInt(10) == 0 ? SlotSet.ALL.where(slot -> slot < 5000) : SlotSet.NONE;
        compare(shards, question(3));
      }
    }
  }

  private void write(SimulatedShards shards) {
    String key = "k" + random.nextInt(150);
    items.remove(key);
    switch (random.nextInt(10)) {
      case 0 -> shards.call("DEL ?", key);
      case 1 -> shards.call("JSON.SET ? $ ?", key, "{\"t\":\"x\",\"n\":\"invalid\"}");
      default -> {
        Item item =
            new Item(
                key,
                some(2, this::word),
                some(6, this::word),
                some(3, this::number),
                some(3, this::number),
                number());
        items.put(key, item);
        shards.call(
            "JSON.SET ? $ ?",
            key,
            "{\"t\":%s,\"x\":\"%s\",\"n\":%s,\"g\":%s,\"v\":[%d]}"
                .formatted(
                    item.tags.stream().map("\"%s\""::formatted).toList(),
                    String.join(" ", item.words),
                    item.numbers,
                    item.longitudes.stream().map("\"%d,0\""::formatted).toList(),
                    item.vector));
      }
    }
  }

  private void compare(SimulatedShards shards, Question question) {
    List<Item> matches = items.values().stream().filter(question.matches).toList();
    String query = question.text;
    if (random.nextInt(4) == 0) {
      int neighbors = random.nextInt(20);
      query += "=>[KNN " + neighbors + " @v $zero]";
      matches =
          matches.stream()
              .sorted(Comparator.comparingInt(item -> Math.abs(item.vector)))
              .limit(neighbors)
              .toList();
    }
    String options = " PARAMS 2 zero \0\0\0\0 DIALECT " + random.nextInt(1, 3);
    int offset = random.nextInt(5);
    Comparator<Item> descending =
        Comparator.comparingInt(
            item -> item.numbers.isEmpty() ? Integer.MAX_VALUE : -item.numbers.getFirst());
    Stream<String> page =
        matches.stream()
            .sorted(descending.thenComparing(Item::key))
            .skip(offset)
            .limit(10)
            .map(Item::key);
    assertThat(
            shards.call(
                "FT.SEARCH i ? NOCONTENT SORTBY n DESC LIMIT ? 10" + options, query, offset))
        .as(query)
        .isEqualTo(withTotal(matches.size(), page));
    assertThat(
            shards.call("FT.SEARCH i ? NOCONTENT LIMIT 0 999" + options, query).stream()
                .sorted()
                .toList())
        .as(query)
        .isEqualTo(withTotal(matches.size(), matches.stream().map(Item::key).sorted()));

    Map<Integer, Integer> groups = new TreeMap<>();
    matches.stream()
        .filter(item -> !item.numbers.isEmpty())
        .forEach(item -> groups.merge(item.numbers.getFirst(), 1, Integer::sum));
    Stream<String> rows =
        groups.entrySet().stream()
            .flatMap(group ->
                Stream.of("n", group.getKey().toString(), "c", group.getValue().toString()));
    assertThat(
            shards.call(
                "FT.AGGREGATE i ? ADDSCORES FILTER exists(@n) GROUPBY 1 @n REDUCE COUNT 0 AS c"
                    + options,
                query))
        .as(query)
        .isEqualTo(withTotal(groups.size(), rows));
  }

  private static List<String> withTotal(int total, Stream<String> rest) {
    return Stream.concat(Stream.of(Integer.toString(total)), rest).toList();
  }

  private Question question(int depth) {
    if (depth == 0) {
      return leaf();
    }
    Question a = question(random.nextInt(depth));
    Question b = question(depth - 1);
    return switch (random.nextInt(6)) {
      case 0 -> new Question("(" + a.text + ") (" + b.text + ")", a.matches.and(b.matches));
      case 1 -> new Question("(" + a.text + ")|(" + b.text + ")", a.matches.or(b.matches));
      case 2 -> new Question("-(" + b.text + ")", b.matches.negate());
      case 3 -> new Question("(" + a.text + ") ~(" + b.text + ")", a.matches);
      case 4 -> new Question("(" + b.text + ")=>{$weight:" + random.nextInt(3) + "}", b.matches);
      default -> b;
    };
  }

  private Question leaf() {
    String word = word();
    String other = word();
    int low = number();
    int size = random.nextInt(1, 4);
    return switch (random.nextInt(11)) {
      case 0 -> new Question("*", item -> true);
      case 1 -> any("@t:{" + word + "|" + other + "}", Item::tags, List.of(word, other)::contains);
      case 2 -> any("@t:{" + word + "*}", Item::tags, tag -> tag.startsWith(word));
      case 3 -> new Question("ismissing(@t)", item -> item.tags.isEmpty());
      case 4 -> any(word, Item::words, word::equals);
      case 5 -> any("@x:*" + word, Item::words, each -> each.endsWith(word));
      case 6 ->
          new Question(
              '"' + word + " " + other + '"',
              item -> Collections.indexOfSubList(item.words, List.of(word, other)) >= 0);
      case 7 ->
          any(
              "%".repeat(size) + word + other + "%".repeat(size),
              Item::words,
              each -> edits(each, word + other) <= size);
      case 8 ->
          any(
              "@n:[(" + low + " " + (low + size) + "]",
              Item::numbers,
              n -> n > low && n <= low + size);
      // One degree at the equator is 111 km.
      case 9 ->
          any(
              "@g:[" + low + " 0 " + 112 * size + " km]",
              Item::longitudes,
              x -> Math.abs(x - low) <= size);
      default ->
          new Question(
              "@v:[VECTOR_RANGE " + size * size + " $zero]", item -> Math.abs(item.vector) <= size);
    };
  }

  private static <T> Question any(
      String text, Function<Item, List<T>> values, Predicate<T> matches) {
    return new Question(text, item -> values.apply(item).stream().anyMatch(matches));
  }

  private static int edits(String a, String b) {
    int[][] table = new int[a.length() + 1][b.length() + 1];
    for (int i = 0; i <= a.length(); i++) {
      for (int j = 0; j <= b.length(); j++) {
        table[i][j] =
            i == 0 || j == 0
                ? i + j
                : Math.min(
                    1 + Math.min(table[i - 1][j], table[i][j - 1]),
                    table[i - 1][j - 1] + (a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1));
      }
    }
    return table[a.length()][b.length()];
  }

  private <T> List<T> some(int max, Supplier<T> value) {
    return Stream.generate(value).limit(random.nextInt(max + 1)).toList();
  }

  private String word() {
    return random
        .ints(random.nextInt(1, 4), 'x', 'z' + 1)
        .mapToObj(Character::toString)
        .collect(Collectors.joining());
  }

  private int number() {
    return random.nextInt(-8, 9);
  }
}
