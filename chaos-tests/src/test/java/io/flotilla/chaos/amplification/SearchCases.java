package io.flotilla.chaos.amplification;

import static java.util.Collections.nCopies;
import static java.util.stream.Collectors.joining;

import io.flotilla.chaos.amplification.KnownAmplifiers.Recipe;
import io.flotilla.testing.amplification.Case;
import io.flotilla.testing.amplification.Mode;
import io.flotilla.testing.amplification.Scale;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The costliest forms of the search commands, which need an index and its documents.
 *
 * <p>In a form, a word that starts with {@code =} stands for a long argument, or for many.
 */
final class SearchCases {
  /** The node chooses a cursor's ID, so no prepared request of this command succeeds. */
  static final String CURSOR_COMMAND = "ft.cursor";

  private static final int TINY_DOCUMENTS = 4000;
  private static final int HUGE_DOCUMENTS = 8;
  private static final int MAX_INDEXES = 128;
  private static final int MAX_CURSORS = 128;

  /** This many slow queries of a transaction keep the default timeout. */
  private static final int FULL_SEARCHES = 2;

  private static final List<String> SHORT_TIMEOUT = List.of("TIMEOUT", "100");
  private static final int FIRST_OPTION = 3;

  /** The names of other cases that take seconds. */
  private static final String OTHER_SLOW_CASES =
      ".* =(split|lists) .*on huge documents|.* =returned .*";

  private static final String SCHEMA =
      "PREFIX 1 {a}doc SCHEMA t TEXT SORTABLE g TAG n NUMERIC p GEO"
          + " v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2";

  /** These run once on many tiny documents, and once on a few huge ones. */
  private static final String QUERIES =
      """
      FT.SEARCH i * LIMIT 0 1000000
      FT.SEARCH i * SORTBY t LIMIT 0 1000000
      FT.SEARCH i * =returned LIMIT 0 1000000
      FT.AGGREGATE i * LOAD * SORTBY 2 @t DESC MAX 1000000
      FT.AGGREGATE i * LOAD 1 @t =doublings
      FT.AGGREGATE i * LOAD 2 @t @g GROUPBY 1 @g =lists
      FT.AGGREGATE i * LOAD 1 @t APPLY =split AS a APPLY =split AS b GROUPBY 2 @a @b
      FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 1
      FT.SEARCH i w* HIGHLIGHT SUMMARIZE FRAGS 1000000 LIMIT 0 1000000
      FT.HYBRID i SEARCH * VSIM @v $q KNN 2 K 10000 COMBINE RRF 2 WINDOW 10000 LOAD * LIMIT 0 20000 PARAMS 2 q 000@000@
      FT.TAGVALS i g
      FT.GET i {a}doc0
      FT.MGET i =repeats
      FT.DEL i {a}doc0
      FT.DROPINDEX i DD
      """;

  /** These run on many tiny documents. Each can take seconds, up to its timeout. */
  private static final String SLOW_QUERIES =
      """
      FT.SEARCH i =prefixes NOCONTENT
      FT.SEARCH i =infixes NOCONTENT
      FT.SEARCH i =fuzzy NOCONTENT
      FT.SEARCH i =negations NOCONTENT
      FT.SEARCH i =ranges NOCONTENT
      FT.SEARCH i =circles NOCONTENT
      FT.SEARCH i =phrases NOCONTENT
      FT.SEARCH i =intersection SLOP 0 NOCONTENT
      """;

  /** These also run on many tiny documents. */
  private static final String OTHERS =
      """
      FT.SEARCH i =nested NOCONTENT
      FT.SEARCH i =neighbors PARAMS 2 q 000@000@ LIMIT 0 10000 DIALECT 2
      FT.CREATE other =fields
      FT.CURSOR READ i 1 COUNT 1000000
      FT.ALTER i SCHEMA ADD t AS added TAG
      FT.ALIASADD alias i
      FT.ALIASUPDATE alias i
      FT.ALIASDEL existing
      FT.INFO i
      FT._LIST
      FT.DROP i
      """;

  private final Scale scale;
  private final Map<String, List<String>> values = new HashMap<>();
  private final List<List<String>> tiny;
  private final List<List<String>> huge;

