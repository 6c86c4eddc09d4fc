package io.flotilla.node.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.testing.TestData;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/**
 * Replays commands that were recorded from Redis 8.8 with its modules, and compares the bytes of
 * the replies in RESP2 and RESP3. The recordings are in {@code types} of the {@link TestData}.
 *
 * <p>Each line of {@code NAME-replies.jsonl} is a scenario on an empty database: an array of
 * objects with {@code command}, {@code resp2} and, if it differs, {@code resp3}. A DUMP reply is
 * equal if restoring it gives the same value. Every other difference needs a line in the resource
 * {@code recorded/NAME-differences.txt}.
 */
@EnabledIfEnvironmentVariable(named = TestData.VARIABLE, matches = ".+")
final class ModuleRepliesTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private record Step(List<String> command, String resp2, String resp3) {}

  private record Explanation(Pattern pattern, String reason) {}

  @ParameterizedTest
  @ValueSource(strings = {"json", "probabilistic"})
  void everyDifferenceIsExplained(String name) throws IOException {
    List<String> scenarios = Files.readAllLines(TestData.path("types/" + name + "-replies.jsonl"));
    Map<Explanation, Integer> explained = explanations(name);
    List<String> unexplained = new ArrayList<>();
    int equal = 0;
    for (int scenario = 1; scenario <= scenarios.size(); scenario++) {
      BareMachine machine = new BareMachine(TABLE);
      int step = 0;
      for (Step each : steps(scenarios.get(scenario - 1))) {
        step++;
        Optional<String> difference = replay(machine, each);
        if (difference.isEmpty()) {
          equal++;
          continue;
        }
        String text = scenario + "." + step + " " + difference.get();
        explained.keySet().stream()
            .filter(explanation -> explanation.pattern().matcher(text).find())
            .findFirst()
            .ifPresentOrElse(
                explanation -> explained.merge(explanation, 1, Integer::sum),
                () -> unexplained.add(text));
      }
    }

    int explainedCount = explained.values().stream().mapToInt(Integer::intValue).sum();
    System.out.printf(
        "%s: %d equal, %d different with a reason, %d without%n",
        name, equal, explainedCount, unexplained.size());
    explained.forEach((each, count) -> System.out.printf("%5d  %s%n", count, each.reason()));
    unexplained.forEach(System.out::println);
    assertThat(equal).as("equal replies").isPositive();
    assertThat(unexplained.size()).as("unexplained differences, which are printed").isZero();
    assertThat(explained).as("uses of each explanation").doesNotContainValue(0);
  }

  private static Map<Explanation, Integer> explanations(String name) throws IOException {
    Map<Explanation, Integer> uses = new LinkedHashMap<>();
    for (String line :
        Files.readAllLines(Path.of("src/test/resources/recorded", name + "-differences.txt"))) {
      if (!line.isBlank() && !line.startsWith("#")) {
        String[] columns = line.split(" +## ", 2);
        uses.put(new Explanation(Pattern.compile(columns[0]), columns[1]), 0);
      }
    }
    return uses;
  }

  private static List<Step> steps(String scenario) {
    List<Step> steps = new ArrayList<>();
    try (JsonParser in = new JsonFactory().createParser(ObjectReadContext.empty(), scenario)) {
      in.nextToken();
      while (in.nextToken() == JsonToken.START_OBJECT) {
        List<String> command = new ArrayList<>();
        Map<String, String> replies = new LinkedHashMap<>();
        for (String field = in.nextName(); field != null; field = in.nextName()) {
          if (in.nextToken() == JsonToken.START_ARRAY) {
            while (in.nextToken() != JsonToken.END_ARRAY) {
              command.add(in.getString());
            }
          } else {
            replies.put(field, in.getString());
          }
        }
        String resp2 = requireNonNull(replies.get("resp2"));
        steps.add(new Step(command, resp2, replies.getOrDefault("resp3", resp2)));
      }
    }
    return steps;
  }

  /** Runs one recorded command, and describes the difference in its reply. */
  private static Optional<String> replay(BareMachine machine, Step step) {
    List<String> command = step.command();
    Reply reply =
        machine.execute(command.stream().map(word -> word.getBytes(UTF_8)).toArray(byte[][]::new));
    String resp2 = step.resp2();
    String resp3 = step.resp3();
    if (command.getFirst().equals("DUMP")) {
      resp2 = encode(dumpAfterRestore(resp2), Protocol.RESP2);
      resp3 = resp2;
    }
    for (Protocol protocol : List.of(Protocol.RESP2, Protocol.RESP3)) {
      String expected = protocol == Protocol.RESP2 ? resp2 : resp3;
      String actual = encode(reply, protocol);
      if (!actual.equals(expected)) {
        return Optional.of(
            "%s | %s | redis %s | ours %s"
                .formatted(String.join(" ", command), protocol, shown(expected), shown(actual)));
      }
    }
    return Optional.empty();
  }

  private static Reply dumpAfterRestore(String bulk) {
    byte[] payload = Ascii.bytes(bulk.substring(bulk.indexOf('\n') + 1, bulk.length() - 2));
    byte[] key = Ascii.bytes("k");
    BareMachine machine = new BareMachine(TABLE);
    Reply restored =
        machine.execute(new byte[][] {Ascii.bytes("RESTORE"), key, Ascii.bytes("0"), payload});
    return restored instanceof Reply.Error
        ? restored
        : machine.execute(new byte[][] {Ascii.bytes("DUMP"), key});
  }

  private static String encode(Reply reply, Protocol protocol) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    ReplyEncoder encoder = new ReplyEncoder(new BufferPool(), bytes::write);
    encoder.write(reply, protocol);
    encoder.finish();
    return bytes.toString(ISO_8859_1);
  }

  /** Shows line ends as spaces, and other bytes outside printable ASCII in hexadecimal. */
  private static String shown(String resp) {
    StringBuilder text = new StringBuilder();
    resp.replace("\r\n", " ")
        .strip()
        .chars()
        .forEach(c ->
            text.append(c >= ' ' && c <= '~' ? Character.toString(c) : "\\x%02x".formatted(c)));
    return text.toString();
  }
}
