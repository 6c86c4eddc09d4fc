package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.RunIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * The JSON file of {@code bin/bench all}: results from one machine and one build.
 *
 * <p>The file contains {@code machine}, from {@link HostInfo}, and {@code benchmarks}, an object
 * with one entry per name. An entry has {@code arguments}, {@code time}, {@code seconds} and {@code
 * stolen_percent}, and either the {@code machine}, {@code flags} and {@code rows} of a {@link
 * Report} or {@code error}.
 */
final class RunFile {
  private final Path path;
  private final ObjectNode root;

  private RunFile(Path path, ObjectNode root) {
    this.path = path;
    this.root = root;
  }

  /** Creates the file, or reads it and checks that it is from this machine and build. */
  static RunFile open(Path path, Map<String, String> machine) {
    if (!Files.exists(path)) {
      RunFile created = new RunFile(path, JsonNodeFactory.instance.objectNode());
      machine.forEach(created.root.putObject("machine")::put);
      created.root.putObject("benchmarks");
      created.write();
      return created;
    }
    ObjectNode root = read(path);
    RunIdentity.requireSame(
        path.toString(), root.path("machine"), JsonMapper.shared().valueToTree(machine));
    return new RunFile(path, root);
  }

  private static ObjectNode read(Path path) {
    try {
      if (JsonMapper.shared().readTree(Files.readString(path)) instanceof ObjectNode root
          && root.path("benchmarks").isObject()) {
        return root;
      }
      throw new BenchException(path + " was not written by bin/bench all; use a new file");
    } catch (IOException | JacksonException e) {
      throw new BenchException("cannot read " + path + ": " + e, e);
    }
  }

  Path path() {
    return path;
  }

  JsonNode machine() {
    return root.path("machine");
  }

  /**
   * Adds or replaces an entry and writes the file, so that an interrupted run keeps its results.
   */
  void put(String benchmark, JsonNode entry) {
    root.withObjectProperty("benchmarks").set(benchmark, entry);
    write();
  }

  private void write() {
    Path temporary = Path.of(path + ".tmp");
    try {
      Files.createDirectories(path.toAbsolutePath().resolveSibling(""));
      Files.writeString(temporary, root.toPrettyString() + "\n");
      Files.move(temporary, path, StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      throw new BenchException("cannot write " + path + ": " + e, e);
    }
  }
}
