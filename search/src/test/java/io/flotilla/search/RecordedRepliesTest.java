package io.flotilla.search;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.search.common.Parts;
import io.flotilla.search.common.Utf8;
import io.flotilla.search.expression.Datum;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonNumbers;
import io.flotilla.statemachine.modules.json.document.JsonParser;
import io.flotilla.statemachine.modules.json.document.JsonStrings;
import io.flotilla.statemachine.modules.json.document.MemberCursor;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestData;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares replies with those of Redis Stack, from {@code search/replies.jsonl.gz} of the {@link
 * TestData}. Each of its lines has {@code setup} commands and {@code cases}, each with a {@code
 * command} and a RESP2 {@code reply}.
 */
@EnabledIfEnvironmentVariable(named = TestData.VARIABLE, matches = ".+")
final class RecordedRepliesTest {
  private static final double TOLERANCE = 1e-5;

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void repliesEqualThoseOfRedis(int count, @TempDir Path directory) throws IOException {
    List<String> differences = new ArrayList<>();
    int cases = 0;
    try (InputStream in =
            new GZIPInputStream(Files.newInputStream(TestData.path("search/replies.jsonl.gz")));
        SimulatedShards shards = new SimulatedShards(directory, count)) {
      for (String line : Ascii.text(in.readAllBytes()).lines().toList()) {
        JsonNode group = JsonParser.parse(Ascii.bytes(line), JsonBudget.UNLIMITED);
        for (Reply setup : Parts.list(reply(member(group, "setup")))) {
          assertThat(shards.execute(argv(setup))).isEqualTo(Reply.OK);
        }
        for (MemberCursor each = member(group, "cases").members(0); each.next(); cases++) {
          shards.flushes = each.position() > member(group, "cases").count() / 2;
          Reply command = reply(member(each.value(), "command"));
          Reply expected = reply(member(each.value(), "reply"));
          Reply actual = shards.execute(argv(command));
          if (!agree(
              SimulatedShards.flatten(command).stream().map(Utf8::upper).toList(),
              actual,
              expected)) {
            differences.add(
                "%s%n  was      %s%n  expected %s%n"
                    .formatted(
                        Notation.inline(command),
                        Notation.inline(actual),
                        Notation.inline(expected)));
          }
        }
      }
    }
    System.out.printf(
        "%d shards: %d of %d replies are equal%n", count, cases - differences.size(), cases);
    assertThat(cases).isPositive();
    assertThat(differences).isEmpty();
  }

  /** Ignores the order of fields and of unsorted rows, and the total of an aggregation. */
  private static boolean agree(List<String> command, Reply actual, Reply expected) {
    if (actual instanceof Reply.Error || expected instanceof Reply.Bulk) {
      return actual instanceof Reply.Error && expected instanceof Reply.Bulk;
    }
    boolean isSearch = command.getFirst().equals("FT.SEARCH");
    int width = !isSearch ? 1 : command.contains("WITHSORTKEYS") ? 3 : 2;
    List<Map<String, Reply>> ours = rows(actual, width);
    List<Map<String, Reply>> theirs = rows(expected, width);
    if (ours.size() != theirs.size()
        || (isSearch && !Parts.at(actual, 0).equals(Parts.at(expected, 0)))) {
      return false;
    }
    if (command.contains("SORTBY")) {
      return IntStream.range(0, ours.size()).allMatch(i -> isSameRow(ours.get(i), theirs.get(i)));
    }
    boolean isArbitraryPage =
        isSearch ? Parts.sum(List.of(expected), 0) > theirs.size() : command.contains("LIMIT");
    return isArbitraryPage || isPermutation(ours, theirs, RecordedRepliesTest::isSameRow);
  }

  private static List<Map<String, Reply>> rows(Reply reply, int width) {
    List<Map<String, Reply>> rows = new ArrayList<>();
    for (int end = width; end < Parts.list(reply).size(); end += width) {
      Map<String, Reply> row = new HashMap<>();
      for (int i = 1; i < width; i++) {
        row.put("header " + i, Parts.at(reply, end - i));
      }
      for (Iterator<? extends Reply> fields = Parts.list(Parts.at(reply, end)).iterator();
          fields.hasNext(); ) {
        assertThat(row.put(Notation.inline(fields.next()), fields.next())).isNull();
      }
      rows.add(row);
    }
    return rows;
  }

  private static boolean isSameRow(Map<String, Reply> a, Map<String, Reply> b) {
    return a.keySet().equals(b.keySet())
        && a.entrySet().stream()
            .allMatch(field ->
                isSameValue(
                    Datum.decode(field.getValue()),
                    Datum.decode(requireNonNull(b.get(field.getKey())))));
  }

  /** Equal numbers must have the same text, except for the sign of zero and of NaN. */
  private static boolean isSameValue(Datum a, Datum b) {
    if (a instanceof Datum.Items && b instanceof Datum.Items) {
      return isPermutation(a.items(), b.items(), RecordedRepliesTest::isSameValue);
    }
    double error = Math.abs(a.number() - b.number()) / Math.max(1, Math.abs(b.number()));
    return a.equals(b)
        || (error > 0 && error <= TOLERANCE)
        || (Set.of("0", "nan").contains(a.text()) && b.text().equals("-" + a.text()));
  }

  private static <T> boolean isPermutation(List<T> a, List<T> b, BiFunction<T, T, Boolean> same) {
    List<T> unmatched = new ArrayList<>(b);
    a.forEach(item ->
        unmatched.stream()
            .filter(other -> same.apply(item, other))
            .findFirst()
            .ifPresent(unmatched::remove));
    return a.size() == b.size() && unmatched.isEmpty();
  }

  private static JsonNode member(JsonNode object, String name) {
    return object.child(object.find(JsonStrings.of(Ascii.bytes(name), 0, name.length())));
  }

  private static Reply reply(JsonNode node) {
    return switch (node.kind()) {
      case ARRAY ->
          Reply.array(
              IntStream.range(0, node.count()).mapToObj(i -> reply(node.child(i))).toList());
      case STRING -> Reply.bulk(new String(JsonStrings.content(node), UTF_8));
      case NULL -> Reply.NIL;
      default -> Reply.integer(JsonNumbers.integerValue(node).longValueExact());
    };
  }

  private static byte[][] argv(Reply command) {
    return SimulatedShards.flatten(command).stream().map(Ascii::bytes).toArray(byte[][]::new);
  }
}
