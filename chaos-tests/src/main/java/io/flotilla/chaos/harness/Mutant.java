package io.flotilla.chaos.harness;

import java.io.IOException;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

/** Builds a copy of the distribution from edited sources. */
final class Mutant {
  private static final String NODE_JAR = "flotilla-node.jar";

  private Mutant() {}

  /**
   * Builds the distribution.
   *
   * @param root the repository root
   * @param baseDistribution the distribution to copy
   * @param outputDirectory an empty output directory
   */
  static void build(
      String name,
      List<SeededFault.Edit> edits,
      Path root,
      Path baseDistribution,
      Path outputDirectory)
      throws IOException {
    Path classes = compile(name, edits, root, baseDistribution, outputDirectory);
    Path distribution = Files.createDirectories(distribution(outputDirectory));
    for (String shared : List.of("lib", "bin", "flotilla-cli.jar")) {
      Files.createSymbolicLink(distribution.resolve(shared), baseDistribution.resolve(shared));
    }
    Path jar = Files.copy(baseDistribution.resolve(NODE_JAR), distribution.resolve(NODE_JAR));
    try (FileSystem inside = FileSystems.newFileSystem(jar);
        Stream<Path> compiled = Files.walk(classes)) {
      for (Path each : compiled.filter(Files::isRegularFile).toList()) {
        Path to = inside.getPath("/" + classes.relativize(each));
        Files.createDirectories(to.getParent());
        Files.write(to, Files.readAllBytes(each));
      }
    }
  }

  /** Returns the distribution's path within the output directory passed to {@link #build}. */
  static Path distribution(Path outputDirectory) {
    return outputDirectory.resolve("dist");
  }

  private static Path compile(
      String name,
      List<SeededFault.Edit> edits,
      Path root,
      Path baseDistribution,
      Path outputDirectory)
      throws IOException {
    Map<String, String> sources = new LinkedHashMap<>();
    for (SeededFault.Edit edit : edits) {
      String source = sources.get(edit.file());
      if (source == null) {
        source = Files.readString(sourceOf(edit.file(), root));
      }
      sources.put(edit.file(), edited(name, edit, source));
    }
    List<Path> files = new ArrayList<>();
    for (Map.Entry<String, String> each : sources.entrySet()) {
      Path file = outputDirectory.resolve("sources").resolve(each.getKey());
      Files.createDirectories(file.getParent());
      files.add(Files.writeString(file, each.getValue(), StandardCharsets.UTF_8));
    }
    Path classes = Files.createDirectories(outputDirectory.resolve("classes"));
    String classpath;
    try (Stream<Path> lib = Files.list(baseDistribution.resolve("lib"))) {
      classpath =
          Stream.concat(Stream.of(baseDistribution.resolve(NODE_JAR)), lib)
              .map(Path::toString)
              .collect(Collectors.joining(":"));
    }
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    StringWriter diagnostics = new StringWriter();
    try (StandardJavaFileManager manager =
        compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
      boolean done =
          compiler
              .getTask(
                  diagnostics,
                  manager,
                  null,
                  List.of(
                      "-proc:none",
                      "-nowarn",
                      "-parameters",
                      "--release",
                      "21",
                      "-cp",
                      classpath,
                      "-d",
                      classes.toString()),
                  null,
                  manager.getJavaFileObjectsFromPaths(files))
              .call();
      if (!done) {
        throw new IOException(name + " does not compile: " + diagnostics);
      }
    }
    return classes;
  }

  /** Locates a source file. The build generates those of Ratis. */
  private static Path sourceOf(String file, Path root) {
    return file.startsWith(SeededFault.RATIS)
        ? root.resolve("node/ratis/target/generated-sources/ratis").resolve(file)
        : root.resolve(file);
  }

  private static String edited(String name, SeededFault.Edit edit, String source)
      throws IOException {
    int at = source.indexOf(edit.find());
    if (at < 0 || source.indexOf(edit.find(), at + 1) >= 0) {
      throw new IOException(
          name
              + ": "
              + edit.file()
              + " does not contain exactly one occurrence of: "
              + edit.find().strip()
              + "; update the seeded fault to match the product source");
    }
    return source.substring(0, at) + edit.replace() + source.substring(at + edit.find().length());
  }
}
