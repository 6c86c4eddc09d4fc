package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the commands of docs/tutorial.md in order and compares their output with the page.
 *
 * <p>In a {@code console} block, a line that starts with {@code "$ "} is a command, and the lines
 * after it are its expected standard output. Every command must exit with 0.
 */
@Tag("cluster")
final class TutorialTest {
  private static final Path LAUNCHER = Script.ROOT.resolve("bin/flotilla");
  private static final int NODES = 4;
  private static final int FIRST_PORT = 7000;

  /** All ports of the tutorial's four nodes. */
  private static final Pattern PORT = Pattern.compile("\\b7[0-6]0[0-3]\\b");

  private static final Pattern CONSOLE_BLOCK = Pattern.compile("(?ms)^```console\n(.*?)^```$");
  private static final String PROMPT = "$ ";
  private static final String WILDCARD = "...";

  /** Makes redis-cli format its replies as it does on a terminal. */
  private static final String PRELUDE =
      "shopt -s expand_aliases; alias redis-cli='redis-cli --no-raw'\n";

  @TempDir Path scratch;

  private record Step(String command, List<String> expected) {}

  /** Runs even after a failure or timeout, and before the temporary directory is deleted. */
  @AfterEach
  void stopNodes() throws Exception {
    if (Files.exists(scratch.resolve(".flotilla/cluster.json"))) {
      Script down = Script.run(scratch, environment(), LAUNCHER.toString(), "down", "--force");
      assertThat(down.exitCode()).as(down.out() + down.err()).isZero();
    }
  }

  @Test
  void commandsPrintDocumentedOutput() throws Exception {
    assumeTrue(bash("type -P redis-cli").exitCode() == 0, "redis-cli is not installed");
    Files.createSymbolicLink(
        Files.createDirectory(scratch.resolve("bin")).resolve("flotilla"), LAUNCHER);
    int port = TestPorts.plainCluster(NODES);
    String page = Files.readString(Script.ROOT.resolve("docs/tutorial.md"));
    List<Step> steps = parse(withPorts(page, port));

    assertThat(steps).isNotEmpty();
    assertThat(steps.getFirst().command())
        .as("the cluster must start on the reserved ports, not on the default ones")
        .isEqualTo("bin/flotilla up --plain --port " + port);
    for (Step step : steps) {
      Script result = bash(step.command());
      String transcript = PROMPT + step.command() + "\n" + result.out() + result.err();

      assertThat(result.exitCode()).as(transcript).isZero();
      assertThat(matches(step.expected(), result.out()))
          .as("%s%nshould print:%n%s", transcript, String.join("\n", step.expected()))
          .isTrue();
    }
  }

  @Test
  void onlyWildcardsAndSpacingMayDiffer() {
    assertThat(matches(List.of("n1  ...  ok"), "n1 4711 ok\n")).isTrue();
    assertThat(matches(List.of("...", "done"), "one\ntwo\ndone\n")).isTrue();
    assertThat(matches(List.of("...", "done"), "done\n")).isTrue();
    assertThat(matches(List.of(), "")).isTrue();

    assertThat(matches(List.of("n1 ... ok"), "n1 4711 degraded\nn2 4712 ok\n")).isFalse();
    assertThat(matches(List.of("\"hello\""), "(nil)\n")).isFalse();
    assertThat(matches(List.of("OK"), "OK\nextra\n")).isFalse();
    assertThat(matches(List.of(), "unexpected\n")).isFalse();
  }

  private Script bash(String command) throws IOException, InterruptedException {
    return Script.run(scratch, environment(), "bash", "-c", PRELUDE + command);
  }

  /** Directs the CLI to this test's cluster, even if the caller's environment names another. */
  private Map<String, String> environment() throws IOException {
    String directory = scratch.toRealPath().resolve(".flotilla").toString();
    return Map.of("FLOTILLA_DIR", directory, "FLOTILLA_ENDPOINTS", "");
  }

  private static String withPorts(String page, int firstPort) {
    return PORT.matcher(page)
        .replaceAll(
            port -> Integer.toString(Integer.parseInt(port.group()) - FIRST_PORT + firstPort));
  }

  private static List<Step> parse(String page) {
    List<Step> steps = new ArrayList<>();
    for (String block : CONSOLE_BLOCK.matcher(page).results().map(r -> r.group(1)).toList()) {
      assertThat(block).as("a console block starts with a command").startsWith(PROMPT);
      for (String line : block.lines().toList()) {
        if (line.startsWith(PROMPT)) {
          steps.add(new Step(line.substring(PROMPT.length()), new ArrayList<>()));
        } else {
          steps.getLast().expected().add(line);
        }
      }
    }
    return steps;
  }

  /**
   * Returns whether the output matches the expected lines. A wildcard matches any text within a
   * line, or any number of lines if it is alone on its line. Column widths are ignored.
   */
  private static boolean matches(List<String> expected, String output) {
    String regex =
        expected.stream()
            .map(TutorialTest::normalize)
            .map(TutorialTest::lineRegex)
            .collect(Collectors.joining());
    String actual =
        output.lines().map(line -> normalize(line) + "\n").collect(Collectors.joining());
    return actual.matches(regex);
  }

  private static String lineRegex(String line) {
    if (line.equals(WILDCARD)) {
      return "(?:.*\n)*";
    }
    return Stream.of(line.split(Pattern.quote(WILDCARD), -1))
        .map(Pattern::quote)
        .collect(Collectors.joining(".*", "", "\n"));
  }

  private static String normalize(String line) {
    return line.strip().replaceAll(" +", " ");
  }
}
