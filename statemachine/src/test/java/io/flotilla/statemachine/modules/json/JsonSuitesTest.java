package io.flotilla.statemachine.modules.json;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestData;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/**
 * Runs two public test suites from the directory {@code types} of the {@link TestData}: {@code
 * json-test-suite/y_*.json} from nst/JSONTestSuite, and {@code rfc9535/cts.json} from the JSONPath
 * compliance test suite.
 */
@EnabledIfEnvironmentVariable(named = TestData.VARIABLE, matches = ".+")
final class JsonSuitesTest {
  private final Path directory = TestData.path("types");
  private final JsonShard shard = new JsonShard();

  @Test
  void validDocumentsRoundTrip() throws IOException {
    List<Path> files;
    try (Stream<Path> all = Files.list(directory.resolve("json-test-suite"))) {
      files = all.filter(file -> file.getFileName().toString().startsWith("y_")).toList();
    }
    for (Path file : files) {
      byte[] text = Files.readAllBytes(file);
      assertThat(shard.run("JSON.SET", "k", "$", text)).as("%s", file).isEqualTo("OK");
      String stored = shard.run("JSON.GET", "k");

      assertThat(reference(stored)).as("%s", file).isEqualTo(reference(Files.readString(file)));
      shard.run("RESTORE", "k", 0, ((Reply.Bulk) shard.call("DUMP", "k")).bytes(), "REPLACE");
      assertThat(shard.restored().run("JSON.GET", "k")).isEqualTo(stored);
    }
    System.out.println(files.size() + " documents round-trip");
    assertThat(files).isNotEmpty();
  }

  @Test
  void complianceSuiteDiffersOnlyWhereIntended() throws IOException {
    shard.run("JSON.SET", "suite", "$", Files.readAllBytes(directory.resolve("rfc9535/cts.json")));
    Map<String, Integer> outcomes = new TreeMap<>();
    int count = Integer.parseInt(shard.run("JSON.ARRLEN", "suite", "tests"));
    for (int i = 0; i < count; i++) {
      outcomes.merge(outcome(".tests[" + i + "]"), 1, Integer::sum);
    }

    outcomes.forEach((outcome, times) -> System.out.printf("%5d  %s%n", times, outcome));
    assertThat(outcomes).containsKey("valid: equal");
    assertThat(outcomes.keySet()).noneMatch(outcome -> outcome.startsWith("unexplained"));
  }

  private String outcome(String test) {
    String selector = shard.run("JSON.RESP", "suite", test + ".selector");
    boolean valid = !shard.run("JSON.TYPE", "suite", test + ".document").equals("nil");
    shard.run(
        "JSON.SET", "k", "$", valid ? shard.run("JSON.GET", "suite", test + ".document") : "0");
    String reply = shard.run("JSON.GET", "k", selector);
    boolean rejected = reply.startsWith("-ERR invalid");
    if (!valid) {
      return rejected ? "invalid: rejected" : "invalid: accepted by the more lenient grammar";
    }
    List<Object> allowed = new ArrayList<>();
    for (String path : List.of(".result", ".results[*]")) {
      allowed.addAll((List<?>) reference(shard.run("JSON.GET", "suite", "$" + test + path)));
    }
    if (!reply.startsWith("-") && allowed.contains(reference(reply))) {
      return "valid: equal";
    }
    if (reply.endsWith("functions are not supported")) {
      return "valid: uses a function";
    }
    if (selector.length() > 1 && Character.isWhitespace(selector.charAt(1))) {
      return "valid: whitespace after $ makes it a legacy path";
    }
    if (!rejected && selector.matches("\\$\\[-\\d+]")) {
      return "valid: an index before the start is clamped, as in Redis";
    }
    return "unexplained: " + selector + " returns " + reply;
  }

  /** Parses with Jackson into lists, maps, strings and doubles. */
  private static Object reference(String text) {
    try (JsonParser in = new JsonFactory().createParser(ObjectReadContext.empty(), text)) {
      in.nextToken();
      return reference(in);
    }
  }

  private static Object reference(JsonParser in) {
    JsonToken token = in.currentToken();
    if (token == JsonToken.START_ARRAY) {
      List<Object> elements = new ArrayList<>();
      while (in.nextToken() != JsonToken.END_ARRAY) {
        elements.add(reference(in));
      }
      return elements;
    }
    if (token == JsonToken.START_OBJECT) {
      Map<String, Object> members = new TreeMap<>();
      for (String name = in.nextName(); name != null; name = in.nextName()) {
        in.nextToken();
        members.put(name, reference(in));
      }
      return members;
    }
    if (token.isNumeric()) {
      return Double.parseDouble(in.getString());
    }
    return token == JsonToken.VALUE_STRING ? in.getString() : token;
  }
}
