package io.flotilla.bench.publish;

import io.flotilla.bench.server.BenchException;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The JSON file of {@code bin/bench all}. Reading anything that it lacks throws an exception. */
record Run(JsonNode root) {
  private static final Pattern PLACEHOLDER = Pattern.compile("\\{([^}]+)}");

  static Run parse(String json) {
    return new Run(JsonMapper.shared().readTree(json));
  }

  /** Returns the name of the benchmark that wrote the file, if it ran alone. */
  String benchmark() {
    return root.path("benchmark").asString("");
  }

  /** Returns a property of the machine or the build. */
  String machine(String property) {
    return text(root.path("machine"), property, "the machine description");
  }

  /** Returns the date of the run in UTC. */
  String date() {
    return machine("time").replaceFirst("T.*", "");
  }

  /** Returns the peer's name and version, such as "Redis 8.8.0". */
  String peer() {
    return machine("redis").replaceFirst(" server v=(\\S+).*", " $1");
  }

  /** Returns Flotilla's version without its commit, such as "0.2.0". */
  String version() {
    return machine("flotilla").replaceFirst("flotilla (\\S+).*", "$1");
  }

  /** Returns all rows of a benchmark. */
  Rows rows(String benchmark) {
    return new Rows(benchmark, entry(benchmark).path("rows").valueStream().toList());
  }

  /** Returns the command line that produced a benchmark's rows. */
  String command(String benchmark) {
    JsonNode arguments = entry(benchmark).path("arguments");
    if (!arguments.isArray()) {
      throw new BenchException(benchmark + " has no 'arguments'");
    }
    return arguments
        .valueStream()
        .map(JsonNode::asString)
        .map(word -> word.matches("[\\w.,-]+") ? " " + word : " '" + word + "'")
        .collect(Collectors.joining("", "`bin/bench", "`"));
  }

  /** Replaces each name in braces with the benchmark's flag of that name. */
  String withFlags(String benchmark, String template) {
    JsonNode flags = entry(benchmark).path("flags");
    return PLACEHOLDER
        .matcher(template)
        .replaceAll(found -> text(flags, found.group(1), benchmark).replaceFirst("\\.0$", ""));
  }

  /** Returns a paragraph with a benchmark's command and method. */
  String caption(String benchmark, String method) {
    double stolen = new Rows(benchmark, List.of(entry(benchmark))).number("stolen_percent");
    return String.format(
        Locale.ROOT,
        "%s (CPU steal %.1f%%).\n%s\n",
        command(benchmark),
        stolen,
        withFlags(benchmark, method));
  }

  /** Returns the CPU count and model, such as "2 CPUs, AMD EPYC". */
  String host() {
    return machine("processor").replaceFirst("(.*), (\\d+) in use", "$2 CPUs, $1");
  }

  private JsonNode entry(String benchmark) {
    JsonNode entry = benchmark().equals(benchmark) ? root : root.path("benchmarks").path(benchmark);
    if (!entry.isObject() || entry.has("error")) {
      throw new BenchException(
          "benchmark %s %s; run it with: bin/bench all --file FILE %s"
              .formatted(
                  benchmark,
                  entry.has("error")
                      ? "failed (" + entry.path("error").asString() + ")"
                      : "is missing",
                  benchmark));
    }
    return entry;
  }

  private static String text(JsonNode object, String field, String owner) {
    String text = object.path(field).asString("");
    if (text.isBlank()) {
      throw new BenchException(owner + " has no '" + field + "'");
    }
    return text;
  }
}