  SearchCases(Scale scale) {
    this.scale = scale;
    int terms = scale.arguments();
    define("=prefixes", union(terms, i -> "w" + i % 10 + "*"));
    define("=intersection", "w* ".repeat(terms));
    define("=infixes", union(terms, i -> "*" + i + "0*"));
    define("=fuzzy", union(terms, i -> "%%%w" + i + "x%%%"));
    define("=negations", union(terms, i -> "(-@g:{g" + i + "})"));
    define("=ranges", union(terms, i -> "@n:[-" + i + " +inf]"));
    define("=circles", union(terms, i -> "@p:[0 0 " + (i + 9000) + " km]"));
    define("=phrases", union(terms / 100, i -> '"' + "word ".repeat(250) + "w" + i + '"'));
    define(
        "=nested", "(".repeat(scale.hugeBytes() / 4) + "word" + ")".repeat(scale.hugeBytes() / 4));
    define("=neighbors", "*=>[KNN 10000 @v $q EF_RUNTIME 3200]");
    define("=split", "split(@t,' ')");
    values.put("=repeats", nCopies(10_000, "{a}doc0"));
    values.put("=returned", repeated("RETURN 3000", 1000, i -> "t AS r" + i));
    values.put("=doublings", repeated("", 40, i -> "APPLY format('%s%s',@t,@t) AS t"));
    values.put("=lists", repeated("", 1000, i -> "REDUCE TOLIST 1 @t AS l" + i));
    values.put("=fields", repeated("PREFIX 1 {a}doc SCHEMA", 256, i -> "t AS f" + i + " TAG"));
    tiny = indexed(TINY_DOCUMENTS, i -> "word word w" + i);
    huge = indexed(HUGE_DOCUMENTS, i -> words(i, 20_000) + " " + "a".repeat(scale.hugeBytes()));
  }

  List<Case> cases() {
    return Stream.concat(
            cases(QUERIES + SLOW_QUERIES + OTHERS, "tiny", tiny), cases(QUERIES, "huge", huge))
        .toList();
  }

  private Stream<Case> cases(String forms, String shape, List<List<String>> prelude) {
    return forms
        .lines()
        .map(form ->
            new Case(
                form + " on " + shape + " documents",
                Set.of(),
                prelude,
                arguments(form),
                List.of(),
                scale));
  }

  /**
   * Returns the commands that a case queues in MULTI. EXEC replies after its last search, and each
   * search has its own timeout, so those of a slow query must add up to less than the client waits.
   */
  static List<List<String>> transaction(Case testCase) {
    List<List<String>> requests = new ArrayList<>(testCase.requests(Mode.MULTI));
    String name = testCase.name();
    if (SLOW_QUERIES.lines().anyMatch(name::startsWith) || name.matches(OTHER_SLOW_CASES)) {
      for (int i = FULL_SEARCHES; i < requests.size(); i++) {
        List<String> search = new ArrayList<>(requests.get(i));
        search.addAll(FIRST_OPTION, SHORT_TIMEOUT);
        requests.set(i, search);
      }
    }
    return requests;
  }

  /** Requests that make a node hold many results, or index a document many times. */
  List<Recipe> amplifiers() {
    List<List<String>> manyIndexes = new ArrayList<>();
    for (int i = 1; i < MAX_INDEXES; i++) {
      manyIndexes.add(arguments("FT.CREATE i" + i + " " + SCHEMA));
    }
    manyIndexes.addAll(huge.subList(0, 4));
    manyIndexes.add(arguments("FT.SEARCH i * NOCONTENT"));
    return List.of(
        new Recipe("pipelined FT.SEARCH", huge, nCopies(40, arguments("FT.SEARCH i *"))),
        new Recipe(
            "open cursors",
            tiny,
            nCopies(MAX_CURSORS, arguments("FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 1"))),
        new Recipe("huge documents in all indexes", List.of(), manyIndexes));
  }

  /** The commands that create the index {@code i}, its alias and its documents. */
  private List<List<String>> indexed(int documents, IntFunction<String> text) {
    List<List<String>> commands = new ArrayList<>();
    commands.add(arguments("FT.CREATE i " + SCHEMA));
    commands.add(arguments("FT.ALIASADD existing i"));
    for (int i = 0; i < documents; i++) {
      String vector = "%03d@%03d@".formatted(i % 1000, i / 1000);
      String fields = "g g%d n %d p %d,%d v %s".formatted(i, i, i % 50, i % 41, vector);
      List<String> command = new ArrayList<>(List.of("HSET", "{a}doc" + i, "t", text.apply(i)));
      command.addAll(arguments(fields));
      commands.add(command);
    }
    return commands;
  }

  private List<String> arguments(String form) {
    return Arrays.stream(form.split(" "))
        .flatMap(word -> values.getOrDefault(word, List.of(word)).stream())
        .toList();
  }

  private void define(String name, String argument) {
    values.put(name, List.of(argument));
  }

  private static List<String> repeated(String head, int count, IntFunction<String> group) {
    String groups = IntStream.range(0, count).mapToObj(group).collect(joining(" "));
    return List.of((head + " " + groups).strip().split(" "));
  }

  private static String union(int count, IntFunction<String> term) {
    return IntStream.range(0, count).mapToObj(term).collect(joining(" | "));
  }

  private static String words(int document, int count) {
    return IntStream.range(0, count).mapToObj(i -> "w" + i + "d" + document).collect(joining(" "));
  }
}
